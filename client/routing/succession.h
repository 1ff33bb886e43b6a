// Asks a node whether its cluster was restored or forced from another one. A node does not name its
// cluster's parents, but it validates their tokens, and refuses those of any other cluster.
#ifndef TIDEMARK_CLIENT_ROUTING_SUCCESSION_H_
#define TIDEMARK_CLIENT_ROUTING_SUCCESSION_H_

#include <string>

#include "protocol/ids.h"
#include "protocol/requests.h"

namespace tidemark::client {

// Returns the JSON fields of the request.
std::string MakeSuccessorQuery(ClusterId parent);
bool IndicatesSuccessor(const protocol::Reply& reply);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTING_SUCCESSION_H_
