#include "client_cli/output/explanation.h"

#include <optional>
#include <string_view>

#include "common/base/concat.h"
#include "protocol/reply_names.h"

namespace tidemark::cli {
namespace {

// Whether the node chose the option (wait or redirect) that it estimated to be slower.
bool ChoseSlowerOption(const protocol::Explanation& explanation) {
  using Decision = protocol::Explanation::Decision;
  if (!explanation.expected_wait || !explanation.expected_redirect) return false;
  const bool waiting_is_faster = *explanation.expected_wait < *explanation.expected_redirect;
  return explanation.decision == (waiting_is_faster ? Decision::kRedirect : Decision::kWait);
}

std::string_view DecisionReason(const protocol::Explanation& explanation,
                                const RequestContext& context) {
  using Decision = protocol::Explanation::Decision;
  if (explanation.decision == Decision::kWait || explanation.decision == Decision::kRedirect) {
    if (context.has_staleness_bound && explanation.applied_index >= explanation.min_index) {
      return "its data was not known to be fresh enough";
    }
    if (context.has_if_behind) return "it lacked entries, and --if-behind asks for that";
  }
  // The node compares the expected times of waiting and of asking the leader if it knows both;
  // otherwise only the time that has passed decides.
  const bool has_both_estimates = explanation.expected_wait && explanation.expected_redirect;
  switch (explanation.decision) {
    case Decision::kServe:
      return "it has applied the entries that the read needs";
    case Decision::kProve:
      return "its log has the entry that the session's token names";
    case Decision::kWait:
      if (ChoseSlowerOption(explanation)) return "the leader could not have answered sooner";
      return has_both_estimates
                 ? "the missing entries are expected before an answer from the leader"
                 : "the missing entries may still arrive, and it is not known yet when, or "
                   "how fast the leader would answer";
    case Decision::kRedirect:
      return has_both_estimates && !ChoseSlowerOption(explanation)
                 ? "the leader is expected to answer before the missing entries arrive"
                 : "the missing entries have not arrived in time";
    case Decision::kLeaderPreferred:
      return "the client prefers an answer from the leader";
    case Decision::kLead:
      return "this node leads";
    case Decision::kNoLeader:
      return "it knows no leader and waits for one";
  }
  return "";
}

std::string_view ReplicaDecisionReason(const protocol::Explanation& explanation) {
  using Decision = protocol::Explanation::Decision;
  const bool is_behind = explanation.applied_index < explanation.min_index;
  switch (explanation.decision) {
    case Decision::kServe:
      return "the replica's copy has the entries that the read needs";
    case Decision::kWait:
      return "the replica's copy was behind, or not known to be fresh enough";
    case Decision::kRedirect:
      return is_behind ? "the replica's copy lacks entries that the read needs"
                       : "the key is outside the replica's prefix, or its copy is too stale or "
                         "cannot place the session";
    case Decision::kNoLeader:
      return "the replica has no upstream and waits for one";
    case Decision::kLeaderPreferred:
    case Decision::kProve:
    case Decision::kLead:
      break;
  }
  return DecisionReason(explanation, {});
}

std::string FormatMillis(const std::optional<Duration>& span) {
  return span ? Concat(span->us / 1000, ".", span->us / 100 % 10, " ms") : "not known";
}

}  // namespace

std::string RenderExplanation(const protocol::Explanation& explanation,
                              const RequestContext& context) {
  const std::optional<int64_t>& entries_per_second = explanation.entries_per_second;
  std::string text = Concat("  decision: ", protocol::EnumName(explanation.decision), ", because ",
                            DecisionReason(explanation, context));
  ConcatTo(&text, "\n  needed: index ", explanation.min_index.value(),
           explanation.entry_in_log ? ", which is in its log" : ", not in its log",
           "; applied: ", explanation.applied_index.value(),
           "; end of its log: ", explanation.last_index.value());
  ConcatTo(&text, "\n  measured: round trip to the leader ", FormatMillis(explanation.round_trip),
           "; catch-up speed ",
           entries_per_second ? Concat(*entries_per_second, " entries a second") : "not known");
  if (ChoseSlowerOption(explanation)) return text;
  ConcatTo(&text, "\n  expected: waiting here ", FormatMillis(explanation.expected_wait),
           "; asking the leader ", FormatMillis(explanation.expected_redirect));
  return text;
}

std::string RenderReplicaExplanation(const protocol::Explanation& explanation) {
  return Concat("  decision: ", protocol::EnumName(explanation.decision), ", because ",
                ReplicaDecisionReason(explanation), "\n  needed: index ",
                explanation.min_index.value(), "; applied: ", explanation.applied_index.value(),
                "\n  measured: round trip to the upstream ", FormatMillis(explanation.round_trip));
}

}  // namespace tidemark::cli
