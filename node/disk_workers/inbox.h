// Delivers the results of disk operations to the event loop.
#ifndef TIDEMARK_NODE_DISK_WORKERS_INBOX_H_
#define TIDEMARK_NODE_DISK_WORKERS_INBOX_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "common/base/mutex.h"
#include "node/server/io.h"

namespace tidemark::disk_workers {

// A callback that signals new results in an inbox. `idle` means that the calling thread holds no
// lock and has no other work. The callback may then collect the results itself.
using Announce = std::function<void(bool idle)>;

// A queue of disk results. Any thread may post, and one thread at a time may collect.
class Inbox {
 public:
  // If `announce` is set, wake_fd() is not used: the first post after each Collect calls `announce`
  // instead. Throws std::system_error if no file descriptor is available.
  explicit Inbox(Announce announce = nullptr);
  ~Inbox();
  Inbox(const Inbox&) = delete;
  Inbox& operator=(const Inbox&) = delete;

  // PostPersisted reports that log records up to `sequence` are durable. PostSpace reports the
  // log's free space. Only the latest value of each is kept. PostPersisted can report both, so that
  // the event loop handles them together.
  void PostPersisted(uint64_t sequence,
                     const std::optional<server::FreeSpace>& free_space = std::nullopt,
                     bool idle = false);
  void PostSpace(const server::FreeSpace& free_space);
  void Post(server::Input input);
  // Reports a fatal error. Only the first one is kept.
  void Fail(absl::Status status);

  // Removes and returns all posted results: Persisted first, then FreeSpace, then the others in
  // posting order.
  std::vector<server::Input> Collect();
  absl::Status status() const;
  // Whether there is something to collect, or a failure.
  bool ready() const;
  // A file descriptor that is readable from the time another thread posts a result until the next
  // Collect. Posts by the thread that created the inbox do not signal it, so that thread must check
  // ready() before it waits.
  int wake_fd() const { return wake_fd_; }

 private:
  // Signals the collecting thread. May release `lock`, so the caller must return right afterwards.
  void Wake(std::unique_lock<std::mutex>* lock, bool idle = false) TM_REQUIRES(mutex_);

  const Announce announce_;
  const int wake_fd_;
  const std::thread::id collector_;
  mutable Mutex mutex_;
  std::optional<server::Persisted> persisted_ TM_GUARDED_BY(mutex_);
  std::optional<server::FreeSpace> free_space_ TM_GUARDED_BY(mutex_);
  std::vector<server::Input> others_ TM_GUARDED_BY(mutex_);
  absl::Status status_ TM_GUARDED_BY(mutex_);
  bool awake_ TM_GUARDED_BY(mutex_) = false;  // the collector was signalled since the last Collect
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_INBOX_H_
