#include "node/disk_workers/log_worker.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"

namespace tidemark::disk_workers {
namespace {

// How often the worker checks whether a full disk has free space again, and whether the directory
// lock is lost.
constexpr std::chrono::milliseconds kFreeSpaceCheckInterval(1'000);
constexpr std::chrono::milliseconds kLockCheckInterval(500);
// Once the commit index has been unchanged for this long, it is written even if there are no other
// records to write.
constexpr std::chrono::milliseconds kCommitHintDelay(100);
// The pause between steps of zero-filling the next log segment. Without it, the log's next sync
// would queue behind all those writes.
constexpr std::chrono::milliseconds kPreallocationPause(20);

}  // namespace

LogWorker::LogWorker(storage::LogStore* log, const storage::DirectoryLock* lock,
                     uint64_t target_free_bytes, Inbox* inbox, RunMode run_mode)
    : log_store_(log),
      directory_lock_(lock),
      target_free_bytes_(target_free_bytes),
      inbox_(inbox),
      last_check_at_(Clock::now()) {
  // Preallocate before the first report, so that a nearly full segment at startup is not mistaken
  // for a full disk.
  while (is_preallocating_ && log_store_->free_space() < target_free_bytes_ && PerformWork({})) {
    continue;
  }
  ReportFreeSpace();
  if (run_mode == RunMode::kOwnThread) thread_ = std::thread([this] { RunWorkerLoop(); });
}

LogWorker::~LogWorker() {
  if (!thread_.joinable()) {
    WriteCommitHint();
    return;
  }
  Stop();
  thread_.join();
}

void LogWorker::Stop() {
  {
    const MutexLock lock(mutex_);
    should_stop_ = true;
  }
  work_available_.notify_one();
}

void LogWorker::Write(std::vector<server::Record> records, uint64_t batch_number,
                      Index commit_index) {
  if (!thread_.joinable()) {
    Work work{
        .batch_number = batch_number, .drop_below = dropped_below_, .commit_index = commit_index};
    work.batches.push_back(std::move(records));
    while (PerformWork(work) && is_preallocating_ &&
           log_store_->free_space() < target_free_bytes_) {
      work.batches.clear();
    }
    return;
  }
  {
    const MutexLock lock(mutex_);
    queued_work_.batches.push_back(std::move(records));
    queued_work_.batch_number = batch_number;
    UpdateCommitHint(commit_index);
  }
  work_available_.notify_one();
}

void LogWorker::RecordCommitIndex(Index commit_index) {
  if (!thread_.joinable()) return log_store_->RecordCommitIndex(commit_index);
  {
    const MutexLock lock(mutex_);
    if (!UpdateCommitHint(commit_index)) return;
  }
  work_available_.notify_one();
}

bool LogWorker::UpdateCommitHint(Index commit_index) {
  if (commit_index <= queued_work_.commit_index) return false;
  queued_work_.commit_index = commit_index;
  hint_changed_at_ = Clock::now();
  return !std::exchange(is_hint_pending_, true);
}

void LogWorker::DropBelow(Index first_kept_index) {
  if (!thread_.joinable()) {
    if (first_kept_index > dropped_below_) PerformWork({.drop_below = first_kept_index});
    return;
  }
  {
    const MutexLock lock(mutex_);
    if (first_kept_index <= queued_work_.drop_below) return;
    queued_work_.drop_below = first_kept_index;
  }
  work_available_.notify_one();
}

void LogWorker::RunWorkerLoop() {
  MutexLock lock(mutex_);
  while (true) {
    WaitForWork(&lock);
    if (should_stop_) break;
    Work work = std::exchange(queued_work_, Work{.drop_below = queued_work_.drop_below,
                                                 .commit_index = queued_work_.commit_index});
    const bool is_hint_due =
        is_hint_pending_ && Clock::now() >= hint_changed_at_ + kCommitHintDelay;
    if (is_hint_due) is_hint_pending_ = false;
    lock.unlock();
    last_check_at_ = Clock::now();
    if (!PerformWork(work) || (is_hint_due && !WriteCommitHint())) return;
    lock.lock();
  }
  // At shutdown, record the latest commit index only if all batches were written. Otherwise it
  // might refer to entries that are not on disk.
  if (queued_work_.batches.empty()) log_store_->RecordCommitIndex(queued_work_.commit_index);
  WriteCommitHint();
}

void LogWorker::WaitForWork(MutexLock* lock) {
  while (!should_stop_ && IsIdle()) {
    const Clock::time_point deadline = NextDeadline();
    if (deadline <= Clock::now()) return;
    if (deadline == Clock::time_point::max()) {
      work_available_.wait(*lock);
    } else {
      work_available_.wait_until(*lock, deadline);
    }
  }
}

LogWorker::Clock::time_point LogWorker::NextDeadline() const {
  if (is_preallocating_ &&
      (log_store_->free_space() < target_free_bytes_ || !log_store_->can_pause_preallocation())) {
    return last_check_at_;
  }
  Clock::time_point deadline = Clock::time_point::max();
  if (is_hint_pending_) deadline = hint_changed_at_ + kCommitHintDelay;
  if (is_preallocating_) deadline = std::min(deadline, last_check_at_ + kPreallocationPause);
  if (directory_lock_ != nullptr) {
    deadline = std::min(deadline, last_check_at_ + kLockCheckInterval);
  }
  if (log_store_->free_space() < target_free_bytes_) {
    deadline = std::min(deadline, last_check_at_ + kFreeSpaceCheckInterval);
  }
  return deadline;
}

absl::Status LogWorker::CheckDirectoryLock() const {
  return directory_lock_ == nullptr ? absl::OkStatus() : directory_lock_->CheckStillHeld();
}

bool LogWorker::WriteCommitHint() {
  if (has_failed_) return false;
  absl::Status status = CheckDirectoryLock();
  if (status.ok()) status = log_store_->WriteCommitHint();
  if (!status.ok()) return ReportFailure(std::move(status));
  ReportFreeSpace();
  return true;
}

// Reports a fatal error. If the directory lock is lost, reports that instead of `status`, because
// it is the likely cause: the node's directory may have been removed.
bool LogWorker::ReportFailure(absl::Status status) {
  has_failed_ = true;
  absl::Status lock_status = CheckDirectoryLock();
  inbox_->PostFatalError(lock_status.ok() ? std::move(status) : std::move(lock_status));
  return false;
}

bool LogWorker::PerformWork(const Work& work) {
  if (has_failed_) return false;
  absl::Status status = CheckDirectoryLock();
  if (status.ok() && !work.batches.empty()) {
    status = AppendAndSync(work);
  } else if (status.ok()) {
    log_store_->RecordCommitIndex(work.commit_index);
  }
  if (status.ok() && work.drop_below > dropped_below_) {
    status = log_store_->DropBelow(work.drop_below);
    dropped_below_ = work.drop_below;
  }
  if (status.ok()) {
    const absl::StatusOr<bool> has_more_steps = log_store_->PreallocateStep();
    status = has_more_steps.status();
    is_preallocating_ = has_more_steps.ok() && *has_more_steps;
    ReportFreeSpace();
  }
  return status.ok() || ReportFailure(std::move(status));
}

absl::Status LogWorker::AppendAndSync(const Work& work) {
  for (const std::vector<server::Record>& batch : work.batches) log_store_->Append(batch);
  log_store_->RecordCommitIndex(work.commit_index);
  if (absl::Status sync_status = log_store_->Sync(); !sync_status.ok()) return sync_status;
  // Check the directory lock before reporting the records as durable. Without the lock, the
  // directory may have been replaced, or another process may be writing to it.
  if (absl::Status lock_status = CheckDirectoryLock(); !lock_status.ok()) return lock_status;
  synced_batch_number_ = work.batch_number;
  inbox_->PostPersisted(synced_batch_number_, FreeSpaceIfChanged(),
                        /*is_caller_idle=*/!HasQueuedBatches());
  return absl::OkStatus();
}

bool LogWorker::HasQueuedBatches() {
  const MutexLock lock(mutex_);
  return !queued_work_.batches.empty();
}

std::optional<server::FreeSpaceReport> LogWorker::FreeSpaceIfChanged() {
  const uint64_t free_space = log_store_->free_space();
  if (free_space == storage::kUnlimitedSpace) return std::nullopt;
  const server::FreeSpaceReport report{synced_batch_number_, free_space, log_store_->is_disk_full(),
                                       log_store_->is_low_on_space()};
  if (report == reported_space_) return std::nullopt;
  return reported_space_ = report;
}

void LogWorker::ReportFreeSpace() {
  if (const std::optional<server::FreeSpaceReport> free_space = FreeSpaceIfChanged()) {
    inbox_->PostFreeSpace(*free_space);
  }
}

}  // namespace tidemark::disk_workers
