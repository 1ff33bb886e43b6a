// `export` and `import`: move keys to and from files. The formats are in client_cli/export.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_EXPORT_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_EXPORT_H_

#include "client/session_state.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/options.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

void RunExport(const Export& command, const ShellOptions& options, const Sender& sender,
               client::SessionState* session, ReplyPrinter* reply_printer);
void RunImport(const Import& command, const ShellOptions& options, const Sender& sender,
               client::SessionState* session, ReplyPrinter* reply_printer);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_EXPORT_H_
