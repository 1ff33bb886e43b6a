// `backup check`. The node's program reads the file, so that the client need not know its format.
#ifndef TIDEMARK_CLIENT_CLI_BACKUP_CHECK_H_
#define TIDEMARK_CLIENT_CLI_BACKUP_CHECK_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client_cli/flags.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "protocol/session.h"

namespace tidemark::cli {

// The names of the backups in a directory, by how they relate to one backup.
struct OtherBackups {
  protocol::Session compared_with;   // what that backup covers
  std::vector<std::string> covered;  // its history contains theirs; the oldest comes first
  std::vector<std::string> foreign;
  std::vector<std::string> damaged;  // or unreadable
};

// Verifies the backup in `file` and those in `directory`. Fails if `file` is unusable.
// `node` is the value of --node, here and below.
absl::StatusOr<OtherBackups> CompareBackups(const std::string& file, const std::string& directory,
                                            const std::string& node);

void RunBackupCheck(const CheckBackup& command, const std::string& node, Printer* out);

// Returns the exit status. REQUIRES: IsBackupCheck(flags.command).
int RunBackupCheck(const Flags& flags);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_BACKUP_CHECK_H_
