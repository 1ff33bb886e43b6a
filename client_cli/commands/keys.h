// The commands for many keys: `keys`, `scan`, `count`, `mget` and `delete-prefix`.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_KEYS_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_KEYS_H_

#include "client/session_state.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/options.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

void RunListKeys(const ListKeys& command, const ShellOptions& options, const Sender& sender,
                 client::SessionState* session, ReplyPrinter* reply_printer);
void RunCountKeys(const CountKeys& command, const Sender& sender, client::SessionState* session,
                  ReplyPrinter* reply_printer);
void RunBatchRead(const client::BatchRead& request, const Sender& sender,
                  client::SessionState* session, ReplyPrinter* reply_printer);
void RunDeletePrefix(const DeleteByPrefix& command, const Sender& sender,
                     client::SessionState* session, ReplyPrinter* reply_printer);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_KEYS_H_
