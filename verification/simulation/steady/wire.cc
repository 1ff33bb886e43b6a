#include "verification/simulation/steady/wire.h"

#include <algorithm>

#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

constexpr int64_t kBytesPerTurn = 4'096;

}  // namespace

void Stream::Send(std::string_view kind, int64_t bytes, Action&& arrive) {
  if (!wire_->is_limited()) return wire_->agenda_.After(wire_->delay_, std::move(arrive));
  messages_.push_back({kind, bytes, std::move(arrive)});
  unsent_ += bytes;
  if (!std::exchange(has_turn_, true)) wire_->GiveTurn(this);
}

void Stream::Stall(Duration span) { stalled_until_ = wire_->agenda_.now() + span; }

void Stream::Clear() {
  messages_.clear();
  unsent_ = 0;
}

Stream* Wire::Busiest() { return &*std::ranges::max_element(streams_, {}, &Stream::carried_); }

void Wire::GiveTurn(Stream* stream) {
  turns_.push_back(stream);
  if (!std::exchange(busy_, true)) SendNext();
}

void Wire::SendNext() {
  if (agenda_.now() < stalled_until_) return agenda_.At(stalled_until_, [this] { SendNext(); });
  while (!turns_.empty()) {
    Stream* const stream = turns_.front();
    turns_.pop_front();
    if (stream->messages_.empty()) {
      stream->has_turn_ = false;
    } else if (agenda_.now() < stream->stalled_until_) {
      agenda_.At(stream->stalled_until_, [this, stream] { GiveTurn(stream); });
    } else {
      return SendPackets(stream);
    }
  }
  busy_ = false;
}

void Wire::SendPackets(Stream* stream) {
  int64_t bytes = 0;
  const auto time_taken = [&] { return Duration{bytes * kSecondUs / bytes_per_second_}; };
  while (bytes < kBytesPerTurn && !stream->messages_.empty()) {
    Stream::Message& message = stream->messages_.front();
    const int64_t taken = std::min(message.bytes, kBytesPerTurn - bytes);
    bytes += taken;
    traffic_[message.kind] += taken;
    message.bytes -= taken;
    const Time arrives = agenda_.now() + time_taken() + delay_;
    if (message.bytes == 0) {
      agenda_.At(arrives, std::move(message.arrive));
      stream->messages_.pop_front();
    } else if (stream->on_partial) {
      agenda_.At(arrives, [stream] { stream->on_partial(); });
    }
  }
  stream->unsent_ -= bytes;
  stream->carried_ += bytes;
  carried_ += bytes;
  agenda_.After(time_taken(), [this, stream] {
    if (stream->on_sent) stream->on_sent();
    turns_.push_back(stream);
    SendNext();
  });
}

}  // namespace tidemark::simulation::steady
