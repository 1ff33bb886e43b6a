// Renders the table of the command `replicas`.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_REPLICAS_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_REPLICAS_H_

#include <string>

#include "protocol/replica_tree/replica_tree.h"

namespace tidemark::cli {

// Returns the table without a final newline.
std::string RenderReplicas(const protocol::ReplicaTree& tree);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_REPLICAS_H_
