// Compares two JSON texts and marks where they differ.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_DIFF_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_DIFF_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/json/json.h"

namespace tidemark::transcript {

// A text and the parts of it (begin, end) that differ, in order.
struct Marked {
  std::string text;
  std::vector<std::pair<size_t, size_t>> marks;
};

struct Difference {
  Marked expected;
  Marked actual;
  // One line for each difference: "body.waited_ms: expected 50, got 40".
  std::vector<std::string> fields;
};

// Compares member by member. Patterns in `expected` equal what they fit.
Difference DiffJson(const json::Json& expected, const json::Json& actual);
// Compares two lines of transcripts, in which patterns are texts like any other.
Difference DiffPlain(const json::Json& before, const json::Json& after);
// Marks everything from the first byte that differs. For texts that are equal as JSON, or are not
// JSON.
Difference DiffBytes(std::string_view expected, std::string_view actual);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_DIFF_H_
