#include "node/commands/stdio_command.h"

#include <unistd.h>

#include <csignal>
#include <cstdlib>

#include "absl/status/statusor.h"
#include "common/base/time.h"
#include "node/commands/allocator.h"
#include "node/host/exit_status.h"
#include "node/logging/log.h"
#include "node/logging/notice.h"
#include "node/server/options.h"
#include "node/stdio/auto_directory.h"
#include "node/stdio/stdio_driver.h"
#include "protocol/version.h"

namespace tidemark {
namespace {

// Creates the directory for --data-dir auto.
absl::StatusOr<stdio::AutoDirectory> MakeAutoDirectory() {
  const absl::StatusOr<stdio::ParentRun> run = stdio::CurrentRun();
  if (!run.ok()) return run.status();
  const char* temp_dir = std::getenv("TMPDIR");
  return stdio::MakeAutoDirectory(temp_dir != nullptr && *temp_dir != 0 ? temp_dir : "/tmp", *run);
}

// Sets the flags that --maelstrom implies, except those that were given explicitly.
void ApplyMaelstromDefaults(const CLI::App& app, StdioFlags* flags) {
  if (!flags->maelstrom) return;
  const auto was_given = [&app](const char* flag) { return app.count(flag) > 0; };
  if (!was_given("--stock-replies")) flags->maelstrom_fields_only = true;
  if (!was_given("--request-timeout-ms")) flags->node.request_timeout_ms = 900;
  if (!was_given("--data-dir")) flags->node.data_dir = "auto";
  if (!was_given("--bootstrap-delay-ms")) flags->bootstrap_delay_ms = 250;
}

// Replaces the data directory "auto" by a real path. On failure, logs the reason and returns false.
bool ResolveDataDir(StdioFlags* flags, logging::Log* log) {
  if (flags->node.data_dir != "auto") return true;
  const absl::StatusOr<stdio::AutoDirectory> auto_directory = MakeAutoDirectory();
  if (!auto_directory.ok()) {
    log->Emit(Time(), {logging::Level::kError, std::string(auto_directory.status().message())});
    log->Finish(Time());
    return false;
  }
  for (const std::string& notice : auto_directory->notices) {
    log->Emit(Time(), {logging::Level::kInfo, notice});
  }
  flags->node.data_dir = auto_directory->path;
  return true;
}

stdio::StdioOptions ToStdioOptions(const StdioFlags& flags, bool has_seed) {
  stdio::StdioOptions options;
  options.server = flags::ToServerOptions(flags.node);
  // Cap the cluster's feature level (its protocol version), so that the level shown in users' test
  // transcripts stays the same. Only `serve` reaches the later levels.
  options.server.raft.newest_level = server::kBatchReadLevel;
  options.server.bootstrap_delay = Duration::Millis(flags.bootstrap_delay_ms);
  options.server.raft.fast_reads = flags.fast_reads;
  options.server.wait_from_reply = flags.wait_from_reply;
  if (flags.maelstrom) {
    options.server.bootstrap_after = options.server.bootstrap_delay;
    options.server.raft.silent_until_contacted = true;
    options.max_init_reply_delay = Duration::Millis(2'000);
  }
  options.gateway.max_line_bytes = flags.node.max_line_bytes;
  options.gateway.virtual_clock = flags.clock == "virtual";
  options.maelstrom_fields_only = flags.maelstrom_fields_only;
  options.start = flags::ToStartOptions(flags.node);
  if (has_seed) options.start.seed = flags.seed;
  return options;
}

}  // namespace

void AddStdioFlags(CLI::App* app, StdioFlags* flags) {
  const auto set_group = [app](const char* name) { app->option_defaults()->group(name); };
  set_group("Common options");
  app->set_help_flag("-h,--help", "print the help and exit");
  app->set_version_flag("--version", "tidemark " + std::string(protocol::kVersion));
  app->add_flag(
      "--maelstrom", flags->maelstrom,
      "everything that Maelstrom's tests need: --stock-replies, --request-timeout-ms 900, "
      "--data-dir auto; the node with the smallest id bootstraps the cluster 250 ms "
      "(--bootstrap-delay-ms) after its init, even if no request arrives; and init is answered "
      "when the node can serve, after 2 s at the latest. You can override each of these flags");
  app->add_option(
         "--data-dir", flags->node.data_dir,
         "keep this node's data in DIR/<node id>, so that it survives a restart. auto: a directory "
         "in $TMPDIR (or /tmp) for all nodes that the same process starts; a script between that "
         "process and the node must `exec` the node. Default: none, so the data is lost when the "
         "process ends")
      ->type_name("DIR|auto");
  flags::AddLogFlags(app, &flags->node.log);
  set_group("Tests and recordings");
  app->add_option("--clock", flags->clock,
                  "the source of time: real (the system's clock), or virtual (messages of type "
                  "advance, for transcripts)")
      ->check(CLI::IsMember({"real", "virtual"}))
      ->capture_default_str();
  app->add_option("--seed", flags->seed,
                  "the seed of this node's random numbers. Default: a new one with the real clock, "
                  "1 with the virtual one");
  app->add_flag(
      "--stock-replies", flags->maelstrom_fields_only,
      "omit the fields of replies that Maelstrom's own workloads do not know (commit_index)");
  flags::AddRecordingFlags(app, &flags->node);
  set_group("Timing");
  flags::AddTimingFlags(app, &flags->node);
  app->add_flag("--fast-reads", flags->fast_reads,
                "confirm linearizable reads in one round trip where that is safe, as `serve` does");
  app->add_flag("--wait-from-reply", flags->wait_from_reply,
                "redirect a read only after a reply from the leader has shown that this follower "
                "lags, as `serve` does. --follower-wait-ms then counts from that reply");
  app->add_option("--bootstrap-delay-ms", flags->bootstrap_delay_ms,
                  "how long the first request that needs a leader waits before a new cluster is "
                  "bootstrapped")
      ->check(CLI::Range(int64_t{0}, flags::kMsPerDay))
      ->capture_default_str();
  set_group("Storage and recovery");
  flags::AddStorageFlags(app, &flags->node);
  set_group("Members");
  flags::AddMemberFlags(app, &flags->node);
  set_group("Limits");
  flags::AddLimitFlags(app, &flags->node);
  set_group("Options");  // the default group for subcommands' options
}

std::string CompleteStdioFlags(const CLI::App& app, StdioFlags* flags) {
  ApplyMaelstromDefaults(app, flags);
  if (app.count("--data-dir") > 0 && flags->node.data_dir.empty()) {
    return "--data-dir is empty: name a directory, or omit the flag for a node that keeps its data "
           "only in memory";
  }
  return flags::FindFlagConflict(flags->node);
}

int RunOnStdio(const CLI::App& app, StdioFlags flags, const std::vector<std::string>& warnings) {
  // If stdout is closed, make write() fail with an error that can be reported, instead of raising a
  // signal that ends the process.
  std::signal(SIGPIPE, SIG_IGN);
  flags.node.log.virtual_time = flags.clock == "virtual";
  if (!flags.node.log.virtual_time) ReturnMemoryInBackground();
  logging::Log log(STDERR_FILENO, flags.node.log);
  for (const std::string& warning : warnings) log.Emit(Time(), {logging::Level::kWarning, warning});
  const bool auto_data_dir = flags.node.data_dir == "auto";
  if (!ResolveDataDir(&flags, &log)) return host::kExitStorage;
  stdio::StdioOptions options = ToStdioOptions(flags, app.count("--seed") > 0);
  options.auto_data_dir = auto_data_dir;
  return stdio::StdioDriver(options, STDIN_FILENO, STDOUT_FILENO, &log).Run();
}

}  // namespace tidemark
