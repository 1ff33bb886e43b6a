#include "verification/simulation/campaign/run_coverage.h"

#include <sstream>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "protocol/reply_codec.h"

namespace tidemark::simulation {
namespace {

using protocol::ErrorCode;
using protocol::Reason;

constexpr ErrorCode kCodes[] = {ErrorCode::kNotSupported,      ErrorCode::kUnavailable,
                                ErrorCode::kMalformed,         ErrorCode::kIndefinite,
                                ErrorCode::kAborted,           ErrorCode::kKeyMissing,
                                ErrorCode::kPreconditionFailed};
constexpr size_t kRows = static_cast<size_t>(server::RywDecision::kWaitForLeader) + 1;
constexpr size_t kReasons = static_cast<size_t>(Reason::kOverflow) + 1;
static_assert(kRows + std::size(kCodes) + kReasons == kTold);

}  // namespace

size_t NumberOf(const StepPlace& place) {
  size_t number = static_cast<size_t>(place.role);
  number = number * kMessageKinds + static_cast<size_t>(place.kind);
  number = number * kRelations + static_cast<size_t>(place.relation);
  return number * kOutcomes + static_cast<size_t>(place.outcome);
}

StepPlace StepPlaceAt(size_t number) {
  TM_ASSERT(number < kStepPlaces);
  StepPlace place;
  place.outcome = static_cast<StepOutcome>(number % kOutcomes);
  number /= kOutcomes;
  place.relation = static_cast<Relation>(number % kRelations);
  number /= kRelations;
  place.kind = static_cast<MessageKind>(number % kMessageKinds);
  place.role = static_cast<raft::Raft::Role>(number / kMessageKinds);
  return place;
}

const char* NameOf(raft::Raft::Role role) {
  constexpr const char* kNames[kRoles] = {"follower", "candidate", "leader"};
  return kNames[static_cast<size_t>(role)];
}

const char* NameOf(Relation relation) {
  constexpr const char* kNames[kRelations] = {"of an older term", "of the same term",
                                              "of a newer term", "of no term"};
  return kNames[static_cast<size_t>(relation)];
}

const char* NameOf(StepOutcome outcome) {
  constexpr const char* kNames[kOutcomes] = {"led",   "was deposed", "took the term", "committed",
                                             "wrote", "answered",    "did nothing"};
  return kNames[static_cast<size_t>(outcome)];
}

size_t NumberOf(server::RywDecision row) { return static_cast<size_t>(row); }

size_t NumberOf(ErrorCode code) {
  size_t at = 0;
  while (kCodes[at] != code) {
    ++at;
    TM_ASSERT(at < std::size(kCodes));
  }
  return kRows + at;
}

size_t NumberOf(Reason reason) { return kRows + std::size(kCodes) + static_cast<size_t>(reason); }

std::string ReportedAt(size_t number) {
  TM_ASSERT(number < kTold);
  if (number < kRows) return Concat("row ", number + 1, " of the read's decision table");
  number -= kRows;
  if (number < std::size(kCodes)) return Concat("error ", static_cast<int>(kCodes[number]));
  return Concat("reason ", protocol::EnumName(static_cast<Reason>(number - std::size(kCodes))));
}

std::string FormatRunCoverage(const RunCoverage& reached) {
  return Concat(reached.coverage_points.to_string(), reached.steps.to_string(),
                reached.told.to_string());
}

std::optional<RunCoverage> ParseRunCoverage(std::string_view text) {
  RunCoverage reached;
  std::istringstream bits{std::string(text)};
  bits >> reached.coverage_points >> reached.steps >> reached.told;
  return FormatRunCoverage(reached) == text ? std::optional(reached) : std::nullopt;
}

}  // namespace tidemark::simulation
