#include "harness/transcript/update/failure.h"

#include <string_view>
#include <variant>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "harness/transcript/match/diff.h"
#include "harness/transcript/script/redaction.h"

namespace tidemark::transcript {
namespace {

using json::Json;

constexpr std::string_view kOwnNumber = "body.msg_id";

// Returns the message with its msg_id masked.
std::string WithoutNumber(const std::string& message) {
  const absl::StatusOr<Json> json = json::ParseJson(message, json::kNestedLimits);
  if (!json.ok()) return message;
  return Redacted(*json, {*ParseRedaction(kOwnNumber, "<any>")}).Canonical();
}

std::string FieldsThatDiffer(const Script& script, const Mismatch& mismatch) {
  const Json& line = std::get<Expected>(script.lines[mismatch.line].step).json;
  const Json expected = WithValues(line, mismatch.captures);
  const absl::StatusOr<Json> actual = json::ParseJson(mismatch.actual, json::kNestedLimits);
  if (!actual.ok()) return mismatch.actual;
  std::string fields;
  for (const std::string& field : DiffJson(expected, *actual).fields) {
    if (field.substr(0, kOwnNumber.size()) != kOwnNumber) ConcatTo(&fields, field, "\n");
  }
  return fields;
}

std::string WhatIsWrong(const Script& script, const Mismatch& mismatch) {
  switch (mismatch.kind) {
    case Mismatch::Kind::kDiffers:
      return FieldsThatDiffer(script, mismatch);
    case Mismatch::Kind::kNothing:
      return WithoutNumber(script.lines[mismatch.line].text);
    case Mismatch::Kind::kUnexpected:
    case Mismatch::Kind::kForbidden:
      return WithoutNumber(mismatch.actual);
    case Mismatch::Kind::kCannot:
    case Mismatch::Kind::kViolation:
      return mismatch.actual;
    case Mismatch::Kind::kUnanswered:
      return script.lines[mismatch.line].text;
  }
  return "";
}

}  // namespace

std::string FailureOf(const Script& script, const PlaybackResult& played) {
  if (!played.run.ok()) return Concat("run: ", played.run_error);
  if (!played.mismatch) return "";
  return Concat(static_cast<int>(played.mismatch->kind), ": ",
                WhatIsWrong(script, *played.mismatch));
}

}  // namespace tidemark::transcript
