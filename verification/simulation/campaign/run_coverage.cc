#include "verification/simulation/campaign/run_coverage.h"

#include <sstream>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "protocol/reply_codec.h"

namespace tidemark::simulation {
namespace {

using protocol::ErrorCode;
using protocol::Reason;

constexpr ErrorCode kErrorCodes[] = {ErrorCode::kNotSupported,      ErrorCode::kUnavailable,
                                     ErrorCode::kMalformed,         ErrorCode::kIndefinite,
                                     ErrorCode::kAborted,           ErrorCode::kKeyMissing,
                                     ErrorCode::kPreconditionFailed};
constexpr size_t kDecisionCount = static_cast<size_t>(server::RywDecision::kWaitForLeader) + 1;
constexpr size_t kReasonCount = static_cast<size_t>(Reason::kOverflow) + 1;
static_assert(kDecisionCount + std::size(kErrorCodes) + kReasonCount == kReplyKindCount);

}  // namespace

size_t CoverageIndexOf(const StepKind& step) {
  size_t number = static_cast<size_t>(step.role);
  number = number * kMessageKindCount + static_cast<size_t>(step.message_kind);
  number = number * kTermRelationCount + static_cast<size_t>(step.term_relation);
  return number * kStepOutcomeCount + static_cast<size_t>(step.outcome);
}

StepKind StepKindAt(size_t number) {
  TM_ASSERT(number < kStepKindCount);
  StepKind step;
  step.outcome = static_cast<StepOutcome>(number % kStepOutcomeCount);
  number /= kStepOutcomeCount;
  step.term_relation = static_cast<TermRelation>(number % kTermRelationCount);
  number /= kTermRelationCount;
  step.message_kind = static_cast<MessageKind>(number % kMessageKindCount);
  step.role = static_cast<raft::Raft::Role>(number / kMessageKindCount);
  return step;
}

const char* NameOf(raft::Raft::Role role) {
  constexpr const char* kNames[kRoleCount] = {"follower", "candidate", "leader"};
  return kNames[static_cast<size_t>(role)];
}

const char* NameOf(TermRelation relation) {
  constexpr const char* kNames[kTermRelationCount] = {"of an older term", "of the same term",
                                                      "of a newer term", "of no term"};
  return kNames[static_cast<size_t>(relation)];
}

const char* NameOf(StepOutcome outcome) {
  constexpr const char* kNames[kStepOutcomeCount] = {
      "led", "was deposed", "took the term", "committed", "wrote", "answered", "did nothing"};
  return kNames[static_cast<size_t>(outcome)];
}

size_t CoverageIndexOf(server::RywDecision row) { return static_cast<size_t>(row); }

size_t CoverageIndexOf(ErrorCode code) {
  size_t index = 0;
  while (kErrorCodes[index] != code) {
    ++index;
    TM_ASSERT(index < std::size(kErrorCodes));
  }
  return kDecisionCount + index;
}

size_t CoverageIndexOf(Reason reason) {
  return kDecisionCount + std::size(kErrorCodes) + static_cast<size_t>(reason);
}

std::string ReplyKindName(size_t number) {
  TM_ASSERT(number < kReplyKindCount);
  if (number < kDecisionCount) return Concat("row ", number + 1, " of the read's decision table");
  number -= kDecisionCount;
  if (number < std::size(kErrorCodes)) {
    return Concat("error ", static_cast<int>(kErrorCodes[number]));
  }
  return Concat("reason ",
                protocol::EnumName(static_cast<Reason>(number - std::size(kErrorCodes))));
}

std::string FormatRunCoverage(const RunCoverage& coverage) {
  return Concat(coverage.coverage_points.to_string(), coverage.steps.to_string(),
                coverage.replies.to_string());
}

std::optional<RunCoverage> ParseRunCoverage(std::string_view text) {
  RunCoverage coverage;
  std::istringstream bits{std::string(text)};
  bits >> coverage.coverage_points >> coverage.steps >> coverage.replies;
  return FormatRunCoverage(coverage) == text ? std::optional(coverage) : std::nullopt;
}

}  // namespace tidemark::simulation
