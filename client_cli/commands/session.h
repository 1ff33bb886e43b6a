// The `session` and `use` commands, which show or set the session token and the current node.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_SESSION_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_SESSION_H_

#include "client/session_state.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/node_finder.h"
#include "client_cli/session/options.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

void RunShowSession(const Sender& sender, const client::SessionState& session, Printer* out);
void RunSetSession(const SetSession& command, const ShellOptions& options, const Sender& sender,
                   client::SessionState* session, Printer* out);
void RunResetSession(const Sender& sender, client::SessionState* session, Printer* out);
void RunUseNode(const UseNode& use, const NodeFinder& finder, Sender* sender, Printer* out);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_SESSION_H_
