#include "harness/check/formats/json_records.h"

#include <algorithm>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/json/skip.h"
#include "common/text/trimmed.h"

namespace tidemark::check {
namespace {

// Returns the JSON record at the beginning of `text`. Outside an array, a truncated record ends
// before the next line that begins with "{", so that the parse error names the truncated line.
std::string_view LeadingRecord(std::string_view text, bool in_array) {
  int depth = 0;
  size_t end = 0;
  for (; end < text.size(); ++end) {
    const char c = text[end];
    if (c == '\n' && (depth <= 0 || (!in_array && text.substr(end + 1, 1) == "{"))) break;
    if (in_array && depth == 0 && (c == ',' || c == ']')) break;
    if (c == '{' || c == '[') ++depth;
    if (c == '}' || c == ']') --depth;
    if (c != '"') continue;
    const std::string_view through_string = text.substr(0, json::SkipString(text, end));
    const size_t line_end = through_string.find('\n', end);
    if (line_end != text.npos) return Trimmed(text.substr(0, line_end));
    end = through_string.size() - 1;
  }
  return Trimmed(text.substr(0, end));
}

absl::Status ErrorAtByte(std::string_view text, size_t offset, std::string_view message) {
  const std::string_view before = text.substr(0, offset);
  return absl::InvalidArgumentError(Concat("line ", std::ranges::count(before, '\n') + 1, ": byte ",
                                           offset - before.rfind('\n'), ": ", message));
}

}  // namespace

absl::Status ForEachRecord(std::string_view text, const RecordHandler& handler) {
  size_t offset = 0, line = 1;
  const auto skip_to = [&](size_t from) {
    const size_t to = std::min(text.find_first_not_of(" \t\r\n", from), text.size());
    line += static_cast<size_t>(std::count(text.begin() + offset, text.begin() + to, '\n'));
    offset = to;
  };
  const auto consume = [&](char c) {
    const bool found = text.substr(offset).starts_with(c);
    if (found) skip_to(offset + 1);
    return found;
  };
  skip_to(0);
  const bool has_arrays = text.substr(offset).starts_with('[');
  while (offset < text.size()) {
    const bool in_array = has_arrays && consume('[');
    if (in_array && consume(']')) continue;
    do {
      const std::string_view record = LeadingRecord(text.substr(offset), in_array);
      json::ParseError error;
      const absl::StatusOr<json::Json> json = json::ParseJson(record, {}, &error);
      if (!json.ok()) return ErrorAtByte(text, offset + error.offset, error.what);
      if (absl::Status status = handler(*json, line); !status.ok()) return status;
      skip_to(offset + record.size());
    } while (in_array && consume(','));
    if (in_array && !consume(']')) return ErrorAtByte(text, offset, "expected ',' or ']'");
  }
  return absl::OkStatus();
}

json::Json FirstRecord(std::string_view text) {
  json::Json first;
  ForEachRecord(text, [&](const json::Json& record, size_t) {
    first = record;
    return absl::CancelledError("");
  }).IgnoreError();
  return first;
}

}  // namespace tidemark::check
