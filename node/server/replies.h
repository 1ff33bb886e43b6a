// Turns results into replies for clients, each worded in one place.
#ifndef TIDEMARK_NODE_SERVER_REPLIES_H_
#define TIDEMARK_NODE_SERVER_REPLIES_H_

#include <string>

#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server {

// Returns the reply for a write with this outcome. REQUIRES: `outcome` is not WriterClosed, which
// does not say what happened to the write.
protocol::ReplyBody WriteReply(const protocol::Command& command, const protocol::Outcome& outcome);

// Returns whether `operation` can have this result. Results from peers must be checked.
bool CanComeOf(const protocol::Operation& operation, const protocol::Result& result);

// Returns whether a reply with this result may carry a session. It may not if the request was
// refused before the state machine looked at the state.
bool SawTheState(const protocol::Result& result);

// Returns error 20.
protocol::Error KeyMissing(const std::string& key);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_REPLIES_H_
