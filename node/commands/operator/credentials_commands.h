// The node's subcommands certs and token.
#ifndef TIDEMARK_NODE_COMMANDS_OPERATOR_CREDENTIALS_COMMANDS_H_
#define TIDEMARK_NODE_COMMANDS_OPERATOR_CREDENTIALS_COMMANDS_H_

#include <optional>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"

namespace tidemark::credentials {

class Commands {
 public:
  // Adds the subcommands to `app`. This object must live as long as `app` is used.
  explicit Commands(CLI::App* app);

  // To be called after `app` has parsed the command line. Executes the subcommand and returns the
  // exit status. Returns nullopt if none of them was given.
  std::optional<int> Run() const;

 private:
  CLI::App* certs_command_;
  CLI::App* token_command_;
  std::string path_;
  std::vector<std::string> nodes_;
  std::string token_id_;
  std::string access_;
};

}  // namespace tidemark::credentials

#endif  // TIDEMARK_NODE_COMMANDS_OPERATOR_CREDENTIALS_COMMANDS_H_
