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
// each slice passed to WriteSlice with SliceAccepted, unless the snapshot is abandoned. The
// acknowledgement is delayed while kMaxQueuedSlices slices are queued. After a fatal file system
// error (a full disk is not one), no more tasks run.
class SnapshotWorker {
 public:
  static constexpr size_t kMaxQueuedSlices = 4;

  // `store` and `inbox` must outlive this object.
  SnapshotWorker(storage::SnapshotStore* store, Inbox* inbox, RunMode run_mode);
  // Drops the tasks that are still queued.
  ~SnapshotWorker();
  SnapshotWorker(const SnapshotWorker&) = delete;
  SnapshotWorker& operator=(const SnapshotWorker&) = delete;

  // WriteSlice writes a part of this node's own snapshot. ReceiveChunk writes a chunk from another
  // node. Read fetches a chunk or log entries to send. For RetainForTransfer see SnapshotStore.
  void WriteSlice(storage::EncodedSlice slice);
  void ReceiveChunk(raft::SnapshotChunk chunk);
  void Read(const raft::SnapshotRead& read);
  void Read(const raft::LogRead& read) { Submit(read); }
  void RetainForTransfer(std::vector<raft::Snapshot> snapshots);
  void AbandonReceived() { Submit(storage::AbandonTransferTask{}); }
  void SetSpareMemory(uint64_t bytes) { Submit(storage::SetSpareMemoryTask{bytes}); }
  void SubmitLoadDecision(server::LoadDecision decision) { Submit(std::move(decision)); }
  // Destroys `state` on the worker, because that takes time proportional to its size.
  void DestroyState(std::shared_ptr<kv::StateMachine> state);
  // Tells the thread to end after the task that is running. The destructor waits for that.
  void Stop();

 private:
  void Submit(storage::SnapshotTask task);
  void RunWorkerLoop();
  // Posts SliceAccepted for one slice that has not been acknowledged yet, if there is one.
  void AcknowledgeSlice() TM_REQUIRES(mutex_);
  // Runs `task`. Returns false after a failure, which is posted to the inbox.
  bool RunTask(const storage::SnapshotTask& task);

  // Only the worker's thread uses `task_runner_` and `has_failed_`.
  storage::SnapshotTaskRunner task_runner_;
  Inbox* const inbox_;
  bool has_failed_ = false;

  Mutex mutex_;
  std::condition_variable work_available_;
  std::deque<storage::SnapshotTask> tasks_ TM_GUARDED_BY(mutex_);
  size_t queued_slice_count_ TM_GUARDED_BY(mutex_) = 0;
  // The slices that still await SliceAccepted.
  size_t unacknowledged_slice_count_ TM_GUARDED_BY(mutex_) = 0;
  bool should_stop_ TM_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_SNAPSHOT_WORKER_H_
