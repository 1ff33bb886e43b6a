// Frees stored write results when memory is short. The cluster stores each write's result to answer
// retries, until the client acknowledges it through `first_unanswered` in a later write. Some
// clients never do. A node then acknowledges for them, by sending an empty transaction with the
// client's id. Every Tidemark version can apply that, so it works in a cluster of mixed versions.
#ifndef TIDEMARK_NODE_KV_WRITERS_OUTCOME_EVICTION_H_
#define TIDEMARK_NODE_KV_WRITERS_OUTCOME_EVICTION_H_

#include <cstddef>
#include <vector>

#include "node/kv/writers/writer_set.h"
#include "protocol/command.h"

namespace tidemark::kv {

// Chooses `count` stored write outcomes to drop, or all that may be dropped (see
// Writer::evictable_outcomes) if there are fewer. Returns one write id for each affected client.
// Applying an empty transaction with that id drops the client's chosen outcomes.
//
// The clients with the most outcomes are chosen first, and they lose their lowest sequence numbers.
// Takes O(clients + count) time. REQUIRES: `clients` is not a copy-on-write fork.
std::vector<protocol::WriteId> ChooseEvictionWriteIds(const WriterSet& clients, size_t count);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_OUTCOME_EVICTION_H_
