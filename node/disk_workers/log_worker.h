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
enum class Runs { kInCall, kInThread };

// Writes the log with group commit: all records that arrive during one sync go into the next. Posts
// durability (Persisted) and free space (Room) to the inbox. A log error is fatal and ends all
// work.
class LogWorker {
 public:
  // `log`, `lock` (may be null) and `inbox` must outlive this object. `lock` is the directory lock,
  // and losing it is fatal. It is checked before any work, and before records are reported as
  // durable. With kInThread it is also checked every half second, and preallocation is retried at
  // least every second while the log has less than `enough_space` bytes free.
  LogWorker(storage::LogStore* log, const storage::Lock* lock, uint64_t enough_space, Inbox* inbox,
            Runs runs);
  // Drops the records that have not been written yet. Writes the latest commit index if no records
  // were dropped.
  ~LogWorker();
  LogWorker(const LogWorker&) = delete;
  LogWorker& operator=(const LogWorker&) = delete;

  // Writes and syncs `records`, then posts Persisted with `sequence`, which must rise from call to
  // call. For `committed` see NoteCommitted.
  void Write(std::vector<server::Record> records, uint64_t sequence, Index committed);
  // Records the commit index `committed`. The entries up to it must be on disk already. The index
  // is written with the next records or, if the worker has its own thread, after 100 ms without a
  // change.
  void NoteCommitted(Index committed);
  // Lets the log discard the entries below `first`, which must not decrease between calls.
  void DropBelow(Index first);
  // Tells the thread to end after the sync that is running. The destructor waits for that.
  void Stop();

 private:
  struct Work {
    std::vector<std::vector<server::Record>> batches;
    uint64_t sequence = 0;
    Index first;
    Index committed;  // the commit index to record after the batches
  };
  using Clock = std::chrono::steady_clock;

  void Run();
  // Blocks until there is work, a timer is due, or Stop is called.
  void Await(MutexLock* lock) TM_REQUIRES(mutex_);
  Clock::time_point NextDue() const TM_REQUIRES(mutex_);
  // Stores a new commit index to be written. Returns true if the worker thread must be woken for
  // it.
  bool Hint(Index committed) TM_REQUIRES(mutex_);
  absl::Status CheckLock() const;
  // Writes the latest commit index. Returns false after a failure, which is posted to the inbox.
  bool WriteHint();
  bool Fail(absl::Status status);
  bool Idle() const TM_REQUIRES(mutex_) { return work_.batches.empty() && work_.first == dropped_; }
  // Performs `work`. Returns false after a failure, which is posted to the inbox.
  bool Do(const Work& work);
  absl::Status Sync(const Work& work);
  bool HasBatches();
  // Returns a new report of the log's free space; nullopt if it is unchanged or unlimited.
  std::optional<server::FreeSpace> NewSpace();
  void ReportSpace();

  storage::LogStore* const log_;
  const storage::Lock* const lock_;
  const uint64_t enough_space_;
  Inbox* const inbox_;

  // Used by the worker's thread only.
  uint64_t sequence_ = 0;  // the sequence number of the last synced batch
  std::optional<server::FreeSpace> reported_space_;
  Index dropped_;
  bool more_space_ = true;  // the log's preallocation (MakeRoom) is unfinished
  bool failed_ = false;
  Clock::time_point looked_at_;  // the last check of free space and the directory lock

  Mutex mutex_;
  std::condition_variable changed_;
  Work work_ TM_GUARDED_BY(mutex_);
  bool hint_pending_ TM_GUARDED_BY(mutex_) =
      false;  // the latest commit index may still be unwritten
  Clock::time_point hint_since_ TM_GUARDED_BY(mutex_);  // when the commit index last changed
  bool stop_ TM_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_LOG_WORKER_H_
