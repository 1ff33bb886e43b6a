#include "node/server/refusals.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/kv/commands/command_bytes.h"
#include "protocol/error_phrases.h"

namespace tidemark::server {

namespace phrases = protocol::phrases;
using protocol::Error;
using protocol::ErrorCode;
using protocol::Reason;
using protocol::ServedByNode;

namespace {

std::string FormatClusterId(uint32_t cluster) {
  return absl::StrCat(absl::Hex(cluster, absl::kZeroPad8));
}

Reason ReasonOf(protocol::Verdict verdict) {
  switch (verdict) {
    case protocol::Verdict::kOtherCluster:
      return Reason::kTokenOtherCluster;
    case protocol::Verdict::kLostHistory:
      return Reason::kTokenLostHistory;
    case protocol::Verdict::kFromFuture:
      return Reason::kTokenFromFuture;
    case protocol::Verdict::kValid:
      break;
  }
  TM_ASSERT(false && "a session that holds is not refused");
  return Reason::kTokenFromFuture;
}

// Returns a text that says what is wrong with `token`. `commit_phrase` says how far the log is
// committed.
std::string DescribeTokenProblem(protocol::Verdict verdict, const protocol::Session& token,
                                 const std::string& commit_phrase) {
  switch (verdict) {
    case protocol::Verdict::kOtherCluster:
      return Concat("the session belongs to cluster ", FormatClusterId(token.cluster),
                    ", and this is another one");
    case protocol::Verdict::kLostHistory:
      return Concat(
          "the session has seen index ", token.index, " in term ", token.term,
          ", where this cluster has another entry now: what the session has seen was lost");
    case protocol::Verdict::kFromFuture:
    case protocol::Verdict::kValid:
      break;
  }
  TM_ASSERT(verdict == protocol::Verdict::kFromFuture);
  return Concat("the session has seen index ", token.index, ", but ", commit_phrase,
                ": what the session has seen was lost");
}

std::string LostSessionAdvice() {
  return Concat("; ", phrases::kNothingDone,
                " begin a new session to use the data that is here now");
}

std::string FormatMissingNodes(const std::vector<NodeId>& nodes) {
  return nodes.empty() ? "" : Concat("; missing: ", absl::StrJoin(nodes, ", "));
}

Error DiskFullError(const NodeView& node) {
  const NodeId& leader = node.leader();
  return {
      .code = ErrorCode::kUnavailable,
      .text = Concat(
          "the disk of the leader, ", leader, ", is full: ", phrases::kNothingDoneSentence,
          " Writes are refused until there is room again, reads still work. Free some space there"),
      .reason = Reason::kNoRoom,
      .leader = leader,
      .retry_after_ms = 1000};
}

Error TooManyUncommittedError(const NodeView& node) {
  const NodeId& leader = node.leader();
  return {.code = ErrorCode::kUnavailable,
          .text = Concat("the leader, ", leader,
                         ", waits for the disks of other nodes and accepts no more writes "
                         "for now: nothing was done; try again. If this goes on, check "
                         "whether the disks of the other nodes are full or slow"),
          .reason = Reason::kOverloaded,
          .leader = leader,
          .retry_after_ms = std::max<int64_t>(1, node.retry_interval().ToMillis())};
}

// Returns the error for a command that only newer releases support (docs/internals/consensus.md,
// levels).
Error MemberTooOldError(const NodeView& node) {
  const NodeId& leader = node.leader();
  if (node.options().raft.newest_level == kBatchReadLevel &&
      node.raft().HasFeatureLevel(kBatchReadLevel)) {
    return {.code = ErrorCode::kUnavailable,
            .text = Concat("a cluster on stdin stays at level ", kBatchReadLevel.value(),
                           ", which lacks this operation: ", phrases::kNothingDoneSentence,
                           " Start the nodes with `serve`"),
            .reason = Reason::kLevelTooLow,
            .leader = leader};
  }
  return {.code = ErrorCode::kUnavailable,
          .text = Concat("the cluster does not take this yet, since not all its members run a "
                         "release that knows it: ",
                         phrases::kNothingDoneSentence, " Update the older members, and try again"),
          .reason = Reason::kLevelTooLow,
          .leader = leader,
          .retry_after_ms = 1000};
}

Error NoQuorumError(const NodeView& node) {
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("after this change, most of the voters that are left would not answer, "
                         "and nothing could be written: ",
                         phrases::kNothingDoneSentence,
                         " Start the voters that are down, or remove those first. With \"force\": "
                         "true the change is accepted, and made as soon as enough voters answer"),
          .reason = Reason::kNoQuorum,
          .leader = node.leader()};
}

std::string NotServingCause(const NodeView& node) {
  if (node.raft().removal_index()) return node.self() + " was removed from the cluster";
  if (node.raft().lost_entry()) {
    return node.self() + " stops, because its disk was rolled back to an older state";
  }
  if (node.is_fenced()) return node.fence_reason();
  return Concat(node.self(), " serves nothing, because its ", phrases::kDataDiffers);
}

// Returns the phrase for an expired request: "within N ms", or "before NODE had to stop".
std::string TimeLimitPhrase(const NodeView& node) {
  if (node.is_stopping()) return Concat("before ", node.self(), " had to stop");
  return Concat("within ", node.options().request_timeout.ToMillis(), " ms");
}

std::string DescribeTimeoutCause(const NodeView& node, WaitReason wait_reason) {
  if (node.leader().empty()) return "no leader was found";
  std::string no_reply_text = Concat("the leader, ", node.leader(), ", did not answer");
  switch (wait_reason) {
    case WaitReason::kLeaderReply:
      return node.is_leader() ? "no majority of the voters confirmed that this node leads"
                              : no_reply_text;
    case WaitReason::kMissingEntries:
      return "this node is behind, and did not catch up";
    case WaitReason::kForwardLimit:
      return "this node held the request back, to limit the traffic on its link to the leader";
    case WaitReason::kRegistration:
      return node.is_leader()
                 ? "this node registers in the log before its first write, and no "
                   "majority of the voters stored that entry"
                 : "this node registers in the log before it forwards its first write, "
                   "and did not apply that entry";
    case WaitReason::kLogSpace:
      return "this node leads, but could not append the write to its log";
  }
  return no_reply_text;
}

}  // namespace

