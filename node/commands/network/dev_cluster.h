// `node serve --dev`: a whole cluster on loopback that needs no other flag.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_DEV_CLUSTER_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_DEV_CLUSTER_H_

#include <functional>

#include "node/commands/network/serve_flags.h"
#include "node/flags/settings.h"

namespace tidemark::net {

// Runs the cluster, calling `run_node` in each node's process with that node's flags. Returns the
// exit status.
int RunDevCluster(ServeFlags flags, const flags::Settings& settings,
                  const std::function<int(const ServeFlags&)>& run_node);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_DEV_CLUSTER_H_
