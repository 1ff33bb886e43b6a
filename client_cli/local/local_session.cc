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

#include "client_cli/commands/harness_program.h"
#include "client_cli/flags/default_port.h"
#include "client_cli/local/cluster_clock.h"
#include "client_cli/local/cluster_timeouts.h"
#include "client_cli/local/local_cluster.h"
#include "client_cli/local/local_nodes.h"
#include "client_cli/local/persistent_cluster.h"
#include "client_cli/local/session_transcript.h"
#include "client_cli/output/node_log.h"
#include "client_cli/parse/help.h"
#include "client_cli/record/session_recorder.h"
#include "client_cli/shell/command_runner.h"
#include "client_cli/terminal/signals.h"
#include "cluster/node_command.h"
#include "cluster/real_world.h"
#include "cluster/temp_dir.h"
#include "cluster/virtual_world.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

// Describes a failed start, including each node's last log line.
std::string DescribeStartFailure(const absl::Status& status, const cluster::WorldOptions& options) {
  std::string text = Concat("the cluster could not start: ", MessageOf(status));
  for (const std::string& node : options.node_names) {
    const std::string last_log_line = LastLogLine(options.stderr_dir, node);
    if (!last_log_line.empty()) ConcatTo(&text, "\n  ", node, ": ", last_log_line);
  }
  return text;
}

constexpr char kRecordWithoutClockAdvice[] =
    "\n--replayable needs a node with the virtual clock. Leave it out: `record` works with any "
    "node";

std::string NoTranscriptReason(const Flags& flags) {
  if (!flags.data_dir.empty()) return kNoTranscriptWithDataDir;
  if (!IsHarnessObtainable()) return MessageOf(FindHarness().status());
  return Concat(
      "the nodes of this session have real clocks, so it cannot be drawn: start the client with "
      "--replayable",
      flags.node_program.empty() ? "" : ", and give your node the virtual clock");
}

void PrintGreeting(const Flags& flags, const std::vector<std::string>& nodes,
                   bool is_cluster_resumed) {
  const size_t node_count = nodes.size();
  std::printf(
      "Tidemark: %s, on this machine until you exit.\n",
      node_count == 1
          ? "a cluster of one node, n1"
          : Concat("a cluster of ", node_count, " nodes, n1 to ", OneLine(nodes.back())).c_str());
  if (!flags.data_dir.empty()) {
    std::printf("%s %s.\n",
                is_cluster_resumed ? "It goes on with its data in" : "Its data stays in",
                OneLine(flags.data_dir).c_str());
  }
  if (!flags.log_dir.empty()) {
    std::printf("Their logs are in %s.\n", OneLine(flags.log_dir).c_str());
  }
  std::fflush(stdout);
}

// Runs the user's commands against the started cluster, and returns the exit status.
int RunUserCommands(const Flags& flags, const ClusterTimeouts& timeouts, bool is_cluster_resumed,
                    LocalNodes* nodes, LocalCluster* cluster, Signals* signals) {
  if (!flags.node_program.empty()) nodes->AllowThirdPartyNodes();
  CommandRunner runner(flags, nodes, cluster->node_names().size(), signals);
  if (runner.is_interactive() && !flags.json) {
    PrintGreeting(flags, cluster->node_names(), is_cluster_resumed);
  }
  const Duration timeout =
      flags.timeout_ms ? Duration::Millis(*flags.timeout_ms) : timeouts.client_timeout;
  return runner.Run(cluster, timeout, timeouts.node_request_timeout, is_cluster_resumed);
}

// Whether the node may have exited because it did not know its arguments. Exit statuses 3 to 10 are
// excluded: they mean that a Tidemark node has a data or machine error, so it must not be restarted
// without its data directory.
bool MayHaveRefusedArguments(const cluster::NodeOutput& output) {
  const auto* const exit = std::get_if<cluster::NodeExit>(&output);
  return exit != nullptr && exit->status.signal == 0 &&
         (exit->status.code < 3 || exit->status.code > 10);
}

// Runs the session with nodes on real clocks. `persistent_cluster` is null without --data-dir.
int RunInRealTime(const Flags& flags, const std::vector<std::string>& node_command,
                  cluster::WorldOptions options, const ClusterTimeouts& timeouts,
                  PersistentCluster* persistent_cluster) {
  Signals signals;
  options.holds_messages_until_init = true;
  std::optional<cluster::RealWorld> real_world(std::in_place, options);
  if (absl::Status status = real_world->StartAndInit(options.node_names); !status.ok()) {
    const std::string failure = DescribeStartFailure(status, options);
    if (persistent_cluster != nullptr || flags.node_program.empty() ||
        std::ranges::none_of(real_world->outputs(), MayHaveRefusedArguments)) {
      return ReportStartFailure(failure);
    }
    options.command = node_command;
    options.data_dir.clear();
    if (!real_world.emplace(options).StartAndInit(options.node_names).ok()) {
      return ReportStartFailure(failure);
    }
    std::fputs("note: the nodes did not start with --data-dir, so they run without arguments\n",
               stderr);
  }
  cluster::RealWorld& world = *real_world;
  SessionTranscript transcript({}, nullptr);
  transcript.DiscardText(NoTranscriptReason(flags));
  RealClusterClock clock(&world);
  const bool has_arguments = !options.data_dir.empty();
  SessionRecorder recorder(
      &world, {.nodes = options.node_names,
               .node_args = has_arguments ? timeouts.node_flags : std::vector<std::string>(),
               .delay = options.message_delay,
               .is_tidemark = flags.node_program.empty()});
  LocalNodes nodes(&world, &clock, options.node_names, options.message_delay, &transcript,
                   persistent_cluster == nullptr ? &recorder : nullptr);
  LocalCluster cluster(&world, &nodes, &transcript, options.node_names,
                       JoinCommandLine(node_command), flags.node_program, options.stderr_dir,
                       persistent_cluster);
  for (const std::string& node : persistent_cluster == nullptr
                                     ? std::vector<std::string>()
                                     : persistent_cluster->joined_nodes()) {
    if (const absl::Status status = cluster.StartNewNode(node); !status.ok()) {
      PrintError(MessageOf(status));  // continue, since the other nodes may form a majority
    }
  }
  const int status = RunUserCommands(flags, timeouts,
                                     persistent_cluster != nullptr && !persistent_cluster->is_new(),
                                     &nodes, &cluster, &signals);
  for (const std::string& note : recorder.Save(/*has_ended=*/true))
    std::fprintf(stderr, "%s\n", OneLine(note).c_str());
  return recorder.has_failed() ? std::max<int>(status, kFailed) : status;
}

