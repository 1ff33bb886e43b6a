// The `health` and `replicas` commands. They query all members, even those not given as endpoints.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_HEALTH_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_HEALTH_H_

#include "client/describe.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/node_finder.h"

namespace tidemark::cli {

void RunHealth(const NodeFinder& finder, const client::EndpointNames& endpoint_names, Printer* out);
void RunReplicas(const NodeFinder& finder, const client::EndpointNames& endpoint_names,
                 Printer* out);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_HEALTH_H_
