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

constexpr int kDiffers = 1;
constexpr int kUnreadable = 2;

struct RerunArguments {
  std::vector<std::string> paths;
  int repeat = 1;
};

int RerunOne(const std::string& path) {
  Progress::Emit(path);
  const absl::StatusOr<recording::RerunResult> result = recording::Rerun(
      storage::PosixFileSystem(), WorkspacePath(path), ShowsColours(STDOUT_FILENO));
  Progress::Hide();
  if (!result.ok()) {
    transcript::ReportError("rerun", MessageOf(result.status()));
    return kUnreadable;
  }
  std::fputs(ManyLines(result->notes).c_str(), stdout);
  if (!result->difference.empty()) {
    std::printf("DIFFERS %s\n%s", OneLine(path).c_str(), result->difference.c_str());
    return kDiffers;
  }
  std::printf("same    %s: %lu steps (requests: %lu, messages of nodes: %lu, starts: %lu)\n",
              OneLine(path).c_str(), result->steps, result->requests, result->messages,
              result->starts);
  return 0;
}

int Rerun(const RerunArguments& arguments) {
  int worst = 0;
  for (const std::string& given : arguments.paths) {
    const std::string folder = WorkspacePath(given);
    std::vector<std::string> others;
    const std::vector<std::string> recordings = recording::RecordingsIn(folder, &others);
    for (const std::string& name : others) {
      transcript::ReportError("rerun", name + ".* is empty, or no recording. It is left out");
    }
    for (const std::string& found : recordings) {
      const std::string path = found == folder ? given : found;
      int status = 0;
      for (int i = 0; i < arguments.repeat && status == 0; ++i) status = RerunOne(path);
      worst = std::max(worst, status);
    }
  }
  return worst;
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
  rerun->add_option("--repeat", arguments->repeat, "Run each recording this many times [1]")
      ->check(AtLeast(1));
  rerun->callback([arguments, exit_status] { *exit_status = Rerun(*arguments); });
}

}  // namespace tidemark
