// Writes to file descriptors, and creates pipes.
#ifndef TIDEMARK_COMMON_POSIX_DESCRIPTORS_H_
#define TIDEMARK_COMMON_POSIX_DESCRIPTORS_H_

#include <string_view>

namespace tidemark {

// Returns the result of a system call, or throws std::system_error if it is negative.
int OrThrow(int result, const char* what);

// Waits until all of `bytes` are written, even if another process has made `fd` non-blocking.
// Returns false and leaves errno set if that is not possible.
bool WriteAll(int fd, std::string_view bytes);

// Closes those of its ends that are not -1. An exec closes them too.
struct Pipe {
  Pipe() = default;
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;
  ~Pipe();

  // Returns -1 and sets errno if it fails.
  [[nodiscard]] int Open();
  void CloseReadEnd();
  void CloseWriteEnd();

  int read_end = -1;
  int write_end = -1;
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_POSIX_DESCRIPTORS_H_
