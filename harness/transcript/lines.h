// Splits texts into lines, writes and shows them, and finds the lines that two texts have in
// common.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_LINES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_LINES_H_

#include <string>
#include <string_view>
#include <vector>

#include "common/json/json.h"
#include "harness/transcript/match/common.h"

namespace tidemark::transcript {

using Lines = std::vector<std::string_view>;

// Returns the lines of `text` as text_file.h reads them, also the empty ones.
Lines SplitLines(std::string_view text);

// Returns each line as JSON, or null if the line is not JSON.
std::vector<json::Json> ParseLines(const Lines& lines);

// Writes a new version of a text. The lines that stay keep their bytes, new ones end as those of
// the old version do, and its byte-order mark stays at the beginning.
class LineWriter {
 public:
  // `old` must outlive this object.
  explicit LineWriter(std::string_view old);

  // Appends a line of the old version, counted from 0.
  void Keep(size_t line);
  void Add(std::string_view line);
  std::string Finish(bool ends_with_newline);

 private:
  Lines old_;  // each with its end
  std::string_view end_ = "\n";
  std::string out_;
};

bool EndsWithNewline(std::string_view text);

// Returns a line of at most `max_bytes` for the user: safe to print (OneLine), and with its length
// if it was cut.
std::string Shortened(std::string_view line, size_t max_bytes);

// Returns the positions of equal lines, in order: as many as possible, or nearly so if the texts
// are long.
Pairs CommonLines(const Lines& before, const Lines& after);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_LINES_H_
