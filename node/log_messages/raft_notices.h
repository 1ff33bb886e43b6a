#ifndef TIDEMARK_NODE_LOG_MESSAGES_RAFT_NOTICES_H_
#define TIDEMARK_NODE_LOG_MESSAGES_RAFT_NOTICES_H_

#include "node/logging/notice.h"
#include "node/raft/events.h"

namespace tidemark::log_messages {

// Returns the log message for a Raft event that happened on `node`.
logging::Notice RaftNoticeFor(const NodeId& node, const raft::Event& event);

}  // namespace tidemark::log_messages

#endif  // TIDEMARK_NODE_LOG_MESSAGES_RAFT_NOTICES_H_
