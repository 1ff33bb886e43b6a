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

// Parses canonical JSON as a 64-bit integer. Returns nullopt if it is not one.
std::optional<int64_t> ParseInteger(std::string_view json);

// Returns the error (NotAList, AddRefused or TooLarge) of the first operation of `txn` that would
// fail, or nullopt. `get_value` returns a key's value before `txn`. Copies no values, so it is
// O(operations) however much the transaction reads. Adds the change in data size to
// `*growth_bytes`. If `growth_bytes` is null, plain writes do not call `get_value`.
std::optional<protocol::CommandResult> FindTxnError(
    const protocol::Txn& txn, const Limits& limits,
    const std::function<std::optional<std::string_view>(std::string_view)>& get_value,
    int64_t* growth_bytes);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_TXN_CHECK_H_
