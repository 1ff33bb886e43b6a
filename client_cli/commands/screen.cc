#include "client_cli/commands/screen.h"

#include <unistd.h>

#include <cstdio>
#include <string>

#include "client_cli/parse/help.h"
#include "client_cli/shell/startup.h"
#include "common/base/concat.h"

namespace tidemark::cli {

void RunHelp(const Help& help, const ShellOptions& options, const NodeKind& kind, Printer* out) {
  const bool is_shown = out->format() != OutputFormat::kJson && isatty(STDOUT_FILENO) != 0;
  std::string text = (is_shown ? HelpForTerminal : HelpText)(help.topic, options.mode);
  if (is_shown && help.topic.empty() && kind.is_plain()) text = HelpForPlainNodes();
  const bool lists_commands = help.topic.empty() || help.topic == kAllTopics;
  if (lists_commands && SuggestsRecording(options, kind)) ConcatTo(&text, kHowToRecord, "\n");
  text.pop_back();
  out->Print(text, {TypeMember("help_ok"), TextMember("text", text)});
}

void RunClear(const ShellOptions& options) {
  if (!options.has_prompt) return;
  std::fputs("\033[H\033[2J", stdout);
  std::fflush(stdout);
}

}  // namespace tidemark::cli
