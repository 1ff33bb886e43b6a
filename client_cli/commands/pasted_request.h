// Sends a request that the user has entered as raw JSON.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_PASTED_REQUEST_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_PASTED_REQUEST_H_

#include "client/session_state.h"
#include "client_cli/calls/node_implementation.h"
#include "client_cli/calls/write_delivery.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/node_finder.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

void RunPastedRequest(const PastedRequest& request, const NodeImplementation& node_implementation,
                      const Sender& sender, const NodeFinder& finder, client::SessionState* session,
                      WriteDelivery* delivery, ReplyPrinter* reply_printer);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_PASTED_REQUEST_H_
