// Decides whether a read replica can answer a request from its copy.
#ifndef TIDEMARK_NODE_REPLICA_COVERAGE_H_
#define TIDEMARK_NODE_REPLICA_COVERAGE_H_

#include <optional>
#include <string_view>

#include "node/server/store_view.h"
#include "protocol/requests.h"

namespace tidemark::replica {

// What a read, a ryw_read, a scan and a request for changes have in common. It refers to the
// request.
struct Demand {
  const protocol::ReadBounds* bounds = nullptr;
  Index last_write_index;
  bool prefer_follower = true;
  std::optional<Duration> max_wait;  // for the copy to catch up
  bool explain = false;
  const protocol::Watch* watch = nullptr;
  const protocol::Selection* scan = nullptr;
};

// Returns nullopt unless `request` is such a read, and all that it selects has `prefix`.
std::optional<Demand> DemandWithin(std::string_view prefix, const protocol::RequestBody& request);

// Returns the highest index that the request's client has seen, whatever its history.
Index NeedOf(const protocol::ClientRequest& request);

// Returns the index that the copy must have for the request. Returns nullopt if it can tell that it
// does not have the request's history: only the cluster refuses a session. REQUIRES: there is a
// copy.
std::optional<Index> NeedIn(const server::StoreView& store, const protocol::ClientRequest& request,
                            const Demand& demand);

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_COVERAGE_H_
