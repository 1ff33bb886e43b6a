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
constexpr uint32_t kKnownLevel = 5;
// If a timer fires this much too late, the replica assumes that its process was paused.
constexpr Duration kPausedAfter = Duration::Millis(200);

server::StoreView EmptyStore(const kv::Keyspace* nothing, Time now) {
  server::StoreView store(nothing);
  store.set_now(now);
  return store;
}

}  // namespace

Replica::Replica(Options options, uint64_t seed, Time now)
    : options_(std::move(options)),
      started_(now),
      random_(seed),
      self_{options_.name, Incarnation(random_.NextIdentity())},
      store_(EmptyStore(&nothing_, now)),
      changes_(options_.change_history_bytes),
      budget_(options_.answer_bytes_per_step, /*interleaves=*/true) {}

Replica::~Replica() = default;

Output& Replica::Step(Time now, std::span<Input> inputs) {
  TM_ASSERT(now >= store_.now());
  store_.set_now(now);
  const bool was_paused = now - kPausedAfter > out_.deadline;
  port_.BeginStep(now);
  if (was_paused) {
    upstreams_.ForgiveSilence();
    subscription_.ForgiveSilence();
  }
  budget_.BeginStep(now);
  // Serve waiting reads first, so that new requests cannot use up this step's budget of reply
  // bytes.
  reads_.Advance();
  budget_.Refill(server::RequestClass::kRead);
  for (Input& input : inputs) std::visit([this](auto& one) { Handle(one); }, input);
  Advance();
  out_.deadline = std::min({out_.deadline, subscription_.deadline(), freshness_.deadline(),
                            forwards_.deadline(), reads_.deadline(), feeds_.deadline()});
  TM_ASSERT(out_.deadline > now);
  // Each request is open or has been answered, and none has been answered twice.
  answered_ += out_.replies.size();
  TM_ASSERT(taken_ == answered_ + open_requests());
  return out_;
}

void Replica::Advance() {
  if (reads_.size() > 0 || forwards_.size() > 0) subscription_.Hurry();
  if (reporter_.IsDue()) {
    subscription_.SampleLag(UpstreamIndex());
    UpdateUpstream();
  }
  subscription_.Advance();
  UpdateUpstream();
  upstreams_.Advance(freshness_.renews(), freshness_.late_after());
  forwards_.Expire(store_.now());
  UpdateUpstream();
  failback_.Advance();
  UpdateUpstream();
  if (reporter_.IsDue()) Report();
  data_limit_.Advance(subscription_.receives() ? upstreams_.current_upstream() : nullptr);
  reads_.Advance();
  // Expire forwarded requests again, because a read may just have been forwarded at its deadline.
  forwards_.Expire(store_.now());
  if (upstreams_.misconfigured()) forwards_.RefuseWaiting(upstreams_.problem());
  feeds_.Advance();
  freshness_.Advance();
  if (freshness_.awaits_answer()) port_.WakeAt(freshness_.late_at());
}

void Replica::UpdateUpstream() {
  const bool has_other_upstream = upstreams_.TakeUpstreamChange();
  if (has_other_upstream) subscription_.UpstreamChanged();
  if (upstreams_.TakeControlChange() || has_other_upstream) {
    reporter_.UpstreamChanged();
    data_limit_.UpstreamChanged(upstreams_.current_upstream());
  }
  for (const ConnectionLost& lost : upstreams_.TakeLost()) forwards_.Handle(lost);
  if (const std::optional<std::string> why = upstreams_.TakeReasonToDrop())
    subscription_.Drop(*why);
  if (upstreams_.TakeRouteChange()) {
    forwards_.RouteChanged();
    reads_.RouteChanged();
  }
  for (PendingRequest& open : forwards_.TakeReturned()) reads_.Add(std::move(open));
}

