// Checks whether a transaction can be executed, without executing any of it, so that nothing ever
// has to be undone.
#ifndef TIDEMARK_NODE_KV_COMMANDS_TXN_CHECK_H_
#define TIDEMARK_NODE_KV_COMMANDS_TXN_CHECK_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "protocol/command.h"
#include "protocol/limits.h"

namespace tidemark::kv {

// Returns the number in a canonical JSON text, or nullopt if it is no integer of 64 bits.
std::optional<int64_t> IntegerIn(std::string_view text);

// Returns the refusal (NotAList, AddRefused or TooLarge) for the first operation of `txn` that is
// impossible, or nullopt if all are possible. `get` returns the value that a key has before `txn`.
// This looks at sizes and integers only and copies no values, so it takes O(operations) however
// much the transaction reads. Adds the GrowthOf its writes to `*growth`. If that is null, a
// plain write needs no call of `get`.
std::optional<protocol::Result> WhyImpossible(
    const protocol::Txn& txn, const Limits& limits,
    const std::function<std::optional<std::string_view>(std::string_view)>& get, int64_t* growth);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_TXN_CHECK_H_
