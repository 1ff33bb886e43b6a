// `backup check`. The node's program reads the file, so that the client need not know its format.
#ifndef TIDEMARK_CLIENT_CLI_BACKUP_CHECK_H_
#define TIDEMARK_CLIENT_CLI_BACKUP_CHECK_H_

#include <string>

#include "client_cli/commands/commands.h"
#include "client_cli/flags.h"
#include "client_cli/output/printer.h"

namespace tidemark::cli {

// `node` is the value of --node.
void RunBackupCheck(const CheckBackup& command, const std::string& node, Printer* out);

// Returns the exit status. REQUIRES: IsBackupCheck(flags.command).
int RunBackupCheck(const Flags& flags);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_BACKUP_CHECK_H_