Error TimeoutError(const NodeView& node, WaitReason wait_reason, Index min_index) {
  const NodeId& leader = node.leader();
  Error error{.code = ErrorCode::kUnavailable,
              .reason = leader.empty() ? Reason::kNoLeader : Reason::kTimedOut};
  std::string cause = Concat(DescribeTimeoutCause(node, wait_reason), " ", TimeLimitPhrase(node));
  if (leader.empty() && node.raft().needs_bootstrap()) {
    error.reason = Reason::kNotBootstrapped;
    error.awaited_nodes = node.raft().bootstrap_awaited_nodes();
    cause = Concat("the cluster is not bootstrapped yet, which needs an answer from each node",
                   FormatMissingNodes(error.awaited_nodes));
  }
  error.text = Concat(node.self(), ": ", cause);
  if (min_index) {
    ConcatTo(&error.text, "; this node has applied index ", node.applied_index().value(),
             " and the read needs ", min_index.value());
    error.min_index = min_index;
  }
  ConcatTo(&error.text, "; ", phrases::kNothingDone, " try again, or ask another node");
  error.leader = leader;
  error.applied_index = node.applied_index();
  return error;
}

Error WriteTimeoutError(const NodeView& node, const protocol::Command& write) {
  const bool is_fate_request = std::holds_alternative<protocol::Fate>(write.operation);
  Error error{.code = ErrorCode::kIndefinite,
              .text = Concat(node.self(), ": the outcome of this ",
                             is_fate_request ? "fate request" : "write", " was not known ",
                             TimeLimitPhrase(node)),
              .reason = Reason::kTimedOut,
              .leader = node.leader()};
  if (is_fate_request) {
    ConcatTo(&error.text, ": ask again");
    return error;
  }
  ConcatTo(&error.text, "; it may have happened, or ", phrases::kMayStillHappen,
           " ask for the fate of its write_id");
  error.write_id = write.id.WithTag();
  return error;
}

Error OutcomeMissedError(const NodeView& node, const protocol::Command& write) {
  return {.code = ErrorCode::kIndefinite,
          .text = Concat(node.self(),
                         " has received a snapshot in place of the log that contains the "
                         "outcome of this write; it ",
                         phrases::kMayHaveHappened, " read the key to find out"),
          .leader = node.leader(),
          .write_id = write.id.WithTag()};
}

