#include "common/process/standard_streams.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <iostream>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/fatal_message.h"

namespace tidemark {
namespace {

constexpr int kFailure = 1;

bool IsOpen(int descriptor) { return fcntl(descriptor, F_GETFD) >= 0 || errno != EBADF; }

}  // namespace

void OccupyStandardDescriptors() {
  for (const int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (IsOpen(descriptor)) continue;
    // Open /dev/null in the wrong direction, so that each use fails as with a closed descriptor.
    // open() returns `descriptor`, because all lower numbers are already in use.
    const int direction = descriptor == STDIN_FILENO ? O_WRONLY : O_RDONLY;
    const int opened = open("/dev/null", direction);
    if (opened < 0) _exit(kFailure);
    TM_ASSERT(opened == descriptor);
  }
}

int FinishStdout(std::string_view program, int status) {
  TM_ASSERT(status >= 0);
  errno = 0;
  std::cout.flush();
  const bool written = std::fflush(stdout) == 0 && std::ferror(stdout) == 0 && std::cout.good();
  if (written) return status;
  const char* why = errno != 0 ? std::strerror(errno) : "a write failed";
  PrintFatalMessage(Concat(program, ": stdout could not be written (", why,
                           "): what it shows is not complete\n"));
  return status != 0 ? status : kFailure;
}

}  // namespace tidemark
