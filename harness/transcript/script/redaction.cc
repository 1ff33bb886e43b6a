#include "harness/transcript/script/redaction.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::transcript {
namespace {

using json::Json;

void RedactFrom(Json* value, const Redaction& redaction, size_t depth) {
  if (depth == redaction.path.size()) {
    *value = Json::String(redaction.pattern);
    return;
  }
  const std::string& part = redaction.path[depth];
  if (value->is_object()) {
    for (auto& [key, member] : value->mutable_members()) {
      if (part == "*" || part == key) RedactFrom(&member, redaction, depth + 1);
    }
  } else if (value->is_array() && part == "*") {
    for (Json& item : value->mutable_items()) RedactFrom(&item, redaction, depth + 1);
  }
}

}  // namespace

absl::StatusOr<Redaction> ParseRedaction(std::string_view path, std::string_view pattern) {
  Redaction redaction{{}, std::string(pattern)};
  for (size_t begin = 0; begin <= path.size();) {
    const size_t end = std::min(path.find('.', begin), path.size());
    if (end == begin) {
      return absl::InvalidArgumentError(
          Concat("\"", path, "\" is not a path to a field: write \"body.uptime_ms\""));
    }
    redaction.path.emplace_back(path.substr(begin, end - begin));
    begin = end + 1;
  }
  if (!IsPattern(pattern) || !CaptureName(pattern).empty()) {
    return absl::InvalidArgumentError(Concat("\"", pattern, "\" is not a pattern for \"", path,
                                             "\": write \"<any>\", \"<1..50>\" or \"</n[0-9]/>\""));
  }
  if (absl::Status status = CheckPattern(pattern); !status.ok()) return status;
  return redaction;
}

Json Redacted(Json message, const std::vector<Redaction>& redactions) {
  for (const Redaction& redaction : redactions) RedactFrom(&message, redaction, 0);
  return message;
}

}  // namespace tidemark::transcript
