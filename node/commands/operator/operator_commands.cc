#include "node/commands/operator_commands.h"

#include <memory>

#include "CLI/CLI.hpp"
#include "node/commands/operator/credentials_commands.h"
#include "node/commands/operator/inspect_commands.h"
#include "node/commands/operator/upgrade_command.h"
#include "node/storage/files/file_system.h"

namespace tidemark {

std::function<std::optional<int>()> AddOperatorCommands(CLI::App* app) {
  const auto credentials = std::make_shared<credentials::Commands>(app);
  app->group("Commands for data directories and backups");
  const auto inspection = std::make_shared<inspect::Commands>(app);
  const auto upgrade = std::make_shared<upgrade::Command>(app);
  return [=] {
    std::optional<int> status = credentials->Run();
    if (!status) status = inspection->Run(storage::PosixFileSystem());
    if (!status) status = upgrade->Run(storage::PosixFileSystem());
    return status;
  };
}

}  // namespace tidemark
