#include "node/server/reads/ryw_decision.h"

#include "common/base/assert.h"

namespace tidemark::server {

using protocol::Explanation;
using protocol::IfBehind;

namespace {

RywDecision DecideAsLeader(const RywSituation& s) {
  if (s.applied >= s.need && !s.fresh) return RywDecision::kWaitForFreshness;
  return s.applied >= s.need ? RywDecision::kServeAsLeader : RywDecision::kConfirm;
}

RywDecision Redirect(const RywSituation& s) {
  return s.leader_known ? RywDecision::kForwardBehind : RywDecision::kWaitForLeader;
}

// The follower has what the read needs. To ask the leader for a read index takes as long as to
// redirect the read, and serves the next reads too. Not to know yet is not to be behind, so `fail`
// waits for the leader's answer if there is a leader.
RywDecision DecideUnconfirmed(const RywSituation& s) {
  if (s.if_behind == IfBehind::kRedirect || (!s.if_behind && s.wait_over)) return Redirect(s);
  const bool fails = s.max_wait_over || (s.if_behind == IfBehind::kFail && !s.leader_known);
  return fails ? RywDecision::kRefuseStale : RywDecision::kWaitForFreshness;
}

RywDecision DecideAsChosen(const RywSituation& s) {
  switch (*s.if_behind) {
    case IfBehind::kWait:
      return s.max_wait_over ? RywDecision::kRefuseBehind : RywDecision::kWaitForEntries;
    case IfBehind::kRedirect:
      return Redirect(s);
    case IfBehind::kFail:
      break;
  }
  return RywDecision::kRefuseBehind;
}

RywDecision DecidePreferred(const RywSituation& s) {
  if ((s.applied >= s.need || s.proved) && !s.fresh) return DecideUnconfirmed(s);
  if (s.applied >= s.need) return RywDecision::kServeAsFollower;
  if (s.proved) return RywDecision::kServeProved;
  if (s.if_behind) return DecideAsChosen(s);
  // Without a leader no other node could answer faster.
  const bool may_wait = s.waiting_helps || !s.leader_known;
  if (may_wait && !s.wait_over) return RywDecision::kWaitForEntries;
  return Redirect(s);
}

RywDecision DecideAsFollower(const RywSituation& s) {
  if (s.prefer_follower) return DecidePreferred(s);
  return s.leader_known ? RywDecision::kForwardPreferred : RywDecision::kWaitForLeader;
}

bool GivesUp(const RywSituation& s) {
  return !s.fresh && (s.wait_expired || (s.max_wait_over && !s.leader_known));
}

}  // namespace

RywDecision DecideRyw(const RywSituation& situation) {
  if (situation.refused) return RywDecision::kRefuse;
  if (situation.level_too_low) return RywDecision::kRefuseLevel;
  if (GivesUp(situation)) return RywDecision::kRefuseStale;
  return situation.leads ? DecideAsLeader(situation) : DecideAsFollower(situation);
}

bool AnsweredAtOnce(RywDecision decision) {
  switch (decision) {
    case RywDecision::kRefuse:
    case RywDecision::kServeAsFollower:
    case RywDecision::kServeProved:
    case RywDecision::kServeAsLeader:
    case RywDecision::kRefuseLevel:
    case RywDecision::kRefuseStale:
    case RywDecision::kRefuseBehind:
      return true;
    case RywDecision::kWaitForFreshness:
    case RywDecision::kConfirm:
    case RywDecision::kWaitForEntries:
    case RywDecision::kForwardBehind:
    case RywDecision::kForwardPreferred:
    case RywDecision::kWaitForLeader:
      return false;
  }
  TM_ASSERT(false && "every decision is one of these");
  return false;
}

std::optional<Explanation::Decision> Explained(RywDecision decision) {
  using Decision = Explanation::Decision;
  switch (decision) {
    case RywDecision::kServeProved:
      return Decision::kProve;
    case RywDecision::kWaitForEntries:
    case RywDecision::kWaitForFreshness:
      return Decision::kWait;
    case RywDecision::kForwardBehind:
      return Decision::kRedirect;
    case RywDecision::kForwardPreferred:
      return Decision::kLeaderPreferred;
    case RywDecision::kServeAsLeader:
    case RywDecision::kConfirm:
      return Decision::kLead;
    case RywDecision::kWaitForLeader:
      return Decision::kNoLeader;
    case RywDecision::kServeAsFollower:
      return Decision::kServe;
    case RywDecision::kRefuse:
    case RywDecision::kRefuseLevel:
    case RywDecision::kRefuseStale:
    case RywDecision::kRefuseBehind:
      break;
  }
  return std::nullopt;
}

}  // namespace tidemark::server
