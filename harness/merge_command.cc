#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/counts.h"
#include "common/process/processors.h"
#include "common/process/workspace_path.h"
#include "harness/player_flags.h"
#include "harness/recording/directive_text.h"
#include "harness/recording/golden/golden.h"
#include "harness/recording/golden/schedule.h"
#include "harness/recording/merge.h"
#include "harness/recording/read_boots.h"
#include "harness/recording_commands.h"
#include "harness/transcript/terminal.h"

namespace tidemark {
namespace {

constexpr int kExitBadRecording = 2;
constexpr int kExitNoGolden = 3;
constexpr int kDefaultSeedCount = 8;
// With the real clock, a generated transcript must by default pass this many replays. Fewer often
// let through a transcript that passes only with one particular leader.
constexpr int kDefaultRequiredPasses = 10;

struct MergeArguments {
  std::vector<std::string> paths;
  bool requests_only = false;
  bool prints_golden = false;
  // The number of the recorded test to use, counted from 1. 0 selects all tests, or only the last
  // one when printing a transcript.
  size_t test_number = 0;
  int repeat_count = 0;  // --repeat; 0: use the default for the chosen clock
  PlayerFlags player = {.clock = ""};
};

int FailMerge(int exit_status, std::string_view message) {
  transcript::ReportError("merge", message);
  return exit_status;
}

absl::StatusOr<recording::GoldenTranscript> MakeGolden(const recording::Schedule& schedule,
                                                       const PlayerFlags& player,
                                                       int repeat_count) {
  absl::StatusOr<transcript::PlayOptions> play_options = ToPlayOptions(player);
  if (!play_options.ok()) return play_options.status();
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  play_options->scratch_dir = dir->path();
  if (play_options->uses_real_clock) {
    return recording::MakeSequentialGolden(
        schedule, *play_options, repeat_count > 0 ? repeat_count : kDefaultRequiredPasses);
  }
  StayOnOneProcessor(0);
  return recording::MakeConcurrentGolden(schedule, *play_options,
                                         repeat_count > 0 ? repeat_count : kDefaultSeedCount);
}

int PrintGolden(const recording::Schedule& schedule, const MergeArguments& arguments) {
  const auto answered_count = std::ranges::count_if(
      schedule.requests,
      [](const recording::RecordedRequest& request) { return request.reply.has_value(); });
  if (answered_count == 0) {
    return FailMerge(kExitBadRecording, "no request of a client was answered");
  }
  PlayerFlags player = arguments.player;
  if (player.clock.empty()) player.clock = schedule.launch.is_tidemark ? "virtual" : "real";
  // Require --node instead of running the recorded command, because a recording is untrusted data.
  if (!schedule.launch.is_tidemark && player.node_command.empty()) {
    return FailMerge(kExitBadRecording, Concat("name the node's program with --node. The run had: ",
                                               schedule.launch.command));
  }
  const absl::StatusOr<recording::GoldenTranscript> golden =
      MakeGolden(schedule, player, arguments.repeat_count);
  if (!golden.ok()) return FailMerge(kExitNoGolden, MessageOf(golden.status()));
  std::string summary = Concat("This transcript reproduces ", golden->reproduced_count, " of the ",
                               answered_count, " answers of a recorded run.");
  if (golden->lost_detour_count > 0) {
    ConcatTo(&summary, " Reads that waited or were redirected in the run, but not here: ",
             golden->lost_detour_count, ".");
  }
  for (const std::string& remark : golden->remarks) ConcatTo(&summary, " ", remark);
  transcript::PrintJsonLines(Concat(recording::NoteLine(summary), "\n", golden->text));
  transcript::ReportError("merge", summary);
  transcript::ReportError("merge", Concat("to replay it: ", HarnessCommand(), " replay",
                                          FormatPlayerFlags(player), " FILE"));
  if (golden->lost_detour_count == 0) return 0;
  return FailMerge(
      kExitNoGolden,
      "the transcript has lost a wait or a redirect, so a node that ignores last_write_index may "
      "pass it. It was printed anyway. To keep a follower behind, add a line such as "
      R"({"hold_entries": "n2", "until_read": true} above the write. Without until_read, the )"
      "follower redirects the read. Delete any retry_ms above the read, because a retry hides a "
      "stale answer. Then run replay --update");
}

std::set<std::string> UnrecordedNodes(const recording::Timeline& test) {
  std::set<std::string> nodes = test.initial_nodes;
  std::erase_if(nodes, [&](const std::string& node) { return test.recorded_nodes.contains(node); });
  return nodes;
}

std::string FormatRequestsOnly(const recording::Timeline& test,
                               const recording::Schedule& schedule) {
  if (!UnrecordedNodes(test).empty()) {
    transcript::ReportError(
        "merge",
        "only the recorded nodes are started, without flags and faults. What the "
        "others have sent them is among the requests");
    return recording::FormatExternalInputs(test);
  }
  return recording::FormatRequestsAndFaults(schedule);
}

int PrintTranscript(const recording::Timeline& test, const MergeArguments& arguments) {
  const recording::Schedule schedule = recording::BuildSchedule(test);
  const auto has_other_flags = [&](const recording::LaunchOptions& launch) {
    return launch.args != schedule.launch.args;
  };
  if (std::ranges::any_of(test.launches, has_other_flags)) {
    transcript::ReportError("merge", "the nodes had different flags. All get those of the first");
  }
  if (!test.nodes_with_data.empty()) {
    transcript::ReportError("merge", Concat(recording::ToJsonList(test.nodes_with_data),
                                            " had data before the recording. The transcript begins "
                                            "without, so answers may differ"));
  }
  if (arguments.prints_golden) return PrintGolden(schedule, arguments);
  transcript::PrintJsonLines(FormatRequestsOnly(test, schedule));
  transcript::ReportError("merge",
                          "this has no answers yet. With --golden instead of --requests, you get a "
                          "finished test that keeps closer to the run");
  return 0;
}

int RunMergeCommand(const MergeArguments& arguments) {
  std::vector<std::string> paths;
  for (const std::string& path : arguments.paths) paths.push_back(WorkspacePath(path));
  absl::StatusOr<recording::BootList> recordings = recording::ReadBoots(paths);
  if (!recordings.ok()) return FailMerge(kExitBadRecording, MessageOf(recordings.status()));
  for (const std::string& message : recordings->skip_reasons) {
    transcript::ReportError("merge", message + ". It is left out");
  }
  std::vector<recording::Timeline> tests = recording::BuildTimelines(std::move(recordings->boots));
  if (arguments.test_number > tests.size()) {
    return FailMerge(kExitBadRecording,
                     Concat("--test ", arguments.test_number, ": the last recorded test is number ",
                            tests.size()));
  }
  if (arguments.test_number > 0) tests = {std::move(tests[arguments.test_number - 1])};
  const bool merges_all_tests = !arguments.requests_only && !arguments.prints_golden;
  std::set<std::string> unrecorded_nodes;
  for (size_t i = merges_all_tests ? 0 : tests.size() - 1; i < tests.size(); ++i) {
    unrecorded_nodes.merge(UnrecordedNodes(tests[i]));
  }
  if (!unrecorded_nodes.empty()) {
    transcript::ReportError(
        "merge", Concat("there is no recording of ", recording::ToJsonList(unrecorded_nodes),
                        ", so requests to them and their faults are missing"));
  }
  if (merges_all_tests) {
    transcript::PrintJsonLines(recording::MergeToTranscript(tests));
    return 0;
  }
  if (tests.size() > 1) {
    transcript::ReportError(
        "merge",
        Concat(tests.size(), " tests were recorded. This is the last; ", "--test chooses another"));
  }
  return PrintTranscript(tests.back(), arguments);
}

}  // namespace

void AddMergeCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<MergeArguments>();
  CLI::App* merge = app->add_subcommand(
      "merge",
      "Print the recordings of several nodes as one run, in which no message arrives before it was "
      "sent. The command `report` draws it");
  merge
      ->add_option("recording", arguments->paths,
                   "Recordings made by `record` or by the node's --record, or their folder")
      ->required()
      ->type_name("FILE…|DIR/");
  CLI::Option* const requests_flag = merge->add_flag(
      "--requests", arguments->requests_only,
      "Print only the flags, the faults and what clients have sent, for `replay --update`");
  merge
      ->add_flag(
          "--golden", arguments->prints_golden,
          "Print a transcript that tests this run: with its flags, its faults, and as many of its "
          "answers as possible. With the real clock, the transcript sends one request at a time")
      ->excludes(requests_flag);
  merge
      ->add_option("--test", arguments->test_number,
                   "Which test to use, if several were recorded [all; the last for a transcript]")
      ->check(AtLeast(1));
  merge
      ->add_option("--node,--bin", arguments->player.node_command,
                   "With --golden: the node's program, or a command [the one that was built with "
                   "the harness]")
      ->type_name("PROGRAM")
      ->envname("HARNESS_NODE");
  merge
      ->add_option("--clock", arguments->player.clock,
                   "With --golden: the nodes' clock [virtual for Tidemark's node, otherwise real]")
      ->check(CLI::IsMember({"virtual", "real"}))
      ->envname("HARNESS_CLOCK");
  merge
      ->add_option("--repeat", arguments->repeat_count,
                   "With --golden: how many runs to try [8]; with the real clock, how many "
                   "replays must pass in a row [10]")
      ->check(AtLeast(1));
  merge
      ->add_option("--timeout-ms", arguments->player.timeout_ms,
                   "With --golden: how long to wait for an answer with the real clock [5000]")
      ->check(AtLeast(1));
  merge->callback([arguments, exit_status] { *exit_status = RunMergeCommand(*arguments); });
}

}  // namespace tidemark
