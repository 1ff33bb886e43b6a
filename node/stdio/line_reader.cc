#include "node/stdio/line_reader.h"

#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <memory>
#include <string_view>

namespace tidemark::stdio {
namespace {

// This also limits how many requests are handled in one step and made durable by one fsync.
constexpr size_t kChunkBytes = size_t{128} << 10;

}  // namespace

LineReader::State LineReader::Read(const TextStream::Handler& handler) {
  // Not zeroed, so that a node that reads little takes little memory.
  static thread_local const auto chunk = std::make_unique_for_overwrite<char[]>(kChunkBytes);
  ssize_t got = 0;
  do {
    got = read(fd_, chunk.get(), kChunkBytes);
  } while (got < 0 && errno == EINTR);
  if (got < 0) {
    return errno == EAGAIN || errno == EWOULDBLOCK ? State::kOpen : State::kFailed;
  }
  if (got > 0) {
    lines_.Take(std::string_view(chunk.get(), static_cast<size_t>(got)), handler);
    return State::kOpen;
  }
  lines_.End(handler);
  return State::kEnded;
}

}  // namespace tidemark::stdio
