// Reads text as people save it. Lines end in LF, CR LF or CR, and the last one need not end at all.
// Blanks at the end of a line are dropped, and so is a byte-order mark at its beginning: after
// `cat a b`, any line may have one.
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
  std::string_view with_marks;  // `text` and the byte-order marks before it
  size_t number = 0;            // from 1; empty lines count
  bool truncated = false;       // the line was longer than allowed, and `text` is its beginning
  std::string_view problem;     // if the line is UTF-16 or UTF-32, the message to show instead
};

// Finds the lines that are not empty in text that arrives in parts.
class TextStream {
 public:
  // The text of the line is valid during the call.
  using Handler = std::function<void(const TextLine&)>;

  // The limits are those of LineSplitter.
  explicit TextStream(size_t max_line_bytes = std::string_view::npos,
                      const LineSplitter::LimitOverride& limit_override = nullptr);
  void set_max_bytes(size_t bytes) { lines_.set_max_bytes(bytes); }

  void Take(std::string_view bytes, const Handler& handler);
  // To be called after the last byte.
  void End(const Handler& handler);

 private:
  LineSplitter lines_;
  size_t number_ = 0;  // of the last line
};

// Returns `line` as the reader sees its end.
constexpr std::string_view WithoutLastBlanks(std::string_view line) {
  return line.substr(0, line.find_last_not_of(" \t\r") + 1);
}

// Returns the lines of `bytes`. They point into `bytes`.
std::vector<TextLine> AllTextLines(std::string_view bytes);
// Returns those of them that are not empty.
std::vector<TextLine> TextLines(std::string_view bytes);

// Returns the text with LF after each line. Empty lines stay, except at the end, so that the
// numbers of lines are those of `bytes`. An error begins with the number of its line.
absl::StatusOr<std::string> CleanText(std::string_view bytes);

// Returns the CleanText of the file at `path`. An error names the file.
absl::StatusOr<std::string> ReadTextFile(const std::string& path);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_TEXT_FILE_H_
