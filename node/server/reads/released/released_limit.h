// How releases up to 0.7 limit forwarded reads. Their recordings are rerun by this arithmetic, so
// nothing in this folder may change what a step puts out. On stdin it limits nothing.
#ifndef TIDEMARK_NODE_SERVER_READS_RELEASED_RELEASED_LIMIT_H_
#define TIDEMARK_NODE_SERVER_READS_RELEASED_RELEASED_LIMIT_H_

#include <memory>

#include "node/server/reads/forward_limit.h"

namespace tidemark::server {

std::unique_ptr<ForwardLimit> NewReleasedLimit(const NodeView* node);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_RELEASED_RELEASED_LIMIT_H_
