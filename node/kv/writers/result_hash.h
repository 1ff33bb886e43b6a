// Hashes the stored results of writes, as part of the state hash.
#ifndef TIDEMARK_NODE_KV_WRITERS_RESULT_HASH_H_
#define TIDEMARK_NODE_KV_WRITERS_RESULT_HASH_H_

#include <cstdint>
#include <optional>

#include "protocol/command.h"

namespace tidemark::kv {

// Hashes a stored write result with its sequence number and `operation_hash` (nullopt: any
// operation). Such hashes may be summed.
uint64_t HashOutcome(uint64_t seq, std::optional<uint64_t> operation_hash,
                     const protocol::Outcome& outcome);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_RESULT_HASH_H_
