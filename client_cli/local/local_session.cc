#include "client_cli/local/local_session.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <random>
#include <string>
#include <system_error>
#include <utility>
#include <variant>
#include <vector>

#include "client_cli/command_runner.h"
#include "client_cli/default_port.h"
#include "client_cli/local/cluster_clock.h"
#include "client_cli/local/cluster_timeouts.h"
#include "client_cli/local/harness_program.h"
#include "client_cli/local/local_cluster.h"
#include "client_cli/local/local_nodes.h"
#include "client_cli/local/node_log.h"
#include "client_cli/local/persistent_cluster.h"
#include "client_cli/local/session_transcript.h"
#include "client_cli/parse/help.h"
#include "client_cli/terminal/signals.h"
#include "cluster/node_command.h"
#include "cluster/real_world.h"
#include "cluster/temp_dir.h"
#include "cluster/virtual_world.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/names.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

// Describes a failed start, including each node's last log line.
std::string DescribeFailure(const absl::Status& status, const cluster::WorldOptions& options) {
  std::string text = Concat("the cluster could not start: ", MessageOf(status));
  for (const std::string& node : options.names) {
    const std::string words = FatalMessage(options.stderr_dir, node);
    if (!words.empty()) ConcatTo(&text, "\n  ", node, ": ", words);
  }
  return text;
}

std::string HowToRecordWithoutClock() {
  const char* const harness = NameOf(Program::kHarness);
  return Concat(
      "\n--replayable needs a node with the virtual clock. To get a transcript with any other "
      "node,\n",
      "leave out --replayable, and record the node itself:\n", "  --node '", harness,
      " record --out DIR/ -- PROGRAM'\n", "After the session, run:\n  ", harness,
      " merge --golden --node PROGRAM DIR/ >FILE");
}

std::string WhyNoTranscript(const Flags& flags) {
  if (!flags.data_dir.empty()) return kKeptIsNotRecorded;
  if (!CanGetHarness()) return MessageOf(FindHarness().status());
  return Concat(
      "the nodes of this session have real clocks, so it cannot be replayed: start the client with "
      "--replayable",
      flags.node.empty() ? ""
                         : Concat(". If your node has no virtual clock, record it with --node '",
                                  NameOf(Program::kHarness),
                                  " record --out DIR/ -- PROGRAM', and use `merge --golden`"));
}

void Greet(const Flags& flags, const std::vector<std::string>& nodes, bool resumed) {
  const size_t count = nodes.size();
  std::printf(
      "Tidemark: %s, on this machine until you exit.\n",
      count == 1 ? "a cluster of one node, n1"
                 : Concat("a cluster of ", count, " nodes, n1 to ", OneLine(nodes.back())).c_str());
  if (!flags.data_dir.empty()) {
    std::printf("%s %s.\n", resumed ? "It goes on with its data in" : "Its data stays in",
                OneLine(flags.data_dir).c_str());
  }
  if (!flags.log.empty()) std::printf("Their logs are in %s.\n", OneLine(flags.log).c_str());
  std::fflush(stdout);
}

// Runs the user's commands against the started cluster, and returns the exit status.
int Converse(const Flags& flags, const Timing& timing, bool resumed, LocalNodes* nodes,
             LocalCluster* cluster, Signals* signals) {
  if (!flags.node.empty()) nodes->AllowPlainNodes();
  Conversation conversation(flags, nodes, cluster->nodes().size(), signals);
  if (conversation.is_interactive() && !flags.json) Greet(flags, cluster->nodes(), resumed);
  const Duration timeout = flags.timeout_ms ? Duration::Millis(*flags.timeout_ms) : timing.timeout;
  return conversation.Run(cluster, timeout, timing.request_timeout, resumed);
}

// Whether the node may have exited because it did not know its arguments. Exit statuses 3 to 10 are
// excluded: they mean that a Tidemark node has a data or machine error, so it must not be restarted
// without its data directory.
bool MayHaveRefusedArguments(const cluster::Seen& seen) {
  const auto* const exit = std::get_if<cluster::Exit>(&seen);
  return exit != nullptr && exit->status.signal == 0 &&
         (exit->status.code < 3 || exit->status.code > 10);
}

