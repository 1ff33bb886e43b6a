// Suggestions to the user about what to do after an error.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_

#include <cstdint>
#include <string>

#include "protocol/requests.h"

namespace tidemark::cli {

// Returns what the user can do about `error`; empty if the node's own text is enough.
// `recovery_hint` is the advice that would bring back a leader (ClusterControl::RecoveryHint); may
// be empty.
std::string Advice(const protocol::Error& error, const std::string& recovery_hint);

// Returns the command that asks for the outcome of a write. It has the tag, because this client may
// end now, and another one does not know it.
std::string FateCommand(uint64_t writer, uint64_t seq, uint64_t tag);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_ADVICE_H_
