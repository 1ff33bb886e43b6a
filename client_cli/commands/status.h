// The `status` and `ping` commands.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_STATUS_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_STATUS_H_

#include "client_cli/calls/cluster_control.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/node_finder.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

void RunStatus(const ShowStatus& status, const Sender& sender, const NodeFinder& finder,
               ClusterControl* cluster, Printer* out);
void RunPing(const Sender& sender, ReplyPrinter* reply_printer);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_STATUS_H_
