// How the memory guard frees the outcomes of clients that never send `first_unanswered`: the guard
// sends `first_unanswered` on their behalf, with an empty transaction under the client's id. Every
// release applies such a command in the same way, so this needs no level.
#ifndef TIDEMARK_NODE_KV_WRITERS_SURPLUS_H_
#define TIDEMARK_NODE_KV_WRITERS_SURPLUS_H_

#include <cstddef>
#include <vector>

#include "node/kv/writers/writer_set.h"
#include "protocol/command.h"

namespace tidemark::kv {

// Returns the ids under which empty transactions drop `count` outcomes, or the whole surplus if
// that is less. The transactions drop the lowest outcomes of the clients that keep most. REQUIRES:
// `clients` is not a fork. O(clients + count).
std::vector<protocol::WriteId> IdsThatDropSurplus(const WriterSet& clients, size_t count);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_SURPLUS_H_
