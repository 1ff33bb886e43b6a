#include "client_cli/commands/screen.h"

#include <unistd.h>

#include <cstdio>
#include <string>

#include "client_cli/commands/startup.h"
#include "client_cli/parse/help.h"
#include "common/base/concat.h"

namespace tidemark::cli {

void RunHelp(const Help& help, const ShellOptions& options,
             const NodeImplementation& node_implementation, Printer* out) {
  const bool is_on_terminal = out->format() != OutputFormat::kJson && isatty(STDOUT_FILENO) != 0;
  std::string text =
      (is_on_terminal ? HelpForTerminal : HelpText)(help.topic, options.cluster_mode);
  if (is_on_terminal && help.topic.empty() && node_implementation.is_third_party()) {
    text = HelpForThirdPartyNodes();
  }
  const bool lists_commands = help.topic.empty() || help.topic == kAllTopics;
  if (lists_commands && ShouldSuggestRecording(options, node_implementation)) {
    ConcatTo(&text, kRecordingHint, "\n");
  }
  text.pop_back();
  out->PrintResult(text, {TypeField("help_ok"), TextField("text", text)});
}

void RunClear(const ShellOptions& options) {
  if (!options.has_prompt) return;
  std::fputs("\033[H\033[2J", stdout);
  std::fflush(stdout);
}

}  // namespace tidemark::cli
