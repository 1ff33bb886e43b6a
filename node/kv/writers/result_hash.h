// Hashes outcomes, for the hash of the state.
#ifndef TIDEMARK_NODE_KV_WRITERS_RESULT_HASH_H_
#define TIDEMARK_NODE_KV_WRITERS_RESULT_HASH_H_

#include <cstdint>
#include <optional>

#include "protocol/command.h"

namespace tidemark::kv {

// The hash of an outcome that is kept for `seq` and for the operation with `operation_hash`
// (nullopt: any operation). Such hashes may be added up.
uint64_t HashOutcome(uint64_t seq, std::optional<uint64_t> operation_hash,
                     const protocol::Outcome& outcome);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_RESULT_HASH_H_
