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

LineReader::State LineReader::Read(const TextStream::Handler& handler) {
  // The buffer is not zeroed, so that a node that reads little uses little memory.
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
