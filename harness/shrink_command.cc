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

enum ShrinkExit : int { kNothingToShrink = 1, kTextUnreadable = 2, kNodeCannotRun = 3 };

struct ShrinkArguments {
  std::string file;
  std::string output;
  PlayerOptions player;
};

int FailShrink(ShrinkExit exit, const absl::Status& status) {
  transcript::ReportError("shrink", MessageOf(status));
  return exit;
}

int Write(const transcript::Shrunk& shrunk, const ShrinkArguments& arguments) {
  Progress::Hide();
  if (arguments.output.empty()) {
    transcript::PrintJsonLines(shrunk.text);
  } else if (absl::Status status = transcript::WriteFileAtomically(arguments.output, shrunk.text);
             !status.ok()) {
    return FailShrink(kNodeCannotRun, status);
  }
  std::fprintf(stderr, "%zu of %zu lines are left after %d replays; they fail in the same way\n",
               shrunk.lines, shrunk.lines_before, shrunk.replays);
  return 0;
}

int Shrink(const ShrinkArguments& arguments) {
  const std::string path = transcript::PathNamed(arguments.file);
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  if (!text.ok()) return FailShrink(kTextUnreadable, text.status());
  absl::StatusOr<transcript::PlayOptions> play = ToPlay(arguments.player);
  if (!play.ok()) return FailShrink(kNodeCannotRun, play.status());
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return FailShrink(kNodeCannotRun, dir.status());
  play->dir = dir->path();
  if (!play->real_clock) StayOnOneProcessor(0);
  const absl::StatusOr<transcript::Shrunk> shrunk = transcript::Shrink(*text, *play);
  if (shrunk.ok()) return Write(*shrunk, arguments);
  if (absl::IsFailedPrecondition(shrunk.status()))
    return FailShrink(kNothingToShrink, shrunk.status());
  if (absl::IsUnavailable(shrunk.status())) return FailShrink(kNodeCannotRun, shrunk.status());
  return FailShrink(kTextUnreadable,
                    absl::InvalidArgumentError(Concat(path, ":", MessageOf(shrunk.status()))));
}

}  // namespace

void AddShrinkCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<ShrinkArguments>();
  CLI::App* shrink = app->add_subcommand(
      "shrink", "Reduce a transcript that fails to a small one that fails in the same way");
  shrink
      ->add_option("file", arguments->file,
                   "The transcript; it is not changed, unless --output names it")
      ->required();
  shrink
      ->add_option("--output", arguments->output,
                   "Write the small transcript to this file [print it]")
      ->type_name("FILE");
  AddPlayerOptions(shrink, &arguments->player);
  shrink->callback([arguments, exit_status] { *exit_status = Shrink(*arguments); });
}

}  // namespace tidemark
