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
  const auto suffix_from = [&](size_t offset) {
    return text.substr(std::min(offset, text.size()));
  };
  text = suffix_from(text.find_first_not_of(" \t\n[{,"));
  if (text.starts_with('"')) {
    text = suffix_from(text.find('"', 1) + 1);
    if (text.starts_with(':')) return false;
    text = suffix_from(text.find_first_not_of(" \t\n"));
    if (text.starts_with(':')) return text.size() > 1 && absl::ascii_isalpha(text[1]);
  } else if (text.substr(0, 1).find_first_of(":(;#") == 0 && !text.starts_with("# ")) {
    return true;
  }
  return path.ends_with(".edn");
}

}  // namespace

bool IsHistory(const std::string& path, std::string_view text) {
  const json::Json first_record = FirstRecord(text);
  return IsEdn(path, text) || first_record.Find("f") != nullptr ||
         first_record.Find("process") != nullptr;
}

absl::StatusOr<History> ReadHistory(const std::string& path, bool* has_times) {
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  if (!text.ok()) return text.status();
  return ParseHistory(path, *text, has_times);
}

absl::StatusOr<History> ParseHistory(const std::string& path, std::string_view text,
                                     bool* has_times) {
  const bool is_edn = IsEdn(path, text);
  const bool has_events = is_edn || HasJsonEvents(text);
  if (has_times != nullptr) *has_times = !has_events;
  absl::StatusOr<History> history = is_edn       ? ParseEdn(text)
                                    : has_events ? ParseJsonEvents(text)
                                                 : ParseJsonl(text);
  if (history.ok() && history->operations().empty()) {
    return absl::InvalidArgumentError(Concat(path, ": it contains no operation"));
  }
  if (history.ok()) return history;
  return absl::InvalidArgumentError(Concat(path, ": ", MessageOf(history.status())));
}

}  // namespace tidemark::check
