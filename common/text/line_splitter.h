// Splits a stream of bytes into lines. However long a line is, only a limited part of it is kept.
#ifndef TIDEMARK_COMMON_TEXT_LINE_SPLITTER_H_
#define TIDEMARK_COMMON_TEXT_LINE_SPLITTER_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace tidemark {

class LineSplitter {
 public:
  struct Line {
    std::string_view text;   // without the newline; valid until the next call of Next or Last
    bool truncated = false;  // the line was longer than allowed, and `text` is its beginning
  };
  // Called when a line exceeds `max_bytes`. Returns the limit for this line, based on its
  // beginning. A result below `max_bytes` has no effect.
  using LimitOverride = std::function<size_t(std::string_view beginning)>;

  explicit LineSplitter(size_t max_bytes, LimitOverride limit_override = nullptr)
      : max_bytes_(max_bytes), limit_override_(std::move(limit_override)), limit_(max_bytes) {}

  // Sets the limit for later lines, and for the current line unless it is already longer.
  void set_max_bytes(size_t bytes);

  // Consumes `*bytes` up to the next newline, and returns that line. If there is no newline,
  // consumes everything, buffers it up to the limit, and returns nullopt.
  std::optional<Line> Next(std::string_view* bytes);
  // To be called after the last byte. Returns the last line if it has no newline.
  std::optional<Line> Last();

  // Returns how many bytes of the unfinished line are buffered.
  size_t buffered_bytes() const { return finished_ ? 0 : rest_.size(); }
  bool within_line() const { return !finished_ && (!rest_.empty() || too_long_); }

 private:
  void Keep(std::string_view part);
  Line Finish();
  void Forget();

  size_t max_bytes_;
  LimitOverride limit_override_;  // may be null
  size_t limit_;                  // the size limit for the current line
  std::string rest_;              // the beginning of the current line, if it has come in parts
  bool too_long_ = false;         // the current line has exceeded `limit_`
  bool finished_ = false;         // `rest_` holds a line that was already returned
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_LINE_SPLITTER_H_
