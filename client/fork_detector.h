// Tells whether this process is a child that was forked after the detector's creation. Unlike
// pthread_atfork, it also detects _Fork.
#ifndef TIDEMARK_CLIENT_FORK_DETECTOR_H_
#define TIDEMARK_CLIENT_FORK_DETECTOR_H_

#include <sys/mman.h>
#include <unistd.h>

#include <new>

namespace tidemark::client {

class ForkDetector {
 public:
  ForkDetector() {
    if (is_parent_ == MAP_FAILED) throw std::bad_alloc();
    // Old versions of QEMU accept any advice, and ignore it.
    const bool is_advice_checked = madvise(is_parent_, 1, -1) != 0;
    *is_parent_ = is_advice_checked && madvise(is_parent_, 1, MADV_WIPEONFORK) == 0;
  }
  ~ForkDetector() { munmap(is_parent_, 1); }
  ForkDetector(const ForkDetector&) = delete;
  ForkDetector& operator=(const ForkDetector&) = delete;

  bool IsInChild() const { return !*is_parent_ && getpid() != pid_; }

 private:
  const pid_t pid_ = getpid();
  // Lies on a page that the kernel clears in a child. That saves each call a system call.
  bool* const is_parent_ = static_cast<bool*>(
      mmap(nullptr, 1, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_FORK_DETECTOR_H_
