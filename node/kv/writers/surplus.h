// How the memory guard frees the outcomes of clients that never send `first_unanswered`: it sends
// that in their place, with an empty transaction under the client's id. Every release applies such
// a command in the same way, so this needs no level.
#ifndef TIDEMARK_NODE_KV_WRITERS_SURPLUS_H_
#define TIDEMARK_NODE_KV_WRITERS_SURPLUS_H_

#include <cstddef>
#include <vector>

#include "node/kv/writers/writer_set.h"
#include "protocol/command.h"

namespace tidemark::kv {

// Returns the ids under which empty transactions drop `count` outcomes, or the whole surplus if
// that is less. They drop the lowest outcomes of the clients that keep most. REQUIRES: `clients` is
// not a fork. O(clients + count).
std::vector<protocol::WriteId> IdsThatDropSurplus(const WriterSet& clients, size_t count);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_SURPLUS_H_
