// Reads lines from a file descriptor. A sender cannot make it use more than a limited amount of
// memory.
#ifndef TIDEMARK_NODE_STDIO_LINE_READER_H_
#define TIDEMARK_NODE_STDIO_LINE_READER_H_

#include <cstddef>
#include <functional>
#include <string_view>
#include <utility>

#include "common/text/line_splitter.h"

namespace tidemark::stdio {

class LineReader {
 public:
  // If `truncated`, the line was longer than allowed and `line` is its beginning. `line` is valid
  // during the call only.
  using Handler = std::function<void(std::string_view line, bool truncated)>;

  // Reads from `fd` and leaves it open. Lines may have up to `max_line_bytes` bytes, or more if
  // `exemption` allows it.
  LineReader(int fd, size_t max_line_bytes, LineSplitter::Exemption exemption)
      : fd_(fd), lines_(max_line_bytes, std::move(exemption)) {}

  // See LineSplitter::set_max_bytes.
  void set_max_line_bytes(size_t bytes) { lines_.set_max_bytes(bytes); }

  enum class State {
    kOpen,
    kEnded,   // the end of the input
    kFailed,  // reading failed; errno says why
  };
  // Reads once, and calls `handler` for each complete line. At the end of the input also calls it
  // for the last line if that has no newline. Blocks until there is something to read.
  State Read(const Handler& handler);

 private:
  void Take(std::string_view bytes, const Handler& handler);

  const int fd_;
  LineSplitter lines_;
};

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_LINE_READER_H_
