#include "node/replica/replica.h"

#include <algorithm>
#include <numeric>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/server/reads/staleness.h"
#include "node/server/refusals.h"
#include "node/server/sizes.h"
#include "protocol/error_phrases.h"
#include "protocol/key_order.h"

namespace tidemark::replica {

using protocol::ClientRef;
using protocol::ClientRequest;
using protocol::Error;
using protocol::ErrorCode;

namespace {

// The highest cluster feature level whose requests this replica can serve or forward.
constexpr uint32_t kMaxKnownFeatureLevel = 5;
// If a timer fires this much too late, the replica assumes that its process was paused.
constexpr Duration kPauseDetectionThreshold = Duration::Millis(200);

server::StoreView EmptyStore(const kv::Keyspace* empty_keyspace, Time now) {
  server::StoreView store(empty_keyspace);
  store.set_now(now);
  return store;
}

// Returns an upstream that answers but has no data yet, or null.
Upstream* FindLoadingUpstream(Upstreams* upstreams) {
  for (Candidate& candidate : upstreams->candidates()) {
    if (candidate.is_suitable && candidate.status() && !candidate.status()->cluster) {
      return &candidate;
    }
  }
  return nullptr;
}

}  // namespace

Replica::Replica(Options options, uint64_t seed, Time now)
    : options_(std::move(options)),
      started_at_(now),
      random_(seed),
      self_{options_.name, Incarnation(random_.NextIdentity())},
      store_(EmptyStore(&empty_keyspace_, now)),
      change_history_(options_.change_history_bytes),
      reply_budget_(options_.reply_bytes_per_step, /*allows_interleaving=*/true) {}

Replica::~Replica() = default;

Output& Replica::Step(Time now, std::span<Input> inputs) {
  TM_ASSERT(now >= store_.now());
  store_.set_now(now);
  const bool was_paused = now - kPauseDetectionThreshold > out_.deadline;
  port_.BeginStep(now);
  if (was_paused) {
    upstreams_.RestartTimeouts();
    subscription_.RestartTimeouts();
  }
  reply_budget_.BeginStep(now);
  // Serve waiting reads first, so that new requests cannot use up this step's budget of reply
  // bytes.
  read_handler_.WakeReadyReads();
  reply_budget_.Refill(server::RequestClass::kRead);
  for (Input& input : inputs) std::visit([this](auto& body) { Handle(body); }, input);
  RunDueWork();
  out_.deadline = std::min({out_.deadline, subscription_.deadline(), freshness_.deadline(),
                            forwarder_.deadline(), read_handler_.deadline(), feeds_.deadline()});
  TM_ASSERT(out_.deadline > now);
  // Each request is pending or has been answered, and none has been answered twice.
  replies_sent_ += out_.replies.size();
  TM_ASSERT(requests_received_ == replies_sent_ + pending_requests());
  return out_;
}

void Replica::RunDueWork() {
  if (read_handler_.size() > 0 || forwarder_.size() > 0) subscription_.RequestImmediatePush();
  if (reporter_.IsReportDue()) {
    subscription_.SampleLag(UpstreamIndex());
    PropagateUpstreamChanges();
  }
  subscription_.RunDueWork();
  PropagateUpstreamChanges();
  upstreams_.RunDueWork(freshness_.is_renewing(), freshness_.late_after());
  forwarder_.ProcessTimeouts(store_.now());
  PropagateUpstreamChanges();
  failback_.MaybeSwitchUpstream();
  PropagateUpstreamChanges();
  if (reporter_.IsReportDue()) ReportStatus();
  data_limit_poller_.MaybePoll(subscription_.has_received_page() ? upstreams_.current_upstream()
                                                                 : nullptr);
  read_handler_.WakeReadyReads();
  // Expire forwarded requests again, because a read may just have been forwarded at its deadline.
  forwarder_.ProcessTimeouts(store_.now());
  if (upstreams_.is_misconfigured()) forwarder_.FailUnsent(upstreams_.last_error());
  feeds_.SendDueReplies();
  freshness_.MaybeSendQuery();
  if (freshness_.is_awaiting_reply()) port_.WakeAt(freshness_.late_at());
}

void Replica::PropagateUpstreamChanges() {
  const bool upstream_changed = upstreams_.TakeUpstreamChange();
  if (upstream_changed) subscription_.OnUpstreamChanged();
  if (upstreams_.TakeControlChange() || upstream_changed) {
    reporter_.OnUpstreamChanged();
    data_limit_poller_.OnUpstreamChanged(upstreams_.current_upstream());
  }
  for (const ConnectionLost& lost : upstreams_.TakeLostConnections()) forwarder_.Handle(lost);
  if (const std::optional<std::string> reason = upstreams_.TakeCopyDropReason()) {
    subscription_.DropAllCopies(*reason);
  }
  if (upstreams_.TakeRouteChange()) {
    forwarder_.OnRouteChanged();
    read_handler_.OnRouteChanged();
  }
  for (PendingRequest& pending : forwarder_.TakeRequestsToRetry()) {
    read_handler_.HandleRequest(std::move(pending));
  }
}

void Replica::ReportStatus() {
  const Statistics stats = statistics(store_.now());
  // Report through a loading upstream too, or the cluster would list this replica as silent.
  Upstream* const upstream = subscription_.has_received_page() ? upstreams_.current_upstream()
                                                               : FindLoadingUpstream(&upstreams_);
  const Member upstream_member = upstream != nullptr ? upstream->status()->node : Member();
  protocol::ReplicaReport report{
      .name = self_.id,
      .incarnation = self_.incarnation,
      .upstream = upstream_member.id,
      .upstream_incarnation = upstream_member.incarnation,
      .prefix = options_.prefix,
      .uptime_ms = static_cast<uint64_t>((store_.now() - started_at_).ToMillis()),
      .applied_index = store_.applied_index().value(),
      .lag = stats.lag_entries,
      .is_loading = stats.is_loading};
  if (stats.age) report.age_ms = stats.age->ToMillis();
  reporter_.RecordOwnReport(std::move(report), read_handler_.total_reads(),
                            std::accumulate(stats.forwards_by_reason.begin(),
                                            stats.forwards_by_reason.end(), uint64_t{0}));
  if (upstream == nullptr) return;
  const Limits* const limits = subscription_.limits();
  reporter_.SendReports(upstream, limits != nullptr ? limits->line_bytes : Limits().line_bytes);
}

void Replica::Handle(UpstreamReply& reply) {
  if (lazy_copy_ != nullptr) lazy_copy_->RecordFreshAsOf(freshness_.FreshAsOf());
  const bool was_fed_wrong_data = upstreams_.DetectQuarantine(reply);
  const bool was_handled = upstreams_.Handle(reply) || subscription_.Handle(reply) ||
                           failback_.TryHandleReply(reply) || reporter_.TryHandleReply(reply) ||
                           data_limit_poller_.TryHandleReply(reply.reply);
  if (!was_handled) forwarder_.Handle(std::move(reply));
  PropagateUpstreamChanges();
  if (was_fed_wrong_data) DropDivergedCopy();
}

// Drops the copy, and makes the replicas below this one drop theirs too.
void Replica::DropDivergedCopy() {
  const std::string reason = Concat("it came from a node whose ", protocol::phrases::kDataDiffers);
  feeds_.FailAll({.code = ErrorCode::kUnavailable,
                  .text = Concat(options_.name, " has dropped its copy, because ", reason),
                  .reason = protocol::Reason::kStateDiverged});
  if (upstreams_.current_upstream() != nullptr) {
    upstreams_.LeaveCurrent(Event::Kind::kUpstreamLost, "is left, so that a new copy can be loaded",
                            Upstreams::NextUpstream::kRetry);
  }
  PropagateUpstreamChanges();
  subscription_.DropAllCopies(reason);
}

void Replica::Handle(ConnectionLost& lost) {
  upstreams_.Handle(lost);
  PropagateUpstreamChanges();
}

void Replica::Handle(BytesArrived& bytes) {
  upstreams_.Handle(bytes);
  subscription_.Handle(bytes);
  forwarder_.Handle(bytes);
}

void Replica::Handle(HostResolved& resolved) {
  upstreams_.Handle(resolved);
  PropagateUpstreamChanges();
}

void Replica::Handle(SigningOff& /*signing_off*/) { reporter_.SignOff(); }

void Replica::Handle(Draining& /*draining*/) {
  read_handler_.Drain();
  feeds_.CancelAll("is shutting down");
}

void Replica::Handle(Stopping& /*stopping*/) {
  read_handler_.Stop();
  forwarder_.ProcessTimeouts(Time::Never());
  feeds_.CancelAll("is shutting down");
}

void Replica::OnCopyAdvanced(const protocol::FeedOk& page) {
  if (lazy_copy_ != nullptr) lazy_copy_->EnqueuePage(page);
  if (options_.prefix.empty() &&
      page.changes.size() + page.ticks.size() < page.position.index - page.after_index) {
    data_limit_poller_.PollSoon();
  }
  read_handler_.OnCopyAdvanced(page);
}

void Replica::OnCopyReplaced() {
  if (lazy_copy_ != nullptr) lazy_copy_->ResetTo(copy());
  if (copy() == nullptr) feeds_.CancelAll("has dropped its copy");
  read_handler_.RedispatchAll();
}

void Replica::Handle(ClientRequest& request) {
  ++requests_received_;
  ClientRef& from = request.from;
  const auto accept = [&](const auto& /*body*/) { AcceptRequest(request); };
  const auto refuse = [&](const auto& /*body*/) { RefuseAdminRequest(std::move(from)); };
  std::visit(Overloaded{[&](protocol::RywReadRequest& read) { accept(read); },
                        [&](protocol::ScanRequest& scan) { accept(scan); },
                        [&](protocol::ChangesRequest& changes) { accept(changes); },
                        [&](protocol::ReadRequest& read) { accept(read); },
                        [&](protocol::MembersRequest& members) { accept(members); },
                        [&](protocol::WriteRequest& write) {
                          const bool is_admin_request =
                              std::holds_alternative<protocol::ChangeMember>(write.operation) ||
                              std::holds_alternative<protocol::SetLimit>(write.operation);
                          is_admin_request ? refuse(write) : accept(write);
                        },
                        [&](protocol::TransferRequest& transfer) { refuse(transfer); },
                        [&](protocol::BackupRequest& backup) { refuse(backup); },
                        [&](protocol::StatusRequest& status) {
                          reply_port_.Reply(std::move(from), MakeStatus(status.meta));
                        },
                        [&](protocol::EchoRequest& echo) {
                          reply_port_.Reply(std::move(from),
                                            protocol::EchoOk{std::move(echo.echo)});
                        },
                        [&](protocol::FeedRequest& feed) {
                          HandleFeedRequest(std::move(from), std::move(feed));
                        }},
             request.body);
}

void Replica::Handle(server::ClientLeft& left) {
  if (left.can_read_replies) {
    half_closed_clients_.insert(std::move(left.client));
  } else {
    half_closed_clients_.erase(left.client);
    EndWatchesOf(left.client);
  }
}

void Replica::EndWatchesOf(const std::string& client) {
  read_handler_.EndWatchesOf(client);
  forwarder_.EndWatchesOf(client);
}

bool Replica::HasSpaceFor(const ClientRequest& request) const {
  const size_t watch_count = read_handler_.watch_count() + forwarder_.watch_count();
  const size_t pending_bytes = read_handler_.bytes() + forwarder_.bytes();
  // Reads get extra capacity, so that writes waiting for the upstream cannot block the reads that
  // the replica's copy can serve.
  const auto effective_limit = [&request](size_t write_limit) {
    const bool is_write = std::holds_alternative<protocol::WriteRequest>(request.body);
    return write_limit + (is_write ? 0 : write_limit / server::kReservedShareDivisor);
  };
  if (pending_bytes > 0 &&
      pending_bytes + server::MemoryBytes(request) > effective_limit(options_.max_open_bytes)) {
    return false;
  }
  return std::holds_alternative<protocol::ChangesRequest>(request.body)
             ? watch_count < options_.max_waiting_changes
             : read_handler_.size() + forwarder_.size() - watch_count <
                   effective_limit(options_.max_open_requests);
}

void Replica::AcceptRequest(ClientRequest& request) {
  while (!half_closed_clients_.empty() && !HasSpaceFor(request)) {
    EndWatchesOf(half_closed_clients_.extract(half_closed_clients_.begin()).value());
  }
  if (!HasSpaceFor(request)) {
    return RefuseAsUnavailable(request, protocol::Reason::kOverloaded,
                               "has too many open requests");
  }
  if (std::holds_alternative<protocol::WriteRequest>(request.body) &&
      upstreams_.CouldOvertake(request.from.client)) {
    return RefuseAsUnavailable(
        request, protocol::Reason::kNoLeader,
        "has an earlier write of this client open at an upstream without a leader");
  }
  Time expires_at = store_.now() + options_.request_timeout;
  if (request.replica_timeout > Duration() &&
      std::holds_alternative<protocol::WriteRequest>(request.body)) {
    expires_at = std::min(expires_at, store_.now() + request.replica_timeout);
  }
  PendingRequest pending{
      .request = std::move(request), .expires_at = expires_at, .arrived_at = store_.now()};
  poll_tracker_.OnRequestArrived(&pending);
  read_handler_.HandleRequest(std::move(pending));
}

void Replica::RefuseAsUnavailable(ClientRequest& request, protocol::Reason reason,
                                  const char* detail) {
  const auto* const write = std::get_if<protocol::WriteRequest>(&request.body);
  Error error{.code = ErrorCode::kUnavailable,
              .text = Concat(options_.name, " ", detail, "; ", protocol::phrases::kNothingDone,
                             " try later"),
              .reason = reason};
  if (reason == protocol::Reason::kOverloaded) {
    error.retry_after_ms = options_.follower_wait.ToMillis();
  }
  reply_port_.Reply(
      std::move(request.from),
      server::WithRetryCaveat(std::move(error), write != nullptr && write->client_write_id));
}

void Replica::HandleFeedRequest(ClientRef&& from, protocol::FeedRequest&& feed) {
  if (feed.kind == protocol::FeedRequest::Kind::kReplicas || options_.prefix.empty() ||
      protocol::HasKeyPrefix(feed.prefix, options_.prefix)) {
    if (feed.kind == protocol::FeedRequest::Kind::kCredit && feed.max_age == Duration()) {
      subscription_.RequestImmediatePush();
    }
    reporter_.QueueSignOffs(feed.reports);
    return feeds_.Add(std::move(from), std::move(feed));
  }
  reply_port_.Reply(
      std::move(from),
      Error{.code = ErrorCode::kNotSupported,
            .text = Concat(options_.name, " only has the keys with the prefix ", options_.prefix,
                           ": give its subscribers a --prefix that begins with that")});
}

void Replica::RefuseAdminRequest(ClientRef&& from) {
  reply_port_.Reply(
      std::move(from),
      Error{.code = ErrorCode::kNotSupported,
            .text = Concat(options_.name,
                           " is a read replica, and does not forward administrative requests; ",
                           protocol::phrases::kNothingDone, " ask a node of the cluster")});
}

protocol::StatusOk Replica::MakeStatus(bool meta) const {
  const protocol::Session position = store_.session_token().value_or(protocol::Session());
  protocol::StatusOk status{.node = self_,
                            .cluster = ClusterId(position.cluster),
                            .role = protocol::Role::kReplica,
                            .term = Term(position.term),
                            .leader = freshness_.leader(),
                            .last_index = store_.applied_index(),
                            .commit_index = store_.applied_index(),
                            .applied_index = store_.applied_index(),
                            .uptime_ms = (store_.now() - started_at_).ToMillis(),
                            .is_learner = true};
  status.max_data_bytes = data_limit_poller_.max_data_bytes();
  // The limit applies to all keys, so the size of one prefix would make the cluster look empty.
  const uint64_t data_bytes =
      options_.prefix.empty() ? store_.keyspace().data_bytes() : data_limit_poller_.data_bytes();
  if (meta || status.max_data_bytes != 0) status.data_bytes = data_bytes;
  if (!meta) return status;
  status.level = freshness_.feature_level();
  status.max_supported_level = kMaxKnownFeatureLevel;
  return status;
}

std::optional<std::string> Replica::NotReadyReason(const protocol::ReadBounds& bounds,
                                                   Time now) const {
  const std::string& problem = upstreams_.last_error();
  const std::string reason_suffix = problem.empty() ? "" : Concat(": ", problem);
  if (copy() == nullptr) {
    return Concat(options_.name,
                  subscription_.has_received_page() ? " is loading its copy" : " has no copy",
                  reason_suffix);
  }
  // The replica is not ready if it cannot forward requests, unless stale_if_error allows serving
  // reads without a leader.
  if (upstreams_.IsRouteBroken() && !bounds.stale_if_error) {
    return Concat(options_.name,
                  " cannot forward requests: a connection to its upstream reaches no leader");
  }
  const Duration max_staleness = bounds.max_staleness.value_or(Duration());
  const bool in_outage = now >= freshness_.outage_at();
  const bool is_fresh =
      max_staleness == Duration()
          ? !in_outage
          : freshness_.IsFreshAsOf(now - server::WithClockDriftMargin(max_staleness));
  // The replica is ready if its data is fresh, or no older than stale_if_error allows. It need not
  // have detected an outage yet: a read would wait until it does, and then get the stale data.
  if (is_fresh || server::BoundsForStaleReply(bounds, freshness_.FreshAsOf(), now)) {
    return std::nullopt;
  }
  // Stay ready during a failover if reads can be forwarded. Otherwise, when an upstream hangs, a
  // load balancer would drop all of its replicas, although they can still answer reads.
  const Time waiting_since = freshness_.waiting_since();
  if (upstreams_.can_forward() && !freshness_.is_renewing() &&
      now < waiting_since + kFailoverTime &&
      freshness_.IsFreshAsOf(waiting_since - max_staleness)) {
    return std::nullopt;
  }
  return Concat(options_.name, " cannot show that its copy is fresh", reason_suffix);
}

protocol::LogIndex Replica::UpstreamIndex() const {
  return std::max(freshness_.upstream_index(), reporter_.upstream_index());
}

Statistics Replica::statistics(Time now) const {
  Statistics stats{
      .reads = read_handler_.counters(),
      .forwarded_reads = forwarder_.read_count(),
      .forwarded_writes = forwarder_.write_count(),
      .completed_loads = subscription_.loads_completed(),
      .upstream_changes = upstreams_.attempt_count(),
      .is_loading = subscription_.is_loading(),
      .upstream = subscription_.has_received_page() ? upstreams_.configured_name() : "",
      .subscriber_count = feeds_.subscriber_count(),
      .pending_requests = read_handler_.size() + forwarder_.size(),
      .forwards_by_reason = read_handler_.forwards_by_reason()};
  if (const std::optional<Time> fresh_as_of = freshness_.FreshAsOf()) {
    stats.age = now - *fresh_as_of;
  }
  const protocol::LogIndex upstream_index = UpstreamIndex();
  stats.lag_entries = upstream_index - std::min(upstream_index, store_.applied_index().value());
  return stats;
}

}  // namespace tidemark::replica
