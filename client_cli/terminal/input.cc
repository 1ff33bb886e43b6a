#include "client_cli/terminal/input.h"

#include <fcntl.h>
#include <termios.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "common/base/concat.h"
#include "common/text/streams.h"

namespace tidemark::cli {

bool IsStdin(const std::string& file) {
  return file.empty() || DescriptorNamed(file, STDIN_FILENO) == STDIN_FILENO;
}

ssize_t ReadNow(int fd, char* bytes, size_t size) {
  // Set O_NONBLOCK only for this read, since it also affects stdout and the user's shell.
  const int flags = fcntl(fd, F_GETFL);
  fcntl(fd, F_SETFL, flags | O_NONBLOCK);
  const ssize_t got = read(fd, bytes, size);
  const int error = errno;
  fcntl(fd, F_SETFL, flags);
  errno = error;
  return got;
}

bool IsCutByTerminal(int fd, const char* bytes, ssize_t got) {
  if (got <= 0) return false;
  // A line that Ctrl-D has ended has no newline.
  const size_t length = static_cast<size_t>(got) + (bytes[got - 1] == '\n' ? 0 : 1);
  termios modes = {};
  return length >= kTerminalLineBytes && tcgetattr(fd, &modes) == 0 &&
         (modes.c_lflag & ICANON) != 0;
}

Input PlainInput::Next(Host* /*host*/) {
  while (true) {
    if (!lines_.empty()) {
      Input input = {Input::Kind::kLine, std::move(lines_.front())};
      lines_.pop_front();
      input.is_cut = lines_.empty() && std::exchange(is_cut_, false);
      return input;
    }
    if (ended_) return {};
    const PromptLoop::WakeReason woken = prompt_loop_->Wait(STDIN_FILENO, Time::Never());
    if (woken == PromptLoop::WakeReason::kEnding) return {};
    if (woken == PromptLoop::WakeReason::kReadable) Read();
  }
}

void PlainInput::Read() {
  const InputReader::Piece piece = reader_->Read();
  is_cut_ |= piece.is_cut;
  const TextStream::Handler add = [this](const TextLine& line) { Add(line); };
  stream_.Take(piece.bytes, add);
  const size_t newline = piece.bytes.rfind('\n');
  line_bytes_ =
      piece.bytes.size() + (newline == std::string::npos ? line_bytes_ : 0) - (newline + 1);
  // Do not wait for the end of a line that is already too long.
  if (piece.is_last || line_bytes_ > kMaxLineBytes) {
    stream_.End(add);
    ended_ = true;
  } else if (piece.error != 0) {
    ended_ = true;
    failure_ = std::strerror(piece.error);
  }
}

void PlainInput::Add(const TextLine& line) {
  if (ended_) return;
  if (!line.problem.empty() || line.truncated) {
    ended_ = true;
    const std::string too_long = Concat("it has over ", kMaxLineBytes >> 20,
                                        " MiB, which is more than any command can have");
    failure_ = Concat("line ", line.number, ": ", line.problem.empty() ? too_long : line.problem);
    return;
  }
  while (++count_ < line.number) lines_.emplace_back();
  lines_.emplace_back(line.text);
}

}  // namespace tidemark::cli
