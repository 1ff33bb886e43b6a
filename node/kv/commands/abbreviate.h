// Shortens keys and values for error messages.
#ifndef TIDEMARK_NODE_KV_COMMANDS_ABBREVIATE_H_
#define TIDEMARK_NODE_KV_COMMANDS_ABBREVIATE_H_

#include <string>
#include <string_view>

#include "common/base/utf8.h"

namespace tidemark::kv {

// Returns `text`, or its beginning and "…" if it has more than 64 bytes.
inline std::string Abbreviate(std::string_view text) { return Truncated(text, 64, "…"); }

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_ABBREVIATE_H_
