// Shows a user who has typed a bare request how to send it on stdin.
#ifndef TIDEMARK_NODE_STDIO_ENVELOPE_ADVICE_H_
#define TIDEMARK_NODE_STDIO_ENVELOPE_ADVICE_H_

#include <optional>
#include <string>
#include <string_view>

namespace tidemark::stdio {

// Returns a warning that ends with the complete message, or nullopt if `line` is not a request
// without an envelope. `node` is empty before init.
std::optional<std::string> AdviseEnvelope(std::string_view line, std::string_view node);

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_ENVELOPE_ADVICE_H_
