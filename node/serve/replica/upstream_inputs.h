// Queues inputs from the replica's upstream servers until a step handles them. A change feed may
// deliver 16 MiB at once, which would block one step for most of a second. So each step gets only a
// few pages of the feed, and replies on other connections overtake the remaining pages. The feed's
// flow control window bounds the size of this queue.
#ifndef TIDEMARK_NODE_SERVE_REPLICA_UPSTREAM_INPUTS_H_
#define TIDEMARK_NODE_SERVE_REPLICA_UPSTREAM_INPUTS_H_

#include <utility>
#include <vector>

#include "node/replica/io.h"

namespace tidemark::net {

class UpstreamInputs {
 public:
  void Add(replica::Input&& input) { queue_.push_back(std::move(input)); }
  // Appends the inputs for the next step. The inputs of one connection keep their order.
  void TakeBatch(std::vector<replica::Input>* inputs);
  bool empty() const { return queue_.empty(); }

 private:
  std::vector<replica::Input> queue_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_REPLICA_UPSTREAM_INPUTS_H_
