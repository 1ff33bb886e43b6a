#include "common/text/streams.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "common/base/parse_number.h"

namespace tidemark {
namespace {

namespace fs = std::filesystem;

int original_stdout = STDOUT_FILENO;  // the real stdout, even after ReserveStdoutFor

int Duplicate(int fd) { return fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1); }

std::optional<int> DescriptorAt(const fs::path& path) {
  const std::optional<int> fd = ParseNumber<int>(path.filename().string());
  if (!fd) return std::nullopt;
  std::error_code error;
  const fs::path folder = fs::canonical(path.parent_path() / ".", error);
  const bool is_own = path.parent_path() == "/proc/self/fd" || path.parent_path() == "/dev/fd" ||
                      (!error && folder == fs::canonical("/proc/self/fd", error));
  return is_own ? fd : std::nullopt;
}

std::optional<int> OutputNamed(const std::string& path) {
  const std::optional<int> fd = DescriptorNamed(path, STDOUT_FILENO);
  return fd == STDOUT_FILENO ? original_stdout : fd;
}

// Returns whether output to `path` goes to the same file as the descriptor `stream`. False for a
// regular file named by its own path, because such a file is replaced rather than written to.
bool Shares(const std::string& path, int stream) {
  const std::optional<int> fd = OutputNamed(path);
  struct stat output = {};
  struct stat other = {};
  const bool found =
      fd ? fstat(*fd, &output) == 0 : stat(path.c_str(), &output) == 0 && S_ISFIFO(output.st_mode);
  return found && fstat(stream, &other) == 0 && output.st_dev == other.st_dev &&
         output.st_ino == other.st_ino;
}

}  // namespace

std::string FollowLinks(const std::string& path) {
  constexpr int kMaxLinks = 40;  // the same limit as in the Linux kernel
  fs::path target = path;
  for (int links = 0; links < kMaxLinks && !DescriptorAt(target); ++links) {
    std::error_code error;
    const fs::path next = fs::read_symlink(target, error);
    if (error) break;
    target = target.parent_path() / next;
  }
  return target;
}

std::optional<int> DescriptorNamed(const std::string& path, int standard) {
  return path == "-" ? standard : DescriptorAt(FollowLinks(path));
}

int OpenOutput(const std::string& path, int flags, mode_t mode) {
  const std::optional<int> fd = OutputNamed(path);
  if (!fd) return open(path.c_str(), O_WRONLY | O_CLOEXEC | flags, mode);
  // Refuse a descriptor that was not inherited (it is close-on-exec), because it may be the
  // program's own connection or log.
  if (*fd != original_stdout && fcntl(*fd, F_GETFD) != 0) {
    errno = EBADF;
    return -1;
  }
  std::fflush(stdout);  // keep earlier output in order
  return Duplicate(*fd);
}

bool SharesStdout(const std::string& path) { return Shares(path, original_stdout); }

bool SharesStderr(const std::string& path) { return Shares(path, STDERR_FILENO); }

void ReserveStdoutFor(const std::string& path) {
  if (IsStdoutReserved() || !SharesStdout(path) || isatty(STDOUT_FILENO) != 0) return;
  std::fflush(stdout);
  const int kept = Duplicate(STDOUT_FILENO);
  if (kept >= 0 && dup2(STDERR_FILENO, STDOUT_FILENO) >= 0) original_stdout = kept;
}

bool IsStdoutReserved() { return original_stdout != STDOUT_FILENO; }

}  // namespace tidemark
