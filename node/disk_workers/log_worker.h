// Makes records durable while the event loop continues.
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

// Whether a worker does its work within the caller's call or in a thread of its own.
enum class Runs { kInCall, kInThread };

// Writes the log with group commit: all records that arrive while one sync is running go into the
// next one. Posts Persisted and Room to the inbox. A failure of the log is final, and nothing is
// posted after it.
class LogWorker {
 public:
  // `log`, `lock` (nullptr: none) and `inbox` must outlive this object. If there are less than
  // `enough_room` bytes of room, the worker looks for more every second, even if it has nothing
  // else to do. Losing the lock counts as a failure of the log. The worker checks it before it does
  // anything, before it reports anything as durable, and every half second.
  LogWorker(storage::LogStore* log, const storage::Lock* lock, uint64_t enough_room, Inbox* inbox,
            Runs runs);
  // Drops what has not been written yet, and writes the latest commit hint.
  ~LogWorker();
  LogWorker(const LogWorker&) = delete;
  LogWorker& operator=(const LogWorker&) = delete;

  // `sequence` must rise from call to call. For `committed` see NoteCommitted.
  void Write(std::vector<server::Record> records, uint64_t sequence, Index committed);
  // Notes that the log is committed up to `committed`, which must be on disk already. This hint is
  // written with the next records or, if the worker has a thread, by itself when it has not changed
  // for 100 ms.
  void NoteCommitted(Index committed);
  // No entry below `first` is needed any more. `first` must not decrease.
  void DropBelow(Index first);
  // Tells the thread to end after the sync that is running. The destructor waits for that.
  void Stop();

 private:
  struct Work {
    std::vector<std::vector<server::Record>> batches;
    uint64_t sequence = 0;  // of the last batch
    Index first;
    Index committed;  // after all batches have been written
  };
  using Clock = std::chrono::steady_clock;

  void Run();
  // Waits until there is work, something is due, or it is time to stop.
  void Await(MutexLock* lock) TM_REQUIRES(mutex_);
  Clock::time_point NextDue() const TM_REQUIRES(mutex_);
  // Notes a new hint. Returns true if the thread must be woken up, because
  // it does not know yet that a hint is waiting.
  bool Hint(Index committed) TM_REQUIRES(mutex_);
  absl::Status CheckLock() const;
  // Writes the latest hint. Returns false as Do does.
  bool WriteHint();
  bool Fail(absl::Status status);
  bool Idle() const TM_REQUIRES(mutex_) { return work_.batches.empty() && work_.first == dropped_; }
  // Returns false after a failure, which has then been posted to the inbox.
  bool Do(const Work& work);
  absl::Status Sync(const Work& work);
  bool HasBatches();
  // Returns the room if the inbox does not know it yet.
  std::optional<server::Room> NewRoom();
  void ReportRoom();

  storage::LogStore* const log_;
  const storage::Lock* const lock_;
  const uint64_t enough_room_;
  Inbox* const inbox_;

  // Used by the worker's thread only.
  uint64_t sequence_ = 0;  // of the last sync
  std::optional<server::Room> reported_room_;
  Index dropped_;
  bool more_room_ = true;  // MakeRoom has more to do
  bool failed_ = false;
  Clock::time_point looked_at_;  // for room, and at the lock

  Mutex mutex_;
  std::condition_variable changed_;
  Work work_ TM_GUARDED_BY(mutex_);
  bool hint_pending_ TM_GUARDED_BY(mutex_) =
      false;  // the latest hint may not have been written yet
  Clock::time_point hint_since_ TM_GUARDED_BY(mutex_);  // when the hint last changed
  bool stop_ TM_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_LOG_WORKER_H_
