// What the memory guard learns from a node's core, and what it tells that core alone.
#ifndef TIDEMARK_NODE_NET_GUARDED_SERVER_H_
#define TIDEMARK_NODE_NET_GUARDED_SERVER_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "node/net/memory_guard.h"
#include "node/server/server.h"

namespace tidemark::net {

// Leaves `all_load_in_place` to the caller. Returns nullopt while the node has dropped its keys,
// because the memory that looks free then belongs to the snapshot that is loading.
std::optional<MemoryGuard::Usage> UsageOf(const server::Server& server,
                                          uint64_t least_history_bytes);

// Adds the inputs that turn backpressure on or off and, if `history_grows`, resize the history.
void AddGuardInputs(const MemoryGuard& guard, const MemoryGuard::Usage& usage,
                    const server::Server& server, bool history_grows,
                    std::vector<server::Input>* inputs);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_GUARDED_SERVER_H_
