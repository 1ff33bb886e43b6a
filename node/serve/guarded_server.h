// Connects the MemoryGuard to a server: reads the server's memory usage, and builds the guard's
// inputs that affect only this node.
#ifndef TIDEMARK_NODE_SERVE_GUARDED_SERVER_H_
#define TIDEMARK_NODE_SERVE_GUARDED_SERVER_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "node/memory/memory_guard.h"
#include "node/server/server.h"

namespace tidemark::net {

// Returns the server's memory usage; the caller sets `all_load_in_place`. Returns nullopt if the
// node has dropped its keys to load a snapshot, because the memory that looks free is needed for
// that load.
std::optional<MemoryGuard::Usage> MemoryUsageOf(const server::Server& server,
                                                uint64_t min_history_bytes);

// Adds the server inputs that turn backpressure on or off and, if `history_may_grow`, resize the
// history of recent changes that is kept for watchers.
void AddGuardInputs(const MemoryGuard& guard, const MemoryGuard::Usage& usage,
                    const server::Server& server, bool history_may_grow,
                    std::vector<server::Input>* inputs);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_GUARDED_SERVER_H_
