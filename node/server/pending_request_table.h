// A table of requests that are not answered yet. Each has a number and an expiry, and may be
// scheduled for a retry before it expires.
#ifndef TIDEMARK_NODE_SERVER_PENDING_REQUEST_TABLE_H_
#define TIDEMARK_NODE_SERVER_PENDING_REQUEST_TABLE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/time.h"

namespace tidemark::server {

// The fields that every request has. Each table derives its own struct from this one.
struct TrackedRequest {
  uint64_t number = 0;
  Time expires_at;
  Time retry_at = Time::Never();
};

// `T` derives from TrackedRequest. Pointers to a T are valid until it is removed. All functions
// except ForEach take amortized O(log n). Finding the oldest request, which is the usual case,
// takes O(1).
template <typename T>
class PendingRequestTable {
 public:
  // Adds a request. REQUIRES: `number` is higher, and `expires_at` no earlier, than in previous
  // calls.
  T* Add(uint64_t number, Time expires_at, std::unique_ptr<T> request) {
    TM_ASSERT(slots_.empty() || slots_.back().number < number);
    TM_ASSERT(slots_.empty() || last_expiry_ <= expires_at);
    last_expiry_ = expires_at;
    T* const added = request.get();
    added->number = number;
    added->expires_at = expires_at;
    slots_.push_back({number, std::move(request)});
    ++size_;
    return added;
  }
  T* Add(uint64_t number, Time expires_at, T&& request) {
    return Add(number, expires_at, std::make_unique<T>(std::move(request)));
  }
  // Adds a default-constructed request, which the caller fills in.
  T* Add(uint64_t number, Time expires_at) {
    return Add(number, expires_at, std::make_unique<T>());
  }
  // Returns the request with this number, or nullptr.
  T* Find(uint64_t number) {
    Slot* const slot = FindSlot(number);
    return slot == nullptr ? nullptr : slot->request.get();
  }

  // Removes the request and returns it.
  std::unique_ptr<T> Remove(T* request) {
    ScheduleRetry(request, Time::Never());
    if (!shortened_expiries_.empty()) {
      shortened_expiries_.erase({request->expires_at, request->number});
    }
    Slot* const slot = FindSlot(request->number);
    TM_ASSERT(slot != nullptr && slot->request.get() == request);
    std::unique_ptr<T> removed = std::move(slot->request);
    --size_;
    DropEmptySlots();
    return removed;
  }

  // Moves the request's expiry to `time` if that is earlier. REQUIRES: at most one call per
  // request.
  void ShortenExpiry(T* request, Time time) {
    if (time >= request->expires_at) return;
    request->expires_at = time;
    shortened_expiries_.emplace(time, request->number);
  }

  // Schedules the next retry at `time` instead of its former time. Never() cancels it.
  void ScheduleRetry(T* request, Time time) {
    if (request->retry_at != Time::Never()) {
      scheduled_retries_.erase({request->retry_at, request->number});
    }
    request->retry_at = time;
    if (time != Time::Never()) scheduled_retries_.emplace(time, request->number);
  }

  // Returns a request that has expired, which the caller must remove; nullptr if there is none.
  T* NextExpired(Time now) {
    if (!shortened_expiries_.empty() && shortened_expiries_.begin()->first <= now) {
      return Find(shortened_expiries_.begin()->second);
    }
    if (slots_.empty() || slots_.front().request->expires_at > now) return nullptr;
    return slots_.front().request.get();
  }

  // Returns a request whose retry is due and cancels that retry; nullptr if there is none.
  T* TakeDueRetry(Time now) {
    if (scheduled_retries_.empty() || scheduled_retries_.begin()->first > now) return nullptr;
    T* const request = Find(scheduled_retries_.begin()->second);
    TM_ASSERT(request != nullptr);
    ScheduleRetry(request, Time::Never());
    return request;
  }

  // The time of the first expiry or retry.
  Time deadline() const {
    Time expiry = slots_.empty() ? Time::Never() : slots_.front().request->expires_at;
    if (!shortened_expiries_.empty()) expiry = std::min(expiry, shortened_expiries_.begin()->first);
    return scheduled_retries_.empty() ? expiry
                                      : std::min(expiry, scheduled_retries_.begin()->first);
  }

  // Visits the requests in the order of their numbers. `visit` may remove any of them.
  template <typename Visit>
  void ForEach(const Visit& visit) {
    std::vector<uint64_t> numbers;
    for (const Slot& slot : slots_) {
      if (slot.request != nullptr) numbers.push_back(slot.number);
    }
    for (const uint64_t number : numbers) {
      if (T* const request = Find(number)) visit(request);
    }
  }

  // Returns the lowest request number, or the maximum uint64_t if the table is empty.
  uint64_t first_number() const {
    return slots_.empty() ? std::numeric_limits<uint64_t>::max() : slots_.front().number;
  }
  bool empty() const { return size_ == 0; }
  size_t size() const { return size_; }

 private:
  struct Slot {
    uint64_t number;
    std::unique_ptr<T> request;  // null after its removal
  };

  // Returns null if there is no such slot.
  Slot* FindSlot(uint64_t number) {
    const bool is_first = !slots_.empty() && slots_.front().number == number;
    return is_first ? &slots_.front() : BinarySearchSlot(number);
  }

  [[gnu::noinline]] Slot* BinarySearchSlot(uint64_t number) {
    const auto slot = std::lower_bound(
        slots_.begin(), slots_.end(), number,
        [](const Slot& candidate, uint64_t target) { return candidate.number < target; });
    return slot != slots_.end() && slot->number == number ? &*slot : nullptr;
  }

  // Drops empty slots, so that the first slot is in use and at least about half of all slots are.
  void DropEmptySlots() {
    while (!slots_.empty() && slots_.front().request == nullptr) slots_.pop_front();
    constexpr size_t kSlackSlots = 16;
    if (slots_.size() <= 2 * size_ + kSlackSlots) return;
    std::erase_if(slots_, [](const Slot& slot) { return slot.request == nullptr; });
    TM_ASSERT(slots_.size() == size_);
  }

  // Sorted by number, and by expiry except for requests in `shortened_expiries_`.
  std::deque<Slot> slots_;
  size_t size_ = 0;  // the number of slots in use
  Time last_expiry_;
  std::set<std::pair<Time, uint64_t>> shortened_expiries_;  // time and number
  std::set<std::pair<Time, uint64_t>> scheduled_retries_;   // time and number
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_PENDING_REQUEST_TABLE_H_
