// Writes, receives and reads snapshots while the event loop continues.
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
#include "node/storage/snapshot/snapshot_task_runner.h"

namespace tidemark::disk_workers {

// Runs snapshot disk work and posts the results to the inbox. For flow control, it acknowledges
// each batch passed to Take with SliceAccepted, unless the snapshot is abandoned. The
// acknowledgement is delayed while kMaxSlices batches are queued. After a fatal file system error
// (a full disk is not one), no more tasks run.
class SnapshotWorker {
 public:
  static constexpr size_t kMaxSlices = 4;

  // `store` and `inbox` must outlive this object.
  SnapshotWorker(storage::SnapshotStore* store, Inbox* inbox, Runs runs);
  // Drops the tasks that are still queued.
  ~SnapshotWorker();
  SnapshotWorker(const SnapshotWorker&) = delete;
  SnapshotWorker& operator=(const SnapshotWorker&) = delete;

  // Take writes a batch of this node's own snapshot. Receive writes a chunk from another node. Read
  // fetches a chunk or log entries to send. For Keep see SnapshotStore.
  void Take(storage::EncodedSlice slice);
  void Receive(raft::SnapshotChunk chunk);
  void Read(const raft::SnapshotRead& read);
  void Read(const raft::LogRead& read) { Submit(read); }
  void Keep(std::vector<raft::Snapshot> snapshots);
  void AbandonReceived() { Submit(storage::AbandonedTransfer{}); }
  void SetSpareMemory(uint64_t bytes) { Submit(storage::SpareMemory{bytes}); }
  void Decide(server::LoadDecision decision) { Submit(std::move(decision)); }
  // Destroys `state` on the worker, because that takes time proportional to its size.
  void Free(std::shared_ptr<kv::StateMachine> state);
  // Tells the thread to end after the task that is running. The destructor waits for that.
  void Stop();

 private:
  void Submit(storage::SnapshotTask task);
  void Run();
  // Posts SliceAccepted for one snapshot batch that has not been acknowledged yet, if there is one.
  void AnswerWaitingSlice() TM_REQUIRES(mutex_);
  // Runs `task`. Returns false after a failure, which is posted to the inbox.
  bool Do(const storage::SnapshotTask& task);

  // Only the worker's thread uses `work_` and `failed_`.
  storage::SnapshotWork work_;
  Inbox* const inbox_;
  bool failed_ = false;

  Mutex mutex_;
  std::condition_variable changed_;
  std::deque<storage::SnapshotTask> tasks_ TM_GUARDED_BY(mutex_);
  size_t slices_ TM_GUARDED_BY(mutex_) = 0;          // the number of snapshot batches in tasks_
  size_t waiting_slices_ TM_GUARDED_BY(mutex_) = 0;  // batches that still await SliceAccepted
  bool stop_ TM_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_SNAPSHOT_WORKER_H_
