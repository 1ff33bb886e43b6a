// Suggestions to the user about what to do after an error.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_

#include <string>

#include "common/json/json.h"

namespace tidemark::cli {

// Returns what the user can do about `error`, the body of an error reply; empty if the node's own
// text is enough. `remedy` is the advice that would bring back a leader (ClusterControl::Remedy);
// may be empty.
std::string Advice(const wire::Json& error, const std::string& remedy);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_
