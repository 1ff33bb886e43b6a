// Reads text files as saved by any editor. Lines end in LF or CR LF, or in CR if the file has no
// LF. The last line ending is optional. Trailing white space is dropped, and so is a byte-order
// mark at the start of any line (as after `cat a b`).
#ifndef TIDEMARK_COMMON_TEXT_TEXT_FILE_H_
#define TIDEMARK_COMMON_TEXT_TEXT_FILE_H_

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/text/line_splitter.h"

namespace tidemark {

struct TextLine {
  std::string_view text;
  std::string_view with_marks;  // `text` with any leading byte-order marks
  size_t number = 0;            // the line number, from 1; empty lines count
  bool truncated = false;       // the line was longer than allowed, and `text` is its beginning
  std::string_view problem;     // an error message if the line is UTF-16 or UTF-32
};

// Extracts the non-empty lines from text that arrives in chunks.
class TextStream {
 public:
  // Receives each line. The line's text is valid only during the call.
  using Handler = std::function<void(const TextLine&)>;

  // The parameters limit the line length, as in LineSplitter.
  explicit TextStream(size_t max_line_bytes = std::string_view::npos,
                      const LineSplitter::LimitOverride& limit_override = nullptr);
  void set_max_bytes(size_t bytes) { lines_.set_max_bytes(bytes); }

  void Take(std::string_view bytes, const Handler& handler);
  // To be called after the last byte.
  void End(const Handler& handler);

 private:
  LineSplitter lines_;
  size_t number_ = 0;  // the number of the last line
};

// Returns an error message if `line` is UTF-16 or UTF-32, and otherwise "".
std::string_view WideEncodingProblem(std::string_view line);

// Returns `line` without trailing spaces, tabs and CRs.
constexpr std::string_view WithoutLastBlanks(std::string_view line) {
  return line.substr(0, line.find_last_not_of(" \t\r") + 1);
}

// Returns the lines of `bytes`. They point into `bytes`.
std::vector<TextLine> AllTextLines(std::string_view bytes);
// Like AllTextLines, but omits empty lines.
std::vector<TextLine> TextLines(std::string_view bytes);

// Returns the first line that does not begin with #, without surrounding white space, or "" if
// there is none. This is how a file holds an access token.
std::string_view FirstLineThatIsNoComment(std::string_view bytes);

// Returns the text with normalized lines, each ending in LF. Empty lines are kept, except at the
// end, so that line numbers are preserved. An error message begins with its line number.
absl::StatusOr<std::string> CleanText(std::string_view bytes);

// Returns the CleanText of the file at `path`. An error names the file.
absl::StatusOr<std::string> ReadTextFile(const std::string& path);

// Returns enough of a file to recognize its format, or "" if it cannot be read.
std::string ReadFileBeginning(const std::string& path);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_TEXT_FILE_H_
