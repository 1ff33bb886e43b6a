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

bool Fails(const char* kind, int error, bool from_then_on = false) {
  const char* const number = getenv("FAIL_NUMBER");
  if (number == nullptr) LogCall(kind);
  if (number == nullptr || strcmp(kind, getenv("FAIL_KIND")) != 0) return false;
  const Word beyond = ++calls_of_kind - atol(number);
  if (beyond < 0 || (beyond > 0 && !from_then_on)) return false;
  LogCall(kind);
  errno = error;
  return true;
}

bool IsFile(Word fd) {
  struct stat about = {};
  return fd > STDERR_FILENO && syscall(SYS_fstat, fd, &about) == 0 && S_ISREG(about.st_mode);
}

bool ReadFails(Word fd) { return IsFile(fd) && Fails("read", EIO); }
bool WriteFails(Word fd) { return IsFile(fd) && (Fails("write", EIO) || Fails("space", ENOSPC)); }

}  // namespace

#define WRAP(name, fails, result)                                                            \
  extern "C" Word Failing_##name(Word a, Word b, Word c, Word d, Word e, Word f) asm(#name); \
  Word Failing_##name(Word a, Word b, Word c, Word d, Word e, Word f) {                      \
    if (fails) return (result);                                                              \
    return reinterpret_cast<Call>(dlsym(RTLD_NEXT, #name))(a, b, c, d, e, f);                \
  }

WRAP(pthread_create, Fails("thread", EAGAIN), EAGAIN)
WRAP(open, Fails("open", EMFILE), -1)
WRAP(openat, Fails("open", EMFILE), -1)
WRAP(fopen, Fails("open", EMFILE), 0)
WRAP(fopen64, Fails("open", EMFILE), 0)
WRAP(mkostemp, Fails("open", EMFILE), -1)
WRAP(read, ReadFails(a), -1)
WRAP(pread, ReadFails(a), -1)
WRAP(write, WriteFails(a), -1)
WRAP(pwrite, WriteFails(a), -1)
WRAP(fallocate, Fails("fallocate", EIO) || Fails("space", ENOSPC), -1)
WRAP(fsync, Fails("sync", EIO), -1)
WRAP(fdatasync, Fails("sync", EIO), -1)
WRAP(rename, Fails("rename", EIO), -1)
WRAP(unlink, Fails("unlink", EIO), -1)
WRAP(lstat, Fails("stat", EIO), -1)
#undef WRAP

// Without dlsym, which may allocate memory. An allocator gets around one failure, so with the kind
// "memory" all later calls fail too.
extern "C" Word FailingMap(Word a, Word b, Word c, Word d, Word e, Word f) asm("mmap");
Word FailingMap(Word a, Word b, Word c, Word d, Word e, Word f) {
  if (Fails("mmap", ENOMEM) || Fails("memory", ENOMEM, /*from_then_on=*/true)) return -1;
  return syscall(SYS_mmap, a, b, c, d, e, f);
}
