#include "client_cli/output/explanation.h"

#include <optional>
#include <string_view>

#include "common/base/concat.h"
#include "protocol/reply_names.h"

namespace tidemark::cli {
namespace {

// Whether the node chose the option (wait or redirect) that it estimated to be slower.
bool OverrulesEstimates(const protocol::Explanation& explain) {
  using Decision = protocol::Explanation::Decision;
  if (!explain.expected_wait || !explain.expected_redirect) return false;
  const bool waiting_is_faster = *explain.expected_wait < *explain.expected_redirect;
  return explain.decision == (waiting_is_faster ? Decision::kRedirect : Decision::kWait);
}

std::string_view WhyDecided(const protocol::Explanation& explain, const RequestContext& context) {
  using Decision = protocol::Explanation::Decision;
  if (explain.decision == Decision::kWait || explain.decision == Decision::kRedirect) {
    if (context.bounds_staleness && explain.applied_index >= explain.need)
      return "its data was not known to be fresh enough";
    if (context.has_if_behind) return "it lacked entries, and --if-behind asks for that";
  }
  // The node compares the expected times of waiting and of asking the leader if it knows both;
  // otherwise only the time that has passed decides.
  const bool compared = explain.expected_wait && explain.expected_redirect;
  switch (explain.decision) {
    case Decision::kServe:
      return "it has applied the entries that the read needs";
    case Decision::kProve:
      return "its log has the entry that the session's token names";
    case Decision::kWait:
      if (OverrulesEstimates(explain)) return "the leader could not have answered sooner";
      return compared ? "the missing entries are expected before an answer from the leader"
                      : "the missing entries may still arrive, and it is not known yet when, or "
                        "how fast the leader would answer";
    case Decision::kRedirect:
      return compared && !OverrulesEstimates(explain)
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

std::string_view WhyReplicaDecided(const protocol::Explanation& explain) {
  using Decision = protocol::Explanation::Decision;
  const bool is_behind = explain.applied_index < explain.need;
  switch (explain.decision) {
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
  return WhyDecided(explain, {});
}

std::string Ms(const std::optional<Duration>& span) {
  return span ? Concat(span->us / 1000, ".", span->us / 100 % 10, " ms") : "not known";
}

}  // namespace

std::string RenderExplanation(const protocol::Explanation& explain, const RequestContext& context) {
  const std::optional<int64_t>& speed = explain.entries_per_second;
  std::string text = Concat("  decision: ", protocol::EnumName(explain.decision), ", because ",
                            WhyDecided(explain, context));
  ConcatTo(&text, "\n  needed: index ", explain.need.value(),
           explain.entry_in_log ? ", which is in its log" : ", not in its log",
           "; applied: ", explain.applied_index.value(),
           "; end of its log: ", explain.last_index.value());
  ConcatTo(&text, "\n  measured: round trip to the leader ", Ms(explain.round_trip),
           "; catch-up speed ", speed ? Concat(*speed, " entries a second") : "not known");
  if (OverrulesEstimates(explain)) return text;
  ConcatTo(&text, "\n  expected: waiting here ", Ms(explain.expected_wait), "; asking the leader ",
           Ms(explain.expected_redirect));
  return text;
}

std::string RenderReplicaExplanation(const protocol::Explanation& explain) {
  return Concat("  decision: ", protocol::EnumName(explain.decision), ", because ",
                WhyReplicaDecided(explain), "\n  needed: index ", explain.need.value(),
                "; applied: ", explain.applied_index.value(),
                "\n  measured: round trip to the upstream ", Ms(explain.round_trip));
}

}  // namespace tidemark::cli
