// The `backup` command: takes, rotates or checks backups. Its helpers are in client_cli/backup.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_BACKUP_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_BACKUP_H_

#include "client/session_state.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/options.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

void RunTakeBackup(const TakeBackup& command, const ShellOptions& options, const Sender& sender,
                   client::SessionState* session, ReplyPrinter* reply_printer);
void RunRotateBackups(const RotateBackups& command, const ShellOptions& options,
                      const Sender& sender, client::SessionState* session,
                      ReplyPrinter* reply_printer);
void RunCheckBackup(const CheckBackup& command, const ShellOptions& options, Printer* out);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_BACKUP_H_
