#include "harness/rerun_command.h"

#include <algorithm>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "common/base/status_text.h"
#include "common/posix/terminal.h"
#include "common/process/counts.h"
#include "common/process/progress.h"
#include "common/process/workspace_path.h"
#include "common/text/one_line.h"
#include "harness/recording/read_boots.h"
#include "harness/recording/rerun.h"
#include "harness/transcript/terminal.h"
#include "node/storage/files/file_system.h"

namespace tidemark {
namespace {

constexpr int kExitDiffers = 1;
constexpr int kExitUnreadable = 2;

struct RerunArguments {
  std::vector<std::string> paths;
  int repeat_count = 1;
};

int RerunRecording(const std::string& path) {
  Progress::Emit(path);
  const absl::StatusOr<recording::RerunResult> result = recording::Rerun(
      storage::PosixFileSystem(), WorkspacePath(path), ShowsColours(STDOUT_FILENO));
  Progress::Hide();
  if (!result.ok()) {
    transcript::ReportError("rerun", MessageOf(result.status()));
    return kExitUnreadable;
  }
  std::fputs(ManyLines(result->notes).c_str(), stdout);
  if (!result->difference.empty()) {
    std::printf("DIFFERS %s\n%s", OneLine(path).c_str(), result->difference.c_str());
    return kExitDiffers;
  }
  std::printf("same    %s: %lu steps (requests: %lu, messages of nodes: %lu, starts: %lu)\n",
              OneLine(path).c_str(), result->step_count, result->request_count,
              result->message_count, result->start_count);
  return 0;
}

int RunRerunCommand(const RerunArguments& arguments) {
  int worst_status = 0;
  for (const std::string& given_path : arguments.paths) {
    const std::string folder = WorkspacePath(given_path);
    std::vector<std::string> ignored_names;
    const std::vector<std::string> recordings = recording::FindRecordings(folder, &ignored_names);
    for (const std::string& name : ignored_names) {
      transcript::ReportError("rerun", name + ".* is empty, or no recording. It is left out");
    }
    for (const std::string& recording_path : recordings) {
      const std::string path = recording_path == folder ? given_path : recording_path;
      int status = 0;
      for (int i = 0; i < arguments.repeat_count && status == 0; ++i) status = RerunRecording(path);
      worst_status = std::max(worst_status, status);
    }
  }
  return worst_status;
}

}  // namespace

void AddRerunCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<RerunArguments>();
  CLI::App* rerun = app->add_subcommand("rerun",
                                        "Rerun a recording that a node made with --record, and "
                                        "report the first step whose output differs");
  rerun
      ->add_option("recording", arguments->paths,
                   "The path that was given to --record; or the recording of one node in that "
                   "folder, or one of its files")
      ->required()
      ->type_name("FILE|DIR/");
  rerun->add_option("--repeat", arguments->repeat_count, "Run each recording this many times [1]")
      ->check(AtLeast(1));
  rerun->callback([arguments, exit_status] { *exit_status = RunRerunCommand(*arguments); });
}

}  // namespace tidemark
