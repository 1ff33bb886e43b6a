// Shortens keys and values for error messages.
#ifndef TIDEMARK_NODE_KV_COMMANDS_QUOTE_H_
#define TIDEMARK_NODE_KV_COMMANDS_QUOTE_H_

#include <string>
#include <string_view>

namespace tidemark::kv {

// Returns `text`, or its beginning and "…" if it has more than 64 bytes.
std::string Quote(std::string_view text);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_QUOTE_H_
