// The unanswered requests of a connection.
#ifndef TIDEMARK_NODE_NET_CLIENTS_REQUEST_TABLE_H_
#define TIDEMARK_NODE_NET_CLIENTS_REQUEST_TABLE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/time.h"
#include "node/net/clients/request_counts.h"

namespace tidemark::net {

// Assigns each request an id that identifies it to the server. The client's msg_id is unsuitable,
// because a client may use one twice, and both requests must be answered.
class RequestTable {
 public:
  struct Request {
    std::string src;  // the `src` of the client's line; may be empty
    int64_t msg_id = 0;
    size_t bytes = 0;  // length of the request line
    bool is_bare = false;
    bool is_long_poll = false;  // a long poll or subscription, which may take a minute
    RequestType type = RequestType::kEcho;
    bool should_hide_value = false;  // see Permission::should_hide_value
    Time read_at = {};
    bool has_failed = false;  // already failed; drop the server's reply
  };

  // Adds a request and returns its id. Ids are reused after Remove().
  size_t Add(Request request) {
    bytes_ += request.bytes;
    const size_t pool_index = request.is_long_poll ? kLongPollPool : kOrdinaryPool;
    SlotPool& pool = pools_[pool_index];
    if (pool.free_slots.empty()) {
      pool.requests.push_back(std::move(request));
      return (pool.requests.size() - 1) * kNumPools + pool_index;
    }
    const size_t slot = pool.free_slots.back();
    pool.free_slots.pop_back();
    pool.requests[slot] = std::move(request);
    return slot * kNumPools + pool_index;
  }

  // REQUIRES: Add has returned `request_id`, and it was not removed since.
  Request Remove(size_t request_id) {
    SlotPool& pool = pools_[request_id % kNumPools];
    const size_t slot = request_id / kNumPools;
    TM_ASSERT(slot < pool.requests.size());
    Request request = std::move(pool.requests[slot]);
    pool.requests[slot].is_long_poll = false;
    failed_count_ -= request.has_failed ? 1 : 0;
    bytes_ -= request.bytes;
    pool.free_slots.push_back(slot);
    if (pool.used_count() == 0) {
      pool = SlotPool();  // free the memory: there may be many idle connections
    }
    return request;
  }

  // Marks the long polls as ended, and returns them. They keep their ids until Remove(), because
  // the server will still reply to them.
  std::vector<Request> MarkLongPollsFailed() {
    std::vector<Request> failed_polls;
    for (Request& request : pools_[kLongPollPool].requests) {
      if (request.is_long_poll && !std::exchange(request.has_failed, true)) {
        failed_polls.push_back(request);
      }
    }
    failed_count_ += failed_polls.size();
    return failed_polls;
  }

  size_t count() const { return pools_[kOrdinaryPool].used_count() + long_poll_count(); }
  size_t unanswered_count() const { return count() - failed_count_; }
  size_t long_poll_count() const { return pools_[kLongPollPool].used_count(); }
  size_t bytes() const { return bytes_; }  // total length of the request lines

 private:
  struct SlotPool {
    size_t used_count() const { return requests.size() - free_slots.size(); }

    std::vector<Request> requests;
    std::vector<size_t> free_slots;
  };

  // Ordinary requests and long polls have separate pools of slots.
  // A pool is freed only when empty, and one long poll would prevent that.
  static constexpr size_t kOrdinaryPool = 0;
  static constexpr size_t kLongPollPool = 1;
  static constexpr size_t kNumPools = 2;

  std::array<SlotPool, kNumPools> pools_;
  size_t failed_count_ = 0;
  size_t bytes_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REQUEST_TABLE_H_
