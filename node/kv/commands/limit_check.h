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

// Returns the limit that forbids a value of `value_bytes` bytes under `key`, or nullopt if it is
// allowed.
std::optional<protocol::TooLarge> BeyondToPut(std::string_view key, uint64_t value_bytes,
                                              const Limits& limits);

// Returns the change in the size that counts towards the data limit when the value of `key` goes
// from `before` bytes (nullopt: a new key) to `after` bytes.
int64_t GrowthOf(std::string_view key, std::optional<uint64_t> before, uint64_t after);

// Returns a size limit that `operation` exceeds regardless of the stored data, or nullopt if there
// is none. O(operations) for a txn.
std::optional<protocol::TooLarge> BeyondByItself(const protocol::Operation& operation,
                                                 const Limits& limits);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_LIMIT_CHECK_H_
