// The node's subcommands `restore` and `check-backup`.
#ifndef TIDEMARK_NODE_COMMANDS_BACKUP_COMMANDS_H_
#define TIDEMARK_NODE_COMMANDS_BACKUP_COMMANDS_H_

#include <optional>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "node/storage/files/file_system.h"

namespace tidemark::backup {

class Commands {
 public:
  // Adds the subcommands to `app`. This object must live as long as `app` is used.
  explicit Commands(CLI::App* app);

  // To be called after `app` has parsed the command line. Executes the subcommand and returns the
  // exit status, or nullopt if neither was given.
  std::optional<int> Run(storage::FileSystem* files) const;

 private:
  // Returns why --bootstrap-until or --if-empty requires skipping the restore, or an empty string.
  absl::StatusOr<std::string> ReasonToSkip(storage::FileSystem* files) const;
  int RunRestore(storage::FileSystem* files) const;
  int RunCheckBackup(storage::FileSystem* files) const;

  CLI::App* restore_command_;
  CLI::App* check_command_;
  std::string backup_path_;
  std::string data_dir_;
  std::string node_id_;
  std::vector<std::string> session_tokens_;
  std::string bootstrap_until_;
  std::string compared_dir_;
  bool if_empty_ = false;
  bool print_json_ = false;
  bool only_last_position_ = false;
};

}  // namespace tidemark::backup

#endif  // TIDEMARK_NODE_COMMANDS_BACKUP_COMMANDS_H_
