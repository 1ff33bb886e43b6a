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

constexpr int kRefused = 2;

struct NewArguments {
  std::string name;
  std::string template_name;
};

const transcript::Template* FindTemplate(std::string_view name) {
  for (const transcript::Template& one : transcript::Templates()) {
    if (name.empty() || one.name == name) return &one;
  }
  return nullptr;
}

std::string KnownTemplates() {
  std::string known;
  for (const transcript::Template& one : transcript::Templates()) {
    ConcatTo(&known, known.empty() ? "" : "; ", one.name, ": ", one.about);
  }
  return known;
}

int FailNew(const std::string& what) {
  transcript::ReportError("new", what);
  return kRefused;
}

int New(const NewArguments& arguments) {
  const transcript::Template* chosen = FindTemplate(arguments.template_name);
  if (chosen == nullptr) {
    return FailNew(
        Concat("there is no template \"", arguments.template_name, "\", but ", KnownTemplates()));
  }
  std::filesystem::path path = arguments.name;
  if (path.extension() != ".jsonl") path += ".jsonl";
  std::error_code error;
  if (std::filesystem::exists(path, error)) {
    return FailNew(Concat(path.string(), " exists already; choose another name"));
  }
  if (path.has_parent_path()) std::filesystem::create_directories(path.parent_path(), error);
  const absl::Status status = transcript::WriteFileAtomically(path, chosen->text);
  if (!status.ok()) return FailNew(MessageOf(status));
  const std::string replay = HarnessCommand() + " replay";
  const std::string word = ShellPath(path.string());
  std::printf(
      "wrote %s\n\nReplace its requests by your own. Then compare the answers:\n  %s %s\n"
      "or write down the answers that come:\n  %s --update %s\n"
      "For a node of your own, add: --clock real --node PROGRAM\n",
      OneLine(path.string()).c_str(), replay.c_str(), word.c_str(), replay.c_str(), word.c_str());
  return 0;
}

}  // namespace

void AddNewCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<NewArguments>();
  CLI::App* command = app->add_subcommand("new", "Write a first transcript, to be changed");
  command->add_option("name", arguments->name, "The path of the new file")->required();
  command->add_option("--template", arguments->template_name, KnownTemplates() + " [one-node]");
  command->callback([arguments, exit_status] { *exit_status = New(*arguments); });
}

}  // namespace tidemark
