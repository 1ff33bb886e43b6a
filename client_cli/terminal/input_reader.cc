#include "client_cli/terminal/input_reader.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "client_cli/terminal/input.h"

namespace tidemark::cli {
namespace {

// A longer line is handed on in parts, so that the caller's limit applies to it.
constexpr size_t kMaxErasableBytes = size_t{1} << 20;

bool IsCanonical(int fd, termios* modes) {
  return tcgetattr(fd, modes) == 0 && (modes->c_lflag & ICANON) != 0;
}

// A job in the background is stopped if it changes the mode of its terminal.
bool MayChangeMode(int fd) {
  const pid_t foreground = tcgetpgrp(fd);
  return foreground < 0 || foreground == getpgrp();
}

}  // namespace

InputReader::InputReader(int fd) : fd_(fd) { LeaveCanonicalMode(); }

InputReader::~InputReader() {
  if (original_mode_ && MayChangeMode(fd_)) tcsetattr(fd_, TCSANOW, &*original_mode_);
}

// Does nothing while complete lines are waiting, because only canonical reads show their ends.
void InputReader::LeaveCanonicalMode() {
  termios modes = {};
  pollfd input_poll = {fd_, POLLIN, 0};
  if (!IsCanonical(fd_, &modes) || !MayChangeMode(fd_) || poll(&input_poll, 1, 0) != 0) return;
  original_mode_ = modes;
  modes.c_lflag &= ~tcflag_t{ICANON | ECHOCTL};
  modes.c_cc[VMIN] = 1;
  modes.c_cc[VTIME] = 0;
  tcsetattr(fd_, TCSANOW, &modes);
  int unread_bytes = 0;
  ioctl(fd_, FIONREAD, &unread_bytes);
  canonical_bytes_left_ = static_cast<size_t>(unread_bytes);
  is_line_truncated_ |= canonical_bytes_left_ + 1 >= kTerminalLineBytes;
}

InputReader::Chunk InputReader::Read() {
  char bytes[size_t{1} << 16];
  // Read a cut line byte by byte, so that its chunk has no later line.
  const ssize_t bytes_read = ReadNonBlocking(fd_, bytes, is_line_truncated_ ? 1 : sizeof bytes);
  if (bytes_read < 0) return {.error = errno == EINTR || errno == EAGAIN ? 0 : errno};
  const std::string_view text(bytes, static_cast<size_t>(bytes_read));
  Chunk chunk{.is_last = bytes_read == 0};
  // After Ctrl-Z, the shell has put the terminal back into canonical mode.
  if (termios modes = {}; original_mode_ && bytes_read > 0 && !IsCanonical(fd_, &modes)) {
    ProcessKeys(text, &chunk);
    return chunk;
  }
  chunk.bytes = std::exchange(line_, {}).append(text);
  chunk.is_truncated =
      std::exchange(is_line_truncated_, false) || IsTruncatedByTerminal(fd_, bytes, bytes_read);
  if (!chunk.is_last) LeaveCanonicalMode();
  return chunk;
}

void InputReader::ProcessKeys(std::string_view keys, Chunk* chunk) {
  for (const char key : keys) {
    const auto is_control_key = [&](int control_index) {
      return key != 0 && static_cast<cc_t>(key) == original_mode_->c_cc[control_index];
    };
    // A Ctrl-D that was typed in canonical mode is read as a zero.
    const bool is_end = is_control_key(VEOF) || (key == 0 && canonical_bytes_left_ > 0);
    if (canonical_bytes_left_ > 0) --canonical_bytes_left_;
    if (is_control_key(VERASE) || is_control_key(VWERASE) || is_control_key(VKILL)) {
      ApplyEraseKey(key);
      continue;
    }
    chunk->is_last = is_end && line_.empty();
    if (chunk->is_last) return;
    if (!is_end) line_ += key;
    if (is_end || key == '\n' || line_.size() >= kMaxErasableBytes) {
      chunk->bytes += std::exchange(line_, {});
      chunk->is_truncated |= std::exchange(is_line_truncated_, false);
    }
  }
}

// Removes the last character, the last word or all from the line, and from the screen.
void InputReader::ApplyEraseKey(char key) {
  size_t end = 0;
  if (static_cast<cc_t>(key) == original_mode_->c_cc[VERASE]) {
    for (end = line_.size(); end > 0 && (line_[--end] & 0xC0) == 0x80;) continue;
  } else if (static_cast<cc_t>(key) == original_mode_->c_cc[VWERASE]) {
    end = line_.find_last_of(" \t", line_.find_last_not_of(" \t")) + 1;
  }
  std::string echo = key == '\b' ? " " : "";  // undoes the terminal's own echo of Ctrl-H
  for (const char byte : std::string_view(line_).substr(end)) {
    if ((byte & 0xC0) != 0x80) echo += "\b \b";
  }
  line_.resize(end);
  if ((original_mode_->c_lflag & ECHO) == 0) return;
  [[maybe_unused]] const ssize_t shown = write(fd_, echo.data(), echo.size());
}

}  // namespace tidemark::cli
