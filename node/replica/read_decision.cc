#include "node/replica/read_decision.h"

namespace tidemark::replica {

using protocol::IfBehind;
using server::ConfirmationStatus;

namespace {

using Action = ReadDecision::Action;

ReadDecision ForwardBecause(ForwardReason reason) { return {Action::kForward, reason}; }

// Decides how to handle a read-your-writes read. Serves it if the replica has the client's last
// write. Otherwise waits briefly for that write, and then forwards the read. The client's
// `if_behind` option can override the waiting and forwarding.
ReadDecision DecideReadYourWrites(const ReadSituation& situation) {
  if (!situation.is_behind) return {Action::kServe};
  // Forward the read without waiting if the client asked for that, or if the replica already has
  // all writes from before the read. In the second case the session token is probably invalid, and
  // the leader must check it.
  if (situation.is_fresh_as_of_arrival || situation.if_behind == IfBehind::kRedirect) {
    return ForwardBecause(ForwardReason::kBehind);
  }
  if (!situation.if_behind && situation.expired_waits.redirect_wait) {
    return ForwardBecause(ForwardReason::kBehind);
  }
  const bool should_refuse = situation.if_behind == IfBehind::kFail ||
                             (situation.if_behind && situation.expired_waits.client_max_wait);
  return {should_refuse ? Action::kRefuseBehind : Action::kWaitForEntries};
}

// Decides how to handle a linearizable read. If its session token is ahead of the read index, the
// token may be invalid, so the read is forwarded for the leader to check.
ReadDecision DecideLinearizable(const ReadSituation& situation) {
  if (situation.confirmation == ConfirmationStatus::kConfirmed) {
    return situation.is_behind ? ForwardBecause(ForwardReason::kBehind)
                               : ReadDecision{Action::kServe};
  }
  const bool should_wait = situation.confirmation == ConfirmationStatus::kPending &&
                           !situation.expired_waits.redirect_wait &&
                           situation.if_behind != IfBehind::kRedirect;
  return should_wait ? ReadDecision{Action::kWaitForConfirmation}
                     : ForwardBecause(ForwardReason::kNoToken);
}

// Decides a read for which the replica's copy is too stale. Forwards the read only if an upstream
// reaches a leader, since the read would otherwise just wait at the upstream.
ReadDecision DecideNotFresh(const ReadSituation& situation) {
  const bool should_forward = situation.if_behind
                                  ? situation.if_behind == IfBehind::kRedirect
                                  : situation.expired_waits.redirect_wait || situation.in_outage;
  if (should_forward && situation.can_forward) return ForwardBecause(ForwardReason::kStale);
  if (situation.in_outage && situation.is_within_stale_if_error) return {Action::kServeStale};
  const bool should_refuse = situation.expired_waits.freshness_wait ||
                             (situation.in_outage && (situation.expired_waits.client_max_wait ||
                                                      situation.if_behind == IfBehind::kFail));
  return {should_refuse ? Action::kRefuseStale : Action::kWaitForFreshness};
}

}  // namespace

ReadDecision DecideRead(const ReadSituation& situation) {
  // Forward a read that prefers the leader, unless no leader is reachable and the read accepts
  // stale data.
  if (!situation.prefer_follower && (situation.can_forward || !situation.accepts_stale)) {
    return ForwardBecause(ForwardReason::kLeaderPreferred);
  }
  if (situation.confirmation) return DecideLinearizable(situation);
  if (!situation.is_behind && !situation.is_fresh) return DecideNotFresh(situation);
  return DecideReadYourWrites(situation);
}

}  // namespace tidemark::replica
