#include "common/net/lingering_socket.h"

#include <sys/socket.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "common/net/clock.h"
#include "common/net/endpoint.h"

namespace tidemark::net {
namespace {

constexpr Duration kMaxLinger = Duration::Millis(30'000);
constexpr Duration kMaxPause = Duration::Millis(2'000);
// The first and the longest interval for polling whether all data is acknowledged. The kernel sends
// no notification.
constexpr Duration kFirstLook = Duration::Millis(2);
constexpr Duration kRarestLook = Duration::Millis(50);

class LingeringSocket final : public ReadyHandler,
                              public std::enable_shared_from_this<LingeringSocket> {
 public:
  LingeringSocket(EventLoop* loop, int fd, std::function<void()> closed, bool still_writes)
      : loop_(loop), socket_(loop, fd), closed_(std::move(closed)), still_writes_(still_writes) {}
  // If the socket is still open, as at process exit, discards unread input. Otherwise the kernel
  // would reset the connection instead of sending the remaining data.
  ~LingeringSocket() override {
    if (socket_.fd() >= 0) DiscardInput(socket_.fd());
  }

  void Look(Duration next) {
    constexpr size_t kFin = 1;  // the FIN counts as one unacknowledged byte
    const bool writes = still_writes_ && Now() < heard_at_ + kMaxPause;
    if ((writes || UndeliveredBytes(socket_.fd()) > kFin) && Now() < ends_at_) {
      return loop_->RunAfter(
          next, [self = shared_from_this(), next] { self->Look(std::min(next * 2, kRarestLook)); });
    }
    DiscardInput(socket_.fd());
    socket_.Close();
    closed_();
  }

  // Keep draining input, because a client may write all its requests before it reads a reply.
  void OnReadable() override {
    if (socket_.fd() < 0) return;
    heard_at_ = Now();
    if (DiscardInput(socket_.fd())) return socket_.AwaitReadable(shared_from_this());
    still_writes_ = false;
  }
  void OnWritable() override {}

 private:
  EventLoop* const loop_;
  Descriptor socket_;
  const std::function<void()> closed_;
  const Time ends_at_ = Now() + kMaxLinger;
  bool still_writes_;
  Time heard_at_ = Now();
};

}  // namespace

void CloseWhenDelivered(EventLoop* loop, int fd, std::function<void()> closed, bool still_writes) {
  (void)shutdown(fd, SHUT_WR);
  const auto socket = std::make_shared<LingeringSocket>(loop, fd, std::move(closed), still_writes);
  socket->Look(kFirstLook);
  socket->OnReadable();
}

}  // namespace tidemark::net
