// What a run has reached, as seen from outside the nodes: coverage points, steps, and what clients
// were told. These are sets of numbered things that have names.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RUN_COVERAGE_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RUN_COVERAGE_H_

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/raft/raft.h"
#include "node/server/reads/ryw_decision.h"
#include "protocol/requests.h"
#include "verification/simulation/message_kind.h"

namespace tidemark::simulation {

// --- Steps --------------------------------------------------------------------------------------

// A message's term, compared with the term of the node that gets it.
enum class TermRelation : uint8_t { kOlder, kSame, kNewer, kNone };
constexpr size_t kTermRelationCount = 4;

// The effect of a message on the node: the first of these that applies.
enum class StepOutcome : uint8_t {
  kElected,       // the node now leads
  kDeposed,       // the node is no longer a candidate or leader
  kTermAdvanced,  // the node took a newer term
  kCommitted,     // the node learned that more is committed
  kWrote,         // the node has something to store
  kSent,          // the node has something to send, or to answer a client
  kNothing,
};
constexpr size_t kStepOutcomeCount = 7;

// A step in which a node in `role` took one message, and its effect.
struct StepKind {
  raft::Raft::Role role = raft::Raft::Role::kFollower;
  MessageKind message_kind = MessageKind::kPreVote;
  TermRelation term_relation = TermRelation::kNone;
  StepOutcome outcome = StepOutcome::kNothing;
};
constexpr size_t kRoleCount = 3;
constexpr size_t kStepKindCount =
    kRoleCount * kMessageKindCount * kTermRelationCount * kStepOutcomeCount;

// The position of a step in RunCoverage::steps, and the step at a position.
size_t CoverageIndexOf(const StepKind& step);
StepKind StepKindAt(size_t number);
const char* NameOf(raft::Raft::Role role);
const char* NameOf(TermRelation relation);
const char* NameOf(StepOutcome outcome);

// --- What clients are told ----------------------------------------------------------------------

// The numbers run through the rows of the read's decision table, then the error codes, then the
// reasons.
size_t CoverageIndexOf(server::RywDecision row);
size_t CoverageIndexOf(protocol::ErrorCode code);
size_t CoverageIndexOf(protocol::Reason reason);
constexpr size_t kReplyKindCount = 9 + 7 + 32;
std::string ReplyKindName(size_t number);

// --- All of it ----------------------------------------------------------------------------------

constexpr size_t kMaxCoveragePoints = 128;
using CoveragePointSet = std::bitset<kMaxCoveragePoints>;

struct RunCoverage {
  CoveragePointSet coverage_points;
  std::bitset<kStepKindCount> steps;
  std::bitset<kReplyKindCount> replies;

  void Merge(const RunCoverage& other) {
    coverage_points |= other.coverage_points;
    steps |= other.steps;
    replies |= other.replies;
  }
  bool operator==(const RunCoverage&) const = default;
};

// FormatRunCoverage returns the numbers of all three sets as text without white space.
// ParseRunCoverage reads it, and returns nullopt for other text.
std::string FormatRunCoverage(const RunCoverage& coverage);
std::optional<RunCoverage> ParseRunCoverage(std::string_view text);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CAMPAIGN_RUN_COVERAGE_H_
