// Reads non-empty lines from a file descriptor, using bounded memory whatever the input.
#ifndef TIDEMARK_NODE_STDIO_LINE_READER_H_
#define TIDEMARK_NODE_STDIO_LINE_READER_H_

#include <cstddef>

#include "common/text/line_splitter.h"
#include "common/text/text_file.h"

namespace tidemark::stdio {

class LineReader {
 public:
  // Reads from `fd` and leaves it open. Lines may have up to `max_line_bytes` bytes, or more if
  // `limit_override` allows it.
  LineReader(int fd, size_t max_line_bytes, const LineSplitter::LimitOverride& limit_override)
      : fd_(fd), line_stream_(max_line_bytes, limit_override) {}

  // Changes the limit on the length of lines (see LineSplitter::set_max_bytes).
  void set_max_line_bytes(size_t bytes) { line_stream_.set_max_bytes(bytes); }

  enum class InputState {
    kOpen,
    kEnded,   // the end of the input
    kFailed,  // reading failed; errno says why
  };
  // Reads once, and calls `handler` for each complete line. At the end of the input also calls it
  // for the last line if that has no newline. Waits for input unless the descriptor is
  // non-blocking.
  InputState Read(const TextStream::Handler& handler);

 private:
  const int fd_;
  TextStream line_stream_;
};

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_LINE_READER_H_
