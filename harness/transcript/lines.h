// Helpers for splitting, rewriting, shortening and comparing lines of text.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_LINES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_LINES_H_

#include <string>
#include <string_view>
#include <vector>

#include "common/json/json.h"
#include "harness/transcript/match/lcs.h"

namespace tidemark::transcript {

using Lines = std::vector<std::string_view>;

// Splits `text` into lines, keeping empty lines. text_file.h defines the line endings.
Lines SplitLines(std::string_view text);

// Returns each line as JSON, or null if the line is not JSON.
std::vector<json::Json> ParseLinesAsJson(const Lines& lines);

// Builds a new version of a text. Kept lines are copied byte for byte, and new lines get the old
// version's line ending. A byte-order mark is preserved.
class LineWriter {
 public:
  // `old_text` must outlive this object.
  explicit LineWriter(std::string_view old_text);

  // Appends a line of the old version, counted from 0.
  void CopyOldLine(size_t line);
  void AddLine(std::string_view line);
  std::string Finish(bool ends_with_newline);

 private:
  Lines old_lines_;  // the old lines, with their line endings
  std::string_view line_ending_ = "\n";
  std::string out_;
};

bool EndsWithNewline(std::string_view text);

// Returns `line` made safe to print. If it exceeds `max_bytes`, truncates it and appends its
// original length.
std::string Shortened(std::string_view line, size_t max_bytes);

// Returns the index pairs of a longest common subsequence of the lines. For long texts the result
// is approximate.
IndexPairs CommonLines(const Lines& before, const Lines& after);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_LINES_H_
