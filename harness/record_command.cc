#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "common/base/status_text.h"
#include "harness/recording/pass_through.h"
#include "harness/recording_commands.h"
#include "harness/transcript/terminal.h"

namespace tidemark {
namespace {

constexpr int kCannotRecord = 2;
constexpr const char* kFolder = "HARNESS_RECORD_DIR";

struct RecordArguments {
  std::string out;
  std::vector<std::string> command;
};

int Record(const RecordArguments& arguments) {
  std::string out = arguments.out;
  const char* const folder = std::getenv(kFolder);
  if (out.empty()) out = folder == nullptr || *folder == 0 ? "./" : std::string(folder) + "/";
  std::error_code ignored;
  if (!out.ends_with('/') && std::filesystem::is_directory(out, ignored)) out += '/';
  const absl::Status status = recording::BecomeRecorded(arguments.command, out);
  transcript::ReportError("record", MessageOf(status));
  return kCannotRecord;
}

}  // namespace

void AddRecordCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<RecordArguments>();
  CLI::App* record =
      app->add_subcommand("record",
                          "Run a Maelstrom node of any kind, and write down the lines that it "
                          "receives and sends, with their times. Neither the node nor its parent "
                          "process notices. Usage: `record -- PROGRAM --flag`");
  record
      ->add_option("--out", arguments->out,
                   "The file, or DIR/ for a file with the node's name [the folder that "
                   "HARNESS_RECORD_DIR names, or the current folder]")
      ->type_name("FILE|DIR/");
  record->add_option("command", arguments->command, "The program and its arguments, after --")
      ->required()
      ->type_name("PROGRAM…");
  record->callback([arguments, exit_status] { *exit_status = Record(*arguments); });
}

}  // namespace tidemark
