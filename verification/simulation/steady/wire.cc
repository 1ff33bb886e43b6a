#include "verification/simulation/steady/wire.h"

#include <algorithm>

#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

constexpr int64_t kBytesPerTurn = 4'096;

}  // namespace

void Stream::Send(std::string_view kind, int64_t bytes, Action&& on_arrival) {
  if (!wire_->is_rate_limited()) {
    return wire_->scheduler_.RunAfter(wire_->delay_, std::move(on_arrival));
  }
  messages_.push_back({kind, bytes, std::move(on_arrival)});
  unsent_bytes_ += bytes;
  if (!std::exchange(is_queued_, true)) wire_->Enqueue(this);
}

void Stream::Stall(Duration duration) { stalled_until_ = wire_->scheduler_.now() + duration; }

void Stream::Clear() {
  messages_.clear();
  unsent_bytes_ = 0;
}

Stream* Wire::BusiestStream() {
  return &*std::ranges::max_element(streams_, {}, &Stream::carried_bytes_);
}

void Wire::Enqueue(Stream* stream) {
  ready_streams_.push_back(stream);
  if (!std::exchange(is_busy_, true)) SendNext();
}

void Wire::SendNext() {
  if (scheduler_.now() < stalled_until_) {
    return scheduler_.RunAt(stalled_until_, [this] { SendNext(); });
  }
  while (!ready_streams_.empty()) {
    Stream* const stream = ready_streams_.front();
    ready_streams_.pop_front();
    if (stream->messages_.empty()) {
      stream->is_queued_ = false;
    } else if (scheduler_.now() < stream->stalled_until_) {
      scheduler_.RunAt(stream->stalled_until_, [this, stream] { Enqueue(stream); });
    } else {
      return SendPackets(stream);
    }
  }
  is_busy_ = false;
}

void Wire::SendPackets(Stream* stream) {
  int64_t sent_bytes = 0;
  const auto time_taken = [&] { return Duration{sent_bytes * kSecondUs / bytes_per_second_}; };
  while (sent_bytes < kBytesPerTurn && !stream->messages_.empty()) {
    Stream::Message& message = stream->messages_.front();
    const int64_t chunk_bytes = std::min(message.remaining_bytes, kBytesPerTurn - sent_bytes);
    sent_bytes += chunk_bytes;
    bytes_by_kind_[message.kind] += chunk_bytes;
    message.remaining_bytes -= chunk_bytes;
    const Time arrives_at = scheduler_.now() + time_taken() + delay_;
    if (message.remaining_bytes == 0) {
      scheduler_.RunAt(arrives_at, std::move(message.on_arrival));
      stream->messages_.pop_front();
    } else if (stream->on_partial_arrival) {
      scheduler_.RunAt(arrives_at, [stream] { stream->on_partial_arrival(); });
    }
  }
  stream->unsent_bytes_ -= sent_bytes;
  stream->carried_bytes_ += sent_bytes;
  carried_bytes_ += sent_bytes;
  scheduler_.RunAfter(time_taken(), [this, stream] {
    if (stream->on_sent) stream->on_sent();
    ready_streams_.push_back(stream);
    SendNext();
  });
}

}  // namespace tidemark::simulation::steady
