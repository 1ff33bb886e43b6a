#include "harness/check/formats/files.h"

#include <algorithm>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/text_file.h"
#include "harness/check/formats/edn.h"
#include "harness/check/formats/json_records.h"
#include "harness/check/formats/jsonl.h"

namespace tidemark::check {
namespace {

// Detects EDN from the first key alone, so that a later syntax error is reported for the right
// format. Falls back on the file extension.
bool IsEdn(const std::string& path, std::string_view text) {
  const auto from = [&](size_t at) { return text.substr(std::min(at, text.size())); };
  text = from(text.find_first_not_of(" \t\n[{,"));
  if (text.starts_with('"')) {
    text = from(text.find('"', 1) + 1);
    if (text.starts_with(':')) return false;
    text = from(text.find_first_not_of(" \t\n"));
    if (text.starts_with(':')) return text.size() > 1 && absl::ascii_isalpha(text[1]);
  } else if (text.substr(0, 1).find_first_of(":(;#") == 0 && !text.starts_with("# ")) {
    return true;
  }
  return path.ends_with(".edn");
}

}  // namespace

bool IsHistory(const std::string& path, std::string_view text) {
  const json::Json first = FirstRecord(text);
  return IsEdn(path, text) || first.Find("f") != nullptr || first.Find("process") != nullptr;
}

absl::StatusOr<History> ReadHistory(const std::string& path, bool* has_times) {
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  if (!text.ok()) return text.status();
  return ParseHistory(path, *text, has_times);
}

absl::StatusOr<History> ParseHistory(const std::string& path, std::string_view text,
                                     bool* has_times) {
  const bool edn = IsEdn(path, text);
  const bool events = edn || HasJsonEvents(text);
  if (has_times != nullptr) *has_times = !events;
  absl::StatusOr<History> history = edn      ? ParseEdn(text)
                                    : events ? ParseJsonEvents(text)
                                             : ParseJsonl(text);
  if (history.ok() && history->operations().empty()) {
    return absl::InvalidArgumentError(Concat(path, ": it contains no operation"));
  }
  if (history.ok()) return history;
  return absl::InvalidArgumentError(Concat(path, ": ", MessageOf(history.status())));
}

}  // namespace tidemark::check
