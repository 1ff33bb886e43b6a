// Client requests that wait to be passed to a server step.
//
// The node sends no heartbeats during a step. One step that answered thousands of reads of large
// values could take seconds and trigger an election. So the number of requests per step adapts to
// the duration of recent steps.
#ifndef TIDEMARK_NODE_NET_CLIENTS_REQUEST_QUEUE_H_
#define TIDEMARK_NODE_NET_CLIENTS_REQUEST_QUEUE_H_

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/time.h"
#include "node/server/io.h"
#include "node/server/sizes.h"

namespace tidemark::net {

class RequestQueue {
 public:
  bool empty() const { return next_ == requests_.size(); }

  // REQUIRES: empty().
  void Fill(std::vector<server::Input> requests) {
    TM_ASSERT(empty());
    requests_ = std::move(requests);
    next_ = 0;
  }

  // Appends the requests for the next step to `*inputs`.
  void TakeNext(std::vector<server::Input>* inputs) {
    if (inputs->empty()) inputs->reserve(std::min(limit_, requests_.size() - next_));
    size_t bytes = 0;
    for (taken_ = 0; taken_ < limit_ && bytes < kMaxBytes && !empty(); ++taken_) {
      server::Input& input = requests_[next_++];
      const auto* request = std::get_if<protocol::ClientRequest>(&input);
      if (request != nullptr) bytes += server::HeldBytes(*request);
      inputs->push_back(std::move(input));
    }
    if (empty()) Fill({});
  }

  // Adapts the batch size. Call it after each step with that step's duration.
  void StepTook(Duration time) {
    constexpr Duration kLong = Duration::Millis(10);
    if (time > kLong) {
      limit_ = std::max(limit_ / 2, kFewest);
    } else if (time * 2 < kLong && taken_ == limit_) {
      limit_ = std::min(limit_ * 2, kMax);
    }
  }

 private:
  static constexpr size_t kFewest = 16;
  static constexpr size_t kMax = 1'024;
  // No more requests are added to a step once it has this many bytes, because the step copies and
  // hashes them.
  static constexpr size_t kMaxBytes = size_t{512} << 10;

  std::vector<server::Input> requests_;
  size_t next_ = 0;  // the number of requests that were taken from `requests_`
  size_t limit_ = kFewest;
  size_t taken_ = 0;  // requests taken by the last TakeNext()
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REQUEST_QUEUE_H_
