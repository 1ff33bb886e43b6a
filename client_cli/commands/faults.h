// Fault-injection commands for a local cluster: `kill`, `restart`, `partition`, `lag`, `hold` and
// `heal`.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_FAULTS_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_FAULTS_H_

#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/node_implementation.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/node_finder.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

void RunKill(const Kill& kill, const NodeImplementation& node_implementation,
             const NodeFinder& finder, Sender* sender, ClusterControl* cluster, Printer* out);
void RunRestart(const Restart& restart, const NodeImplementation& node_implementation,
                const NodeFinder& finder, Sender* sender, ClusterControl* cluster, Printer* out);
void RunPartition(const Partition& partition, const NodeFinder& finder, ClusterControl* cluster,
                  Printer* out);
void RunLag(const Lag& lag, const NodeFinder& finder, ClusterControl* cluster, Printer* out);
void RunHold(const Hold& hold, const NodeImplementation& node_implementation,
             const NodeFinder& finder, ClusterControl* cluster, Printer* out);
void RunHeal(ClusterControl* cluster, Printer* out);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_FAULTS_H_
