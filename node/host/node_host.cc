#include "node/host/node_host.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"

namespace tidemark::host {
namespace {

// The most messages that may wait for the same disk sync. A leader probes a silent follower about
// 30 times a second, so this covers half a minute of replies.
constexpr size_t kMaxHeld = 1'000;

// The interval between increments of memory defragmentation. An increment takes about a third of
// the interval, leaving the rest for requests.
constexpr Duration kBetweenTidying = Duration::Millis(1);

}  // namespace

NodeHost::NodeHost(const server::Options& options, const server::StartParameters& start_parameters,
                   server::Recovered recovered, Time now, Ports* ports)
    : ports_(ports), server_(options, start_parameters, std::move(recovered), now) {
  TM_ASSERT(ports_ != nullptr);
}

void NodeHost::Step(Time now, absl::Span<server::Input> inputs) {
  bool unfinished = StepOnce(now, inputs);
  while (ports_->open()) {
    std::vector<server::Input> settled = ports_->Settled();
    if (!ports_->open() || (settled.empty() && !unfinished)) break;
    unfinished = StepOnce(now, absl::MakeSpan(settled));
  }
  if (server_.machine().untidy()) Defragment(now);
}

// Defragments memory outside the server's steps, so that outputs and recordings do not depend on
// the memory layout.
void NodeHost::Defragment(Time now) {
  if (now >= defragment_at_) {
    server_.Defragment();
    if (!server_.machine().untidy()) return;
    defragment_at_ = now + kBetweenTidying;
  }
  deadline_ = std::min(deadline_, defragment_at_);
}

bool NodeHost::StepOnce(Time now, absl::Span<server::Input> inputs) {
  SendDurableMessages(inputs);
  ports_->BeforeStep(inputs);
  server::Output& out = server_.Step(now, inputs);
  ports_->AfterStep(out);
  const bool unfinished = out.unfinished;
  CarryOut(&out);
  return unfinished;
}

// Sends the messages that waited for a disk sync, if `inputs` report that sync as done. Runs before
// the server's step, because that step's messages may depend on them.
void NodeHost::SendDurableMessages(absl::Span<const server::Input> inputs) {
  for (const server::Input& input : inputs) {
    const auto* done = std::get_if<server::Persisted>(&input);
    if (done == nullptr) continue;
    TM_ASSERT(done->sequence <= sequence_);
    persisted_ = std::max(persisted_, done->sequence);
  }
  while (!held_.empty() && held_.front().sequence <= persisted_) {
    Send(&held_.front().messages);
    held_.pop_front();
  }
}

void NodeHost::CarryOut(server::Output* out) {
  TM_ASSERT(out->sequence >= sequence_);
  TM_ASSERT(held_.empty() || held_.back().sequence <= sequence_);
  const uint64_t sequence = sequence_ = out->sequence;
  deadline_ = out->deadline;
  for (const server::Event& event : out->events) ports_->Emit(event);
  if (out->rolled_back) {
    if (!rolled_back_at_) rolled_back_at_ = sequence;
    held_.clear();  // unsent votes and acknowledgements are safe to drop
  }
  ports_->Submit(out);
  Send(&out->send_now);
  for (protocol::Reply& reply : out->replies) ports_->SendReply(std::move(reply));
  if (sequence <= persisted_) {
    Send(&out->send_durable);
  } else if (!out->send_durable.empty()) {
    Hold(sequence, &out->send_durable);
  }
}

// Queues messages until step `sequence` is on disk. A disk may hang for days while the node keeps
// answering heartbeats, so the queue is bounded. Dropping the oldest is safe: any message may be
// lost, and later acknowledgements cover the same entries.
void NodeHost::Hold(uint64_t sequence, std::vector<server::PeerMessage>* durable_messages) {
  TM_ASSERT(!rolled_back());
  if (held_.empty() || held_.back().sequence != sequence) held_.push_back({sequence, {}});
  std::vector<server::PeerMessage>& messages = held_.back().messages;
  if (messages.size() >= kMaxHeld) {
    messages.erase(messages.begin(), messages.begin() + kMaxHeld / 2);
  }
  std::move(durable_messages->begin(), durable_messages->end(), std::back_inserter(messages));
}

void NodeHost::Send(std::vector<server::PeerMessage>* messages) {
  for (server::PeerMessage& message : *messages) ports_->Send(std::move(message));
}

}  // namespace tidemark::host
