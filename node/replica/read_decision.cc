#include "node/replica/read_decision.h"

namespace tidemark::replica {

using protocol::IfBehind;
using server::Confirmation;

namespace {

using Action = ReadDecision::Action;

ReadDecision ForwardFor(ForwardReason reason) { return {Action::kForward, reason}; }

// Decides how to handle a read-your-writes read. Serves it if the replica has the client's last
// write. Otherwise waits briefly for that write, and then forwards the read. The client's
// `if_behind` option can override the waiting and forwarding.
ReadDecision ServeWaitOrForward(const ReadSituation& s) {
  if (!s.behind) return {Action::kServe};
  // Forward the read without waiting if the client asked for that, or if the replica already has
  // all writes from before the read. In the second case the session token is probably invalid, and
  // the leader must check it.
  if (s.has_all_before_arrival || s.if_behind == IfBehind::kRedirect)
    return ForwardFor(ForwardReason::kBehind);
  if (!s.if_behind && s.ended.before_redirect) return ForwardFor(ForwardReason::kBehind);
  const bool fails = s.if_behind == IfBehind::kFail || (s.if_behind && s.ended.client_max);
  return {fails ? Action::kRefuseBehind : Action::kWaitForEntries};
}

// Decides how to handle a linearizable read. If its session token is ahead of the read index, the
// token may be invalid, so the read is forwarded for the leader to check.
ReadDecision DecideLinearizable(const ReadSituation& s) {
  if (s.confirmation == Confirmation::kConfirmed)
    return s.behind ? ForwardFor(ForwardReason::kBehind) : ReadDecision{Action::kServe};
  const bool waits = s.confirmation == Confirmation::kPending && !s.ended.before_redirect &&
                     s.if_behind != IfBehind::kRedirect;
  return waits ? ReadDecision{Action::kWaitForConfirmation} : ForwardFor(ForwardReason::kNoToken);
}

// Decides a read for which the replica's copy is too stale. Forwards the read only if an upstream
// reaches a leader, since the read would otherwise just wait at the upstream.
ReadDecision DecideNotFresh(const ReadSituation& s) {
  const bool forwards =
      s.if_behind ? s.if_behind == IfBehind::kRedirect : s.ended.before_redirect || s.in_outage;
  if (forwards && s.can_forward) return ForwardFor(ForwardReason::kStale);
  if (s.in_outage && s.stale_will_do) return {Action::kServeStale};
  const bool fails = s.ended.for_freshness ||
                     (s.in_outage && (s.ended.client_max || s.if_behind == IfBehind::kFail));
  return {fails ? Action::kRefuseStale : Action::kWaitForFreshness};
}

}  // namespace

ReadDecision DecideRead(const ReadSituation& situation) {
  // Forward a read that prefers the leader, unless no leader is reachable and the read accepts
  // stale data.
  if (!situation.prefer_follower && (situation.can_forward || !situation.accepts_stale))
    return ForwardFor(ForwardReason::kLeaderPreferred);
  if (situation.confirmation) return DecideLinearizable(situation);
  if (!situation.behind && !situation.fresh) return DecideNotFresh(situation);
  return ServeWaitOrForward(situation);
}

}  // namespace tidemark::replica
