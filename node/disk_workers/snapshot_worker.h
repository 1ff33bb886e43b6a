// Takes, receives and reads snapshots while the event loop continues.
#ifndef TIDEMARK_NODE_DISK_WORKERS_SNAPSHOT_WORKER_H_
#define TIDEMARK_NODE_DISK_WORKERS_SNAPSHOT_WORKER_H_

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/mutex.h"
#include "node/disk_workers/inbox.h"
#include "node/disk_workers/log_worker.h"
#include "node/raft/snapshot.h"
#include "node/server/io.h"
#include "node/storage/snapshot/snapshot_store.h"
#include "node/storage/snapshot/snapshot_work.h"

namespace tidemark::disk_workers {

// Runs storage::SnapshotWork beside the event loop, and posts its results to the inbox. Each slice
// that is not abandoned is answered with SliceAccepted: at once if less than kMaxSlices slices are
// waiting to be written, otherwise when one of them is written. An error of the file system is
// final, and nothing is posted after it.
class SnapshotWorker {
 public:
  static constexpr size_t kMaxSlices = 4;

  // `store` and `inbox` must outlive this object.
  SnapshotWorker(storage::SnapshotStore* store, Inbox* inbox, Runs runs);
  // Drops the work that has not been done yet.
  ~SnapshotWorker();
  SnapshotWorker(const SnapshotWorker&) = delete;
  SnapshotWorker& operator=(const SnapshotWorker&) = delete;

  // Take writes a slice of a snapshot that is being taken, Receive a piece of one that another node
  // sends. Read reads a piece or entries to be sent. For Keep see SnapshotStore.
  void Take(storage::EncodedSlice slice);
  void Receive(raft::SnapshotPiece piece);
  void Read(const raft::SnapshotRead& read);
  void Read(const raft::LogRead& read) { Submit(read); }
  void Keep(std::vector<raft::Snapshot> snapshots);
  void AbandonReceived() { Submit(storage::AbandonedTransfer{}); }
  void SetSpareMemory(uint64_t bytes) { Submit(storage::SpareMemory{bytes}); }
  void Decide(server::LoadDecision decision) { Submit(std::move(decision)); }
  // Frees a state, which takes as long as it is large.
  void Free(std::shared_ptr<kv::StateMachine> state);
  // Tells the thread to end after the task that is running. The destructor waits for that.
  void Stop();

 private:
  void Submit(storage::SnapshotTask task);
  void Run();
  // Called when a slice leaves the queue.
  void AnswerWaitingSlice() TM_REQUIRES(mutex_);
  // Returns false after a failure, which has then been posted to the inbox.
  bool Do(const storage::SnapshotTask& task);

  // Used by the worker's thread only.
  storage::SnapshotWork work_;
  Inbox* const inbox_;
  bool failed_ = false;

  Mutex mutex_;
  std::condition_variable changed_;
  std::deque<storage::SnapshotTask> tasks_ TM_GUARDED_BY(mutex_);
  size_t slices_ TM_GUARDED_BY(mutex_) = 0;          // how many of the tasks are slices
  size_t waiting_slices_ TM_GUARDED_BY(mutex_) = 0;  // submitted, but not answered yet
  bool stop_ TM_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_SNAPSHOT_WORKER_H_