void Replica::Report() {
  const Statistics all = statistics(store_.now());
  Upstream* const current_upstream =
      subscription_.receives() ? upstreams_.current_upstream() : nullptr;
  const Member above = current_upstream != nullptr ? current_upstream->status()->node : Member();
  protocol::ReplicaReport own{
      .name = self_.id,
      .incarnation = self_.incarnation,
      .upstream = above.id,
      .upstream_incarnation = above.incarnation,
      .prefix = options_.prefix,
      .uptime_ms = static_cast<uint64_t>((store_.now() - started_).ToMillis()),
      .applied_index = store_.applied().value(),
      .lag = all.lag,
      .loading = all.loading};
  if (all.age) own.age_ms = all.age->ToMillis();
  reporter_.Record(
      std::move(own), reads_.total(),
      std::accumulate(all.forward_reasons.begin(), all.forward_reasons.end(), uint64_t{0}));
  if (current_upstream != nullptr) reporter_.Send(current_upstream, subscription_.limits()->line);
}

void Replica::Handle(UpstreamReply& reply) {
  if (lazy_ != nullptr) lazy_->NoteFreshAsOf(freshness_.FreshAsOf());
  const bool was_fed_wrong_data = upstreams_.TakeQuarantine(reply);
  const bool is_own = upstreams_.Handle(reply) || subscription_.Handle(reply) ||
                      failback_.Handle(reply) || reporter_.Handle(reply) ||
                      data_limit_.Handle(reply.reply);
  if (!is_own) forwards_.Handle(std::move(reply));
  UpdateUpstream();
  if (was_fed_wrong_data) DropWrongCopy();
}

// Drops the copy, and makes the replicas below this one drop theirs too.
void Replica::DropWrongCopy() {
  const std::string why = Concat("it came from a node whose ", protocol::phrases::kDataDiffers);
  feeds_.EndAllWith({.code = ErrorCode::kUnavailable,
                     .text = Concat(options_.name, " has dropped its copy, because ", why),
                     .reason = protocol::Reason::kStateDiverged});
  if (upstreams_.current_upstream() != nullptr) {
    upstreams_.Leave(Event::Kind::kUpstreamLost, "is left, so that a new copy can be loaded",
                     Upstreams::NextUpstream::kRetry);
  }
  UpdateUpstream();
  subscription_.Drop(why);
}

void Replica::Handle(ConnectionLost& lost) {
  upstreams_.Handle(lost);
  UpdateUpstream();
}

void Replica::Handle(BytesArrived& bytes) {
  upstreams_.Handle(bytes);
  subscription_.Handle(bytes);
  forwards_.Handle(bytes);
}

void Replica::Handle(Resolved& resolved) {
  upstreams_.Handle(resolved);
  UpdateUpstream();
}

void Replica::Handle(SigningOff& /*signing_off*/) { reporter_.SignOff(); }

void Replica::Handle(Draining& /*draining*/) {
  reads_.Drain();
  feeds_.EndAll("is shutting down");
}

void Replica::Handle(Stopping& /*stopping*/) {
  reads_.Stop();
  forwards_.Expire(Time::Never());
  feeds_.EndAll("is shutting down");
}

void Replica::CopyAdvanced(const protocol::FeedOk& page) {
  if (lazy_ != nullptr) lazy_->Queue(page);
  if (options_.prefix.empty() &&
      page.changes.size() + page.ticks.size() < page.position.index - page.after)
    data_limit_.AskSoon();
  reads_.CopyAdvanced(page);
}

void Replica::CopyReplaced() {
  if (lazy_ != nullptr) lazy_->Follow(copy());
  if (copy() == nullptr) feeds_.EndAll("has dropped its copy");
  reads_.DecideAll();
}

void Replica::Handle(ClientRequest& request) {
  ++taken_;
  ClientRef& from = request.from;
  const auto pass = [&](const auto& /*body*/) { Pass(request); };
  const auto refuse = [&](const auto& /*body*/) { RefuseAdministration(std::move(from)); };
  std::visit(
      Overloaded{[&](protocol::RywReadRequest& read) { pass(read); },
                 [&](protocol::ScanRequest& scan) { pass(scan); },
                 [&](protocol::ChangesRequest& changes) { pass(changes); },
                 [&](protocol::ReadRequest& read) { pass(read); },
                 [&](protocol::MembersRequest& members) { pass(members); },
                 [&](protocol::WriteRequest& write) {
                   const bool administers =
                       std::holds_alternative<protocol::ChangeMember>(write.operation) ||
                       std::holds_alternative<protocol::SetLimit>(write.operation);
                   administers ? refuse(write) : pass(write);
                 },
                 [&](protocol::TransferRequest& transfer) { refuse(transfer); },
                 [&](protocol::BackupRequest& backup) { refuse(backup); },
                 [&](protocol::StatusRequest& status) {
                   clients_.Reply(std::move(from), Status(status.meta));
                 },
                 [&](protocol::EchoRequest& echo) {
                   clients_.Reply(std::move(from), protocol::EchoOk{std::move(echo.echo)});
                 },
                 [&](protocol::FeedRequest& feed) { Subscribe(std::move(from), std::move(feed)); }},
      request.body);
}

