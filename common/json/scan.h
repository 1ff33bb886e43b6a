// A fast parser for valid JSON (as defined in json.h), which reads the text once and reports no
// errors. If it does not accept a text, ParseWithErrorMessage (parse.h) decides and says what is
// wrong.
#ifndef TIDEMARK_COMMON_JSON_SCAN_H_
#define TIDEMARK_COMMON_JSON_SCAN_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "common/json/view.h"

namespace tidemark::json {

struct JsonScan {
  // Reserves space for the most values that `bytes` bytes of JSON can contain. Each value takes at
  // least two bytes, counting its separator or brackets. The extra slots allow for truncated text.
  explicit JsonScan(size_t bytes, std::span<JsonView> storage = {})
      : views(bytes / 2 + 3, storage) {}
  // Returns the top-level value. It points into the scanned text, which must outlive this object.
  const JsonView& root() const { return views.root(); }

  JsonViews views;
  std::unique_ptr<char[]> unescaped;  // storage for the strings that contained escapes
  int depth = 0;                      // the deepest nesting of arrays and objects
};

// The partial result for a text that the fast parser rejected.
struct BrokenScan {
  std::string_view what;  // the error; empty if the text is valid
  size_t offset = 0;      // the byte offset of the error
  // The offset just after the last number that was read, or npos if there was none. This field is
  // set even if the text is valid.
  size_t number_end = std::string_view::npos;
  // The values parsed before the error, down to two levels of nesting (enough for a message's
  // fields). A value that is missing or may be a truncated number becomes null.
  std::optional<JsonScan> read;
};

// Parses `text`. Returns nullopt if it may be invalid, and then fills in `*broken` unless that is
// null. Failing takes no longer than parsing a valid text.
std::optional<JsonScan> ScanJson(std::string_view text, int max_depth,
                                 BrokenScan* broken = nullptr);

// Like ScanJson, but faster if members called `name` hold canonical arrays or objects. Those are
// validated but kept as text (JsonView::Verbatim), and do not count towards JsonScan::depth.
// `storage` is passed to JsonViews.
std::optional<JsonScan> ScanJsonKeeping(std::string_view name, std::string_view text, int max_depth,
                                        std::span<JsonView> storage = {});

// Skips the characters of a string up to a quote, a backslash, an invalid byte, or `end`.
const char* SkipUnescaped(const char* at, const char* end);

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_SCAN_H_
