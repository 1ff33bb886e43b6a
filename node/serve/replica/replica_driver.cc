#include "node/serve/replica/replica_driver.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/text/one_line.h"
#include "node/host/node_starter.h"
#include "node/memory/memory_reserve.h"
#include "node/monitoring/replica_monitor.h"

namespace tidemark::net {
namespace {

// How often a replica that is loading data rechecks its memory limit. A container can be resized.
constexpr Duration kCopyLimitUpdateInterval = Duration::Millis(1'000);

// Until a replica knows the cluster's limits, it forwards the longest requests that its memory
// safely holds, and the upstream validates them.
Limits LimitsBeforeFirstPage(const ReplicaOptions& options) {
  Limits limits{.line_bytes = kMaxLimits.line_bytes};
  const uint64_t memory = options.memory_limit ? options.memory_limit() : UINT64_MAX;
  while (limits.line_bytes > Limits().line_bytes &&
         MinSafeMemory(limits.line_bytes - Limits().line_bytes) > memory) {
    limits.line_bytes /= 2;
  }
  return limits;
}

// Turns a replica event into a log message. Its subject ("upstream" or "copy") makes the rate
// limiter keep the latest message about that state.
logging::Notice NoticeOf(replica::Event::Kind kind, std::string text) {
  using Kind = replica::Event::Kind;
  switch (kind) {
    case Kind::kFollowing:
      return {logging::Level::kInfo, std::move(text), "upstream"};
    case Kind::kLoaded:
      return {logging::Level::kInfo, std::move(text), "copy"};
    case Kind::kUpstreamLost:
      return {logging::Level::kWarning, std::move(text), "upstream", /*is_recurring=*/true};
    case Kind::kCopyDropped:
      return {logging::Level::kWarning, std::move(text), "copy"};
    case Kind::kMisconfigured:
      break;
  }
  return {logging::Level::kError, std::move(text), "upstream", /*is_recurring=*/true};
}

}  // namespace

ReplicaDriver::ReplicaDriver(const ReplicaOptions& options, Signals* signals, logging::Log* log)
    : Driver(options, LimitsBeforeFirstPage(options), signals, log),
      upstream_options_(options.upstreams),
      min_history_bytes_(options.replica.change_history_bytes),
      history_may_grow_(options.history_may_grow),
      replica_(options.replica, host::SystemEntropy(), Now()) {
  if (!options.data_capacity) return;
  data_capacity_ = [this, capacity = options.data_capacity] {
    return capacity(limits_.extra_message_bytes());
  };
  // Halve the capacity: a replica needs memory for one copy of the data, but MemoryGuard expects
  // the capacity of a node that needs two.
  memory_guard_.emplace([this] { return data_capacity_() / 2; });
}

ReplicaDriver::~ReplicaDriver() { StopThreads(); }

absl::Status ReplicaDriver::StartCore() {
  const absl::StatusOr<Ports> ports =
      OpenPorts(serving_options_, nullptr, *security_, threads_[0]->loop(), MakeWarningCallback());
  if (!ports.ok()) return ports.status();
  logger_->set_node(serving_options_.id);
  UnpackMailbox(mailbox_.TakeAll());  // log the port warnings before the startup messages
  const auto deliver = [this](std::vector<replica::Input> inputs) {
    mailbox_.Put([this, inputs = std::move(inputs)]() mutable {
      for (replica::Input& input : inputs) upstream_inputs_.Add(std::move(input));
    });
  };
  upstream_port_ = std::make_unique<UpstreamPort>(upstream_options_, security_->tls_for_upstreams(),
                                                  EnableSteppingInIoThreads().back(), deliver);
  ServeClients(*ports);
  monitoring::AddReplicaRoutes(
      {serving_options_.id, &replica_, client_port_.get(), security_.get(), &mailbox_,
       replica_.lazy_report(), &step_histogram_, data_capacity_, &longest_step_.cpu_time()},
      &http_config_.routes);
  ServeHttp(*ports);
  return absl::OkStatus();
}

void ReplicaDriver::Step() {
  MailboxContents contents = mailbox_.TakeAll();
  for (Task& task : contents.tasks) task();
  UnpackMailbox(std::move(contents));
  upstream_inputs_.TakeBatch(&inputs_);
  RefillRequests();
  std::vector<server::Input> requests;
  TakeRequests(&requests);
  for (server::Input& request : requests) {
    if (auto* const client_left = std::get_if<server::ClientLeft>(&request)) {
      inputs_.emplace_back(std::move(*client_left));
    } else {
      inputs_.emplace_back(std::get<protocol::ClientRequest>(std::move(request)));
    }
  }
  if (phase() == Phase::kHandingOver) inputs_.emplace_back(replica::SigningOff{});
  if (phase() == Phase::kDraining) inputs_.emplace_back(replica::Draining{});
  if (phase() == Phase::kAborting) inputs_.emplace_back(replica::Stopping{});
  const Time started_at = Now();
  logger_->ProcessTimeouts(started_at);
  UpdateCopyMemoryLimit(started_at);
  DistributeFreeMemory(started_at);
  ExecuteOutput(&replica_.Step(started_at, inputs_));
  inputs_.clear();
  for (auto& notice :
       link_notices_.Update(serving_options_.id, started_at, replica_.link_status())) {
    logger_->Emit(Now(), std::move(notice));
  }
  const Duration step_duration = Now() - started_at;
  step_histogram_.Add(step_duration);
  EndStep(step_duration);
}

// Tells the replica how much memory its old and new copy of the data may use together during a
// reload.
//
// If the change history is configured larger than its default, the excess is subtracted. Automatic
// growth of the history is not subtracted, because DistributeFreeMemory undoes it in time.
void ReplicaDriver::UpdateCopyMemoryLimit(Time now) {
  if (!data_capacity_ || replica_.loading_copy() == nullptr || now < next_limit_update_at_) return;
  next_limit_update_at_ = now + kCopyLimitUpdateInterval;
  const uint64_t default_history_bytes = replica::Options().change_history_bytes;
  const uint64_t extra_history_bytes =
      std::max(min_history_bytes_, default_history_bytes) - default_history_bytes;
  replica_.set_memory_for_copies(std::max(data_capacity_(), extra_history_bytes) -
                                 extra_history_bytes);
}

void ReplicaDriver::DistributeFreeMemory(Time now) {
  if (!memory_guard_) return;
  const uint64_t history_bytes =
      std::max<uint64_t>(replica_.max_change_history_bytes(), min_history_bytes_);
  MemoryGuard::Usage usage{.has_applied_current_term = true,
                           .all_load_in_place = true,
                           .extra_history_bytes = history_bytes - min_history_bytes_};
  for (const replica::LocalCopy* const copy : {replica_.copy(), replica_.loading_copy()}) {
    if (copy == nullptr) continue;
    usage.data_bytes += copy->data_bytes();
    usage.memory.live_bytes += copy->data().memory_use().live_bytes;
  }
  memory_guard_->UpdateAndCheckLimit(now, usage);
  SetMemoryForClients(memory_guard_->MemoryForClients(usage));
  if (!history_may_grow_ || replica_.copy() == nullptr) return;
  if (const std::optional<uint64_t> bytes = memory_guard_->NewHistoryLimit(
          usage, min_history_bytes_, replica_.max_change_history_bytes())) {
    replica_.ResizeChangeHistory(*bytes);
  }
}

void ReplicaDriver::ExecuteOutput(replica::Output* out) {
  deadline_ = out->deadline;
  const Limits* const limits = replica_.cluster_limits();
  if (limits != nullptr && SetLimits(*limits) && memory_guard_) memory_guard_->UpdateCapacity();
  for (protocol::Reply& reply : out->replies) SendToClient(std::move(reply));
  client_port_->HandOverReplies();
  upstream_port_->ExecuteOutput(out);
  for (const replica::Event& event : out->events) {
    logger_->Emit(
        Now(), NoticeOf(event.kind, Concat(serving_options_.id, ": ", OneLine(event.text, 1'000))));
  }
  if (!out->discarded_copies.empty()) {
    threads_.back()->loop()->Post([copies = std::move(out->discarded_copies)] {});
  }
}

}  // namespace tidemark::net
