// Finds commands that exceed the cluster's limits whatever the state is. The same check runs before
// a command is proposed and when it is applied.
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

// Returns how much more the data counts towards its limit if the value of `key` has `after` bytes
// instead of `before` (nullopt: the key is missing).
int64_t GrowthOf(std::string_view key, std::optional<uint64_t> before, uint64_t after);

// Returns the limit for which every replica will refuse `operation`, or nullopt if it is allowed or
// the state decides. O(operations) for a txn.
std::optional<protocol::TooLarge> BeyondByItself(const protocol::Operation& operation,
                                                 const Limits& limits);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_LIMIT_CHECK_H_
