#include "common/text/whole_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "absl/status/status.h"
#include "common/base/concat.h"

namespace tidemark {

absl::StatusOr<std::string> ReadWholeFile(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return absl::ErrnoToStatus(errno, Concat("cannot read ", path));
  std::string contents;
  char buffer[16'384];
  ssize_t got = 0;
  do {
    got = read(fd, buffer, sizeof buffer);
    if (got > 0) contents.append(buffer, static_cast<size_t>(got));
  } while (got > 0 || (got < 0 && errno == EINTR));
  const int error = errno;
  close(fd);
  if (got < 0) return absl::ErrnoToStatus(error, Concat("cannot read ", path));
  return contents;
}

}  // namespace tidemark
