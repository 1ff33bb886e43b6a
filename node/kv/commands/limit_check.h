// Finds commands that exceed the cluster's size limits regardless of the stored data. The same
// check runs before a command is proposed and when it is applied.
#ifndef TIDEMARK_NODE_KV_COMMANDS_LIMIT_CHECK_H_
#define TIDEMARK_NODE_KV_COMMANDS_LIMIT_CHECK_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/command.h"
#include "protocol/limits.h"

namespace tidemark::kv {

// Returns the limit that forbids a value of `value_bytes` under `key`, or nullopt if it is allowed.
std::optional<protocol::TooLarge> CheckPutLimits(std::string_view key, uint64_t value_bytes,
                                                 const Limits& limits);

// Returns the change in the size that counts towards the data limit when the value of `key` goes
// from `old_bytes` (nullopt: a new key) to `new_bytes`.
int64_t DataGrowthBytes(std::string_view key, std::optional<uint64_t> old_bytes,
                        uint64_t new_bytes);

// Returns a size limit that `operation` exceeds regardless of the stored data, or nullopt if there
// is none. O(operations) for a txn.
std::optional<protocol::TooLarge> CheckOperationLimits(const protocol::Operation& operation,
                                                       const Limits& limits);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_LIMIT_CHECK_H_
