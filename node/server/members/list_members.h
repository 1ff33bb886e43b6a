// Builds the reply that lists the cluster's members.
#ifndef TIDEMARK_NODE_SERVER_MEMBERS_LIST_MEMBERS_H_
#define TIDEMARK_NODE_SERVER_MEMBERS_LIST_MEMBERS_H_

#include "node/server/node_view.h"
#include "protocol/requests.h"

namespace tidemark::server {

// Lists the target membership together with the committed configuration. An uncommitted
// configuration is not shown, because it could still be lost, and an operator who sees that a node
// has left may switch it off.
protocol::MembersOk ListMembers(const NodeView& node);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_MEMBERS_LIST_MEMBERS_H_
