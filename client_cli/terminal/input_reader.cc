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
  if (saved_ && MayChangeMode(fd_)) tcsetattr(fd_, TCSANOW, &*saved_);
}

// Does nothing while complete lines are waiting, because only canonical reads show their ends.
void InputReader::LeaveCanonicalMode() {
  termios modes = {};
  pollfd waiting = {fd_, POLLIN, 0};
  if (!IsCanonical(fd_, &modes) || !MayChangeMode(fd_) || poll(&waiting, 1, 0) != 0) return;
  saved_ = modes;
  modes.c_lflag &= ~tcflag_t{ICANON | ECHOCTL};
  modes.c_cc[VMIN] = 1;
  modes.c_cc[VTIME] = 0;
  tcsetattr(fd_, TCSANOW, &modes);
  int early = 0;
  ioctl(fd_, FIONREAD, &early);
  early_bytes_ = static_cast<size_t>(early);
  is_line_cut_ |= early_bytes_ + 1 >= kTerminalLineBytes;
}

InputReader::Piece InputReader::Read() {
  char bytes[size_t{1} << 16];
  // Read a cut line byte by byte, so that its piece has no later line.
  const ssize_t got = ReadNow(fd_, bytes, is_line_cut_ ? 1 : sizeof bytes);
  if (got < 0) return {.error = errno == EINTR || errno == EAGAIN ? 0 : errno};
  const std::string_view text(bytes, static_cast<size_t>(got));
  Piece piece{.is_last = got == 0};
  // After Ctrl-Z, the shell has put the terminal back into canonical mode.
  if (termios modes = {}; saved_ && got > 0 && !IsCanonical(fd_, &modes)) {
    TakeKeys(text, &piece);
    return piece;
  }
  piece.bytes = std::exchange(line_, {}).append(text);
  piece.is_cut = std::exchange(is_line_cut_, false) || IsCutByTerminal(fd_, bytes, got);
  if (!piece.is_last) LeaveCanonicalMode();
  return piece;
}

void InputReader::TakeKeys(std::string_view keys, Piece* piece) {
  for (const char key : keys) {
    const auto is = [&](int which) {
      return key != 0 && static_cast<cc_t>(key) == saved_->c_cc[which];
    };
    // A Ctrl-D that was typed in canonical mode is read as a zero.
    const bool is_end = is(VEOF) || (key == 0 && early_bytes_ > 0);
    if (early_bytes_ > 0) --early_bytes_;
    if (is(VERASE) || is(VWERASE) || is(VKILL)) {
      Erase(key);
      continue;
    }
    piece->is_last = is_end && line_.empty();
    if (piece->is_last) return;
    if (!is_end) line_ += key;
    if (is_end || key == '\n' || line_.size() >= kMaxErasableBytes) {
      piece->bytes += std::exchange(line_, {});
      piece->is_cut |= std::exchange(is_line_cut_, false);
    }
  }
}

// Removes the last character, the last word or all from the line, and from the screen.
void InputReader::Erase(char key) {
  size_t end = 0;
  if (static_cast<cc_t>(key) == saved_->c_cc[VERASE]) {
    for (end = line_.size(); end > 0 && (line_[--end] & 0xC0) == 0x80;) continue;
  } else if (static_cast<cc_t>(key) == saved_->c_cc[VWERASE]) {
    end = line_.find_last_of(" \t", line_.find_last_not_of(" \t")) + 1;
  }
  std::string echo = key == '\b' ? " " : "";  // undoes the terminal's own echo of Ctrl-H
  for (const char byte : std::string_view(line_).substr(end)) {
    if ((byte & 0xC0) != 0x80) echo += "\b \b";
  }
  line_.resize(end);
  if ((saved_->c_lflag & ECHO) == 0) return;
  [[maybe_unused]] const ssize_t shown = write(fd_, echo.data(), echo.size());
}

}  // namespace tidemark::cli
