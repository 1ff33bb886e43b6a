#include "node/disk_workers/inbox.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::disk_workers {

Inbox::Inbox(WakeCallback wake_callback)
    : wake_callback_(std::move(wake_callback)),
      wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      collector_thread_(std::this_thread::get_id()) {
  if (wake_fd_ < 0) {
    throw std::system_error(errno, std::generic_category(), "cannot create an eventfd");
  }
}

Inbox::~Inbox() { close(wake_fd_); }

void Inbox::PostPersisted(uint64_t batch_number,
                          const std::optional<server::FreeSpaceReport>& free_space,
                          bool is_caller_idle) {
  MutexLock lock(mutex_);
  persisted_batch_ = server::BatchPersisted{batch_number};
  if (free_space) free_space_ = free_space;
  WakeCollector(&lock, is_caller_idle);
}

void Inbox::PostFreeSpace(const server::FreeSpaceReport& free_space) {
  MutexLock lock(mutex_);
  free_space_ = free_space;
  WakeCollector(&lock);
}

void Inbox::Post(server::Input input) {
  MutexLock lock(mutex_);
  other_inputs_.push_back(std::move(input));
  WakeCollector(&lock);
}

void Inbox::PostFatalError(absl::Status status) {
  MutexLock lock(mutex_);
  fatal_error_.Update(std::move(status));
  WakeCollector(&lock);
}

void Inbox::WakeCollector(std::unique_lock<std::mutex>* lock, bool is_caller_idle) {
  if (wake_callback_ != nullptr) {
    if (std::exchange(was_signalled_, true)) return;
    lock->unlock();  // so that the woken thread does not block on the mutex
    return wake_callback_(is_caller_idle);
  }
  if (was_signalled_ || std::this_thread::get_id() == collector_thread_) return;
  was_signalled_ = true;
  const uint64_t increment = 1;
  TM_ASSERT(write(wake_fd_, &increment, sizeof increment) == sizeof increment);
}

std::vector<server::Input> Inbox::Collect() {
  const MutexLock lock(mutex_);
  if (std::exchange(was_signalled_, false) && wake_callback_ == nullptr) {
    uint64_t count = 0;
    TM_ASSERT(read(wake_fd_, &count, sizeof count) == sizeof count);
  }
  std::vector<server::Input> inputs;
  if (persisted_batch_) inputs.emplace_back(*std::exchange(persisted_batch_, std::nullopt));
  if (free_space_) inputs.emplace_back(*std::exchange(free_space_, std::nullopt));
  for (server::Input& input : other_inputs_) inputs.push_back(std::move(input));
  other_inputs_.clear();
  return inputs;
}

absl::Status Inbox::status() const {
  const MutexLock lock(mutex_);
  return fatal_error_;
}

bool Inbox::has_results() const {
  const MutexLock lock(mutex_);
  return persisted_batch_ || free_space_ || !other_inputs_.empty() || !fatal_error_.ok();
}

}  // namespace tidemark::disk_workers
