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

// Assigns each request a number that identifies it to the server. The client's msg_id is
// unsuitable, because a client may use one twice, and both requests must be answered.
class RequestTable {
 public:
  struct Request {
    std::string src;  // the `src` of the client's line; may be empty
    int64_t msg_id = 0;
    size_t bytes = 0;  // length of the request line
    bool bare = false;
    bool waits = false;  // a long poll or subscription, which may take a minute
    RequestType type = RequestType::kEcho;
    bool hides_value = false;  // see Permission::hides_value
    Time read_at = {};
    bool ended = false;  // already failed; drop the server's reply
  };

  // Adds a request and returns its number. Numbers are reused after Remove().
  size_t Add(Request request) {
    bytes_ += request.bytes;
    const size_t kind = request.waits ? kWaiting : kPrompt;
    Slots& slots = slots_[kind];
    if (slots.free.empty()) {
      slots.requests.push_back(std::move(request));
      return (slots.requests.size() - 1) * kKinds + kind;
    }
    const size_t slot = slots.free.back();
    slots.free.pop_back();
    slots.requests[slot] = std::move(request);
    return slot * kKinds + kind;
  }

  // REQUIRES: Add has returned `number`, and it was not removed since.
  Request Remove(size_t number) {
    Slots& slots = slots_[number % kKinds];
    const size_t slot = number / kKinds;
    TM_ASSERT(slot < slots.requests.size());
    Request request = std::move(slots.requests[slot]);
    slots.requests[slot].waits = false;
    ended_ -= request.ended ? 1 : 0;
    bytes_ -= request.bytes;
    slots.free.push_back(slot);
    if (slots.used() == 0) slots = Slots();  // free the memory: there may be many idle connections
    return request;
  }

  // Marks the requests that wait for changes as ended, and returns them. They keep their numbers
  // until Remove(), because the server will still reply to them.
  std::vector<Request> EndWaiting() {
    std::vector<Request> ended;
    for (Request& request : slots_[kWaiting].requests) {
      if (request.waits && !std::exchange(request.ended, true)) ended.push_back(request);
    }
    ended_ += ended.size();
    return ended;
  }

  size_t count() const { return slots_[kPrompt].used() + waiting(); }
  size_t unanswered() const { return count() - ended_; }
  size_t waiting() const { return slots_[kWaiting].used(); }
  size_t bytes() const { return bytes_; }  // total length of the request lines

 private:
  struct Slots {
    size_t used() const { return requests.size() - free.size(); }

    std::vector<Request> requests;
    std::vector<size_t> free;
  };

  // Ordinary requests (kPrompt) and long polls (kWaiting) have separate pools of slots. A pool is
  // freed only when empty, and one long poll would prevent that.
  static constexpr size_t kPrompt = 0;
  static constexpr size_t kWaiting = 1;
  static constexpr size_t kKinds = 2;

  std::array<Slots, kKinds> slots_;
  size_t ended_ = 0;
  size_t bytes_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REQUEST_TABLE_H_
