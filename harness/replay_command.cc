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

using transcript::ReplayVerdict;

constexpr int kExitInterrupted = 130;  // as shells report a SIGINT
constexpr std::string_view kReplaySuite = "harness replay";

struct ReplayArguments {
  std::vector<std::string> paths;
  transcript::TranscriptFilter selection;
  std::string shard = "1/1";
  int repeat_count = 1;
  int jobs = 0;
  bool update = false;
  bool trace = false;
  bool strict = true;
  bool accept_weaker = false;
  bool fail_on_warning = false;
  std::string junit_path;
  std::string report_path;  // the path of the HTML report; empty: write none
  PlayerFlags player;
};

int FailReplay(const ReplayArguments& arguments, ReplayVerdict verdict, std::string_view message) {
  transcript::ReplaceOldJunit(arguments.junit_path, kReplaySuite, message);
  transcript::ReportError("replay", message);
  return static_cast<int>(verdict);
}

absl::StatusOr<transcript::ReplayOptions> ToReplayOptions(const ReplayArguments& arguments) {
  absl::StatusOr<transcript::PlayOptions> play_options = ToPlayOptions(arguments.player);
  if (!play_options.ok()) return play_options.status();
  transcript::ReplayOptions options;
  options.play_options = *std::move(play_options);
  options.play_options.records_trace = arguments.trace;
  options.play_options.strict = arguments.strict;
  // With the virtual clock, --update compares bytes by default, so that the updated transcript
  // passes in either match mode. A line with a pattern is exempt if the node spaces its JSON
  // differently, because such a line cannot express the spacing.
  if (arguments.update && arguments.player.match_mode.empty() &&
      !options.play_options.uses_real_clock) {
    options.play_options.match_mode = transcript::MatchMode::kBytesIfPossible;
  }
  options.is_update = arguments.update;
  options.fail_on_warning = arguments.fail_on_warning;
  options.accept_weaker = arguments.accept_weaker;
  options.required_passes = arguments.repeat_count;
  const std::string flags =
      FormatPlayerFlags(arguments.player) + (arguments.strict ? "" : " --strict=false");
  options.update_command = [flags](const std::string& path) { return UpdateCommand(flags, path); };
  options.review_command = HarnessCommand() + " review";
  // Repeated runs save no differences for `harness review`, because the runs may differ and would
  // overwrite each other's saved differences. An update counts as one run.
  options.saves_pending_update = arguments.update || arguments.repeat_count == 1;
  options.uses_colour = ShowsColours(STDOUT_FILENO);
  return options;
}

absl::StatusOr<std::vector<std::string>> FindSelectedTranscripts(
    const ReplayArguments& arguments, std::vector<transcript::SkippedFile>* skipped_files) {
  std::vector<std::string> paths;
  for (const std::string& path : arguments.paths) {
    paths.push_back(transcript::ResolveTranscriptPath(path));
  }
  absl::StatusOr<std::vector<std::string>> files =
      transcript::FindTranscripts(paths, skipped_files);
  if (!files.ok()) return files;
  if (files->empty()) return absl::NotFoundError("the folder contains no *.jsonl files");
  transcript::TranscriptFilter selection = arguments.selection;
  const absl::StatusOr<transcript::Shard> shard = transcript::ParseShard(arguments.shard);
  if (!shard.ok()) return shard.status();
  selection.shard = *shard;
  return transcript::SelectTranscripts(*files, selection);
}

