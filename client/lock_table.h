// State shared by all locks of one client.
#ifndef TIDEMARK_CLIENT_LOCK_TABLE_H_
#define TIDEMARK_CLIENT_LOCK_TABLE_H_

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <set>
#include <string>

#include "common/base/mutex.h"

namespace tidemark::client {

// A LockTable is thread-safe.
class LockTable {
 public:
  // Makes this client's threads take turns at waiting for the lock `name`. Otherwise each release
  // would cause one write per waiting thread. Returns true once it is the caller's turn, or false
  // after `timeout`.
  bool AwaitTurn(const std::string& name, std::chrono::milliseconds timeout) {
    MutexLock lock(mutex_);
    return turn_ended_.wait_for(lock, timeout, [&]() TM_REQUIRES(mutex_) {
      return locks_with_turn_taken_.insert(name).second;
    });
  }
  void EndTurn(const std::string& name) {
    const MutexLock lock(mutex_);
    locks_with_turn_taken_.erase(name);
    turn_ended_.notify_all();
  }

  // Records that a lock key with this value may still exist without a holder, so that this client
  // may delete it later.
  void MarkAbandoned(const std::string& value) {
    const MutexLock lock(mutex_);
    abandoned_values_.push_back(value);
    if (abandoned_values_.size() > kMaxAbandonedValues) abandoned_values_.pop_front();
  }
  bool IsAbandoned(const std::string& value) {
    const MutexLock lock(mutex_);
    return std::ranges::contains(abandoned_values_, value);
  }

 private:
  static constexpr size_t kMaxAbandonedValues = 1'000;

  Mutex mutex_;
  std::condition_variable turn_ended_;
  std::set<std::string> locks_with_turn_taken_ TM_GUARDED_BY(mutex_);
  std::deque<std::string> abandoned_values_ TM_GUARDED_BY(mutex_);
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_LOCK_TABLE_H_
