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
constexpr size_t kMaxMessagesPerSync = 1'000;

// The interval between increments of memory defragmentation. An increment takes about a third of
// the interval, leaving the rest for requests.
constexpr Duration kDefragmentInterval = Duration::Millis(1);

}  // namespace

NodeHost::NodeHost(const server::Options& options, const server::StartParameters& start_parameters,
                   server::RecoveredState recovered, Time now, Ports* ports)
    : ports_(ports), server_(options, start_parameters, std::move(recovered), now) {
  TM_ASSERT(ports_ != nullptr);
}

void NodeHost::Step(Time now, std::span<server::Input> inputs) {
  bool has_more_work = StepOnce(now, inputs);
  while (ports_->is_running()) {
    std::vector<server::Input> disk_results = ports_->CollectInlineResults();
    if (!ports_->is_running() || (disk_results.empty() && !has_more_work)) break;
    has_more_work = StepOnce(now, disk_results);
  }
  if (server_.machine().is_fragmented()) Defragment(now);
}

// Defragments memory outside the server's steps, so that outputs and recordings do not depend on
// the memory layout.
void NodeHost::Defragment(Time now) {
  // Moving keys that the next ticks will delete would only delay those ticks.
  const bool has_due_keys = server_.machine().ms_until_next_expiry() == 0;
  if (has_due_keys) return;
  if (now >= next_defragment_at_) {
    server_.Defragment();
    if (!server_.machine().is_fragmented()) return;
    next_defragment_at_ = now + kDefragmentInterval;
  }
  deadline_ = std::min(deadline_, next_defragment_at_);
}

bool NodeHost::StepOnce(Time now, std::span<server::Input> inputs) {
  SendDurableMessages(inputs);
  ports_->BeforeStep(inputs);
  server::Output& out = server_.Step(now, inputs);
  ports_->AfterStep(out);
  const bool has_more_work = out.has_more_work;
  ExecuteOutput(&out);
  return has_more_work;
}

// Sends the messages that waited for a disk sync, if `inputs` report that sync as done. Runs before
// the server's step, because that step's messages may depend on them.
void NodeHost::SendDurableMessages(std::span<const server::Input> inputs) {
  for (const server::Input& input : inputs) {
    const auto* report = std::get_if<server::BatchPersisted>(&input);
    if (report == nullptr) continue;
    TM_ASSERT(report->batch_number <= last_batch_number_);
    persisted_batch_ = std::max(persisted_batch_, report->batch_number);
  }
  while (!messages_awaiting_sync_.empty() &&
         messages_awaiting_sync_.front().batch_number <= persisted_batch_) {
    Send(&messages_awaiting_sync_.front().messages);
    messages_awaiting_sync_.pop_front();
  }
}

void NodeHost::ExecuteOutput(server::Output* out) {
  TM_ASSERT(out->batch_number >= last_batch_number_);
  TM_ASSERT(messages_awaiting_sync_.empty() ||
            messages_awaiting_sync_.back().batch_number <= last_batch_number_);
  const uint64_t batch_number = last_batch_number_ = out->batch_number;
  deadline_ = out->deadline;
  for (const server::Event& event : out->events) ports_->Emit(event);
  if (out->is_rolled_back) {
    if (!rollback_batch_) rollback_batch_ = batch_number;
    messages_awaiting_sync_.clear();  // unsent votes and acknowledgements are safe to drop
  }
  ports_->Submit(out);
  Send(&out->immediate_messages);
  for (protocol::Reply& reply : out->replies) ports_->SendReply(std::move(reply));
  if (batch_number <= persisted_batch_) {
    Send(&out->durable_messages);
  } else if (!out->durable_messages.empty()) {
    QueueUntilSynced(batch_number, &out->durable_messages);
  }
}

// Queues messages until batch `batch_number` is on disk. A disk may hang for days while the node
// keeps answering heartbeats, so the queue is bounded. Dropping the oldest is safe: any message may
// be lost, and later acknowledgements cover the same entries.
void NodeHost::QueueUntilSynced(uint64_t batch_number,
                                std::vector<server::PeerMessage>* durable_messages) {
  TM_ASSERT(!is_rolled_back());
  if (messages_awaiting_sync_.empty() ||
      messages_awaiting_sync_.back().batch_number != batch_number) {
    messages_awaiting_sync_.push_back({batch_number, {}});
  }
  std::vector<server::PeerMessage>& messages = messages_awaiting_sync_.back().messages;
  if (messages.size() >= kMaxMessagesPerSync) {
    messages.erase(messages.begin(), messages.begin() + kMaxMessagesPerSync / 2);
  }
  std::ranges::move(*durable_messages, std::back_inserter(messages));
}

void NodeHost::Send(std::vector<server::PeerMessage>* messages) {
  for (server::PeerMessage& message : *messages) ports_->Send(std::move(message));
}

}  // namespace tidemark::host
