// Turns the results of commands into replies for clients, so that each text is defined once.
#ifndef TIDEMARK_NODE_SERVER_REPLIES_H_
#define TIDEMARK_NODE_SERVER_REPLIES_H_

#include <string>

#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server {

// Returns the reply for a write with this outcome. REQUIRES: the result passes IsPossibleResult,
// and is not WriterClosed, which does not say what happened to the write.
protocol::ReplyBody MakeWriteReply(const protocol::Command& command,
                                   const protocol::Outcome& outcome);

// Returns whether `operation` can have this result. Results from peers must be checked.
bool IsPossibleResult(const protocol::Operation& operation, const protocol::CommandResult& result);

// Returns whether a reply with this result may carry a session token. It may not if the write's
// session or id was refused, or if its outcome is no longer fully stored.
bool MayCarrySessionToken(const protocol::CommandResult& result);

// Returns the error for a key that does not exist (code 20).
protocol::Error KeyMissingError(const std::string& key);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REPLIES_H_
