#include "client_cli/terminal/history_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/text/atomic_file.h"
#include "common/text/character.h"
#include "common/text/text_file.h"

namespace tidemark::cli {
namespace {

constexpr std::string_view kHistoryHeading = "_HiStOrY_V2_";
// At most this many bytes are read, from the end of the file.
constexpr off_t kMaxHistoryBytes = off_t{16} << 20;

// Blanks, control characters and the backslash are written in octal, as in \040.
std::string ToHistoryLine(std::string_view command_line) {
  std::string line;
  for (const char c : command_line) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte > ' ' && byte != '\\' && byte != '\177') {
      line += c;
      continue;
    }
    line += '\\';
    for (const int shift : {6, 3, 0}) line += static_cast<char>('0' + (byte >> shift & 7));
  }
  return line + '\n';
}

bool CanBeTyped(std::string_view text) {
  while (!text.empty()) {
    const Character character = TakeCharacter(&text);
    if (character.code == 0 || (character.code == 0xFFFD && character.bytes.size() == 1)) {
      return false;
    }
  }
  return true;
}

// Decodes a line of the history file. Returns nullopt if it is ambiguous or damaged.
std::optional<std::string> FromHistoryLine(std::string_view line) {
  // libedit escapes unprintable characters ambiguously. Decode only this common case, U+3000.
  constexpr std::string_view kIdeographicSpace = "\\-0\\^@";
  std::string command_line;
  while (!line.empty()) {
    const std::string_view digits = line.substr(1, 3);
    if (line.front() == '\\' && digits.size() == 3 && digits.front() <= '3' &&
        digits.find_first_not_of("01234567") == digits.npos) {
      command_line += static_cast<char>(std::strtol(std::string(digits).c_str(), nullptr, 8));
      line.remove_prefix(4);
    } else if (line.starts_with(kIdeographicSpace)) {
      command_line += "\u3000";
      line.remove_prefix(kIdeographicSpace.size());
    } else if (line.front() == '\\' && digits.find_first_of("-^M") == 0) {
      return std::nullopt;
    } else {
      command_line += line.front();
      line.remove_prefix(1);
    }
  }
  if (!CanBeTyped(command_line)) return std::nullopt;
  return command_line;
}

absl::Status HistoryFileError(std::string_view verb, const std::string& path) {
  const int error = errno;
  return absl::ErrnoToStatus(error, Concat("cannot ", verb, " ", path));
}

struct HistoryText {
  std::string bytes;
  bool is_complete = true;
};

absl::StatusOr<HistoryText> ReadHistory(const std::string& path) {
  // O_NONBLOCK, since opening a pipe would block
  const int fd = open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0 && errno == ENOENT) return HistoryText();
  if (fd < 0) return HistoryFileError("read", path);
  const absl::Cleanup close_file = [fd] { close(fd); };
  struct stat file = {};
  if (fstat(fd, &file) != 0) return HistoryFileError("read", path);
  if (S_ISCHR(file.st_mode)) return HistoryText();  // a link to /dev/null turns the history off
  if (!S_ISREG(file.st_mode)) return absl::FailedPreconditionError(path + " is no regular file");
  const off_t begin = std::max<off_t>(file.st_size - kMaxHistoryBytes, 0);
  std::string bytes(static_cast<size_t>(file.st_size - begin), '\0');
  const ssize_t bytes_read = pread(fd, bytes.data(), bytes.size(), begin);
  if (bytes_read < 0) return HistoryFileError("read", path);
  bytes.resize(static_cast<size_t>(bytes_read));
  if (begin > 0) bytes.erase(0, bytes.find('\n'));
  return HistoryText{std::move(bytes), begin == 0};
}

// Appends `text`. With an empty `text`, only creates the file and checks that it is writable.
absl::Status AddToHistoryFile(const std::string& path, std::string text) {
  const int fd = open(path.c_str(), O_RDWR | O_APPEND | O_CREAT | O_NONBLOCK | O_CLOEXEC, 0600);
  if (fd < 0) return HistoryFileError("write", path);
  const absl::Cleanup close_file = [fd] { close(fd); };
  if (text.empty()) return absl::OkStatus();
  const off_t size = lseek(fd, 0, SEEK_END);
  char last_byte = '\n';
  if (size == 0) text.insert(0, Concat(kHistoryHeading, "\n"));
  if (size > 0 && pread(fd, &last_byte, 1, size - 1) == 1 && last_byte != '\n') {
    text.insert(0, "\n");
  }
  for (std::string_view rest = text; !rest.empty();) {
    const ssize_t written = write(fd, rest.data(), rest.size());
    if (written > 0) {
      rest.remove_prefix(static_cast<size_t>(written));
      continue;
    }
    absl::Status failure = HistoryFileError("write", path);
    // Truncate a partial write, so that half a command is never recalled.
    [[maybe_unused]] const int truncated = rest.size() < text.size() ? ftruncate(fd, size) : 0;
    return failure;
  }
  return absl::OkStatus();
}

// Rewrites the file with `lines`. Ignores errors, since the file then just stays long.
void ReplaceHistory(const std::string& path, const std::vector<std::string>& lines) {
  std::string text = Concat(kHistoryHeading, "\n");
  for (const std::string& line : lines) text += ToHistoryLine(line);
  AtomicFile file(path, 0600);
  file.Write(text);
  file.CompleteWithoutSync();
}

}  // namespace

std::string HistoryPath() {
  constexpr char kName[] = "tidemark_history";
  if (const char* state = std::getenv("XDG_STATE_HOME"); state != nullptr && *state != '\0') {
    return Concat(state, "/", kName);
  }
  if (const char* home = std::getenv("HOME"); home != nullptr && *home != '\0') {
    return Concat(home, "/.", kName);
  }
  return "";
}

absl::Status OpenHistory(const std::string& path, std::vector<std::string>* lines) {
  if (path.empty()) return absl::NotFoundError("HOME is not set");
  const absl::StatusOr<HistoryText> text = ReadHistory(path);
  if (!text.ok()) return text.status();
  const std::vector<TextLine> file_lines = TextLines(text->bytes);
  if (!file_lines.empty() && !file_lines.front().problem.empty()) {
    return absl::InvalidArgumentError(Concat(path, ": ", file_lines.front().problem));
  }
  for (auto line = file_lines.rbegin();
       line != file_lines.rend() && lines->size() < kMaxHistoryLines; ++line) {
    if (line->text == kHistoryHeading || !line->problem.empty()) continue;
    std::optional<std::string> command_line = FromHistoryLine(line->text);
    if (command_line && (lines->empty() || lines->back() != *command_line)) {
      lines->push_back(*std::move(command_line));
    }
  }
  std::ranges::reverse(*lines);
  const std::filesystem::path folder = std::filesystem::path(path).parent_path();
  std::error_code error;
  if (std::filesystem::create_directories(folder, error)) chmod(folder.c_str(), 0700);
  if (error) return absl::ErrnoToStatus(error.value(), Concat("cannot make ", folder.string()));
  if (absl::Status write_status = AddToHistoryFile(path, ""); !write_status.ok()) {
    return write_status;
  }
  // Trim the file only rarely, because a line that another client appends meanwhile would be lost.
  if (file_lines.size() > 2 * kMaxHistoryLines || !text->is_complete) ReplaceHistory(path, *lines);
  return absl::OkStatus();
}

absl::Status AppendToHistory(const std::string& path, std::string_view line) {
  return AddToHistoryFile(path, ToHistoryLine(line));
}

}  // namespace tidemark::cli
