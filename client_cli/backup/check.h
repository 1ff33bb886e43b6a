// Implements `backup check`. It runs the node binary on the file, so the client need not know the
// format.
#ifndef TIDEMARK_CLIENT_CLI_BACKUP_CHECK_H_
#define TIDEMARK_CLIENT_CLI_BACKUP_CHECK_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client_cli/flags/flags.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/commands.h"
#include "protocol/session.h"

namespace tidemark::cli {

// The backup files in a directory, classified by comparison with one reference backup.
struct OtherBackups {
  // The log position of the backup to which the others were compared.
  protocol::Session reference_position;
  // Backups whose history is contained in the one at `reference_position`, oldest first.
  std::vector<std::string> superseded;
  std::vector<std::string> foreign;
  std::vector<std::string> damaged;  // corrupt or unreadable backups
};

// Verifies the backup in `file`, and compares those in `directory` with it. Fails if `file` is
// unusable. `node_program` is the node binary (--node).
absl::StatusOr<OtherBackups> CompareBackups(const std::string& file, const std::string& directory,
                                            const std::string& node_program);

// Returns the last position of the backup in `file`. Returns nullopt if the file is missing, no
// plain file, no backup or damaged, and an error if that cannot be told.
absl::StatusOr<std::optional<protocol::Session>> FindIntactBackup(const std::string& file,
                                                                  const std::string& node_program);

void RunBackupCheck(const CheckBackup& command, const std::string& node_program, Printer* out);

// Returns the exit status. REQUIRES: IsBackupCheck(flags.command).
int RunBackupCheck(const Flags& flags);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_BACKUP_CHECK_H_
