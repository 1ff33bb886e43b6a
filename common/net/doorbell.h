// Wakes a thread that sleeps in poll. Further calls of Ring cost no system call until the thread
// has woken up.
#ifndef TIDEMARK_COMMON_NET_DOORBELL_H_
#define TIDEMARK_COMMON_NET_DOORBELL_H_

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <iterator>
#include <system_error>

namespace tidemark::net {

class Doorbell {
 public:
  // Throws std::system_error if there is no free descriptor.
  Doorbell() : fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
    if (fd_ < 0)
      throw std::system_error(errno, std::generic_category(), "no descriptor to wait on");
  }
  ~Doorbell() { close(fd_); }
  Doorbell(const Doorbell&) = delete;
  Doorbell& operator=(const Doorbell&) = delete;

  // Wakes the waiting thread. Any thread may call this, after queuing its work.
  void Ring() {
    if (!rung_.exchange(true)) eventfd_write(fd_, 1);
  }

  struct Woken {
    bool rung = false;
    bool other = false;  // `other_fd` is readable
  };
  // Waits for Ring, `other_fd` or the timeout (-1 means none). Only one thread may wait, and it
  // must check for queued work afterwards.
  Woken Wait(int timeout_ms, int other_fd = -1) {
    pollfd fds[] = {{fd_, POLLIN, 0}, {other_fd, POLLIN, 0}};
    poll(fds, std::size(fds), timeout_ms);
    eventfd_t count = 0;
    const bool rung = fds[0].revents != 0 && eventfd_read(fd_, &count) == 0;
    if (rung) rung_ = false;
    return {rung, fds[1].revents != 0};
  }

 private:
  const int fd_;
  std::atomic<bool> rung_ = false;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_DOORBELL_H_
