#include "node/disk_workers/log_worker.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"

namespace tidemark::disk_workers {
namespace {

// How often the worker checks whether a full disk has free space again, and whether the directory
// lock is lost.
constexpr std::chrono::milliseconds kFreeSpaceCheckInterval(1'000);
constexpr std::chrono::milliseconds kBetweenLooksAtLock(500);
// Once the commit index has been unchanged for this long, it is written even if there are no other
// records to write.
constexpr std::chrono::milliseconds kHintSettles(100);
// The pause between steps of zero-filling the next log segment. Without it, the log's next sync
// would queue behind all those writes.
constexpr std::chrono::milliseconds kBetweenParts(20);

}  // namespace

LogWorker::LogWorker(storage::LogStore* log, const storage::Lock* lock, uint64_t enough_space,
                     Inbox* inbox, Runs runs)
    : log_(log), lock_(lock), enough_space_(enough_space), inbox_(inbox), looked_at_(Clock::now()) {
  // Preallocate before the first report, so that a nearly full segment at startup is not mistaken
  // for a full disk.
  while (more_space_ && log_->free_space() < enough_space_ && Do({})) continue;
  ReportSpace();
  if (runs == Runs::kInThread) thread_ = std::thread([this] { Run(); });
}

LogWorker::~LogWorker() {
  if (!thread_.joinable()) {
    WriteHint();
    return;
  }
  Stop();
  thread_.join();
}

void LogWorker::Stop() {
  {
    const MutexLock lock(mutex_);
    stop_ = true;
  }
  changed_.notify_one();
}

void LogWorker::Write(std::vector<server::Record> records, uint64_t sequence, Index committed) {
  if (!thread_.joinable()) {
    Work work{.sequence = sequence, .first = dropped_, .committed = committed};
    work.batches.push_back(std::move(records));
    while (Do(work) && more_space_ && log_->free_space() < enough_space_) work.batches.clear();
    return;
  }
  {
    const MutexLock lock(mutex_);
    work_.batches.push_back(std::move(records));
    work_.sequence = sequence;
    Hint(committed);
  }
  changed_.notify_one();
}

void LogWorker::NoteCommitted(Index committed) {
  if (!thread_.joinable()) return log_->NoteCommitted(committed);
  {
    const MutexLock lock(mutex_);
    if (!Hint(committed)) return;
  }
  changed_.notify_one();
}

bool LogWorker::Hint(Index committed) {
  if (committed <= work_.committed) return false;
  work_.committed = committed;
  hint_since_ = Clock::now();
  return !std::exchange(hint_pending_, true);
}

void LogWorker::DropBelow(Index first) {
  if (!thread_.joinable()) {
    if (first > dropped_) Do({.first = first});
    return;
  }
  {
    const MutexLock lock(mutex_);
    if (first <= work_.first) return;
    work_.first = first;
  }
  changed_.notify_one();
}

void LogWorker::Run() {
  MutexLock lock(mutex_);
  while (true) {
    Await(&lock);
    if (stop_) break;
    Work work = std::exchange(work_, Work{.first = work_.first, .committed = work_.committed});
    const bool settled = hint_pending_ && Clock::now() >= hint_since_ + kHintSettles;
    if (settled) hint_pending_ = false;
    lock.unlock();
    looked_at_ = Clock::now();
    if (!Do(work) || (settled && !WriteHint())) return;
    lock.lock();
  }
  // At shutdown, record the latest commit index only if all batches were written. Otherwise it
  // might refer to entries that are not on disk.
  if (work_.batches.empty()) log_->NoteCommitted(work_.committed);
  WriteHint();
}

void LogWorker::Await(MutexLock* lock) {
  while (!stop_ && Idle()) {
    const Clock::time_point due = NextDue();
    if (due <= Clock::now()) return;
    if (due == Clock::time_point::max()) {
      changed_.wait(*lock);
    } else {
      changed_.wait_until(*lock, due);
    }
  }
}

LogWorker::Clock::time_point LogWorker::NextDue() const {
  if (more_space_ && (log_->free_space() < enough_space_ || !log_->may_pause())) return looked_at_;
  Clock::time_point due = Clock::time_point::max();
  if (hint_pending_) due = hint_since_ + kHintSettles;
  if (more_space_) due = std::min(due, looked_at_ + kBetweenParts);
  if (lock_ != nullptr) due = std::min(due, looked_at_ + kBetweenLooksAtLock);
  if (log_->free_space() < enough_space_) due = std::min(due, looked_at_ + kFreeSpaceCheckInterval);
  return due;
}

absl::Status LogWorker::CheckLock() const {
  return lock_ == nullptr ? absl::OkStatus() : lock_->Check();
}

bool LogWorker::WriteHint() {
  if (failed_) return false;
  absl::Status done = CheckLock();
  if (done.ok()) done = log_->WriteHint();
  if (!done.ok()) return Fail(std::move(done));
  ReportSpace();
  return true;
}

// Reports a fatal error. If the directory lock is lost, reports that instead of `status`, because
// it is the likely cause: the node's directory may have been removed.
bool LogWorker::Fail(absl::Status status) {
  failed_ = true;
  absl::Status held = CheckLock();
  inbox_->Fail(held.ok() ? std::move(status) : std::move(held));
  return false;
}

bool LogWorker::Do(const Work& work) {
  if (failed_) return false;
  absl::Status done = CheckLock();
  if (done.ok() && !work.batches.empty()) {
    done = Sync(work);
  } else if (done.ok()) {
    log_->NoteCommitted(work.committed);
  }
  if (done.ok() && work.first > dropped_) {
    done = log_->DropBelow(work.first);
    dropped_ = work.first;
  }
  if (done.ok()) {
    const absl::StatusOr<bool> more = log_->MakeRoom();
    done = more.status();
    more_space_ = more.ok() && *more;
    ReportSpace();
  }
  return done.ok() || Fail(std::move(done));
}

absl::Status LogWorker::Sync(const Work& work) {
  for (const std::vector<server::Record>& batch : work.batches) log_->Append(batch);
  log_->NoteCommitted(work.committed);
  if (absl::Status synced = log_->Sync(); !synced.ok()) return synced;
  // Check the directory lock before reporting the records as durable. Without the lock, the
  // directory may have been replaced, or another process may be writing to it.
  if (absl::Status held = CheckLock(); !held.ok()) return held;
  sequence_ = work.sequence;
  inbox_->PostPersisted(sequence_, NewSpace(), /*idle=*/!HasBatches());
  return absl::OkStatus();
}

bool LogWorker::HasBatches() {
  const MutexLock lock(mutex_);
  return !work_.batches.empty();
}

std::optional<server::FreeSpace> LogWorker::NewSpace() {
  const uint64_t free_space = log_->free_space();
  if (free_space == storage::kUnlimitedSpace) return std::nullopt;
  const server::FreeSpace now{sequence_, free_space, log_->full(), log_->scarce()};
  if (now == reported_space_) return std::nullopt;
  return reported_space_ = now;
}

void LogWorker::ReportSpace() {
  if (const std::optional<server::FreeSpace> free_space = NewSpace())
    inbox_->PostSpace(*free_space);
}

}  // namespace tidemark::disk_workers
