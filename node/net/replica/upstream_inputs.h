// What has arrived from the upstreams, and waits for a step. A feed may bring 16 MiB at once, which
// would take a step most of a second. So a step gets only a few pages, and the replies on other
// connections overtake the rest. The feed's window bounds what waits here.
#ifndef TIDEMARK_NODE_NET_REPLICA_UPSTREAM_INPUTS_H_
#define TIDEMARK_NODE_NET_REPLICA_UPSTREAM_INPUTS_H_

#include <utility>
#include <vector>

#include "node/replica/io.h"

namespace tidemark::net {

class UpstreamInputs {
 public:
  void Add(replica::Input&& input) { waiting_.push_back(std::move(input)); }
  // Appends the inputs for the next step. The inputs of one connection keep their order.
  void TakeNext(std::vector<replica::Input>* inputs);
  bool empty() const { return waiting_.empty(); }

 private:
  std::vector<replica::Input> waiting_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_REPLICA_UPSTREAM_INPUTS_H_
