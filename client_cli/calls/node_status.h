// Queries the status of individual nodes.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_NODE_STATUS_H_
#define TIDEMARK_CLIENT_CLI_CALLS_NODE_STATUS_H_

#include <cstddef>

#include "client/core.h"
#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/node_implementation.h"
#include "client_cli/calls/waiting_caller.h"
#include "common/base/time.h"

namespace tidemark::cli {

client::Call MakeStatusCall(size_t endpoint, const Caller& caller, Duration timeout);

// Tells `cluster` its voters if it lacks them, and which of the wiped nodes have become members
// again.
void UpdateVoters(const NodeImplementation& node_implementation, WaitingCaller* caller,
                  ClusterControl* cluster);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_NODE_STATUS_H_
