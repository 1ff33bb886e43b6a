#include "node/replica/read_decision.h"

namespace tidemark::replica {

using protocol::IfBehind;
using server::Confirmation;

namespace {

using Action = ReadDecision::Action;

ReadDecision ForwardFor(ForwardReason reason) { return {Action::kForward, reason}; }

// Read-your-writes at a replica. It serves the read only if its copy has the client's last write.
// Otherwise it waits briefly for that, and then asks its upstream, unless `if_behind` says
// otherwise.
ReadDecision ServeWaitOrForward(const ReadSituation& s) {
  if (!s.behind) return {Action::kServe};
  // Such a copy has all that a client can have seen, so the read is to get a verdict.
  if (s.has_all_before_arrival || s.if_behind == IfBehind::kRedirect)
    return ForwardFor(ForwardReason::kBehind);
  if (!s.if_behind && s.ended.before_redirect) return ForwardFor(ForwardReason::kBehind);
  const bool fails = s.if_behind == IfBehind::kFail || (s.if_behind && s.ended.client_max);
  return {fails ? Action::kRefuseBehind : Action::kWaitForEntries};
}

// A session that is ahead of a confirmed copy is to get its verdict.
ReadDecision DecideLinearizable(const ReadSituation& s) {
  if (s.confirmation == Confirmation::kConfirmed)
    return s.behind ? ForwardFor(ForwardReason::kBehind) : ReadDecision{Action::kServe};
  const bool waits = s.confirmation == Confirmation::kPending && !s.ended.before_redirect &&
                     s.if_behind != IfBehind::kRedirect;
  return waits ? ReadDecision{Action::kWaitForConfirmation} : ForwardFor(ForwardReason::kNoToken);
}

// An upstream that reaches no leader would only let the read wait.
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
  // In an outage no leader would serve a read that prefers one.
  if (!situation.prefer_follower && (situation.can_forward || !situation.accepts_stale))
    return ForwardFor(ForwardReason::kLeaderPreferred);
  if (situation.confirmation) return DecideLinearizable(situation);
  if (!situation.behind && !situation.fresh) return DecideNotFresh(situation);
  return ServeWaitOrForward(situation);
}

}  // namespace tidemark::replica
