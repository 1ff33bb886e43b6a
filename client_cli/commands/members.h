// `members` with its subcommands, and `transfer`.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_MEMBERS_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_MEMBERS_H_

#include "client_cli/calls/cluster_control.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/node_finder.h"
#include "client_cli/session/options.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"
#include "client_cli/session/write_sender.h"

namespace tidemark::cli {

void RunShowMembers(const ShowMembers& members, const ShellOptions& options, const Sender& sender,
                    ReplyPrinter* reply_printer);
void RunChangeMember(const client::ChangeMember& change, const Sender& sender,
                     const NodeFinder& finder, ClusterControl* cluster, WriteSender* write_sender,
                     Printer* out);
// Runs a membership change, and waits until it is complete.
void RunChangeMemberAndWait(const ChangeMemberAndWait& command, const ShellOptions& options,
                            const Sender& sender, const NodeFinder& finder, ClusterControl* cluster,
                            WriteSender* write_sender, ReplyPrinter* reply_printer);
void RunAddMemberIfMissing(const AddMemberIfMissing& command, const ShellOptions& options,
                           const Sender& sender, const NodeFinder& finder, ClusterControl* cluster,
                           WriteSender* write_sender, ReplyPrinter* reply_printer);
void RunTransfer(const TransferLeadership& transfer, const Sender& sender, const NodeFinder& finder,
                 ReplyPrinter* reply_printer);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_MEMBERS_H_
