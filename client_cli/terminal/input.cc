#include "client_cli/terminal/input.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <optional>
#include <string_view>

namespace tidemark::cli {

ssize_t ReadStdinNow(char* bytes, size_t size) {
  // The flag is set only for this read: it also holds for stdout, and for the user's shell.
  const int flags = fcntl(STDIN_FILENO, F_GETFL);
  fcntl(STDIN_FILENO, F_SETFL, flags | O_NONBLOCK);
  const ssize_t got = read(STDIN_FILENO, bytes, size);
  const int error = errno;
  fcntl(STDIN_FILENO, F_SETFL, flags);
  errno = error;
  return got;
}

Input PlainInput::Next(Host* /*host*/) {
  while (true) {
    if (std::optional<std::string_view> line = lines_.Next(ended_)) {
      return {Input::Kind::kLine, std::string(*line)};
    }
    if (ended_) return {};
    const Pump::Woken woken = pump_->Wait(STDIN_FILENO, Time::Never());
    if (woken == Pump::Woken::kEnding) return {};
    if (woken == Pump::Woken::kReadable) Read();
  }
}

void PlainInput::Read() {
  constexpr size_t kBytes = size_t{1} << 16;
  const ssize_t got = ReadStdinNow(lines_.Room(kBytes), kBytes);
  if (got > 0) {
    lines_.AddedBytes(static_cast<size_t>(got));
  } else if (got == 0) {
    ended_ = true;
  } else if (errno != EINTR && errno != EAGAIN) {
    ended_ = true;
    failure_ = std::strerror(errno);
  }
}

}  // namespace tidemark::cli
