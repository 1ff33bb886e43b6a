// For LD_PRELOAD: makes call number FAIL_NUMBER of the kind FAIL_KIND fail, and appends a line to
// the file FAIL_LOG. Without a number it logs the kind of every call. Unlike strace, it counts the
// calls of all threads together, so it also reaches the first calls of a late thread.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace {

// All arguments of these calls are passed in integer registers.
using Word = long;
using Call = Word (*)(Word, Word, Word, Word, Word, Word);

std::atomic<Word> calls_of_kind = 0;

void LogCall(const char* kind) {
  char line[32];
  const Word fd = syscall(SYS_openat, AT_FDCWD, getenv("FAIL_LOG"), O_WRONLY | O_APPEND);
  syscall(SYS_write, fd, line, snprintf(line, sizeof line, "%s\n", kind));
  syscall(SYS_close, fd);
}

bool ShouldFail(const char* kind, int error, bool from_then_on = false) {
  const char* const fail_number = getenv("FAIL_NUMBER");
  if (fail_number == nullptr) LogCall(kind);
  if (fail_number == nullptr || strcmp(kind, getenv("FAIL_KIND")) != 0) return false;
  const Word calls_past_failure = ++calls_of_kind - atol(fail_number);
  if (calls_past_failure < 0 || (calls_past_failure > 0 && !from_then_on)) return false;
  LogCall(kind);
  errno = error;
  return true;
}

bool IsRegularFile(Word fd) {
  struct stat info = {};
  return fd > STDERR_FILENO && syscall(SYS_fstat, fd, &info) == 0 && S_ISREG(info.st_mode);
}

bool ShouldFailRead(Word fd) { return IsRegularFile(fd) && ShouldFail("read", EIO); }
bool ShouldFailWrite(Word fd) {
  return IsRegularFile(fd) && (ShouldFail("write", EIO) || ShouldFail("space", ENOSPC));
}

}  // namespace

#define WRAP(name, fails, result)                                                            \
  extern "C" Word Failing_##name(Word a, Word b, Word c, Word d, Word e, Word f) asm(#name); \
  Word Failing_##name(Word a, Word b, Word c, Word d, Word e, Word f) {                      \
    if (fails) return (result);                                                              \
    return reinterpret_cast<Call>(dlsym(RTLD_NEXT, #name))(a, b, c, d, e, f);                \
  }

WRAP(pthread_create, ShouldFail("thread", EAGAIN), EAGAIN)
WRAP(open, ShouldFail("open", EMFILE), -1)
WRAP(openat, ShouldFail("open", EMFILE), -1)
WRAP(fopen, ShouldFail("open", EMFILE), 0)
WRAP(fopen64, ShouldFail("open", EMFILE), 0)
WRAP(mkostemp, ShouldFail("open", EMFILE), -1)
WRAP(read, ShouldFailRead(a), -1)
WRAP(pread, ShouldFailRead(a), -1)
WRAP(write, ShouldFailWrite(a), -1)
WRAP(pwrite, ShouldFailWrite(a), -1)
WRAP(fallocate, ShouldFail("fallocate", EIO) || ShouldFail("space", ENOSPC), -1)
WRAP(fsync, ShouldFail("sync", EIO), -1)
WRAP(fdatasync, ShouldFail("sync", EIO), -1)
WRAP(rename, ShouldFail("rename", EIO), -1)
WRAP(unlink, ShouldFail("unlink", EIO), -1)
WRAP(lstat, ShouldFail("stat", EIO), -1)
#undef WRAP

// Without dlsym, which may allocate memory. An allocator gets around one failure, so with the kind
// "memory" all later calls fail too.
extern "C" Word FailingMap(Word a, Word b, Word c, Word d, Word e, Word f) asm("mmap");
Word FailingMap(Word a, Word b, Word c, Word d, Word e, Word f) {
  if (ShouldFail("mmap", ENOMEM) || ShouldFail("memory", ENOMEM, /*from_then_on=*/true)) return -1;
  return syscall(SYS_mmap, a, b, c, d, e, f);
}
