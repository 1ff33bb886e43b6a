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

constexpr std::string_view kMsgIdPath = "body.msg_id";

// Returns the message with its msg_id masked.
std::string MaskMsgId(const std::string& message) {
  const absl::StatusOr<Json> json = json::ParseJson(message, json::kNestedLimits);
  if (!json.ok()) return message;
  return RedactMessage(*json, {*ParseRedaction(kMsgIdPath, "<any>")}).Canonical();
}

std::string FieldsThatDiffer(const Script& script, const Mismatch& mismatch) {
  const Json& line = std::get<ExpectedLine>(script.lines[mismatch.line_index].step).json;
  const Json expected = SubstituteCaptures(line, mismatch.captures);
  const absl::StatusOr<Json> actual = json::ParseJson(mismatch.actual, json::kNestedLimits);
  if (!actual.ok()) return mismatch.actual;
  std::string fields;
  for (const std::string& field : DiffJson(expected, *actual).field_descriptions) {
    if (field.substr(0, kMsgIdPath.size()) != kMsgIdPath) ConcatTo(&fields, field, "\n");
  }
  return fields;
}

std::string MismatchSignature(const Script& script, const Mismatch& mismatch) {
  switch (mismatch.kind) {
    case Mismatch::Kind::kDiffers:
      return FieldsThatDiffer(script, mismatch);
    case Mismatch::Kind::kMissing:
      return MaskMsgId(script.lines[mismatch.line_index].text);
    case Mismatch::Kind::kUnexpected:
    case Mismatch::Kind::kForbidden:
      return MaskMsgId(mismatch.actual);
    case Mismatch::Kind::kStepFailed:
    case Mismatch::Kind::kViolation:
      return mismatch.actual;
    case Mismatch::Kind::kUnanswered:
      return script.lines[mismatch.line_index].text;
  }
  return "";
}

}  // namespace

std::string FailureSignature(const Script& script, const PlaybackResult& playback_result) {
  if (!playback_result.run_status.ok()) return Concat("run: ", playback_result.run_error);
  if (!playback_result.mismatch) return "";
  return Concat(static_cast<int>(playback_result.mismatch->kind), ": ",
                MismatchSignature(script, *playback_result.mismatch));
}

}  // namespace tidemark::transcript
