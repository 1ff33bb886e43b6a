// The help texts of the commands.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_HELP_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_HELP_H_

#include <string>
#include <string_view>
#include <vector>

namespace tidemark::cli {

struct CommandHelp {
  std::string_view name;
  std::vector<std::string_view> aliases;
  std::string_view usage;    // "write KEY VALUE"
  std::string_view summary;  // one line
  std::string_view details;  // lines, each with its newline; may be empty
};

// In the order in which `help` lists them.
const std::vector<CommandHelp>& AllCommands();

// Finds a command by its name or an alias; nullptr if there is none.
const CommandHelp* FindCommand(std::string_view name);

// Returns the help for `topic`, a command's name or alias, or for all commands if it is empty. The
// text ends with a newline; it is empty if there is no such command.
std::string HelpText(std::string_view topic);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_HELP_H_
