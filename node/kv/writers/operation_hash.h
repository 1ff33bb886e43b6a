// Hashes operations, to distinguish a retry of a write from another write under the same id.
#ifndef TIDEMARK_NODE_KV_WRITERS_OPERATION_HASH_H_
#define TIDEMARK_NODE_KV_WRITERS_OPERATION_HASH_H_

#include <cstdint>

#include "protocol/command.h"

namespace tidemark::kv {

// Equal operations have equal hashes in every process. Different operations can collide, and
// similar ones do so far more often than 64 bits suggest. The hash is replicated state, so it
// cannot be changed.
uint64_t HashOperation(const protocol::Operation& operation);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_OPERATION_HASH_H_
