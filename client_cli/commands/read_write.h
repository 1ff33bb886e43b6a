// `write` and `get`, and their relatives `cas`, `delete`, `txn`, `increment`, `take`, `read` and
// `fate`.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_READ_WRITE_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_READ_WRITE_H_

#include "client/session_state.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/read_sender.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"
#include "client_cli/session/write_sender.h"

namespace tidemark::cli {

void RunWrite(const client::WriteRequest& request, WriteSender* write_sender);
void RunRead(const client::ReadRequest& request, client::SessionState* session,
             ReadSender* read_sender, ReplyPrinter* reply_printer);
void RunFate(const Fate& fate, const Sender& sender, client::SessionState* session,
             ReplyPrinter* reply_printer);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_READ_WRITE_H_
