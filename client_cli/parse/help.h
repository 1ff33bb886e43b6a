// The help texts of the commands.
#ifndef TIDEMARK_CLIENT_CLI_PARSE_HELP_H_
#define TIDEMARK_CLIENT_CLI_PARSE_HELP_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"

namespace tidemark::cli {

// The kind of cluster that a command requires.
enum class ClusterRequirement { kNone, kLocalCluster, kNewLocalCluster, kVirtualTime };
enum class ClusterMode {
  kAny,
  kRemote,
  kLocal,
  kPersistent,  // local, with --data-dir
  kReplayable
};

struct CommandHelp {
  std::string_view name;
  std::vector<std::string_view> aliases;
  std::string_view usage;    // such as "write KEY VALUE"
  std::string_view summary;  // what the command does, in one line
  std::string_view details;  // further help text; each line ends with a newline; may be empty
  ClusterRequirement requirement = ClusterRequirement::kNone;
};

inline constexpr char kRecordingHint[] =
    "`record FILE` saves this session as a test. `diagram` needs --replayable.";
inline constexpr char kNoTranscriptWithDataDir[] =
    "a session with --data-dir has no transcript, because that begins with empty nodes";

const std::vector<CommandHelp>& AllCommands();

// Lists the commands in groups, the everyday ones first, with an empty line after each group.
// `format_entry` returns the lines for a command, or an empty text to leave it out.
std::string ListCommands(absl::FunctionRef<std::string(const CommandHelp&)> format_entry);

bool WorksInMode(const CommandHelp& command, ClusterMode mode);

// Finds a command by its name or an alias, in any letter case; nullptr if there is none.
const CommandHelp* FindCommand(std::string_view name);

inline constexpr char kAllTopics[] = "all";

// Returns the help for the command `topic` (a name or alias). If `topic` is empty or kAllTopics,
// lists all commands that work in `mode`. The text ends with a newline, or is empty for an unknown
// command.
std::string HelpText(std::string_view topic, ClusterMode mode = ClusterMode::kAny);
// Like HelpText, but in 80 columns. Without a topic, returns a one-screen overview.
std::string HelpForTerminal(std::string_view topic, ClusterMode mode);
// Returns one screen of help for non-Tidemark nodes, which may support only `write` and `ryw_read`.
std::string HelpForThirdPartyNodes();

// Returns `label` followed by `words`, wrapped to under 80 columns and indented by the label's
// width.
std::string WrapWithLabel(std::string_view label, std::string_view words);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_PARSE_HELP_H_
