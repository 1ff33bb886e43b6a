// Turns a node's events into log messages for the operator: what happened and what to do about it.
// The Raft and server layers report only the facts.
#ifndef TIDEMARK_NODE_LOG_MESSAGES_SERVER_NOTICES_H_
#define TIDEMARK_NODE_LOG_MESSAGES_SERVER_NOTICES_H_

#include <string_view>

#include "node/logging/notice.h"
#include "node/raft/types.h"
#include "node/server/events.h"

namespace tidemark::log_messages {

// Returns the one-line log message for an event that happened on `node`.
logging::Notice NoticeFor(const NodeId& node, const server::Event& event);

// Returns a key that is equal for all events of the same type, so that the log can count
// repetitions.
std::string_view RateLimitKindOf(const server::Event& event);

}  // namespace tidemark::log_messages

#endif  // TIDEMARK_NODE_LOG_MESSAGES_SERVER_NOTICES_H_
