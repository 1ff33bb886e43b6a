#include <cstdio>
#include <memory>
#include <string>

#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/processors.h"
#include "common/process/progress.h"
#include "common/text/text_file.h"
#include "harness/player_flags.h"
#include "harness/transcript/files.h"
#include "harness/transcript/terminal.h"
#include "harness/transcript/update/shrink.h"
#include "harness/transcript_commands.h"

namespace tidemark {
namespace {

enum ShrinkExit : int { kExitNothingToShrink = 1, kExitBadTranscript = 2, kExitCannotRun = 3 };

struct ShrinkArguments {
  std::string input_path;
  std::string output_path;
  PlayerFlags player;
};

int FailShrink(ShrinkExit exit_status, const absl::Status& status) {
  transcript::ReportError("shrink", MessageOf(status));
  return exit_status;
}

int WriteShrunkTranscript(const transcript::ShrinkResult& result,
                          const ShrinkArguments& arguments) {
  Progress::Hide();
  if (arguments.output_path.empty()) {
    transcript::PrintJsonLines(result.text);
  } else if (absl::Status status =
                 transcript::WriteFileAtomically(arguments.output_path, result.text);
             !status.ok()) {
    return FailShrink(kExitCannotRun, status);
  }
  std::fprintf(stderr, "%zu of %zu lines are left after %d replays; they fail in the same way\n",
               result.lines_after, result.lines_before, result.replay_count);
  return 0;
}

int RunShrinkCommand(const ShrinkArguments& arguments) {
  const std::string path = transcript::ResolveTranscriptPath(arguments.input_path);
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  if (!text.ok()) return FailShrink(kExitBadTranscript, text.status());
  absl::StatusOr<transcript::PlayOptions> play_options = ToPlayOptions(arguments.player);
  if (!play_options.ok()) return FailShrink(kExitCannotRun, play_options.status());
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return FailShrink(kExitCannotRun, dir.status());
  play_options->scratch_dir = dir->path();
  if (!play_options->uses_real_clock) StayOnOneProcessor(0);
  const absl::StatusOr<transcript::ShrinkResult> result = transcript::Shrink(*text, *play_options);
  if (result.ok()) return WriteShrunkTranscript(*result, arguments);
  if (absl::IsFailedPrecondition(result.status())) {
    return FailShrink(kExitNothingToShrink, result.status());
  }
  if (absl::IsUnavailable(result.status())) return FailShrink(kExitCannotRun, result.status());
  return FailShrink(kExitBadTranscript,
                    absl::InvalidArgumentError(Concat(path, ":", MessageOf(result.status()))));
}

}  // namespace

void AddShrinkCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<ShrinkArguments>();
  CLI::App* shrink = app->add_subcommand(
      "shrink", "Reduce a transcript that fails to a small one that fails in the same way");
  shrink
      ->add_option("file", arguments->input_path,
                   "The transcript; it is not changed, unless --output names it")
      ->required();
  shrink
      ->add_option("--output", arguments->output_path,
                   "Write the small transcript to this file [print it]")
      ->type_name("FILE");
  AddPlayerFlags(shrink, &arguments->player);
  shrink->callback([arguments, exit_status] { *exit_status = RunShrinkCommand(*arguments); });
}

}  // namespace tidemark
