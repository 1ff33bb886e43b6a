#ifndef TIDEMARK_NODE_LOG_MESSAGES_RAFT_NOTICES_H_
#define TIDEMARK_NODE_LOG_MESSAGES_RAFT_NOTICES_H_

#include "node/logging/notice.h"
#include "node/raft/events.h"

namespace tidemark::events {

// Like WordsFor, for an event of consensus.
log::Notice RaftWordsFor(const raft::NodeId& node, const raft::Event& event);

}  // namespace tidemark::events

#endif  // TIDEMARK_NODE_LOG_MESSAGES_RAFT_NOTICES_H_
