// Decides whether a read replica can answer a request from its copy.
#ifndef TIDEMARK_NODE_REPLICA_COVERAGE_H_
#define TIDEMARK_NODE_REPLICA_COVERAGE_H_

#include <optional>
#include <string_view>

#include "node/server/reads/demand.h"

namespace tidemark::replica {

// Whether all keys that `query` selects have `prefix`.
bool IsWithin(std::string_view prefix, const server::Query& query);

// Returns the index that the copy must have for the request. Returns nullopt if it can tell that it
// does not have the request's history: only the cluster refuses a session. REQUIRES: there is a
// copy.
std::optional<Index> NeedIn(const server::StoreView& store, const protocol::ClientRequest& request,
                            const server::Read& read);

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_COVERAGE_H_
