#include "harness/transcript/script/fill_in.h"

#include <algorithm>
#include <optional>

#include "common/base/concat.h"
#include "common/json/skip.h"

namespace tidemark::transcript {
namespace {

bool IsKey(std::string_view text, size_t end_of_string) {
  const size_t next = text.find_first_not_of(" \t", end_of_string + 1);
  return next != std::string_view::npos && text[next] == ':';
}

// Copies the JSON `text`, but replaces each string value that begins with "$" by the output of
// write(string, &copy). `string` excludes the quotation marks.
template <typename Write>
std::string CopyWith(std::string_view text, const Write& write) {
  std::string copy;
  for (size_t at = 0; at < text.size();) {
    const size_t begin = std::min(text.find('"', at), text.size());
    copy += text.substr(at, begin - at);
    if (begin == text.size()) break;
    const size_t end = std::min(json::SkipString(text, begin) - 1, text.size());
    const std::string_view string = text.substr(begin + 1, end - begin - 1);
    if (string.starts_with('$') && !IsKey(text, end)) {
      write(string, &copy);
    } else {
      ConcatTo(&copy, "\"", string, "\"");
    }
    at = end + 1;
  }
  return copy;
}

}  // namespace

bool MayHaveCaptures(std::string_view text) { return text.find("\"$") != std::string_view::npos; }

absl::StatusOr<std::string> FillIn(std::string_view text, const Captures& captures) {
  absl::Status status;
  std::string filled = CopyWith(text, [&](std::string_view string, std::string* out) {
    if (CaptureName(string).empty()) {
      ConcatTo(out, "\"", TextOf(string), "\"");
    } else if (const std::optional<json::Json> value = ValueOf(string, captures)) {
      value->AppendSpaced(out);
    } else {
      status.Update(absl::NotFoundError(Concat(string, " has no value")));
    }
  });
  if (!status.ok()) return status;
  return filled;
}

std::string KeepFromFilling(std::string_view text) {
  return CopyWith(text, [](std::string_view string, std::string* out) {
    ConcatTo(out, "\"", EscapeLiteral(std::string(string)), "\"");
  });
}

}  // namespace tidemark::transcript
