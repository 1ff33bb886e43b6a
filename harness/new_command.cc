#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/workspace_path.h"
#include "common/text/one_line.h"
#include "common/text/shell_word.h"
#include "harness/transcript/files.h"
#include "harness/transcript/script/templates.h"
#include "harness/transcript/terminal.h"
#include "harness/transcript_commands.h"

namespace tidemark {
namespace {

constexpr int kExitRefused = 2;

struct NewArguments {
  std::string name;
  std::string template_name;
};

const transcript::Template* FindTemplate(std::string_view name) {
  for (const transcript::Template& known_template : transcript::Templates()) {
    if (name.empty() || known_template.name == name) return &known_template;
  }
  return nullptr;
}

std::string DescribeTemplates() {
  std::string text;
  for (const transcript::Template& known_template : transcript::Templates()) {
    ConcatTo(&text, text.empty() ? "" : "; ", known_template.name, ": ",
             known_template.description);
  }
  return text;
}

int FailNew(const std::string& message) {
  transcript::ReportError("new", message);
  return kExitRefused;
}

std::string FormatNextSteps(transcript::Template::Replies replies, const std::string& file) {
  using Replies = transcript::Template::Replies;
  const std::string replay_prefix = Concat("  ", HarnessCommand(), " replay ");
  const std::string run_advice = Concat("To run this test:\n", replay_prefix, file, "\n");
  const std::string update_advice =
      Concat("After you have changed its requests, write down the new replies:\n", replay_prefix,
             "--update ", file, "\n");
  constexpr std::string_view kCustomNodeAdvice =
      "For a node of your own, add: --clock real --node PROGRAM\n";
  switch (replies) {
    case Replies::kAnyNode:
      return Concat(run_advice, update_advice, kCustomNodeAdvice,
                    "That node must know the requests in the file, such as echo.\n");
    case Replies::kTidemarkOnly:
      return Concat(run_advice, update_advice,
                    "These replies are Tidemark's. For a node of your own, begin with --template "
                    "exchanges.\n");
    case Replies::kChecked:
      return Concat(run_advice,
                    "You can add writes, ryw_reads and faults. The checker judges the replies.\n",
                    kCustomNodeAdvice);
  }
  return "";
}

int RunNewCommand(const NewArguments& arguments) {
  const transcript::Template* chosen_template = FindTemplate(arguments.template_name);
  if (chosen_template == nullptr) {
    FailNew(Concat("there is no template \"", arguments.template_name, "\". The templates are:"));
    for (const transcript::Template& known_template : transcript::Templates()) {
      std::fputs(Concat("  ", known_template.name, ": ", known_template.description, "\n").c_str(),
                 stderr);
    }
    return kExitRefused;
  }
  std::filesystem::path path = arguments.name;
  if (path.extension() != ".jsonl") path += ".jsonl";
  std::error_code error;
  if (std::filesystem::exists(path, error)) {
    return FailNew(Concat(path.string(), " exists already; choose another name"));
  }
  if (path.has_parent_path()) std::filesystem::create_directories(path.parent_path(), error);
  const absl::Status status = transcript::WriteFileAtomically(path, chosen_template->text);
  if (!status.ok()) return FailNew(MessageOf(status));
  std::printf("wrote %s\n\n%s", OneLine(path.string()).c_str(),
              FormatNextSteps(chosen_template->replies, ShellPath(path.string())).c_str());
  return 0;
}

}  // namespace

void AddNewCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<NewArguments>();
  CLI::App* command = app->add_subcommand("new", "Write a first transcript that you can edit");
  command->add_option("name", arguments->name, "The path of the new file")->required();
  command->add_option("--template", arguments->template_name, DescribeTemplates() + " [one-node]");
  command->callback([arguments, exit_status] { *exit_status = RunNewCommand(*arguments); });
}

}  // namespace tidemark
