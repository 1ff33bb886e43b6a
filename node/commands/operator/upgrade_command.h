// The node's subcommand upgrade.
#ifndef TIDEMARK_NODE_COMMANDS_OPERATOR_UPGRADE_COMMAND_H_
#define TIDEMARK_NODE_COMMANDS_OPERATOR_UPGRADE_COMMAND_H_

#include <optional>
#include <string>

#include "CLI/CLI.hpp"
#include "node/storage/files/file_system.h"
#include "node/upgrade/plan.h"

namespace tidemark::upgrade {

class Command {
 public:
  // Adds the subcommand to `app`. This object must live as long as `app` is used.
  explicit Command(CLI::App* app);

  // To be called after `app` has parsed the command line. Executes the subcommand, prints what it
  // has done and returns the exit status. Returns nullopt if the subcommand was not given.
  std::optional<int> Run(storage::FileSystem* files) const;

 private:
  CLI::App* command_;
  std::string data_dir_;
  Options options_;
};

}  // namespace tidemark::upgrade

#endif  // TIDEMARK_NODE_COMMANDS_OPERATOR_UPGRADE_COMMAND_H_