// Runs the session with nodes on real clocks. `kept` is null without --data-dir.
int RunInRealTime(const Flags& flags, const std::vector<std::string>& program,
                  cluster::WorldOptions options, const Timing& timing, KeptCluster* kept) {
  Signals signals;
  options.holds_until_init = true;
  std::optional<cluster::RealWorld> started(std::in_place, options);
  if (absl::Status status = started->StartAndInit(options.names); !status.ok()) {
    const std::string failure = DescribeFailure(status, options);
    if (kept != nullptr || flags.node.empty() ||
        std::ranges::none_of(started->seen(), MayHaveRefusedArguments)) {
      return CannotStart(failure);
    }
    options.command = program;
    options.data_dir.clear();
    if (!started.emplace(options).StartAndInit(options.names).ok()) return CannotStart(failure);
    std::fputs("note: the nodes did not start with --data-dir, so they run without arguments\n",
               stderr);
  }
  cluster::RealWorld& world = *started;
  SessionTranscript transcript({}, nullptr);
  transcript.Forget(WhyNoTranscript(flags));
  RealPace pace(&world);
  LocalNodes nodes(&world, &pace, options.names, options.delay, &transcript);
  LocalCluster cluster(&world, &nodes, &transcript, options.names, AsOneWord(program),
                       options.stderr_dir, kept);
  for (const std::string& node : kept == nullptr ? std::vector<std::string>() : kept->joined()) {
    if (const absl::Status status = cluster.StartNew(node); !status.ok()) {
      PrintError(MessageOf(status));  // continue, since the other nodes may form a majority
    }
  }
  return Converse(flags, timing, kept != nullptr && !kept->is_new(), &nodes, &cluster, &signals);
}

int RunReplayable(const Flags& flags, const std::vector<std::string>& program,
                  cluster::WorldOptions options, const Timing& timing) {
  Signals signals;
  options.seed = std::random_device()();
  // Start the nodes with a 1 ms message delay, and apply the requested delay later. A transcript
  // cannot set the delay before the nodes have started.
  const Duration delay = std::exchange(options.delay, Duration::Millis(1));
  cluster::VirtualWorld world(options);
  if (absl::Status status = world.StartAndInit(options.names); !status.ok()) {
    const bool may_lack_clock =
        !flags.node.empty() && !world.follows_clock() && !absl::IsNotFound(status);
    return CannotStart(
        Concat(DescribeFailure(status, options), may_lack_clock ? HowToRecordWithoutClock() : ""));
  }
  world.Inject(cluster::Delay{delay}).IgnoreError();
  // Report a missing harness now, rather than at the end of the session.
  if (const absl::StatusOr<std::string> harness = FindHarness(); !harness.ok()) {
    PrintError(MessageOf(harness.status()));
  }
  SessionQuoter quoter;
  SessionTranscript transcript(timing.flags,
                               [&quoter](std::string_view lines) { return quoter.Quote(lines); });
  transcript.Begin(options.names, options.seed, delay);
  VirtualPace pace(&world, &transcript);
  LocalNodes nodes(&world, &pace, options.names, delay, &transcript);
  LocalCluster cluster(&world, &nodes, &transcript, options.names, AsOneWord(program),
                       options.stderr_dir, /*kept=*/nullptr);
  const int status = Converse(flags, timing, /*resumed=*/false, &nodes, &cluster, &signals);
  nodes.Hear();
  transcript.End(world.Now());
  transcript.Finish(
      [&](std::string text) { return DropIdleFaults(std::move(text), AsOneWord(program)); });
  if (const std::string why = transcript.TakeFailure(); !why.empty()) PrintError(why);
  return transcript.failed() ? std::max<int>(status, kFailed) : status;
}

}  // namespace

int RunLocalSession(const Flags& flags) {
  const absl::StatusOr<std::vector<std::string>> program = FindNodeCommand(flags.node);
  if (!program.ok()) return CannotStart(MessageOf(program.status()));
  absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return CannotStart(MessageOf(dir.status()));
  std::optional<KeptCluster> kept;
  if (!flags.data_dir.empty()) {
    absl::StatusOr<KeptCluster> opened = KeptCluster::Open(flags.data_dir, flags.nodes);
    if (!opened.ok()) return CannotStart(MessageOf(opened.status()));
    kept = *std::move(opened);
  }
  cluster::WorldOptions options;
  options.names = NodeNames(kept ? kept->founders() : flags.nodes.value_or(kDefaultNodes));
  const Timing timing = TimingFor(Duration::Millis(flags.delay_ms));
  options.command = *program;
  options.command.insert(options.command.end(), timing.flags.begin(), timing.flags.end());
  options.delay = Duration::Millis(flags.delay_ms);
  options.data_dir = kept ? flags.data_dir : Concat(dir->path(), "/data");
  options.stderr_dir = flags.log.empty() ? dir->path() : flags.log;
  std::error_code error;
  for (const std::string& folder : {options.data_dir, options.stderr_dir}) {
    std::filesystem::create_directories(folder, error);
    if (error) return CannotStart(Concat("cannot make ", folder, ": ", error.message()));
  }
  if (!kept) WarnOfTemporaryCluster();
  return flags.replayable
             ? RunReplayable(flags, *program, options, timing)
             : RunInRealTime(flags, *program, options, timing, kept ? &*kept : nullptr);
}

}  // namespace tidemark::cli
