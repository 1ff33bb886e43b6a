#include "node/server/reads/read_inspector.h"

#include "node/server/reads/proof.h"

namespace tidemark::server {

using protocol::IfBehind;

RywSituation ReadInspector::SituationOf(const PendingRywRead& read) const {
  const bool is_behind = read.min_index > node_.applied_index();
  const bool works_at_any_level = !read.NeedsQueryLevel();
  // Only a session token can prove that the entry at `min_index` is committed. A bare index cannot,
  // because this log's entry there may be uncommitted.
  const bool token_is_at_min_index = read.token() && read.token()->index == read.min_index.value();
  const bool may_prove = node_.options().proved_reads && read.key_read() != nullptr;
  WaitLimits<bool> expired_limits = ExpiredLimits(node_.now(), read.deadlines);
  expired_limits.redirect_wait = expired_limits.redirect_wait && !ShouldDeferRedirect(read);
  expired_limits.freshness_wait = expired_limits.freshness_wait && !ShouldDeferStaleError(read);
  return {.is_session_refused =
              ValidateToken(node_, read.poll ? read.TokenToCheck(node_) : read.token()) !=
              protocol::Verdict::kValid,
          .is_leader = node_.is_leader(),
          .applied_index = node_.applied_index(),
          .min_index = read.min_index,
          .prefer_follower = read.requirements.prefer_follower,
          .is_commit_proved = is_behind && may_prove && token_is_at_min_index &&
                              TokenProvesCommit(node_, *read.token()),
          .is_waiting_faster = !is_behind || IsWaitingFaster(read),
          .expired = expired_limits,
          .is_leader_known = node_.is_leader() || !node_.leader().empty(),
          .bounds = {.if_behind = read.requirements.bounds->if_behind,
                     .is_fresh = staleness_bounds_.IsFreshFor(read),
                     .may_serve_stale =
                         read.staleness_bound() && staleness_bounds_.BoundsIfStale(read)},
          .level = {.supported_in_log = works_at_any_level ||
                                        node_.raft().HasFeatureLevel(RequiredLevel(read.query)),
                    .supported_in_state = works_at_any_level || node_.has_versions(),
                    .log_is_empty = node_.log().empty()}};
}

bool ReadInspector::IsWaitingFaster(const PendingRywRead& read) const {
  return catch_up_waits_.PredictionFor(read.min_index).is_waiting_faster() ||
         (ShouldDeferRedirect(read) &&
          !catch_up_waits_.commit_lag().IsKnownCommitted(read.min_index));
}

// Returns whether to delay forwarding the read until this follower is known to lag (commit_lag.h).
// If only the link is slow, forwarding gains nothing, and its answer would delay the entries.
bool ReadInspector::ShouldDeferRedirect(const PendingRywRead& read) const {
  return node_.options().wait_from_reply && !catch_up_waits_.commit_lag().is_lagging() &&
         !read.requirements.max_wait && !leader_requests_.IsInFlight(read) &&
         !node_.leader().empty();
}

// Returns whether a read whose staleness bound is not met should keep waiting instead of failing.
// It should while the leader is still responding, unless `max_wait` or `if_behind` says otherwise.
// If only the leader's pings arrive, the main connection may have stalled. The read then waits only
// half of the request timeout, so that the client can try another node.
bool ReadInspector::ShouldDeferStaleError(const PendingRywRead& read) const {
  const std::optional<IfBehind>& if_behind = read.requirements.bounds->if_behind;
  const bool was_forwarded = node_.options().wait_from_reply &&
                             leader_requests_.IsForwarded(read) &&
                             read.leader_request.reason == protocol::Reason::kFollowerBehind;
  const bool has_leader_contact =
      node_.options().wait_from_reply && !node_.is_leader() &&
      node_.raft().HasRecentLeaderContact(node_.now()) &&
      (node_.now() - read.arrived_at) * 2 < node_.options().request_timeout;
  return (catch_up_waits_.commit_lag().is_lagging() || was_forwarded || has_leader_contact) &&
         !read.requirements.max_wait && (!if_behind || if_behind == IfBehind::kRedirect);
}

protocol::Error ReadInspector::TimeoutErrorFor(const PendingRywRead& read) const {
  const bool chose_to_wait =
      !node_.log().empty() && read.requirements.bounds->if_behind == IfBehind::kWait;
  if (chose_to_wait && node_.applied_index() < read.min_index) {
    return BehindError(node_, read.min_index);
  }
  if (read.staleness_bound() > Duration() && staleness_bounds_.MayBeTooOld(read)) {
    return StaleError(node_, *read.staleness_bound());
  }
  return TimeoutError(node_, WaitReasonOf(read), read.min_index);
}

WaitReason ReadInspector::WaitReasonOf(const PendingRywRead& read) const {
  const bool was_sent = read.leader_request.was_sent;
  if (read.leader_request.is_throttled && !node_.is_leader()) {
    return was_sent ? WaitReason::kLeaderReply : WaitReason::kForwardLimit;
  }
  const bool awaits_reply = node_.is_leader() ? confirmations_.IsPending(read)
                                              : leader_requests_.IsForwarded(read) && was_sent;
  return awaits_reply || staleness_bounds_.AwaitsReadIndex(read) ? WaitReason::kLeaderReply
                                                                 : WaitReason::kMissingEntries;
}

}  // namespace tidemark::server
