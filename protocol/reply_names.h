// The words that replies have for the cases of enumerations.
#ifndef TIDEMARK_PROTOCOL_REPLY_NAMES_H_
#define TIDEMARK_PROTOCOL_REPLY_NAMES_H_

#include <string_view>

#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::wire {

// Return, for example, "token_from_future"; nothing for a value that is no case.
std::string_view Spelled(server::Reason reason);
std::string_view Spelled(server::Role role);
std::string_view Spelled(server::Explanation::Decision decision);

// Returns the code and the reason of the error that a write got for this refusal.
server::Error ErrorOf(kv::Fated::Refusal refusal);

}  // namespace tidemark::wire

#endif  // TIDEMARK_PROTOCOL_REPLY_NAMES_H_
