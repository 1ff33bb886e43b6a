#include "node/disk_workers/inbox.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::disk_workers {

Inbox::Inbox(Announce announce)
    : announce_(std::move(announce)),
      wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      collector_(std::this_thread::get_id()) {
  if (wake_fd_ < 0) {
    throw std::system_error(errno, std::generic_category(), "no descriptor for the disk's news");
  }
}

Inbox::~Inbox() { close(wake_fd_); }

void Inbox::PostPersisted(uint64_t sequence, const std::optional<server::FreeSpace>& free_space,
                          bool idle) {
  MutexLock lock(mutex_);
  persisted_ = server::Persisted{sequence};
  if (free_space) free_space_ = free_space;
  Wake(&lock, idle);
}

void Inbox::PostSpace(const server::FreeSpace& free_space) {
  MutexLock lock(mutex_);
  free_space_ = free_space;
  Wake(&lock);
}

void Inbox::Post(server::Input input) {
  MutexLock lock(mutex_);
  others_.push_back(std::move(input));
  Wake(&lock);
}

void Inbox::Fail(absl::Status status) {
  MutexLock lock(mutex_);
  status_.Update(std::move(status));
  Wake(&lock);
}

void Inbox::Wake(std::unique_lock<std::mutex>* lock, bool idle) {
  if (announce_ != nullptr) {
    if (std::exchange(awake_, true)) return;
    lock->unlock();  // so that the woken thread does not block on the mutex
    return announce_(idle);
  }
  if (awake_ || std::this_thread::get_id() == collector_) return;
  awake_ = true;
  const uint64_t one = 1;
  TM_ASSERT(write(wake_fd_, &one, sizeof one) == sizeof one);
}

std::vector<server::Input> Inbox::Collect() {
  const MutexLock lock(mutex_);
  if (std::exchange(awake_, false) && announce_ == nullptr) {
    uint64_t count = 0;
    TM_ASSERT(read(wake_fd_, &count, sizeof count) == sizeof count);
  }
  std::vector<server::Input> inputs;
  if (persisted_) inputs.emplace_back(*std::exchange(persisted_, std::nullopt));
  if (free_space_) inputs.emplace_back(*std::exchange(free_space_, std::nullopt));
  for (server::Input& other : others_) inputs.push_back(std::move(other));
  others_.clear();
  return inputs;
}

absl::Status Inbox::status() const {
  const MutexLock lock(mutex_);
  return status_;
}

bool Inbox::ready() const {
  const MutexLock lock(mutex_);
  return persisted_ || free_space_ || !others_.empty() || !status_.ok();
}

}  // namespace tidemark::disk_workers