Error TooManyPendingError(const NodeView& node) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(), " has too many open requests (at most ",
                         node.options().max_open_requests, ", of ", node.options().max_open_bytes,
                         " bytes); ", phrases::kNothingDone, " try later"),
          .reason = Reason::kOverloaded,
          .retry_after_ms = node.options().follower_wait.ToMillis()};
}

Error TooManyWithSameIdError(const NodeView& node, size_t max_requests) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(), " has ", max_requests,
                         " open requests with this id already; ", phrases::kNothingDone,
                         " wait for their answers, and give each write its own seq"),
          .reason = Reason::kOverloaded,
          .retry_after_ms = node.options().follower_wait.ToMillis()};
}

Error NotAppendedError(const NodeView& node, RefusalReason refusal_reason) {
  switch (refusal_reason) {
    case RefusalReason::kDiskFull:
      return DiskFullError(node);
    case RefusalReason::kTooManyUncommitted:
      return TooManyUncommittedError(node);
    case RefusalReason::kLevelTooLow:
      return MemberTooOldError(node);
    case RefusalReason::kWouldLoseQuorum:
      return NoQuorumError(node);
  }
  TM_ASSERT(false && "every obstacle is told");
  return DiskFullError(node);
}

Error QuorumInDoubtError(const NodeView& node, const protocol::Command& change) {
  Error error = NoQuorumError(node);
  error.code = ErrorCode::kIndefinite;
  error.text +=
      ". (A copy of this request that is still under way may be accepted: see the members)";
  error.write_id = change.id.WithTag();
  return error;
}

Error NotServingError(const NodeView& node) {
  const bool is_removed(node.raft().removal_index());
  if (node.is_fenced() && !is_removed) {
    return {.code = ErrorCode::kUnavailable,
            .text = Concat(NotServingCause(node), "; ", phrases::kNothingDone,
                           " try again, or ask another node"),
            .reason = Reason::kNoLeader};
  }
  const char* const advice = is_removed
                                 ? ". Stop this one, or empty its directory before it joins again"
                                 : ", and see this one's log";
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(NotServingCause(node), "; ", phrases::kNothingDone, " ask another node",
                         advice),
          .reason = is_removed ? Reason::kRemoved : Reason::kStateDiverged};
}

Error NotServingWriteError(const NodeView& node, const protocol::Command& write) {
  Error error = NotServingError(node);
  error.code = ErrorCode::kIndefinite;
  if (std::holds_alternative<protocol::Fate>(write.operation)) {
    error.text = Concat(NotServingCause(node), ": ask another node again");
    return error;
  }
  error.text = Concat(NotServingCause(node), "; this write may have happened, or ",
                      phrases::kMayStillHappen, " ask another node for the fate of its write_id");
  error.write_id = write.id.WithTag();
  return error;
}

Error NotServingTransferError(const NodeView& node) {
  Error error = NotServingError(node);
  error.code = ErrorCode::kIndefinite;
  error.text =
      Concat(NotServingCause(node),
             "; the leadership may still be handed over: `status` at another node shows who leads");
  return error;
}

Error WithRetryCaveat(Error error, bool has_client_write_id) {
  if (has_client_write_id) {
    error.text += Concat(" (an earlier try under the same id ", phrases::kMayHaveHappened,
                         " send it again, or ask for its fate)");
  }
  return error;
}

bool StoresNoValue(const raft::Payload& payload) {
  const protocol::Operation outline = kv::DecodeScalarFields(payload).operation;
  if (!std::holds_alternative<protocol::Txn>(outline)) {
    return !std::holds_alternative<protocol::Write>(outline) &&
           !std::holds_alternative<protocol::Cas>(outline);
  }
  const protocol::Command command = kv::DecodeTrusted(payload);
  return std::ranges::none_of(std::get<protocol::Txn>(command.operation).ops,
                              [](const protocol::TxnOp& op) {
                                using Kind = protocol::TxnOp::Kind;
                                return op.kind == Kind::kWrite || op.kind == Kind::kWriteKeepTtl ||
                                       op.kind == Kind::kAppend || op.kind == Kind::kAdd;
                              });
}

Error TooManyWaitingReadsError(const NodeView& node, Index min_index,
                               std::optional<Duration> expected_wait) {
  const int64_t wait_ms = expected_wait.value_or(node.options().follower_wait).ToMillis();
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(), " has applied index ", node.applied_index().value(),
                         "; this read needs ", min_index.value(),
                         " or the leader, and too many reads wait here already; ",
                         phrases::kNothingDone, " try again later, or ask another node"),
          .reason = Reason::kOverloaded,
          .leader = node.leader(),
          .applied_index = node.applied_index(),
          .min_index = min_index,
          .retry_after_ms = std::max<int64_t>(1, wait_ms)};
}

