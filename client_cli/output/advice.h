// Suggestions to the user about what to do after an error.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_

#include <cstdint>
#include <string>

#include "client_cli/output/asked.h"
#include "protocol/requests.h"

namespace tidemark::cli {

// Returns the text of `error` with one piece of advice: the client's if it knows a command that
// helps here, and otherwise the node's.
std::string WithAdvice(const protocol::Error& error, const Asked& asked);

// Returns the command that asks for the outcome of a write. It has the tag, because this client may
// end now, and another one does not know it.
std::string FateCommand(uint64_t writer, uint64_t seq, uint64_t tag);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_
