#include "harness/replay_command.h"

#include <algorithm>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/posix/terminal.h"
#include "common/process/counts.h"
#include "common/process/processors.h"
#include "common/process/progress.h"
#include "common/process/workspace_path.h"
#include "common/text/streams.h"
#include "harness/draw_replay.h"
#include "harness/player_flags.h"
#include "harness/replay_summary.h"
#include "harness/transcript/files.h"
#include "harness/transcript/jobs.h"
#include "harness/transcript/junit.h"
#include "harness/transcript/replay.h"
#include "harness/transcript/select.h"
#include "harness/transcript/terminal.h"
#include "harness/transcript/update/pending_update.h"

namespace tidemark {
namespace {

using transcript::Verdict;

constexpr int kInterrupted = 130;  // as shells report a SIGINT
constexpr std::string_view kReplaySuite = "harness replay";

struct ReplayArguments {
  std::vector<std::string> paths;
  transcript::Selection selection;
  std::string shard = "1/1";
  int repeat = 1;
  int jobs = 0;
  bool update = false;
  bool trace = false;
  bool strict = true;
  bool accept_weaker = false;
  bool fail_on_warning = false;
  std::string junit;
  std::string report;  // the path of the HTML report; empty: write none
  PlayerOptions player;
};

int FailReplay(const ReplayArguments& arguments, Verdict verdict, std::string_view what) {
  transcript::ReplaceOldJunit(arguments.junit, kReplaySuite, what);
  transcript::ReportError("replay", what);
  return static_cast<int>(verdict);
}

absl::StatusOr<transcript::ReplayOptions> ToReplay(const ReplayArguments& arguments) {
  absl::StatusOr<transcript::PlayOptions> play = ToPlay(arguments.player);
  if (!play.ok()) return play.status();
  transcript::ReplayOptions options;
  options.play = *std::move(play);
  options.play.trace = arguments.trace;
  options.play.strict = arguments.strict;
  // With the virtual clock, --update compares bytes by default, so that the updated transcript
  // passes in either match mode. A line with a pattern is exempt if the node spaces its JSON
  // differently, because such a line cannot express the spacing.
  if (arguments.update && arguments.player.match.empty() && !options.play.real_clock) {
    options.play.match = transcript::MatchMode::kBytesIfPossible;
  }
  options.update = arguments.update;
  options.fail_on_warning = arguments.fail_on_warning;
  options.accept_weaker = arguments.accept_weaker;
  options.confirmations = arguments.repeat;
  const std::string repeated =
      Repeated(arguments.player) + (arguments.strict ? "" : " --strict=false");
  options.update_command = [repeated](const std::string& path) {
    return UpdateCommand(repeated, path);
  };
  options.review_command = HarnessCommand() + " review";
  // Repeated runs save no differences for `harness review`, because the runs may differ and would
  // overwrite each other's saved differences. An update counts as one run.
  options.keep_pending = arguments.update || arguments.repeat == 1;
  options.colour = ShowsColours(STDOUT_FILENO);
  return options;
}

absl::StatusOr<std::vector<std::string>> FindFiles(const ReplayArguments& arguments,
                                                   std::vector<transcript::LeftOut>* left_out) {
  std::vector<std::string> paths;
  for (const std::string& path : arguments.paths) paths.push_back(transcript::PathNamed(path));
  absl::StatusOr<std::vector<std::string>> files = transcript::FindTranscripts(paths, left_out);
  if (!files.ok()) return files;
  if (files->empty()) return absl::NotFoundError("the folder contains no *.jsonl files");
  transcript::Selection selection = arguments.selection;
  const absl::StatusOr<transcript::Shard> shard = transcript::ParseShard(arguments.shard);
  if (!shard.ok()) return shard.status();
  selection.shard = *shard;
  return transcript::Select(*files, selection);
}

int Replay(const ReplayArguments& arguments) {
  ReserveStdoutFor(arguments.junit);
  ReserveStdoutFor(arguments.report);
  const int repeat = arguments.update ? 1 : arguments.repeat;  // --update does its own repetitions
  ReplaySummary summary(repeat);
  std::vector<transcript::LeftOut> left_out;
  const absl::StatusOr<std::vector<std::string>> files = FindFiles(arguments, &left_out);
  std::ranges::sort(left_out, {}, &transcript::LeftOut::path);
  for (const transcript::LeftOut& file : left_out) summary.AddLeftOut(file);
  if (!files.ok()) return FailReplay(arguments, Verdict::kUnreadable, MessageOf(files.status()));
  for (const std::string& output : {arguments.junit, arguments.report}) {
    if (const absl::Status spared = transcript::CheckReportPath(output, *files); !spared.ok())
      return FailReplay(arguments, Verdict::kUnreadable, MessageOf(spared));
  }
  if (const absl::Status begun = transcript::BeginJunit(arguments.junit, kReplaySuite); !begun.ok())
    return FailReplay(arguments, Verdict::kCannotRun, MessageOf(begun));
  const absl::StatusOr<transcript::ReplayOptions> options = ToReplay(arguments);
  if (!options.ok()) return FailReplay(arguments, Verdict::kCannotRun, MessageOf(options.status()));

  if (files->empty()) {
    std::printf("shard %s is empty, because there are fewer transcripts than shards\n",
                arguments.shard.c_str());
  }
  std::vector<std::string> runs;
  for (const std::string& file : *files) {
    runs.insert(runs.end(), static_cast<size_t>(repeat), file);
  }
  const int jobs = arguments.jobs > 0 ? arguments.jobs : static_cast<int>(UsableProcessors());
  absl::Status status =
      transcript::ReplayAll(runs, *options, jobs, [&](const transcript::Finished& finished) {
        Progress::Emit(Concat(finished.file + 1, " of ", runs.size(), " replays done"));
        summary.Add(runs[finished.file], finished.replayed, finished.ms);
        // Repeated runs outdate the changes of an earlier replay, just as a single run does.
        if (!options->keep_pending && finished.replayed.verdict <= Verdict::kMismatch)
          transcript::ForgetPending(runs[finished.file]);
      });
  if (absl::IsCancelled(status)) return kInterrupted;
  Progress::Hide();
  if (status.ok() && !arguments.junit.empty()) {
    status = transcript::WriteFileAtomically(arguments.junit,
                                             transcript::JunitXml(summary.AllResults()));
  }
  if (status.ok() && !arguments.report.empty()) {
    status = DrawReplay(summary.results(), options->play, arguments.report);
  }
  if (!status.ok()) {
    transcript::ReportError("replay", MessageOf(status));
    return static_cast<int>(Verdict::kCannotRun);
  }
  return static_cast<int>(summary.Finish());
}

void AddSelection(CLI::App* replay, ReplayArguments* arguments) {
  replay->add_option("path", arguments->paths, "Transcripts, or folders of *.jsonl")
      ->required()
      ->type_name("FILE|DIR");
  replay
      ->add_option("--name", arguments->selection.names,
                   "Replay only transcripts whose path contains this text; may be repeated")
      ->allow_extra_args(false);
  replay
      ->add_option("--note", arguments->selection.notes,
                   "Replay only transcripts with a note that contains this text; may be repeated")
      ->allow_extra_args(false);
  replay->add_option("--shard", arguments->shard,
                     "Replay only a part of the transcripts: 2/5 is the second of five parts");
}

}  // namespace

void AddReplayCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<ReplayArguments>();
  CLI::App* replay = app->add_subcommand(
      "replay",
      "Replay transcripts with real nodes, and compare their answers with the expected ones");
  AddSelection(replay, arguments.get());
  CLI::Option* const update = replay->add_flag(
      "--update", arguments->update,
      "Rewrite the transcripts: replace each expected line that differs by the actual one");
  replay
      ->add_flag("--accept-weaker", arguments->accept_weaker,
                 "Let --update also make changes after which a transcript demands less")
      ->needs(update);
  replay->add_flag(
      "--strict", arguments->strict,
      "Fail a checked transcript if a step, such as an election, cannot be carried out. "
      "--strict=false skips such a step [true]");
  replay->add_flag("--fail-on-warning", arguments->fail_on_warning,
                   "Also fail a transcript whose warnings are only advice, and do not update it");
  replay->add_flag("--trace", arguments->trace,
                   "Print the whole conversation, even if everything is as expected");
  replay
      ->add_option("--repeat", arguments->repeat,
                   "Replay each transcript this many times; it passes if every run does. With "
                   "--update: go on until this many runs in a row agree [1]")
      ->check(AtLeast(1));
  replay
      ->add_option("--junit", arguments->junit, "Also write the results to this file, as JUnit XML")
      ->type_name("FILE");
  replay
      ->add_option("--report", arguments->report,
                   "Draw the first transcript that fails, or the only one, as a page for a "
                   "browser")
      ->type_name("FILE");
  replay
      ->add_option("--jobs", arguments->jobs,
                   "How many transcripts to replay at a time [one for each processor]")
      ->check(AtLeast(1));
  AddPlayerOptions(replay, &arguments->player);
  replay->callback([arguments, exit_status] { *exit_status = Replay(*arguments); });
}

}  // namespace tidemark