Error TooManyWatchersError(const NodeView& node) {
  return {
      .code = ErrorCode::kUnavailable,
      .text = Concat("body.max_wait_ms: too many requests for changes wait at ", node.self(),
                     " (at most ", node.options().max_waiting_changes,
                     ", --max-waiting-changes, with keys of ", node.options().max_waiting_bytes,
                     " bytes); ", phrases::kNothingDone, " try again later, or ask another node"),
      .reason = Reason::kOverloaded,
      .retry_after_ms = 1000};
}

Error LevelTooLowError(const NodeView& node, raft::FeatureLevel level) {
  const char* const features = level == kBatchReadLevel
                                   ? "batch reads"
                                   : "scan, changes, meta, max_staleness_ms and if_behind";
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(), " does not take this yet: ", features,
                         " need a cluster of level ", level.value(),
                         ", in which all members run a release that knows them; ",
                         phrases::kNothingDoneSentence, " Update the older members, and try again"),
          .reason = Reason::kLevelTooLow,
          .leader = node.leader(),
          .retry_after_ms = 1000};
}

Error StaleError(const NodeView& node, Duration bound) {
  const NodeId& leader = node.leader();
  std::string cause = Concat("it has not caught up with the leader, ", leader, ", in time");
  if (leader.empty()) cause = "it knows no leader";
  if (node.is_leader()) cause = "it leads, but no majority has confirmed that in time";
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(), " cannot show that its data is at most ", bound.ToMillis(),
                         " ms old (max_staleness_ms): ", cause, "; ", phrases::kNothingDone,
                         " try again, or ask another node"),
          .reason = Reason::kStale,
          .leader = leader,
          .applied_index = node.applied_index()};
}

Error BehindError(const NodeView& node, Index min_index) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(), " has applied index ", node.applied_index().value(),
                         " and the read needs ", min_index.value(),
                         "; if_behind forbids asking the leader, so ", phrases::kNothingDone,
                         " try again, or ask another node"),
          .reason = Reason::kBehind,
          .leader = node.leader(),
          .applied_index = node.applied_index(),
          .min_index = min_index};
}

Error CompactedError(const ServedByNode& served_by, Index compacted_index) {
  const NodeId& node =
      std::visit([](const auto& server) -> const NodeId& { return server.served_by; }, served_by);
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("body.since: ", node, " only knows the changes after index ",
                         compacted_index.value(), " ", phrases::kHistoryFlag,
                         " scan again, and continue from the position of the first page"),
          .reason = Reason::kCompacted};
}

Error NoPositionError(const NodeId& node) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node,
                         " cannot tell where this request for changes has to begin to include the "
                         "writes that came after it; ",
                         phrases::kNothingDone, " scan, and pass the scan's position as since"),
          .reason = Reason::kTimedOut};
}

Error RefusedReadError(protocol::Verdict verdict, const Token& token, Index min_index,
                       const NodeId& leader, Index commit_index) {
  Error error{.code = ErrorCode::kPreconditionFailed,
              .reason = ReasonOf(verdict),
              .leader = leader,
              .applied_index = {},
              .min_index = min_index};
  const std::string commit_phrase =
      Concat(leader.empty() ? "the cluster" : Concat("the leader, ", leader, ","),
             " has committed only up to index ", commit_index.value());
  const bool blames_index =
      !token || (verdict == protocol::Verdict::kFromFuture && token->index <= commit_index.value());
  error.text =
      blames_index
          ? Concat("last_write_index is ", min_index.value(), ", but ", commit_phrase,
                   ": it is from another cluster, or what it stands for was "
                   "lost; read without it to use the data that is here now")
          : Concat(DescribeTokenProblem(verdict, *token, commit_phrase), LostSessionAdvice());
  return error;
}

Error RefusedWriteError(protocol::Verdict verdict) {
  const char* problem = "has seen entries that were lost";
  if (verdict == protocol::Verdict::kOtherCluster) problem = "belongs to another cluster";
  if (verdict == protocol::Verdict::kFromFuture) {
    problem = "has seen more than this cluster has: what it has seen was lost";
  }
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("the session of this write ", problem, LostSessionAdvice()),
          .reason = ReasonOf(verdict)};
}

