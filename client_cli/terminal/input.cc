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

ssize_t ReadNonBlocking(int fd, char* bytes, size_t size) {
  // Set O_NONBLOCK only for this read, since it also affects stdout and the user's shell.
  const int flags = fcntl(fd, F_GETFL);
  fcntl(fd, F_SETFL, flags | O_NONBLOCK);
  const ssize_t bytes_read = read(fd, bytes, size);
  const int error = errno;
  fcntl(fd, F_SETFL, flags);
  errno = error;
  return bytes_read;
}

bool IsTruncatedByTerminal(int fd, const char* bytes, ssize_t bytes_read) {
  if (bytes_read <= 0) return false;
  // A line that Ctrl-D has ended has no newline.
  const size_t length = static_cast<size_t>(bytes_read) + (bytes[bytes_read - 1] == '\n' ? 0 : 1);
  termios modes = {};
  return length >= kTerminalLineBytes && tcgetattr(fd, &modes) == 0 &&
         (modes.c_lflag & ICANON) != 0;
}

InputLine ScriptInput::ReadLine(PromptHost* /*host*/) {
  while (true) {
    if (!lines_.empty()) {
      InputLine input = {InputLine::Kind::kLine, std::move(lines_.front())};
      lines_.pop_front();
      input.is_truncated = lines_.empty() && std::exchange(is_last_line_truncated_, false);
      return input;
    }
    if (has_ended_) return {};
    const PromptLoop::WakeReason wake_reason = prompt_loop_->Wait(STDIN_FILENO, Time::Never());
    if (wake_reason == PromptLoop::WakeReason::kSessionEnding) return {};
    if (wake_reason == PromptLoop::WakeReason::kReadable) ReadMoreLines();
  }
}

void ScriptInput::ReadMoreLines() {
  const InputReader::Chunk chunk = reader_->Read();
  is_last_line_truncated_ |= chunk.is_truncated;
  const TextStream::Handler add_line = [this](const TextLine& line) { AddLine(line); };
  stream_.Take(chunk.bytes, add_line);
  const size_t newline = chunk.bytes.rfind('\n');
  partial_line_bytes_ =
      chunk.bytes.size() + (newline == std::string::npos ? partial_line_bytes_ : 0) - (newline + 1);
  // Do not wait for the end of a line that is already too long.
  if (chunk.is_last || partial_line_bytes_ > kMaxLineBytes) {
    stream_.End(add_line);
    has_ended_ = true;
  } else if (chunk.error != 0) {
    has_ended_ = true;
    failure_ = std::strerror(chunk.error);
  }
}

void ScriptInput::AddLine(const TextLine& line) {
  if (has_ended_) return;
  if (!line.problem.empty() || line.truncated) {
    has_ended_ = true;
    const std::string too_long_message = Concat("it has over ", kMaxLineBytes >> 20,
                                                " MiB, which is more than any command can have");
    failure_ =
        Concat("line ", line.number, ": ", line.problem.empty() ? too_long_message : line.problem);
    return;
  }
  while (++total_line_count_ < line.number) lines_.emplace_back();
  lines_.emplace_back(line.text);
}

}  // namespace tidemark::cli
