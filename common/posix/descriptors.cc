#include "common/posix/descriptors.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

namespace tidemark {

int OrThrow(int result, const char* what) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), what);
  return result;
}

bool WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(fd, bytes.data(), bytes.size());
    if (written >= 0) {
      bytes.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EAGAIN) {
      pollfd room = {fd, POLLOUT, 0};
      poll(&room, 1, -1);
    } else if (errno != EINTR) {
      return false;
    }
  }
  return true;
}

Pipe::~Pipe() {
  CloseReadEnd();
  CloseWriteEnd();
}

int Pipe::Open() {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return -1;
  read_end = ends[0];
  write_end = ends[1];
  return 0;
}

void Pipe::CloseReadEnd() {
  if (read_end >= 0) close(std::exchange(read_end, -1));
}

void Pipe::CloseWriteEnd() {
  if (write_end >= 0) close(std::exchange(write_end, -1));
}

}  // namespace tidemark
