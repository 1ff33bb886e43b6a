// Limits forwarded reads in the way that releases up to 0.7 did. Recordings made by those releases
// are replayed with this code, so no change in this folder may alter the server's output. A node
// that serves requests on stdin also uses this code, but by default with the limits turned off.
#ifndef TIDEMARK_NODE_SERVER_LINK_RELEASED_RELEASED_LIMIT_H_
#define TIDEMARK_NODE_SERVER_LINK_RELEASED_RELEASED_LIMIT_H_

#include <memory>

#include "node/server/link/forward_limit.h"

namespace tidemark::server {

std::unique_ptr<ForwardLimit> NewReleasedLimit(const NodeView* node);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_RELEASED_RELEASED_LIMIT_H_
