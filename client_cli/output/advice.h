// Suggestions to the user about what to do after an error.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_

#include <cstdint>
#include <string>

#include "client_cli/output/request_context.h"
#include "protocol/requests.h"

namespace tidemark::cli {

// Returns the text of `error` with advice: the client's own if it has any, otherwise the node's.
std::string ErrorTextWithAdvice(const protocol::Error& error, const RequestContext& context);

// Returns the `fate` command that asks for a write's outcome. It includes the tag, so that it also
// works in another client.
std::string FormatFateCommand(uint64_t writer, uint64_t seq, uint64_t tag);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_