Error TooLargeError(ErrorCode code, const protocol::TooLarge& exceeded) {
  TM_ASSERT(code == ErrorCode::kMalformed || code == ErrorCode::kPreconditionFailed);
  const auto subject = [&exceeded] {
    switch (exceeded.limit) {
      case Limit::kLine:
        return "the message";
      case Limit::kKey:
        return "a key";
      case Limit::kValue:
        return "a value, or a list with what is appended,";
      case Limit::kAnswer:
        return "the answer of the transaction";
    }
    return "";
  };
  return {.code = code,
          .text = Concat(subject(), " would be larger than ", exceeded.limit_bytes,
                         " bytes, the limit of this cluster (", NameOf(exceeded.limit), "); ",
                         phrases::kNothingDone, " use smaller values, or more requests"),
          .reason = Reason::kTooLarge,
          .limit = exceeded};
}

Error TransferRefusedError(const NodeView& node, const NodeId& to) {
  const NodeId& leader = node.leader();
  const std::string cause =
      to.empty() ? Concat("no other voter answers the leader, ", leader)
                 : Concat(to, " has no vote, or does not answer the leader, ", leader);
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("the leadership was not handed over: ", cause),
          .leader = leader};
}

Error TransferTimeoutError(const NodeView& node, const NodeId& to, bool was_requested) {
  if (!was_requested) return TimeoutError(node, WaitReason::kLeaderReply);
  const std::string successor = to.empty() ? "another voter" : to;
  return {.code = ErrorCode::kIndefinite,
          .text = Concat(successor, " has not taken the leadership over ", TimeLimitPhrase(node),
                         ", and may still do so: `status` shows who "
                         "leads, and the log of ",
                         to.empty() ? "the leader" : to, " may say what is wrong"),
          .reason = node.leader().empty() ? Reason::kNoLeader : Reason::kTimedOut,
          .leader = node.leader()};
}

Error RefusedMemberChangeError(const protocol::ChangeMember& change,
                               protocol::MemberRefused::Cause cause) {
  using RefusalCause = protocol::MemberRefused::Cause;
  const std::string& added_node = change.replacement.empty() ? change.node : change.replacement;
  const auto describe_cause = [&]() -> std::string {
    switch (cause) {
      case RefusalCause::kAlreadyMember:
        return Concat(added_node, " is a member already: remove it first, or use another name");
      case RefusalCause::kNotMember:
        return Concat("the cluster has no member ", change.node, ": see its members");
      case RefusalCause::kLastVoter:
        return Concat(change.node, " is the only voter: add or promote another one first");
      case RefusalCause::kChangedSince:
        return "the members were changed since then: see whether the change is still right, and "
               "name the present \"changed_at\"";
      case RefusalCause::kTooManyMembers:
        return Concat("the cluster has ", kMaxMembers, " members, and cannot have more");
    }
    return "";
  };
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("the members were not changed: ", describe_cause()),
          .reason = Reason::kMembershipRefused};
}

Error OutcomeForgottenError(const protocol::TaggedWriteName& write) {
  return {.code = ErrorCode::kIndefinite,
          .text = Concat("the outcome of this write is no longer known, or its id belongs to "
                         "another client; it was not executed now, but ",
                         phrases::kMayHaveRunBefore, " read the key to find out"),
          .reason = Reason::kOutcomeForgotten,
          .write_id = write};
}

Error ReadsForgottenError(const protocol::TaggedWriteName& txn, Index index) {
  return {.code = ErrorCode::kIndefinite,
          .text = Concat("this transaction was executed at index ", index.value(),
                         ", but what it has read then is no longer known; read the keys to "
                         "see their present values"),
          .write_id = txn};
}

Error SeqReusedError(const protocol::WriteId& id) {
  return {.code = ErrorCode::kMalformed,
          .text = Concat("body.once: seq ", id.seq, " of client ", id.writer,
                         " was used for another command; this one ", phrases::kNotExecuted,
                         " give each write its own seq"),
          .reason = Reason::kSeqReused};
}

Error CancelledError(const protocol::WriteName& write) {
  return {.code = ErrorCode::kAborted,
          .text = Concat("write ", write.seq, " of writer ", write.writer,
                         " was cancelled when its fate was asked for: it never happened and ",
                         phrases::kNeverWillRun, " write it anew"),
          .reason = Reason::kCancelled};
}

}  // namespace tidemark::server
