#include "node/disk_workers/snapshot_worker.h"

#include <utility>
#include <variant>
#include <vector>

namespace tidemark::disk_workers {

SnapshotWorker::SnapshotWorker(storage::SnapshotStore* store, Inbox* inbox, RunMode run_mode)
    : task_runner_(store), inbox_(inbox) {
  if (run_mode == RunMode::kOwnThread) thread_ = std::thread([this] { RunWorkerLoop(); });
}

SnapshotWorker::~SnapshotWorker() {
  if (!thread_.joinable()) return;
  Stop();
  thread_.join();
}

void SnapshotWorker::Stop() {
  {
    const MutexLock lock(mutex_);
    should_stop_ = true;
  }
  work_available_.notify_one();
}

void SnapshotWorker::WriteSlice(storage::EncodedSlice slice) {
  if (!slice.is_abandoned) {
    const MutexLock lock(mutex_);
    if (thread_.joinable()) ++queued_slice_count_;
    ++unacknowledged_slice_count_;
    if (queued_slice_count_ < kMaxQueuedSlices || !thread_.joinable()) AcknowledgeSlice();
  }
  Submit(std::move(slice));
}

void SnapshotWorker::ReceiveChunk(raft::SnapshotChunk chunk) { Submit(std::move(chunk)); }

void SnapshotWorker::Read(const raft::SnapshotRead& read) { Submit(read); }

void SnapshotWorker::RetainForTransfer(std::vector<raft::Snapshot> snapshots) {
  Submit(storage::RetainSnapshotsTask{std::move(snapshots)});
}

void SnapshotWorker::DestroyState(std::shared_ptr<kv::StateMachine> state) {
  Submit(storage::DestroyStateTask{std::move(state)});
}

void SnapshotWorker::Submit(storage::SnapshotTask task) {
  if (!thread_.joinable()) {
    RunTask(task);
    return;
  }
  {
    const MutexLock lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  work_available_.notify_one();
}

void SnapshotWorker::AcknowledgeSlice() {
  if (unacknowledged_slice_count_ == 0) return;
  --unacknowledged_slice_count_;
  inbox_->Post(server::SliceAccepted{});
}

void SnapshotWorker::RunWorkerLoop() {
  MutexLock lock(mutex_);
  while (true) {
    while (!should_stop_ && tasks_.empty()) work_available_.wait(lock);
    if (should_stop_) return;
    storage::SnapshotTask task = std::move(tasks_.front());
    tasks_.pop_front();
    const auto* slice = std::get_if<storage::EncodedSlice>(&task);
    if (slice != nullptr && !slice->is_abandoned) {
      --queued_slice_count_;
      AcknowledgeSlice();
    }
    lock.unlock();
    if (!RunTask(task)) return;
    task = storage::DestroyStateTask{};  // frees the task's data outside the lock
    lock.lock();
  }
}

bool SnapshotWorker::RunTask(const storage::SnapshotTask& task) {
  if (has_failed_) return false;
  std::vector<server::Input> results;
  absl::Status status = task_runner_.RunTask(task, &results);
  for (server::Input& result : results) inbox_->Post(std::move(result));
  if (status.ok()) return true;
  has_failed_ = true;
  inbox_->PostFatalError(std::move(status));
  return false;
}

}  // namespace tidemark::disk_workers
