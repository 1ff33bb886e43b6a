// `members` with its subcommands, and `transfer`.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_MEMBERS_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_MEMBERS_H_

#include "client_cli/cluster_control.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "client_cli/shell/node_finder.h"
#include "client_cli/shell/options.h"
#include "client_cli/shell/reply_printer.h"
#include "client_cli/shell/sender.h"
#include "client_cli/shell/write_sender.h"

namespace tidemark::cli {

void RunShowMembers(const ShowMembers& members, const ShellOptions& options, const Sender& sender,
                    ReplyPrinter* replies);
void RunChangeMember(const client::ChangeMember& change, const Sender& sender,
                     const NodeFinder& finder, ClusterControl* cluster, WriteSender* writes,
                     Printer* out);
// Runs a membership change, and waits until it is complete.
void RunCompleteChange(const CompleteChange& command, const ShellOptions& options,
                       const Sender& sender, const NodeFinder& finder, ClusterControl* cluster,
                       WriteSender* writes, ReplyPrinter* replies);
void RunAddIfMissing(const AddIfMissing& command, const ShellOptions& options, const Sender& sender,
                     const NodeFinder& finder, ClusterControl* cluster, WriteSender* writes,
                     ReplyPrinter* replies);
void RunTransfer(const Transfer& transfer, const Sender& sender, const NodeFinder& finder,
                 ReplyPrinter* replies);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_MEMBERS_H_