int RunReplayCommand(const ReplayArguments& arguments) {
  ReserveStdoutFor(arguments.junit_path);
  ReserveStdoutFor(arguments.report_path);
  // --update does its own repetitions.
  const int runs_per_transcript = arguments.update ? 1 : arguments.repeat_count;
  ReplaySummary summary(runs_per_transcript);
  std::vector<transcript::SkippedFile> skipped_files;
  const absl::StatusOr<std::vector<std::string>> files =
      FindSelectedTranscripts(arguments, &skipped_files);
  std::ranges::sort(skipped_files, {}, &transcript::SkippedFile::path);
  for (const transcript::SkippedFile& file : skipped_files) summary.AddSkippedFile(file);
  if (!files.ok()) {
    return FailReplay(arguments, ReplayVerdict::kUnreadable, MessageOf(files.status()));
  }
  for (const std::string& output : {arguments.junit_path, arguments.report_path}) {
    if (const absl::Status path_status = transcript::CheckReportPath(output, *files);
        !path_status.ok()) {
      return FailReplay(arguments, ReplayVerdict::kUnreadable, MessageOf(path_status));
    }
  }
  if (const absl::Status junit_status =
          transcript::WritePlaceholderJunit(arguments.junit_path, kReplaySuite);
      !junit_status.ok()) {
    return FailReplay(arguments, ReplayVerdict::kCannotRun, MessageOf(junit_status));
  }
  const absl::StatusOr<transcript::ReplayOptions> options = ToReplayOptions(arguments);
  if (!options.ok()) {
    return FailReplay(arguments, ReplayVerdict::kCannotRun, MessageOf(options.status()));
  }

  if (files->empty()) {
    std::printf("shard %s is empty, because there are fewer transcripts than shards\n",
                arguments.shard.c_str());
  }
  std::vector<std::string> run_paths;
  for (const std::string& file : *files) {
    run_paths.insert(run_paths.end(), static_cast<size_t>(runs_per_transcript), file);
  }
  const int jobs = arguments.jobs > 0 ? arguments.jobs : static_cast<int>(UsableProcessors());
  absl::Status status =
      transcript::ReplayAll(run_paths, *options, jobs, [&](const transcript::FinishedJob& job) {
        Progress::Emit(Concat(job.file_index + 1, " of ", run_paths.size(), " replays done"));
        summary.AddRun(run_paths[job.file_index], job.result, job.elapsed_ms);
        // Repeated runs outdate the changes of an earlier replay, just as a single run does.
        if (!options->saves_pending_update && job.result.verdict <= ReplayVerdict::kMismatch) {
          transcript::DeletePendingUpdate(run_paths[job.file_index]);
        }
      });
  if (absl::IsCancelled(status)) return kExitInterrupted;
  Progress::Hide();
  if (status.ok() && !arguments.junit_path.empty()) {
    status = transcript::WriteFileAtomically(arguments.junit_path,
                                             transcript::JunitXml(summary.AllResults()));
  }
  if (status.ok() && !arguments.report_path.empty()) {
    status = DrawReplay(summary.results(), options->play_options, arguments.report_path);
  }
  if (!status.ok()) {
    transcript::ReportError("replay", MessageOf(status));
    return static_cast<int>(ReplayVerdict::kCannotRun);
  }
  return static_cast<int>(summary.PrintTotals());
}

void AddSelectionOptions(CLI::App* replay, ReplayArguments* arguments) {
  replay->add_option("path", arguments->paths, "Transcripts, or folders of *.jsonl")
      ->required()
      ->type_name("FILE|DIR");
  replay
      ->add_option("--name", arguments->selection.path_substrings,
                   "Replay only transcripts whose path contains this text; may be repeated")
      ->allow_extra_args(false);
  replay
      ->add_option("--note", arguments->selection.note_substrings,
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
  AddSelectionOptions(replay, arguments.get());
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
      ->add_option("--repeat", arguments->repeat_count,
                   "Replay each transcript this many times; it passes if every run does. With "
                   "--update: go on until this many runs in a row agree [1]")
      ->check(AtLeast(1));
  replay
      ->add_option("--junit", arguments->junit_path,
                   "Also write the results to this file, as JUnit XML")
      ->type_name("FILE");
  replay
      ->add_option("--report", arguments->report_path,
                   "Draw the first transcript that fails, or the only one, as a page for a "
                   "browser")
      ->type_name("FILE");
  replay
      ->add_option("--jobs", arguments->jobs,
                   "How many transcripts to replay at a time [one for each processor]")
      ->check(AtLeast(1));
  AddPlayerFlags(replay, &arguments->player);
  replay->callback([arguments, exit_status] { *exit_status = RunReplayCommand(*arguments); });
}

}  // namespace tidemark
