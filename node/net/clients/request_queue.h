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
  bool empty() const { return next_index_ == requests_.size(); }

  // REQUIRES: empty().
  void Fill(std::vector<server::Input> requests) {
    TM_ASSERT(empty());
    requests_ = std::move(requests);
    next_index_ = 0;
  }

  // Appends the requests for the next step to `*inputs`.
  void TakeBatch(std::vector<server::Input>* inputs) {
    if (inputs->empty()) inputs->reserve(std::min(batch_size_, requests_.size() - next_index_));
    size_t bytes = 0;
    for (last_batch_size_ = 0; last_batch_size_ < batch_size_ && bytes < kMaxBatchBytes && !empty();
         ++last_batch_size_) {
      server::Input& input = requests_[next_index_++];
      const auto* request = std::get_if<protocol::ClientRequest>(&input);
      if (request != nullptr) bytes += server::MemoryBytes(*request);
      inputs->push_back(std::move(input));
    }
    if (empty()) Fill({});
  }

  // Call this after each step with that step's duration.
  void AdaptBatchSize(Duration step_duration) {
    constexpr Duration kSlowStep = Duration::Millis(10);
    if (step_duration > kSlowStep) {
      batch_size_ = std::max(batch_size_ / 2, kMinBatchSize);
    } else if (step_duration * 2 < kSlowStep && last_batch_size_ == batch_size_) {
      batch_size_ = std::min(batch_size_ * 2, kMaxBatchSize);
    }
  }

 private:
  static constexpr size_t kMinBatchSize = 16;
  static constexpr size_t kMaxBatchSize = 1'024;
  // No more requests are added to a step once it has this many bytes, because the step copies and
  // hashes them.
  static constexpr size_t kMaxBatchBytes = size_t{512} << 10;

  std::vector<server::Input> requests_;
  size_t next_index_ = 0;  // the number of requests that were taken from `requests_`
  size_t batch_size_ = kMinBatchSize;
  size_t last_batch_size_ = 0;  // requests taken by the last TakeBatch()
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REQUEST_QUEUE_H_
