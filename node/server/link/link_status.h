// The status of the link over which a follower or a read replica receives entries, for its
// operator.
#ifndef TIDEMARK_NODE_SERVER_LINK_LINK_STATUS_H_
#define TIDEMARK_NODE_SERVER_LINK_LINK_STATUS_H_

#include <cstddef>

namespace tidemark::server {

struct LinkStatus {
  bool has_backlog = false;
  size_t throttled_read_count = 0;  // the reads that wait for their turn to be forwarded
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_LINK_LINK_STATUS_H_
