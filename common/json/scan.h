// A fast parser for valid JSON (as defined in json.h), which reads the text once and reports no
// errors. If it does not accept a text, ParseWithErrorMessage (parse.h) decides and says what is
// wrong.
#ifndef TIDEMARK_COMMON_JSON_SCAN_H_
#define TIDEMARK_COMMON_JSON_SCAN_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>

#include "common/json/view.h"

namespace tidemark::json {

struct JsonScan {
  // Each value has at least one byte, and another byte separates it from the one before. An array
  // or object has two brackets of its own. A text that breaks off may lack up to four of these
  // bytes (BrokenScan).
  explicit JsonScan(size_t bytes) : views(bytes / 2 + 3) {}
  // Refers to the scanned text, which must outlive this.
  const JsonView& root() const { return views.root(); }

  JsonViews views;
  std::unique_ptr<char[]> unescaped;  // the strings that contained escapes
  int depth = 0;                      // of nested arrays and objects
};

// What is known of a text that is not certainly valid.
struct BrokenScan {
  std::string_view what;  // is wrong with it; empty if the text is valid
  size_t offset = 0;      // where it is wrong
  // The end of the last number that was read, or npos if there was none. It is also set if the text
  // is valid.
  size_t number_end = std::string_view::npos;
  // What was read before that, in arrays and objects up to two levels deep, as the fields of
  // messages are. A key without a value has the value null, and so has one whose value may be a
  // number that was cut.
  std::optional<JsonScan> read;
};

// Returns an empty result if the text is not certainly valid. Then fills in `broken`, which may be
// null. Neither takes longer than to read a valid text.
std::optional<JsonScan> ScanJson(std::string_view text, int max_depth,
                                 BrokenScan* broken = nullptr);

// Accepts the same texts, and is faster if members called `name` have canonical arrays or objects.
// These are checked but not taken apart (JsonView::Verbatim), and JsonScan::depth leaves them out.
std::optional<JsonScan> ScanJsonKeeping(std::string_view name, std::string_view text,
                                        int max_depth);

// Skips the characters of a string up to a quote, a backslash, an invalid byte, or `end`.
const char* SkipUnescaped(const char* at, const char* end);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_SCAN_H_
