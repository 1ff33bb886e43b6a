#include "common/net/listener.h"

#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::net {
namespace {

// Limits the accepts per wake-up, so that a burst of new connections does not delay existing ones.
constexpr int kMaxPerCall = 64;
constexpr Duration kRetryInterval = Duration::Millis(100);

}  // namespace

Listener::Listener(EventLoop* loop, int fd, Callbacks callbacks)
    : loop_(loop), socket_(loop, fd), callbacks_(std::move(callbacks)) {
  TM_ASSERT(callbacks_.accepted != nullptr && callbacks_.failed != nullptr);
}

void Listener::Start() {
  if (socket_.fd() >= 0) socket_.AwaitReadable(shared_from_this());
}

void Listener::OnReadable() {
  Accepted last = Accepted::kOne;
  for (int i = 0; i < kMaxPerCall && last == Accepted::kOne && socket_.fd() >= 0; ++i) {
    last = AcceptOne();
  }
  if (last != Accepted::kFailed) return Start();
  loop_->RunAfter(kRetryInterval, [self = shared_from_this()] { self->Start(); });
}

Listener::Accepted Listener::AcceptOne() {
  const int fd = accept4(socket_.fd(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (fd >= 0) {
    callbacks_.accepted(fd);
    return Accepted::kOne;
  }
  if (errno == EAGAIN || errno == EWOULDBLOCK) return Accepted::kNone;
  // An aborted connection or a signal is no failure, so keep accepting.
  if (errno == ECONNABORTED || errno == EINTR) return Accepted::kOne;
  callbacks_.failed(std::strerror(errno));
  return Accepted::kFailed;
}

}  // namespace tidemark::net
