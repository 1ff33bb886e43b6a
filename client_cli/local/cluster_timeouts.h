// Scales timeouts to the message delay, so that no node times out before a reply can arrive.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_CLUSTER_TIMEOUTS_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_CLUSTER_TIMEOUTS_H_

#include <string>
#include <vector>

#include "common/base/time.h"

namespace tidemark::cli {

struct ClusterTimeouts {
  Duration node_request_timeout;
  Duration client_timeout;              // a little longer than the nodes'
  std::vector<std::string> node_flags;  // empty if the nodes' defaults are enough
};

// Returns the timeouts for a message delay of `delay` between nodes. The election timeout allows
// for several elections of two message rounds each. The request timeout allows for a bootstrap, an
// election and a write.
ClusterTimeouts TimeoutsForDelay(Duration delay);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_CLUSTER_TIMEOUTS_H_
