// Tells operators and clients who the members of the cluster are.
#ifndef TIDEMARK_NODE_SERVER_MEMBERS_LIST_MEMBERS_H_
#define TIDEMARK_NODE_SERVER_MEMBERS_LIST_MEMBERS_H_

#include "node/server/node_view.h"
#include "protocol/requests.h"

namespace tidemark::server {

// Combines what was asked for with the committed configuration: another leader may not have a later
// one. Who is told that a node has left may switch it off.
protocol::MembersOk ListMembers(const NodeView& node);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_MEMBERS_LIST_MEMBERS_H_
