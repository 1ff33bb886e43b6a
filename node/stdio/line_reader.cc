#include "node/stdio/line_reader.h"

#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <memory>
#include <string_view>

namespace tidemark::stdio {
namespace {

// The size of one read(). It also bounds how many requests share one step and one fsync.
constexpr size_t kChunkBytes = size_t{128} << 10;

}  // namespace

LineReader::InputState LineReader::Read(const TextStream::Handler& handler) {
  // The buffer is not zeroed, so that a node that reads little uses little memory.
  static thread_local const auto chunk = std::make_unique_for_overwrite<char[]>(kChunkBytes);
  ssize_t bytes_read = 0;
  do {
    bytes_read = read(fd_, chunk.get(), kChunkBytes);
  } while (bytes_read < 0 && errno == EINTR);
  if (bytes_read < 0) {
    return errno == EAGAIN || errno == EWOULDBLOCK ? InputState::kOpen : InputState::kFailed;
  }
  if (bytes_read > 0) {
    line_stream_.Take(std::string_view(chunk.get(), static_cast<size_t>(bytes_read)), handler);
    return InputState::kOpen;
  }
  line_stream_.End(handler);
  return InputState::kEnded;
}

}  // namespace tidemark::stdio
