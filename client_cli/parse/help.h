// The help texts of the commands.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_HELP_H_
#define TIDEMARK_CLIENT_CLI_PARSE_HELP_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"

namespace tidemark::cli {

// The kind of cluster that a command requires.
enum class Needs { kNothing, kOwnCluster, kVirtualTime };
enum class Mode { kAny, kRemote, kLocal, kKept, kReplayable };  // kKept: local, with --data-dir

struct CommandHelp {
  std::string_view name;
  std::vector<std::string_view> aliases;
  std::string_view usage;    // such as "write KEY VALUE"
  std::string_view summary;  // what the command does, in one line
  std::string_view details;  // further help text; each line ends with a newline; may be empty
  Needs needs = Needs::kNothing;
};

inline constexpr char kHowToRecord[] =
    "To `record` or `diagram` a session, start the client with --replayable.";
inline constexpr char kKeptIsNotRecorded[] =
    "a session with --data-dir has no transcript, because that begins with empty nodes";

const std::vector<CommandHelp>& AllCommands();

// Lists the commands in groups, the everyday ones first, with an empty line after each group.
// `entry` returns the lines for a command, or an empty text to leave it out.
std::string ListCommands(absl::FunctionRef<std::string(const CommandHelp&)> entry);

bool Works(const CommandHelp& command, Mode mode);

// Finds a command by its name or an alias, in any letter case; nullptr if there is none.
const CommandHelp* FindCommand(std::string_view name);

inline constexpr char kAllTopics[] = "all";

// Returns the help for the command `topic` (a name or alias). If `topic` is empty or kAllTopics,
// lists all commands that work in `mode`. The text ends with a newline, or is empty for an unknown
// command.
std::string HelpText(std::string_view topic, Mode mode = Mode::kAny);
// Like HelpText, but in 80 columns. Without a topic, returns a one-screen overview.
std::string HelpForTerminal(std::string_view topic, Mode mode);
// Returns one screen of help for non-Tidemark nodes, which may support only `write` and `ryw_read`.
std::string HelpForPlainNodes();

// Returns `label` followed by `words`, wrapped to under 80 columns and indented by the label's
// width.
std::string WrappedWords(std::string_view label, std::string_view words);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_HELP_H_
