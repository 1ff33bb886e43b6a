#include "node/net/replica/replica_driver.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/text/one_line.h"
#include "node/host/node_starter.h"
#include "node/monitoring/replica_monitor.h"
#include "node/net/memory/memory_reserve.h"

namespace tidemark::net {
namespace {

// How often a replica that is loading data rechecks its memory limit. A container can be resized.
constexpr Duration kLimitCopiesInterval = Duration::Millis(1'000);

// Until a replica knows the cluster's limits, it forwards the longest requests that its memory
// safely holds, and the upstream judges them.
Limits LimitsBeforeFirstPage(const ReplicaOptions& options) {
  Limits limits{.line = kMaxLimits.line};
  const uint64_t memory = options.memory ? options.memory() : UINT64_MAX;
  while (limits.line > Limits().line && LeastSafeMemory(limits.line - Limits().line) > memory)
    limits.line /= 2;
  return limits;
}

// Turns a replica event into a log message. Its subject ("upstream" or "copy") makes the rate
// limiter keep the latest message about that state.
logging::Notice NoticeOf(replica::Event::Kind kind, std::string text) {
  using Kind = replica::Event::Kind;
  switch (kind) {
    case Kind::kFollows:
      return {logging::Level::kInfo, std::move(text), "upstream"};
    case Kind::kLoaded:
      return {logging::Level::kInfo, std::move(text), "copy"};
    case Kind::kUpstreamLost:
      return {logging::Level::kWarning, std::move(text), "upstream", /*recurs=*/true};
    case Kind::kCopyDropped:
      return {logging::Level::kWarning, std::move(text), "copy"};
    case Kind::kMisconfigured:
      break;
  }
  return {logging::Level::kError, std::move(text), "upstream", /*recurs=*/true};
}

}  // namespace

ReplicaDriver::ReplicaDriver(const ReplicaOptions& options, Signals* signals, logging::Log* log)
    : Driver(options, LimitsBeforeFirstPage(options), signals, log),
      upstream_options_(options.upstreams),
      least_history_bytes_(options.replica.change_history_bytes),
      history_grows_(options.history_grows),
      replica_(options.replica, host::SystemEntropy(), Now()) {
  if (!options.data_capacity) return;
  data_capacity_ = [this, capacity = options.data_capacity] {
    return capacity(limits_.extra_bytes());
  };
  // Halve the capacity: a replica needs memory for one copy of the data, but MemoryGuard expects
  // the capacity of a node that needs two.
  memory_guard_.emplace([this] { return data_capacity_() / 2; });
}

ReplicaDriver::~ReplicaDriver() { StopThreads(); }

absl::Status ReplicaDriver::StartCore() {
  const absl::StatusOr<Ports> ports =
      OpenPorts(side_, nullptr, *security_, threads_[0]->loop(), Warner());
  if (!ports.ok()) return ports.status();
  log_->set_node(side_.id);
  Unpack(mailbox_.TakeAll());  // log the port warnings before the startup messages
  const auto deliver = [this](std::vector<replica::Input> arrived) {
    mailbox_.Put([this, arrived = std::move(arrived)]() mutable {
      for (replica::Input& input : arrived) arrived_.Add(std::move(input));
    });
  };
  upstreams_ = std::make_unique<UpstreamPort>(upstream_options_, security_->tls_for_upstreams(),
                                              AdmitThreads().back(), deliver);
  ServeClients(*ports);
  monitoring::AddReplicaRoutes(
      {side_.id, &replica_, clients_.get(), security_.get(), &mailbox_, replica_.lazy_report(),
       &steps_, data_capacity_, &longest_step_.cpu_time()},
      &site_.routes);
  ServeHttp(*ports);
  return absl::OkStatus();
}

void ReplicaDriver::Step() {
  MailboxContents contents = mailbox_.TakeAll();
  for (Task& task : contents.tasks) task();
  Unpack(std::move(contents));
  arrived_.TakeNext(&inputs_);
  RefillRequests();
  std::vector<server::Input> requests;
  TakeRequests(&requests);
  for (server::Input& request : requests) {
    if (auto* const left = std::get_if<server::ClientLeft>(&request)) {
      inputs_.emplace_back(std::move(*left));
    } else {
      inputs_.emplace_back(std::get<protocol::ClientRequest>(std::move(request)));
    }
  }
  if (phase() == Phase::kHandingOver) inputs_.emplace_back(replica::SigningOff{});
  if (phase() == Phase::kFinishing) inputs_.emplace_back(replica::Draining{});
  if (phase() == Phase::kGivingUp) inputs_.emplace_back(replica::Stopping{});
  const Time begun_at = Now();
  log_->PassDeadline(begun_at);
  LimitCopies(begun_at);
  ShareFreeMemory(begun_at);
  CarryOut(&replica_.Step(begun_at, inputs_));
  inputs_.clear();
  for (auto& notice : link_notices_.Update(side_.id, begun_at, replica_.link_status()))
    log_->Emit(Now(), std::move(notice));
  const Duration step = Now() - begun_at;
  steps_.Add(step);
  EndStep(step);
}

// Tells the replica how much memory its old and new copy of the data may use together during a
// reload.
//
// If the change history is configured larger than its default, the excess is subtracted. Automatic
// growth of the history is not subtracted, because ShareFreeMemory undoes it in time.
void ReplicaDriver::LimitCopies(Time now) {
  if (!data_capacity_ || replica_.loading() == nullptr || now < limit_again_at_) return;
  limit_again_at_ = now + kLimitCopiesInterval;
  const uint64_t usual_history = replica::Options().change_history_bytes;
  const uint64_t extra_history = std::max(least_history_bytes_, usual_history) - usual_history;
  replica_.set_memory_for_copies(std::max(data_capacity_(), extra_history) - extra_history);
}

void ReplicaDriver::ShareFreeMemory(Time now) {
  if (!memory_guard_) return;
  const uint64_t history = std::max<uint64_t>(replica_.max_history_bytes(), least_history_bytes_);
  MemoryGuard::Usage usage{.is_current = true,
                           .all_load_in_place = true,
                           .extra_history_bytes = history - least_history_bytes_};
  for (const replica::Copy* const copy : {replica_.copy(), replica_.loading()}) {
    if (copy == nullptr) continue;
    usage.data_bytes += copy->data_bytes();
    usage.memory.present += copy->data().memory().present;
  }
  memory_guard_->NeedsLimit(now, usage);
  SetMemoryForClients(memory_guard_->MemoryForClients(usage));
  if (!history_grows_ || replica_.copy() == nullptr) return;
  if (const std::optional<uint64_t> bytes =
          memory_guard_->HistoryBytes(usage, least_history_bytes_, replica_.max_history_bytes())) {
    replica_.ResizeHistory(*bytes);
  }
}

void ReplicaDriver::CarryOut(replica::Output* out) {
  deadline_ = out->deadline;
  const Limits* const limits = replica_.cluster_limits();
  if (limits != nullptr && SetLimits(*limits) && memory_guard_) memory_guard_->UpdateCapacity();
  for (protocol::Reply& reply : out->replies) SendToClient(std::move(reply));
  clients_->HandOver();
  upstreams_->CarryOut(out);
  for (const replica::Event& event : out->events) {
    log_->Emit(Now(), NoticeOf(event.kind, Concat(side_.id, ": ", OneLine(event.text, 1'000))));
  }
  if (!out->discarded.empty())
    threads_.back()->loop()->Post([copies = std::move(out->discarded)] {});
}

}  // namespace tidemark::net
