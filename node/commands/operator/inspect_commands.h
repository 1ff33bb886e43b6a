// The node's subcommands that examine directories: check and dump.
#ifndef TIDEMARK_NODE_COMMANDS_OPERATOR_INSPECT_COMMANDS_H_
#define TIDEMARK_NODE_COMMANDS_OPERATOR_INSPECT_COMMANDS_H_

#include <optional>
#include <string>

#include "CLI/CLI.hpp"
#include "node/commands/exit_status.h"
#include "node/inspect/dump.h"
#include "node/inspect/export.h"
#include "node/storage/files/file_system.h"

namespace tidemark::inspect {

class Commands {
 public:
  // Adds the subcommands to `app`. This object must live as long as `app` is used.
  explicit Commands(CLI::App* app);

  // To be called after `app` has parsed the command line. Executes the subcommand, prints its
  // result on stdout and returns the exit status. Returns nullopt if neither subcommand was given.
  std::optional<int> Run(storage::FileSystem* file_system) const;

 private:
  int RunOnDirectories(storage::FileSystem* file_system) const;

  CLI::App* check_command_;
  CLI::App* dump_command_;
  std::string path_;
  DumpOptions dump_options_;
  bool is_export_ = false;
  ExportOptions export_options_;
};

}  // namespace tidemark::inspect

#endif  // TIDEMARK_NODE_COMMANDS_OPERATOR_INSPECT_COMMANDS_H_
