#include "harness/check/formats/files.h"

#include <string_view>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/whole_file.h"
#include "harness/check/formats/edn.h"
#include "harness/check/formats/jsonl.h"

namespace tidemark::check {

absl::StatusOr<History> ReadHistory(const std::string& path) {
  const absl::StatusOr<std::string> text = ReadWholeFile(path);
  if (!text.ok()) return text.status();
  absl::StatusOr<History> history = path.ends_with(".edn") ? ParseEdn(*text)
                                    : HasJsonEvents(*text) ? ParseJsonEvents(*text)
                                                           : ParseJsonl(*text);
  if (history.ok() && history->operations().empty()) {
    return absl::InvalidArgumentError(Concat(path, ": it contains no operation"));
  }
  if (history.ok()) return history;
  return absl::InvalidArgumentError(Concat(path, ": ", MessageOf(history.status())));
}

}  // namespace tidemark::check
