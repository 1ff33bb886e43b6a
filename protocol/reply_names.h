// The names that enum values have in replies.
#ifndef TIDEMARK_PROTOCOL_REPLY_NAMES_H_
#define TIDEMARK_PROTOCOL_REPLY_NAMES_H_

#include <string_view>

#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::protocol {

// These return the value's name, such as "token_from_future", or "" if the value is out of range.
std::string_view EnumName(Reason reason);
std::string_view EnumName(Role role);
std::string_view EnumName(Explanation::Decision decision);

// Returns the code and the reason of the error that a write got for this refusal.
Error ErrorForRefusal(WriteFate::Refusal refusal);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REPLY_NAMES_H_
