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

// A callback that signals new results in an inbox. `is_caller_idle` means that the calling thread
// holds no lock and has no other work. The callback may then collect the results itself.
using WakeCallback = std::function<void(bool is_caller_idle)>;

// A queue of disk results. Any thread may post, and one thread at a time may collect.
class Inbox {
 public:
  // If `wake_callback` is set, wake_fd() is not used: the first post after each Collect calls
  // `wake_callback` instead. Throws std::system_error if no file descriptor is available.
  explicit Inbox(WakeCallback wake_callback = nullptr);
  ~Inbox();
  Inbox(const Inbox&) = delete;
  Inbox& operator=(const Inbox&) = delete;

  // PostPersisted reports that log records up to `batch_number` are durable. PostFreeSpace reports
  // the log's free space. Only the latest value of each is kept. PostPersisted can report both, so
  // that the event loop handles them together.
  void PostPersisted(uint64_t batch_number,
                     const std::optional<server::FreeSpaceReport>& free_space = std::nullopt,
                     bool is_caller_idle = false);
  void PostFreeSpace(const server::FreeSpaceReport& free_space);
  void Post(server::Input input);
  // Reports a fatal error. Only the first one is kept.
  void PostFatalError(absl::Status status);

  // Removes and returns all posted results: BatchPersisted first, then FreeSpaceReport, then the
  // others in posting order.
  std::vector<server::Input> Collect();
  absl::Status status() const;
  // Whether there is something to collect, or a failure.
  bool has_results() const;
  // A file descriptor that is readable from the time another thread posts a result until the next
  // Collect. Posts by the thread that created the inbox do not signal it, so that thread must check
  // has_results() before it waits.
  int wake_fd() const { return wake_fd_; }

 private:
  // Signals the collecting thread. May release `lock`, so the caller must return right afterwards.
  void WakeCollector(std::unique_lock<std::mutex>* lock, bool is_caller_idle = false)
      TM_REQUIRES(mutex_);

  const WakeCallback wake_callback_;
  const int wake_fd_;
  const std::thread::id collector_thread_;
  mutable Mutex mutex_;
  std::optional<server::BatchPersisted> persisted_batch_ TM_GUARDED_BY(mutex_);
  std::optional<server::FreeSpaceReport> free_space_ TM_GUARDED_BY(mutex_);
  std::vector<server::Input> other_inputs_ TM_GUARDED_BY(mutex_);
  absl::Status fatal_error_ TM_GUARDED_BY(mutex_);
  // The collector was signalled since the last Collect.
  bool was_signalled_ TM_GUARDED_BY(mutex_) = false;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_INBOX_H_