int RunReplayable(const Flags& flags, const std::vector<std::string>& node_command,
                  cluster::WorldOptions options, const ClusterTimeouts& timeouts) {
  Signals signals;
  options.seed = std::random_device()();
  // Start the nodes with a 1 ms message delay, and apply the requested delay later. A transcript
  // cannot set the delay before the nodes have started.
  const Duration delay = std::exchange(options.message_delay, Duration::Millis(1));
  cluster::VirtualWorld world(options);
  if (absl::Status status = world.StartAndInit(options.node_names); !status.ok()) {
    const bool may_lack_clock =
        !flags.node_program.empty() && !world.follows_clock() && !absl::IsNotFound(status);
    return ReportStartFailure(Concat(DescribeStartFailure(status, options),
                                     may_lack_clock ? kRecordWithoutClockAdvice : ""));
  }
  world.Inject(cluster::Delay{delay}).IgnoreError();
  // Report a missing harness now, rather than at the end of the session.
  if (const absl::StatusOr<std::string> harness = FindHarness(); !harness.ok()) {
    PrintError(MessageOf(harness.status()));
  }
  TranscriptEscaper escaper;
  SessionTranscript transcript(
      timeouts.node_flags, [&escaper](std::string_view lines) { return escaper.Escape(lines); });
  transcript.Begin(options.node_names, options.seed, delay);
  VirtualClusterClock clock(&world, &transcript);
  LocalNodes nodes(&world, &clock, options.node_names, delay, &transcript);
  LocalCluster cluster(&world, &nodes, &transcript, options.node_names,
                       JoinCommandLine(node_command), flags.node_program, options.stderr_dir,
                       /*persistent_cluster=*/nullptr);
  const int status =
      RunUserCommands(flags, timeouts, /*is_cluster_resumed=*/false, &nodes, &cluster, &signals);
  nodes.CollectNodeOutput();
  transcript.OnSessionEnded(world.Now());
  transcript.FinishFile([&](std::string text) {
    return DropIneffectiveFaults(std::move(text), JoinCommandLine(node_command));
  });
  if (const std::string reason = transcript.TakeFailure(); !reason.empty()) PrintError(reason);
  return transcript.has_failed() ? std::max<int>(status, kFailed) : status;
}

}  // namespace

int RunLocalSession(const Flags& flags) {
  const absl::StatusOr<std::vector<std::string>> node_command = FindNodeCommand(flags.node_program);
  if (!node_command.ok()) return ReportStartFailure(MessageOf(node_command.status()));
  absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return ReportStartFailure(MessageOf(dir.status()));
  std::optional<PersistentCluster> persistent_cluster;
  if (!flags.data_dir.empty()) {
    absl::StatusOr<PersistentCluster> open_result =
        PersistentCluster::Open(flags.data_dir, flags.node_count);
    if (!open_result.ok()) return ReportStartFailure(MessageOf(open_result.status()));
    persistent_cluster = *std::move(open_result);
  }
  cluster::WorldOptions options;
  options.node_names =
      DefaultNodeNames(persistent_cluster ? persistent_cluster->initial_node_count()
                                          : flags.node_count.value_or(kDefaultNodeCount));
  const ClusterTimeouts timeouts = TimeoutsForDelay(Duration::Millis(flags.delay_ms));
  options.command = *node_command;
  options.command.append_range(timeouts.node_flags);
  options.message_delay = Duration::Millis(flags.delay_ms);
  options.data_dir = persistent_cluster ? flags.data_dir : Concat(dir->path(), "/data");
  options.stderr_dir = flags.log_dir.empty() ? dir->path() : flags.log_dir;
  std::error_code error;
  for (const std::string& folder : {options.data_dir, options.stderr_dir}) {
    std::filesystem::create_directories(folder, error);
    if (error) return ReportStartFailure(Concat("cannot make ", folder, ": ", error.message()));
  }
  if (!persistent_cluster) WarnOfTemporaryCluster();
  return flags.replayable ? RunReplayable(flags, *node_command, options, timeouts)
                          : RunInRealTime(flags, *node_command, options, timeouts,
                                          persistent_cluster ? &*persistent_cluster : nullptr);
}

}  // namespace tidemark::cli
