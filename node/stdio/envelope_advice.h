// Advice for a user who typed a request on stdin without the src/dest/body envelope.
#ifndef TIDEMARK_NODE_STDIO_ENVELOPE_ADVICE_H_
#define TIDEMARK_NODE_STDIO_ENVELOPE_ADVICE_H_

#include <optional>
#include <string>
#include <string_view>

namespace tidemark::stdio {

// If `line` is a request without an envelope, returns a warning that shows the corrected message,
// and otherwise nullopt. `node` is empty before init.
std::optional<std::string> MissingEnvelopeAdvice(std::string_view line, std::string_view node);

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_ENVELOPE_ADVICE_H_
