#include "common/text/whole_file.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>

#include "absl/status/status.h"
#include "common/base/concat.h"

namespace tidemark {

absl::StatusOr<std::string> ReadWholeFile(const std::string& path) {
  // Duplicate stdin instead of reopening it, which would fail for a socket or another user's pipe.
  const bool is_stdin = path == "-" || path == "/dev/stdin";
  const int fd =
      is_stdin ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return absl::ErrnoToStatus(errno, Concat("cannot read ", path));
  std::string contents;
  char buffer[16'384];
  ssize_t got = 0;
  do {
    if (got < 0) {  // a stream may be non-blocking
      pollfd more = {fd, POLLIN, 0};
      poll(&more, 1, -1);
    }
    got = read(fd, buffer, sizeof buffer);
    if (got > 0) contents.append(buffer, static_cast<size_t>(got));
  } while (got > 0 || (got < 0 && (errno == EINTR || errno == EAGAIN)));
  const int error = errno;
  close(fd);
  if (got < 0) return absl::ErrnoToStatus(error, Concat("cannot read ", path));
  return contents;
}

}  // namespace tidemark
