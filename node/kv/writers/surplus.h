// To answer retries, the cluster stores each write's outcome until the client confirms the answer
// by sending `first_unanswered`. If a client never confirms and memory runs short, the memory guard
// sends `first_unanswered` in an empty transaction under that client's id. All Tidemark versions
// apply such a transaction in the same way, so no new feature level is needed.
#ifndef TIDEMARK_NODE_KV_WRITERS_SURPLUS_H_
#define TIDEMARK_NODE_KV_WRITERS_SURPLUS_H_

#include <cstddef>
#include <vector>

#include "node/kv/writers/writer_set.h"
#include "protocol/command.h"

namespace tidemark::kv {

// Returns write ids for empty transactions that together drop `count` stored outcomes, or all
// surplus outcomes (see Writer::surplus) if there are fewer. The clients with the most outcomes
// lose theirs first, starting at the lowest seq. REQUIRES: `clients` is not a fork. O(clients +
// count).
std::vector<protocol::WriteId> IdsThatDropSurplus(const WriterSet& clients, size_t count);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_SURPLUS_H_
