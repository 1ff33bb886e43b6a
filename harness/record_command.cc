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

constexpr int kExitCannotRecord = 2;
constexpr const char* kRecordDirVariable = "HARNESS_RECORD_DIR";

struct RecordArguments {
  std::string output_path;
  std::vector<std::string> command;
};

int RunRecordCommand(const RecordArguments& arguments) {
  std::string output_path = arguments.output_path;
  const char* const folder = std::getenv(kRecordDirVariable);
  if (output_path.empty()) {
    output_path = folder == nullptr || *folder == 0 ? "./" : std::string(folder) + "/";
  }
  std::error_code ignored;
  if (!output_path.ends_with('/') && std::filesystem::is_directory(output_path, ignored)) {
    output_path += '/';
  }
  const absl::Status status = recording::ExecWithRecording(arguments.command, output_path);
  transcript::ReportError("record", MessageOf(status));
  return kExitCannotRecord;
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
      ->add_option("--out", arguments->output_path,
                   "The file, or DIR/ for a file with the node's name [the folder that "
                   "HARNESS_RECORD_DIR names, or the current folder]")
      ->type_name("FILE|DIR/");
  record->add_option("command", arguments->command, "The program and its arguments, after --")
      ->required()
      ->type_name("PROGRAM…");
  record->callback([arguments, exit_status] { *exit_status = RunRecordCommand(*arguments); });
}

}  // namespace tidemark
