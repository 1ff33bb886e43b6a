// The event loop of an I/O thread, on epoll. A socket that is read again and again costs no system
// call but its reads, and a task none unless the loop sleeps.
#ifndef TIDEMARK_COMMON_NET_EVENT_LOOP_H_
#define TIDEMARK_COMMON_NET_EVENT_LOOP_H_

#include <functional>
#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/base/time.h"
#include "common/net/address.h"
#include "common/net/endpoint.h"

namespace tidemark::net {

// Is called when a descriptor is ready. The loop shares ownership until then.
class ReadyHandler {
 public:
  virtual ~ReadyHandler() = default;
  // Each is called once per AwaitReadable or AwaitWritable, in the loop's thread. The call may
  // still come after Close if the descriptor was ready before.
  virtual void OnReadable() = 0;
  virtual void OnWritable() = 0;
};

class EventLoop {
 public:
  // Throws std::system_error if the system has no descriptor left.
  EventLoop();
  // Discards the tasks that have not run.
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  // Runs tasks and handlers in the calling thread until Stop.
  void Run();
  // Runs those that are ready, or become so within `time`. For tests that need no second thread.
  void RunOne(Duration time);

  // These two may be called by any thread. Post runs `task` in the loop's thread, after the tasks
  // that were posted before, and before the handler of a descriptor that becomes ready later.
  void Stop();
  void Post(std::function<void()> task);
  // Whether the loop has nothing to do, so that a task would run at once. For any thread.
  bool sleeps() const;
  // If it sleeps, runs `task` and the tasks that this posts in the calling thread, which counts as
  // the loop's thread meanwhile. That saves a wake-up. Otherwise returns false. For any other
  // thread.
  bool TryRun(absl::FunctionRef<void()> task);

  // These two may only be called by the loop's thread. A delay is rounded up to milliseconds.
  void RunAfter(Duration delay, std::function<void()> task);
  // Resolves `address` without blocking the loop, and without a cache of ours. `done` gets what
  // LookUp returns.
  using ResolveCallback = std::function<void(absl::StatusOr<std::vector<Endpoint>>)>;
  void Resolve(const Address& address, ResolveCallback done);

 private:
  friend class Descriptor;
  struct State;
  const std::shared_ptr<State> state_;
};

// Owns a file descriptor that does not block, and reports when it is ready. From the first wait on
// it is for the loop's thread only.
class Descriptor {
 public:
  Descriptor(EventLoop* loop, int fd);
  ~Descriptor();
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;

  int fd() const { return fd_; }  // -1 after Close
  void AwaitReadable(std::shared_ptr<ReadyHandler> handler);
  void AwaitWritable(std::shared_ptr<ReadyHandler> handler);
  void Close();
  // The same, but the descriptor stays open and is the caller's.
  int Release();

 private:
  EventLoop* const loop_;
  int fd_;
  bool watched_ = false;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_EVENT_LOOP_H_