void Replica::Handle(server::ClientLeft& left) {
  if (left.may_read) {
    half_closed_.insert(std::move(left.client));
  } else {
    half_closed_.erase(left.client);
    EndWatchesOf(left.client);
  }
}

void Replica::EndWatchesOf(const std::string& client) {
  reads_.EndWatchesOf(client);
  forwards_.EndWatchesOf(client);
}

bool Replica::HasSpaceFor(const ClientRequest& request) const {
  const size_t watches = reads_.watches() + forwards_.watches();
  const size_t held = reads_.bytes() + forwards_.bytes();
  // Reads get extra capacity, so that writes waiting for the upstream cannot block the reads that
  // the replica's copy can serve.
  const auto limit = [&request](size_t for_writes) {
    const bool writes = std::holds_alternative<protocol::WriteRequest>(request.body);
    return for_writes + (writes ? 0 : for_writes / server::kOpenPerReserved);
  };
  if (held > 0 && held + server::HeldBytes(request) > limit(options_.max_open_bytes)) return false;
  return std::holds_alternative<protocol::ChangesRequest>(request.body)
             ? watches < options_.max_waiting_changes
             : reads_.size() + forwards_.size() - watches < limit(options_.max_open_requests);
}

void Replica::Pass(ClientRequest& request) {
  while (!half_closed_.empty() && !HasSpaceFor(request))
    EndWatchesOf(half_closed_.extract(half_closed_.begin()).value());
  if (!HasSpaceFor(request))
    return RefuseForNow(request, protocol::Reason::kOverloaded, "has too many open requests");
  if (std::holds_alternative<protocol::WriteRequest>(request.body) &&
      upstreams_.CouldOvertake(request.from.client)) {
    return RefuseForNow(request, protocol::Reason::kNoLeader,
                        "has an earlier write of this client open at an upstream without a leader");
  }
  Time expires = store_.now() + options_.request_timeout;
  if (request.time_left > Duration() &&
      std::holds_alternative<protocol::WriteRequest>(request.body))
    expires = std::min(expires, store_.now() + request.time_left);
  PendingRequest open{.request = std::move(request), .expires = expires, .arrived = store_.now()};
  polls_.Arrived(&open);
  reads_.Add(std::move(open));
}

void Replica::RefuseForNow(ClientRequest& request, protocol::Reason reason, const char* why) {
  const auto* const write = std::get_if<protocol::WriteRequest>(&request.body);
  Error error{
      .code = ErrorCode::kUnavailable,
      .text = Concat(options_.name, " ", why, "; ", protocol::phrases::kNothingDone, " try later"),
      .reason = reason};
  if (reason == protocol::Reason::kOverloaded)
    error.retry_after_ms = options_.follower_wait.ToMillis();
  clients_.Reply(std::move(request.from),
                 server::OfThisTry(std::move(error), write != nullptr && write->once));
}

void Replica::Subscribe(ClientRef&& from, protocol::FeedRequest&& feed) {
  if (feed.kind == protocol::FeedRequest::Kind::kReplicas || options_.prefix.empty() ||
      protocol::HasKeyPrefix(feed.prefix, options_.prefix)) {
    if (feed.kind == protocol::FeedRequest::Kind::kCredit && feed.max_age == Duration())
      subscription_.Hurry();
    reporter_.TakeSignOffs(feed.reports);
    return feeds_.Add(std::move(from), std::move(feed));
  }
  clients_.Reply(
      std::move(from),
      Error{.code = ErrorCode::kNotSupported,
            .text = Concat(options_.name, " only has the keys with the prefix ", options_.prefix,
                           ": give its subscribers a --prefix that begins with that")});
}

