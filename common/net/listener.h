// Accepts the connections of a listening socket.
#ifndef TIDEMARK_COMMON_NET_LISTENER_H_
#define TIDEMARK_COMMON_NET_LISTENER_H_

#include <functional>
#include <memory>
#include <string>

#include "common/net/event_loop.h"

namespace tidemark::net {

// Use only in the event loop's thread.
class Listener final : public ReadyHandler, public std::enable_shared_from_this<Listener> {
 public:
  struct Callbacks {
    // Called with each new connection's socket, which is non-blocking and close-on-exec. The
    // callback takes ownership.
    std::function<void(int fd)> accepted;
    // Called when accept() fails, usually for lack of descriptors. The listener retries
    // automatically.
    std::function<void(const std::string& reason)> failed;
  };

  // Takes ownership of `fd`.
  Listener(EventLoop* loop, int fd, Callbacks callbacks);

  void Start();
  void Close() { socket_.Close(); }

  void OnReadable() override;
  void OnWritable() override {}

 private:
  enum class Accepted { kOne, kNone, kFailed };
  Accepted AcceptOne();

  EventLoop* const loop_;
  Descriptor socket_;
  const Callbacks callbacks_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_LISTENER_H_
