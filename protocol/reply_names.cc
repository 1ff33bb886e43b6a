#include "protocol/reply_names.h"

#include <string_view>

#include "protocol/command_fields.h"

namespace tidemark::protocol {

std::string_view EnumName(Reason reason) {
  switch (reason) {
    case Reason::kFollowerBehind:
      return "follower_behind_redirected_to_leader";
    case Reason::kLeaderPreferred:
      return "leader_preferred";
    case Reason::kServedByLeader:
      return "served_by_leader";
    case Reason::kProvedByToken:
      return "proved_by_token";
    case Reason::kTokenOtherCluster:
      return LabelOf(Verdict::kOtherCluster).name;
    case Reason::kTokenLostHistory:
      return LabelOf(Verdict::kLostHistory).name;
    case Reason::kTokenFromFuture:
      return LabelOf(Verdict::kFromFuture).name;
    case Reason::kNoLeader:
      return "no_leader";
    case Reason::kNotBootstrapped:
      return "not_bootstrapped";
    case Reason::kTimedOut:
      return "timed_out";
    case Reason::kOverloaded:
      return "overloaded";
    case Reason::kNotInitialized:
      return "not_initialized";
    case Reason::kAlreadyInitialized:
      return "already_initialized";
    case Reason::kOutcomeForgotten:
      return "outcome_forgotten";
    case Reason::kSeqReused:
      return "seq_reused";
    case Reason::kCancelled:
      return "cancelled";
    case Reason::kNoRoom:
      return "no_room";
    case Reason::kStateDiverged:
      return "state_diverged";
    case Reason::kNotAList:
      return "not_a_list";
    case Reason::kTooLarge:
      return "too_large";
    case Reason::kMembershipRefused:
      return "membership_refused";
    case Reason::kNoQuorum:
      return "no_quorum";
    case Reason::kRemoved:
      return "removed";
    case Reason::kAccessDenied:
      return "access_denied";
    case Reason::kIndexMismatch:
      return "index_mismatch";
    case Reason::kCompacted:
      return "compacted";
    case Reason::kStale:
      return "stale";
    case Reason::kBehind:
      return "behind";
    case Reason::kLevelTooLow:
      return "level_too_low";
    case Reason::kDataFull:
      return LabelOf(WriteFate::Refusal::kDataFull).name;
    case Reason::kNotAnInteger:
      return LabelOf(WriteFate::Refusal::kNotAnInteger).name;
    case Reason::kOverflow:
      return LabelOf(WriteFate::Refusal::kOverflow).name;
  }
  return "";
}

std::string_view EnumName(Role role) {
  switch (role) {
    case Role::kFollower:
      return "follower";
    case Role::kCandidate:
      return "candidate";
    case Role::kLeader:
      return "leader";
    case Role::kReplica:
      return "replica";
  }
  return "";
}

std::string_view EnumName(Explanation::Decision decision) {
  using Decision = Explanation::Decision;
  switch (decision) {
    case Decision::kServe:
      return "serve";
    case Decision::kProve:
      return "prove";
    case Decision::kWait:
      return "wait";
    case Decision::kRedirect:
      return "redirect";
    case Decision::kLeaderPreferred:
      return "leader_preferred";
    case Decision::kLead:
      return "lead";
    case Decision::kNoLeader:
      return "no_leader";
  }
  return "";
}

Error ErrorForRefusal(WriteFate::Refusal refusal) {
  using Refusal = WriteFate::Refusal;
  switch (refusal) {
    case Refusal::kNone:
    case Refusal::kCasMismatch:
      break;
    case Refusal::kKeyMissing:
      return {.code = ErrorCode::kKeyMissing};
    case Refusal::kNotAList:
      return {.code = ErrorCode::kPreconditionFailed, .reason = Reason::kNotAList};
    case Refusal::kOtherCluster:
      return {.code = ErrorCode::kPreconditionFailed, .reason = Reason::kTokenOtherCluster};
    case Refusal::kLostHistory:
      return {.code = ErrorCode::kPreconditionFailed, .reason = Reason::kTokenLostHistory};
    case Refusal::kFromFuture:
      return {.code = ErrorCode::kPreconditionFailed, .reason = Reason::kTokenFromFuture};
    case Refusal::kTooLarge:
      return {.code = ErrorCode::kPreconditionFailed, .reason = Reason::kTooLarge};
    case Refusal::kMembership:
      return {.code = ErrorCode::kPreconditionFailed, .reason = Reason::kMembershipRefused};
    case Refusal::kIndexMismatch:
      return {.code = ErrorCode::kPreconditionFailed, .reason = Reason::kIndexMismatch};
    case Refusal::kDataFull:
      return {.code = ErrorCode::kPreconditionFailed, .reason = Reason::kDataFull};
    case Refusal::kNotAnInteger:
      return {.code = ErrorCode::kPreconditionFailed, .reason = Reason::kNotAnInteger};
    case Refusal::kOverflow:
      return {.code = ErrorCode::kPreconditionFailed, .reason = Reason::kOverflow};
  }
  return {.code = ErrorCode::kPreconditionFailed};
}

}  // namespace tidemark::protocol
