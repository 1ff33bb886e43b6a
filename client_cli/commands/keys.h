// The commands for many keys: `keys`, `scan`, `count`, `mget` and `delete-prefix`.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_KEYS_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_KEYS_H_

#include "client/session_state.h"
#include "client_cli/parse/commands.h"
#include "client_cli/shell/options.h"
#include "client_cli/shell/reply_printer.h"
#include "client_cli/shell/sender.h"

namespace tidemark::cli {

void RunList(const ListKeys& list, const ShellOptions& options, const Sender& sender,
             client::SessionState* session, ReplyPrinter* replies);
void RunCount(const CountKeys& command, const Sender& sender, client::SessionState* session,
              ReplyPrinter* replies);
void RunBatchRead(const client::BatchRead& request, const Sender& sender,
                  client::SessionState* session, ReplyPrinter* replies);
void RunDeletePrefix(const DeleteKeys& command, const Sender& sender, client::SessionState* session,
                     ReplyPrinter* replies);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_KEYS_H_
