// Describes the events of a node for its operator: what happened, to what, and what can be done
// about it. Consensus and server report only facts.
#ifndef TIDEMARK_NODE_LOG_MESSAGES_SERVER_NOTICES_H_
#define TIDEMARK_NODE_LOG_MESSAGES_SERVER_NOTICES_H_

#include <string_view>

#include "node/logging/notice.h"
#include "node/raft/types.h"
#include "node/server/events.h"

namespace tidemark::log_messages {

// Returns one line. `node` is the node to which the event happened.
logging::Notice NoticeFor(const NodeId& node, const server::Event& event);

// Returns the same text for all events of one struct, by which a log can count repetitions.
std::string_view KindOf(const server::Event& event);

}  // namespace tidemark::log_messages

#endif  // TIDEMARK_NODE_LOG_MESSAGES_SERVER_NOTICES_H_