void Replica::RefuseAdministration(ClientRef&& from) {
  clients_.Reply(
      std::move(from),
      Error{.code = ErrorCode::kNotSupported,
            .text = Concat(options_.name,
                           " is a read replica, and does not forward administrative requests; ",
                           protocol::phrases::kNothingDone, " ask a node of the cluster")});
}

protocol::StatusOk Replica::Status(bool meta) const {
  const protocol::Session position = store_.session().value_or(protocol::Session());
  protocol::StatusOk status{.node = self_,
                            .cluster = ClusterId(position.cluster),
                            .role = protocol::Role::kReplica,
                            .term = Term(position.term),
                            .leader = freshness_.leader(),
                            .last_index = store_.applied(),
                            .commit_index = store_.applied(),
                            .applied_index = store_.applied(),
                            .uptime_ms = (store_.now() - started_).ToMillis(),
                            .learner = true};
  status.max_data_bytes = data_limit_.max_bytes();
  // The limit applies to all keys, so the size of one prefix would make the cluster look empty.
  const uint64_t data_bytes =
      options_.prefix.empty() ? store_.keyspace().data_bytes() : data_limit_.data_bytes();
  if (meta || status.max_data_bytes != 0) status.data_bytes = data_bytes;
  if (!meta) return status;
  status.level = freshness_.level();
  status.knows_level = kKnownLevel;
  return status;
}

std::optional<std::string> Replica::WhyNotReady(const protocol::ReadBounds& bounds,
                                                Time now) const {
  const std::string& problem = upstreams_.problem();
  const std::string because = problem.empty() ? "" : Concat(": ", problem);
  if (copy() == nullptr) {
    return Concat(options_.name, subscription_.receives() ? " is loading its copy" : " has no copy",
                  because);
  }
  // The replica is not ready if it cannot forward requests, unless stale_if_error allows serving
  // reads without a leader.
  if (upstreams_.IsRouteBroken() && !bounds.stale_if_error) {
    return Concat(options_.name,
                  " cannot forward requests: a connection to its upstream reaches no leader");
  }
  const Duration bound = bounds.max_staleness.value_or(Duration());
  const bool in_outage = now >= freshness_.outage_at();
  const bool is_fresh =
      bound == Duration() ? !in_outage : freshness_.IsFreshAsOf(now - server::OnOwnClock(bound));
  // The replica is ready if its data is fresh, or no older than stale_if_error allows. It need not
  // have detected an outage yet: a read would wait until it does, and then get the stale data.
  if (is_fresh || server::StaleBounds(bounds, freshness_.FreshAsOf(), now)) return std::nullopt;
  // Stay ready during a failover if reads can be forwarded. Otherwise, when an upstream hangs, a
  // load balancer would drop all of its replicas, although they can still answer reads.
  const Time unrenewed_since = freshness_.unrenewed_since();
  if (upstreams_.can_forward() && !freshness_.renews() && now < unrenewed_since + kFailoverTime &&
      freshness_.IsFreshAsOf(unrenewed_since - bound)) {
    return std::nullopt;
  }
  return Concat(options_.name, " cannot show that its copy is fresh", because);
}

protocol::LogIndex Replica::UpstreamIndex() const {
  return std::max(freshness_.upstream_index(), reporter_.upstream_index());
}

Statistics Replica::statistics(Time now) const {
  Statistics all{.reads = reads_.counters(),
                 .forwarded_reads = forwards_.reads(),
                 .forwarded_writes = forwards_.writes(),
                 .loads = subscription_.loads_completed(),
                 .upstream_changes = upstreams_.attempts(),
                 .loading = subscription_.loads(),
                 .upstream = subscription_.receives() ? upstreams_.entry() : "",
                 .subscribers = feeds_.subscribers(),
                 .open_requests = reads_.size() + forwards_.size(),
                 .forward_reasons = reads_.forward_reasons()};
  if (const std::optional<Time> fresh_as_of = freshness_.FreshAsOf()) all.age = now - *fresh_as_of;
  const protocol::LogIndex ahead = UpstreamIndex();
  all.lag = ahead - std::min(ahead, store_.applied().value());
  return all;
}

}  // namespace tidemark::replica
