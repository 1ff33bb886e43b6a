// The limit on forwarded reads in releases up to 0.7. Recordings of those releases are rerun with
// this code, so no change in this folder may alter a step's output. A node that serves on stdin
// also uses this code, but its options turn the limits off.
#ifndef TIDEMARK_NODE_SERVER_READS_RELEASED_RELEASED_LIMIT_H_
#define TIDEMARK_NODE_SERVER_READS_RELEASED_RELEASED_LIMIT_H_

#include <memory>

#include "node/server/reads/forward_limit.h"

namespace tidemark::server {

std::unique_ptr<ForwardLimit> NewReleasedLimit(const NodeView* node);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_RELEASED_RELEASED_LIMIT_H_
