// Delivers what the disk has done to the event loop.
#ifndef TIDEMARK_NODE_DISK_WORKERS_INBOX_H_
#define TIDEMARK_NODE_DISK_WORKERS_INBOX_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "common/base/mutex.h"
#include "node/server/io.h"

namespace tidemark::disk_workers {

// Says that an inbox has something. If the poster is `idle`, it holds no lock and has no other
// work, so its thread may be used to collect that.
using Announce = std::function<void(bool idle)>;

// Any thread may post, and one at a time may collect.
class Inbox {
 public:
  // If there is an `announce`, the first post after each Collect calls it, and wake_fd() is not
  // used. Throws std::system_error if no file descriptor is available.
  explicit Inbox(Announce announce = nullptr);
  ~Inbox();
  Inbox(const Inbox&) = delete;
  Inbox& operator=(const Inbox&) = delete;

  // For these two only the latest value is kept. The room that is left after a sync comes with it,
  // so that both take one step.
  void PostPersisted(uint64_t sequence, const std::optional<server::Room>& room = std::nullopt,
                     bool idle = false);
  void PostRoom(const server::Room& room);
  void Post(server::Input input);
  // Reports a failure, which is final. Only the first one is kept.
  void Fail(absl::Status status);

  // Returns Persisted first, then Room, then the others in the order in which they were posted.
  std::vector<server::Input> Collect();
  absl::Status status() const;
  // Whether there is something to collect, or a failure.
  bool ready() const;
  // Becomes readable when another thread has posted, until the next Collect. Posts from the
  // thread that has created the inbox do not make it readable, so that thread must check ready()
  // before it waits.
  int wake_fd() const { return wake_fd_; }

 private:
  // May release `lock`, so the caller must return next.
  void Wake(std::unique_lock<std::mutex>* lock, bool idle = false) TM_REQUIRES(mutex_);

  const Announce announce_;
  const int wake_fd_;
  const std::thread::id collector_;
  mutable Mutex mutex_;
  std::optional<server::Persisted> persisted_ TM_GUARDED_BY(mutex_);
  std::optional<server::Room> room_ TM_GUARDED_BY(mutex_);
  std::vector<server::Input> others_ TM_GUARDED_BY(mutex_);
  absl::Status status_ TM_GUARDED_BY(mutex_);
  bool awake_ TM_GUARDED_BY(mutex_) = false;  // the posts were announced
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_INBOX_H_
