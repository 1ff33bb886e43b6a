#include "node/server/reads/read_inspector.h"

#include "node/server/reads/proof.h"

namespace tidemark::server {

using protocol::IfBehind;

RywSituation ReadFacts::SituationOf(const PendingRywRead& read) const {
  const bool is_behind = read.need > node_.applied();
  const bool any_level = !read.NeedsLevel2();
  // Only a session token can prove that the entry at `need` is committed. A bare index cannot,
  // because this log's entry there may be uncommitted.
  const bool token_names_need = read.token() && read.token()->index == read.need.value();
  const bool may_prove = node_.options().proved_reads && read.get() != nullptr;
  Waits<bool> ended = EndedBy(node_.now(), read.ends);
  ended.before_redirect = ended.before_redirect && !DefersRedirect(read);
  ended.for_freshness = ended.for_freshness && !DefersStaleError(read);
  return {.refused = VerdictOn(node_, read.poll ? read.Judged(node_) : read.token()) !=
                     protocol::Verdict::kHolds,
          .leads = node_.leads(),
          .applied = node_.applied(),
          .need = read.need,
          .prefer_follower = read.demand.prefer_follower,
          .proved = is_behind && may_prove && token_names_need && Proves(node_, *read.token()),
          .waiting_helps = !is_behind || WaitingHelps(read),
          .ended = ended,
          .leader_known = node_.leads() || !node_.leader().empty(),
          .bounds = {.if_behind = read.demand.bounds->if_behind,
                     .fresh = staleness_.IsFreshFor(read),
                     .stale_will_do = read.bound() && staleness_.BoundsIfStale(read)},
          .level = {.in_log = any_level || node_.raft().Allows(LevelFor(read.query)),
                    .in_state = any_level || node_.has_versions(),
                    .log_is_empty = node_.log().empty()}};
}

bool ReadFacts::WaitingHelps(const PendingRywRead& read) const {
  return catch_up_.PredictionFor(read.need).waiting_helps() ||
         (DefersRedirect(read) && !catch_up_.lag().Includes(read.need));
}

// Returns whether to delay forwarding the read until this follower is known to lag (commit_lag.h).
// If only the link is slow, forwarding gains nothing, and its answer would delay the entries.
bool ReadFacts::DefersRedirect(const PendingRywRead& read) const {
  return node_.options().wait_from_reply && !catch_up_.lag().lags() && !read.demand.max_wait &&
         !requests_.IsInFlight(read) && !node_.leader().empty();
}

// Returns whether a read whose staleness bound is not met should keep waiting instead of failing.
// It should while the leader is still responding, unless `max_wait` or `if_behind` says otherwise.
// If only the leader's pings arrive, the main connection may have stalled. The read then waits only
// half of the request timeout, so that the client can try another node.
bool ReadFacts::DefersStaleError(const PendingRywRead& read) const {
  const std::optional<IfBehind>& if_behind = read.demand.bounds->if_behind;
  const bool was_forwarded = node_.options().wait_from_reply && requests_.IsForwarded(read) &&
                             read.to_leader.reason == protocol::Reason::kFollowerBehind;
  const bool hears_leader = node_.options().wait_from_reply && !node_.leads() &&
                            node_.raft().Sticky(node_.now()) &&
                            (node_.now() - read.arrived) * 2 < node_.options().request_timeout;
  return (catch_up_.lag().lags() || was_forwarded || hears_leader) && !read.demand.max_wait &&
         (!if_behind || if_behind == IfBehind::kRedirect);
}

protocol::Error ReadFacts::WhyExpired(const PendingRywRead& read) const {
  const bool stayed_here = !node_.log().empty() && read.demand.bounds->if_behind == IfBehind::kWait;
  if (stayed_here && node_.applied() < read.need) return Behind(node_, read.need);
  if (read.bound() > Duration() && staleness_.MayBeTooOld(read)) return Stale(node_, *read.bound());
  return Expired(node_, AwaitedBy(read), read.need);
}

Awaited ReadFacts::AwaitedBy(const PendingRywRead& read) const {
  const bool was_sent = read.to_leader.was_sent;
  if (read.to_leader.is_held_back && !node_.leads())
    return was_sent ? Awaited::kLeader : Awaited::kLink;
  const bool has_asked =
      node_.leads() ? confirmations_.IsPending(read) : requests_.IsForwarded(read) && was_sent;
  return has_asked || staleness_.AwaitsReadIndex(read) ? Awaited::kLeader : Awaited::kEntries;
}

}  // namespace tidemark::server
