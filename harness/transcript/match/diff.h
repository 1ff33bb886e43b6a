// Compares two JSON texts and highlights where they differ.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_DIFF_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_DIFF_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/json/json.h"

namespace tidemark::transcript {

// A text, and the byte ranges [begin, end) in which it differs from another text.
struct HighlightedText {
  std::string text;
  std::vector<std::pair<size_t, size_t>> ranges;
};

struct Difference {
  HighlightedText expected;
  HighlightedText actual;
  // One line for each difference: "body.waited_ms: expected 50, got 40".
  std::vector<std::string> field_descriptions;
};

// Compares two JSON values member by member. A pattern in `expected` equals any value that it
// matches.
Difference DiffJson(const json::Json& expected, const json::Json& actual);
// Like DiffJson, but treats patterns such as "<any>" as ordinary strings.
Difference DiffJsonLiterally(const json::Json& before, const json::Json& after);
// Highlights both texts from their first differing byte to the end. Use this if the texts are not
// JSON, or differ only in formatting.
Difference DiffBytes(std::string_view expected, std::string_view actual);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_DIFF_H_
