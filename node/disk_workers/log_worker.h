// Makes log records durable while the event loop continues.
#ifndef TIDEMARK_NODE_DISK_WORKERS_LOG_WORKER_H_
#define TIDEMARK_NODE_DISK_WORKERS_LOG_WORKER_H_

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <optional>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "common/base/mutex.h"
#include "node/disk_workers/inbox.h"
#include "node/raft/types.h"
#include "node/server/io.h"
#include "node/storage/files/file_system.h"
#include "node/storage/wal/log_store.h"

namespace tidemark::disk_workers {

// Whether a disk worker runs synchronously in the caller, or on its own thread.
enum class RunMode { kInline, kOwnThread };

// Writes the log with group commit: all records that arrive during one sync go into the next. Posts
// durability (BatchPersisted) and free space (FreeSpaceReport) to the inbox. A log error is fatal
// and ends all work.
class LogWorker {
 public:
  // `log`, `lock` (may be null) and `inbox` must outlive this object. `lock` is the directory lock,
  // and losing it is fatal. It is checked before any work, and before records are reported as
  // durable. With kOwnThread it is also checked every half second, and preallocation is retried at
  // least every second while the log has less than `target_free_bytes` bytes free.
  LogWorker(storage::LogStore* log, const storage::DirectoryLock* lock, uint64_t target_free_bytes,
            Inbox* inbox, RunMode run_mode);
  // Drops the records that have not been written yet. Writes the latest commit index if no records
  // were dropped.
  ~LogWorker();
  LogWorker(const LogWorker&) = delete;
  LogWorker& operator=(const LogWorker&) = delete;

  // Writes and syncs `records`, then posts BatchPersisted with `batch_number`, which must rise from
  // call to call. For `commit_index` see RecordCommitIndex.
  void Write(std::vector<server::Record> records, uint64_t batch_number, Index commit_index);
  // Records the commit index `commit_index`. The entries up to it must be on disk already. The
  // index is written with the next records or, if the worker has its own thread, after 100 ms
  // without a change.
  void RecordCommitIndex(Index commit_index);
  // Lets the log discard the entries below `first_kept_index`, which must not decrease between
  // calls.
  void DropBelow(Index first_kept_index);
  // Tells the thread to end after the sync that is running. The destructor waits for that.
  void Stop();

 private:
  struct Work {
    std::vector<std::vector<server::Record>> batches;
    uint64_t batch_number = 0;
    Index drop_below;
    Index commit_index;  // the commit index to record after the batches
  };
  using Clock = std::chrono::steady_clock;

  void RunWorkerLoop();
  // Blocks until there is work, a timer is due, or Stop is called.
  void WaitForWork(MutexLock* lock) TM_REQUIRES(mutex_);
  Clock::time_point NextDeadline() const TM_REQUIRES(mutex_);
  // Stores a new commit index to be written. Returns true if the worker thread must be woken for
  // it.
  bool UpdateCommitHint(Index commit_index) TM_REQUIRES(mutex_);
  absl::Status CheckDirectoryLock() const;
  // Writes the latest commit index. Returns false after a failure, which is posted to the inbox.
  bool WriteCommitHint();
  bool ReportFailure(absl::Status status);
  bool IsIdle() const TM_REQUIRES(mutex_) {
    return queued_work_.batches.empty() && queued_work_.drop_below == dropped_below_;
  }
  // Performs `work`. Returns false after a failure, which is posted to the inbox.
  bool PerformWork(const Work& work);
  absl::Status AppendAndSync(const Work& work);
  bool HasQueuedBatches();
  // Returns a new report of the log's free space; nullopt if it is unchanged or unlimited.
  std::optional<server::FreeSpaceReport> FreeSpaceIfChanged();
  void ReportFreeSpace();

  storage::LogStore* const log_store_;
  const storage::DirectoryLock* const directory_lock_;
  const uint64_t target_free_bytes_;
  Inbox* const inbox_;

  // Used by the worker's thread only.
  uint64_t synced_batch_number_ = 0;
  std::optional<server::FreeSpaceReport> reported_space_;
  Index dropped_below_;
  bool is_preallocating_ = true;  // the log's preallocation (PreallocateStep) is unfinished
  bool has_failed_ = false;
  Clock::time_point last_check_at_;  // the last check of free space and the directory lock

  Mutex mutex_;
  std::condition_variable work_available_;
  Work queued_work_ TM_GUARDED_BY(mutex_);
  // The latest commit index may still be unwritten.
  bool is_hint_pending_ TM_GUARDED_BY(mutex_) = false;
  Clock::time_point hint_changed_at_ TM_GUARDED_BY(mutex_);
  bool should_stop_ TM_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_LOG_WORKER_H_
