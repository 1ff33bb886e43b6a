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

constexpr int kNoConversation = 2;
constexpr int kNoGolden = 3;
constexpr int kUsualSeeds = 8;
// With the real clock, a generated transcript must by default pass this many replays. Fewer often
// let through a transcript that passes only with one particular leader.
constexpr int kUsualConfirmations = 10;

struct MergeArguments {
  std::vector<std::string> paths;
  bool requests = false;
  bool golden = false;
  // The number of the recorded test to use, counted from 1. 0 selects all tests, or only the last
  // one when printing a transcript.
  size_t test = 0;
  int repeat = 0;  // --repeat; 0: use the default for the chosen clock
  PlayerOptions player = {.clock = ""};
};

int FailMerge(int status, std::string_view what) {
  transcript::ReportError("merge", what);
  return status;
}

absl::StatusOr<recording::Golden> MakeGolden(const recording::Schedule& schedule,
                                             const PlayerOptions& player, int repeat) {
  absl::StatusOr<transcript::PlayOptions> play = ToPlay(player);
  if (!play.ok()) return play.status();
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  play->dir = dir->path();
  if (play->real_clock) {
    return recording::OneAtATime(schedule, *play, repeat > 0 ? repeat : kUsualConfirmations);
  }
  StayOnOneProcessor(0);
  return recording::AsRecorded(schedule, *play, repeat > 0 ? repeat : kUsualSeeds);
}

int PrintGolden(const recording::Schedule& schedule, const MergeArguments& arguments) {
  const auto answers = std::ranges::count_if(
      schedule.requests, [](const recording::Asked& one) { return one.answer.has_value(); });
  if (answers == 0) return FailMerge(kNoConversation, "no request of a client was answered");
  PlayerOptions player = arguments.player;
  if (player.clock.empty()) player.clock = schedule.launch.own ? "virtual" : "real";
  // Require --node instead of running the recorded command, because a recording is untrusted data.
  if (!schedule.launch.own && player.node.empty()) {
    return FailMerge(kNoConversation, Concat("name the node's program with --node. The run had: ",
                                             schedule.launch.command));
  }
  const absl::StatusOr<recording::Golden> golden = MakeGolden(schedule, player, arguments.repeat);
  if (!golden.ok()) return FailMerge(kNoGolden, MessageOf(golden.status()));
  std::string summary = Concat("This transcript reproduces ", golden->reproduced, " of the ",
                               answers, " answers of a recorded run.");
  if (golden->lost_detours > 0) {
    ConcatTo(&summary, " Reads that waited or were redirected in the run, but not here: ",
             golden->lost_detours, ".");
  }
  for (const std::string& remark : golden->remarks) ConcatTo(&summary, " ", remark);
  transcript::PrintJsonLines(Concat(recording::NoteLine(summary), "\n", golden->text));
  transcript::ReportError("merge", summary);
  transcript::ReportError(
      "merge", Concat("to replay it: ", HarnessCommand(), " replay", Repeated(player), " FILE"));
  if (golden->lost_detours == 0) return 0;
  return FailMerge(
      kNoGolden,
      "the transcript has lost a wait or a redirect, so a node that ignores last_write_index may "
      "pass "
      R"(it. It was printed anyway. To keep a follower behind, add a line such as {"hold_entries": "n2", "until_read": true} )"
      "above the write, and run replay --update. Without until_read, the follower redirects the "
      "read");
}

std::set<std::string> Unrecorded(const recording::Timeline& test) {
  std::set<std::string> nodes = test.founders;
  std::erase_if(nodes, [&](const std::string& node) { return test.recorded.contains(node); });
  return nodes;
}

std::string RequestsOf(const recording::Timeline& test, const recording::Schedule& schedule) {
  if (!Unrecorded(test).empty()) {
    transcript::ReportError(
        "merge",
        "only the recorded nodes are started, without flags and faults. What the "
        "others have sent them is among the requests");
    return recording::InputsOnly(test);
  }
  return recording::RequestsOnly(schedule);
}

int PrintTranscript(const recording::Timeline& test, const MergeArguments& arguments) {
  const recording::Schedule schedule = recording::ScheduleOf(test);
  const auto differs = [&](const recording::Launch& one) {
    return one.args != schedule.launch.args;
  };
  if (std::ranges::any_of(test.launches, differs)) {
    transcript::ReportError("merge", "the nodes had different flags. All get those of the first");
  }
  if (!test.had_data.empty()) {
    transcript::ReportError("merge", Concat(recording::ListOf(test.had_data),
                                            " had data before the recording. The transcript begins "
                                            "without, so answers may differ"));
  }
  if (arguments.golden) return PrintGolden(schedule, arguments);
  transcript::PrintJsonLines(RequestsOf(test, schedule));
  transcript::ReportError("merge",
                          "this has no answers yet. With --golden instead of --requests, you get a "
                          "finished test that keeps closer to the run");
  return 0;
}

int Merge(const MergeArguments& arguments) {
  std::vector<std::string> paths;
  for (const std::string& path : arguments.paths) paths.push_back(WorkspacePath(path));
  absl::StatusOr<recording::Boots> read = recording::ReadBoots(paths);
  if (!read.ok()) return FailMerge(kNoConversation, MessageOf(read.status()));
  for (const std::string& what : read->left_out) {
    transcript::ReportError("merge", what + ". It is left out");
  }
  std::vector<recording::Timeline> tests = recording::TimelinesOf(std::move(read->boots));
  if (arguments.test > tests.size()) {
    return FailMerge(kNoConversation, Concat("--test ", arguments.test,
                                             ": the last recorded test is number ", tests.size()));
  }
  if (arguments.test > 0) tests = {std::move(tests[arguments.test - 1])};
  const bool all = !arguments.requests && !arguments.golden;
  std::set<std::string> missing;
  for (size_t i = all ? 0 : tests.size() - 1; i < tests.size(); ++i)
    missing.merge(Unrecorded(tests[i]));
  if (!missing.empty()) {
    transcript::ReportError("merge", Concat("there is no recording of ", recording::ListOf(missing),
                                            ", so requests to them and their faults are missing"));
  }
  if (all) {
    transcript::PrintJsonLines(recording::Merge(tests));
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
  CLI::Option* const requests = merge->add_flag(
      "--requests", arguments->requests,
      "Print only the flags, the faults and what clients have sent, for `replay --update`");
  merge
      ->add_flag(
          "--golden", arguments->golden,
          "Print a transcript that tests this run: with its flags, its faults, and as many of its "
          "answers as possible. With the real clock, the transcript sends one request at a time")
      ->excludes(requests);
  merge
      ->add_option("--test", arguments->test,
                   "Which test to use, if several were recorded [all; the last for a transcript]")
      ->check(AtLeast(1));
  merge
      ->add_option("--node,--bin", arguments->player.node,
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
      ->add_option("--repeat", arguments->repeat,
                   "With --golden: how many runs to try [8]; with the real clock, how many "
                   "replays must pass in a row [10]")
      ->check(AtLeast(1));
  merge
      ->add_option("--timeout-ms", arguments->player.timeout_ms,
                   "With --golden: how long to wait for an answer with the real clock [5000]")
      ->check(AtLeast(1));
  merge->callback([arguments, exit_status] { *exit_status = Merge(*arguments); });
}

}  // namespace tidemark
