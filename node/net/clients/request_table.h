// The unanswered requests of a connection.
#ifndef TIDEMARK_NODE_NET_CLIENTS_REQUEST_TABLE_H_
#define TIDEMARK_NODE_NET_CLIENTS_REQUEST_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/time.h"
#include "node/net/clients/request_counts.h"

namespace tidemark::net {

// Gives each request a number, by which the node knows it. Clients' own numbers would not do: a
// client may use a msg_id twice, and both requests must be answered.
class RequestTable {
 public:
  struct Request {
    std::string src;  // as the client's line names it; may be empty
    int64_t msg_id = 0;
    size_t bytes = 0;  // of the line
    bool bare = false;
    bool waits = false;  // for a change, which may take a minute
    RequestType type = RequestType::kEcho;
    bool hides_value = false;  // see Permission
    Time read_at = {};
    bool ended = false;  // the client has got an error, and the node's reply is to be dropped
  };

  // Returns the request's number. It may be used again after Remove.
  size_t Add(Request request) {
    bytes_ += request.bytes;
    ++count_;
    waiting_ += request.waits ? 1 : 0;
    if (free_numbers_.empty()) {
      requests_.push_back(std::move(request));
      return requests_.size() - 1;
    }
    const size_t number = free_numbers_.back();
    free_numbers_.pop_back();
    requests_[number] = std::move(request);
    return number;
  }

  // REQUIRES: Add has returned `number`, and it was not removed since.
  Request Remove(size_t number) {
    TM_ASSERT(number < requests_.size() && count_ > 0);
    Request request = std::move(requests_[number]);
    requests_[number].waits = false;
    ended_ -= request.ended ? 1 : 0;
    bytes_ -= request.bytes;
    --count_;
    waiting_ -= request.waits ? 1 : 0;
    free_numbers_.push_back(number);
    if (count_ == 0) FreeMemory();
    return request;
  }

  // Ends the requests that wait for changes, and returns them. They keep their numbers until
  // Remove, because the node still has them.
  std::vector<Request> EndWaiting() {
    std::vector<Request> ended;
    for (Request& request : requests_) {
      if (request.waits && !std::exchange(request.ended, true)) ended.push_back(request);
    }
    ended_ += ended.size();
    return ended;
  }

  size_t count() const { return count_; }
  size_t unanswered() const { return count_ - ended_; }
  size_t waiting() const { return waiting_; }
  size_t bytes() const { return bytes_; }  // of all lines

 private:
  // There may be many idle connections.
  void FreeMemory() {
    std::vector<Request>().swap(requests_);
    std::vector<size_t>().swap(free_numbers_);
  }

  std::vector<Request> requests_;  // by number
  std::vector<size_t> free_numbers_;
  size_t count_ = 0;
  size_t waiting_ = 0;
  size_t ended_ = 0;
  size_t bytes_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REQUEST_TABLE_H_
