#include "harness/transcript/script/fill_in.h"

#include <algorithm>
#include <optional>

#include "common/base/concat.h"
#include "common/json/skip.h"

namespace tidemark::transcript {
namespace {

bool IsObjectKey(std::string_view text, size_t end_of_string) {
  const size_t next = text.find_first_not_of(" \t", end_of_string + 1);
  return next != std::string_view::npos && text[next] == ':';
}

// Copies the JSON `text`, but replaces each string value that begins with "$" by the output of
// write_replacement(string, &copy). `string` excludes the quotation marks.
template <typename Write>
std::string ReplaceDollarStrings(std::string_view text, const Write& write_replacement) {
  std::string result;
  for (size_t offset = 0; offset < text.size();) {
    const size_t begin = std::min(text.find('"', offset), text.size());
    result += text.substr(offset, begin - offset);
    if (begin == text.size()) break;
    const size_t end = std::min(json::SkipString(text, begin) - 1, text.size());
    const std::string_view string_value = text.substr(begin + 1, end - begin - 1);
    if (string_value.starts_with('$') && !IsObjectKey(text, end)) {
      write_replacement(string_value, &result);
    } else {
      ConcatTo(&result, "\"", string_value, "\"");
    }
    offset = end + 1;
  }
  return result;
}

}  // namespace

bool MayHaveCaptures(std::string_view text) { return text.contains("\"$"); }

absl::StatusOr<std::string> FillInCaptures(std::string_view text, const Captures& captures) {
  absl::Status status;
  std::string filled = ReplaceDollarStrings(text, [&](std::string_view string_value,
                                                      std::string* out) {
    if (CaptureName(string_value).empty()) {
      ConcatTo(out, "\"", UnescapeLiteral(string_value), "\"");
    } else if (const std::optional<json::Json> value = EvaluateCapture(string_value, captures)) {
      value->AppendMessageText(out);
    } else {
      status.Update(absl::NotFoundError(Concat(string_value, " has no value")));
    }
  });
  if (!status.ok()) return status;
  return filled;
}

std::string EscapeCaptures(std::string_view text) {
  return ReplaceDollarStrings(text, [](std::string_view string_value, std::string* out) {
    ConcatTo(out, "\"", EscapeLiteral(std::string(string_value)), "\"");
  });
}

}  // namespace tidemark::transcript
