// The node's entry point: parses the flags, and runs a subcommand or the stdin/stdout driver.
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/base/fatal_message.h"
#include "common/base/time.h"
#include "common/process/command_line.h"
#include "common/process/memory.h"
#include "common/process/names.h"
#include "common/process/program.h"
#include "common/process/short_help.h"
#include "common/process/standard_streams.h"
#include "node/backup/commands.h"
#include "node/flags/node_flags.h"
#include "node/host/exit_status.h"
#include "node/logging/log.h"
#include "node/logging/notice.h"
#include "node/net/serve_command.h"
#include "node/operator_commands.h"
#include "node/raft/types.h"
#include "node/server/options.h"
#include "node/stdio/auto_directory.h"
#include "node/stdio/stdio_driver.h"
#include "node/storage/files/file_system.h"
#include "protocol/environment.h"
#include "protocol/version.h"

// jemalloc's function for reading and changing its settings. Null in a build with a sanitizer,
// which brings its own allocator.
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_bytes, void* value,
                                     size_t bytes);
// jemalloc's options:
// - oversize_threshold: by default, freed blocks of 8 MiB go back to the system at once, so each
//   batch of large values would need new pages.
// - narenas: with one arena, a thread can reuse what another has freed. bin_shards reduces the lock
//   contention in the small size classes.
// - thp: where transparent huge pages are `always`, as on Debian, the kernel refills pages that
//   jemalloc has released. The data pools still request huge pages.
#define TM_MALLOC_CONF "oversize_threshold:33554432,narenas:1,bin_shards:1-4096:4,thp:never"
extern "C" {
const char* malloc_conf = TM_MALLOC_CONF;
}

namespace tidemark {
namespace {

// Makes jemalloc unmap freed memory at once if RLIMIT_DATA or RLIMIT_AS is set. That is slower, but
// those limits count the mappings that jemalloc otherwise keeps, up to twice the memory in use.
void UnmapFreedMemoryIfLimited() {
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS}) {
    rlimit limit{};
    if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) continue;
    malloc_conf = TM_MALLOC_CONF ",retain:false,dirty_decay_ms:0";
  }
}

// Checks early that there is enough address space. jemalloc maps 8 MiB on the first allocation, and
// a cache on each thread's first allocation, and crashes if either fails.
[[gnu::constructor(101)]] void LookForRoomToStart() {
  UnmapFreedMemoryIfLimited();
  RequireAddressSpace(size_t{12} << 20);
  if (mallctl != nullptr) ReportAllocatorCrashes();
}

// Starts jemalloc's background thread. Without it, freed memory is released only during later
// allocator calls, so an idle node would keep it and a busy node would stall.
void ReturnMemoryInBackground() {
  if (mallctl == nullptr) return;
  size_t threads = 1;
  bool on = true;
  mallctl("max_background_threads", nullptr, nullptr, &threads, sizeof threads);
  // jemalloc does not report why its thread failed to start, so assume a resource limit.
  if (mallctl("background_thread", nullptr, nullptr, &on, sizeof on) == EFAULT) {
    throw std::system_error(EAGAIN, std::generic_category());
  }
}

// Applies jemalloc's oversize_threshold option to arena 0, which is created too early to get it.
// Does nothing on a node with under 2 GiB, which then releases freed blocks of 8 MiB or more at
// once.
void KeepLargeBlocksForReuse() {
  if (mallctl == nullptr || UsableMemory(0) < uint64_t{2} << 30) return;
  size_t threshold = 0;
  size_t bytes = sizeof threshold;
  if (mallctl("opt.oversize_threshold", &threshold, &bytes, nullptr, 0) != 0) return;
  mallctl("arena.0.oversize_threshold", nullptr, nullptr, &threshold, sizeof threshold);
}

constexpr char kShortHelp[] =
    R"(A node of Tidemark, a Raft key-value store in which you read your own writes
at any node. Without a command, it speaks Maelstrom's JSON on stdin and stdout.
Usage: $0 [OPTIONS] [COMMAND]

Examples:
  $0 serve --dev --nodes 3    # a cluster on this machine, with TCP and HTTP
  printf '%s\n' \
    '{"src":"c1","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}' \
    '{"src":"c1","dest":"n1","body":{"type":"write","msg_id":2,"key":"x","value":"new"}}' | $0

Everyday commands:
  serve                  serve clients and other nodes over TCP
  replica                serve reads from a copy of a cluster's data
  check DIR, dump DIR    verify or print the data of a stopped node

Everyday options:
  --maelstrom            use the replies and timeouts that Maelstrom expects
  --data-dir DIR         keep the data on disk, and not only in memory
  --follower-wait-ms N   how long a ryw_read may wait at a follower before it is
                         redirected to the leader (default 100)
  --log-level LEVEL      debug, info, warning or error (default info)

`$0 --help` lists everything, and `$0 COMMAND --help` explains a command.
)";

constexpr char kShortHelpOfServe[] = R"(Serves clients and other nodes over TCP.
Usage: $0 serve [OPTIONS]

Examples:
  $0 serve --dev              # one node for development, on this machine
  $0 serve --dev --nodes 3    # a leader and two followers
  $0 serve --config /etc/tidemark/tidemark.toml

Everyday options:
  --id NAME                   this node's name
  --cluster NAME=HOST:PORT,…  where the nodes listen for each other
  --data-dir DIR              where to keep the data
  --bootstrap                 create the cluster; for the first start only
  --client-listen HOST:PORT   for the command line and C++
  --http-listen HOST:PORT     for HTTP, Python, JavaScript and the live page
  --config FILE               read options from a TOML file

`$0 serve --help` lists all options, including those for TLS and access.
)";

struct Flags {
  flags::NodeFlags node;
  std::string clock = "real";
  uint64_t seed = 0;
  int64_t bootstrap_delay_ms = 50;
  bool stock_replies = false;
  bool maelstrom = false;
  bool fast_reads = false;
  bool wait_from_reply = false;
};

void Describe(CLI::App* app, Flags* flags) {
  const auto group = [app](const char* name) { app->option_defaults()->group(name); };
  group("Common options");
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
  flags::DescribeLog(app, &flags->node.log);
  group("Tests and recordings");
  app->add_option("--clock", flags->clock,
                  "the source of time: real (the system's clock), or virtual (messages of type "
                  "advance, for transcripts)")
      ->check(CLI::IsMember({"real", "virtual"}))
      ->capture_default_str();
  app->add_option("--seed", flags->seed,
                  "the seed of this node's random numbers. Default: a new one with the real clock, "
                  "1 with the virtual one");
  app->add_flag(
      "--stock-replies", flags->stock_replies,
      "omit the fields of replies that Maelstrom's own workloads do not know (commit_index)");
  flags::DescribeRecording(app, &flags->node);
  group("Timing");
  flags::DescribeTimes(app, &flags->node);
  app->add_flag("--fast-reads", flags->fast_reads,
                "confirm linearizable reads in one round trip where that is safe, as `serve` does");
  app->add_flag("--wait-from-reply", flags->wait_from_reply,
                "redirect a read only after a reply from the leader has shown that this follower "
                "lags, as `serve` does. --follower-wait-ms then counts from that reply");
  app->add_option("--bootstrap-delay-ms", flags->bootstrap_delay_ms,
                  "how long the first request that needs a leader waits before a new cluster is "
                  "bootstrapped")
      ->check(CLI::Range(int64_t{0}, flags::kDayMs))
      ->capture_default_str();
  app->add_option("--founding-delay-ms", flags->bootstrap_delay_ms)  // alias from release 2ea0cca
      ->check(CLI::Range(int64_t{0}, flags::kDayMs))
      ->group("");
  group("Storage and recovery");
  flags::DescribeStorage(app, &flags->node);
  group("Members");
  flags::DescribeMembers(app, &flags->node);
  group("Limits");
  flags::DescribeLimits(app, &flags->node);
  group("Options");  // the default group for subcommands' options
}

// Returns what is wrong with the combination of flags, or an empty string.
std::string Contradiction(const Flags& flags, bool data_dir_given) {
  if (data_dir_given && flags.node.data_dir.empty()) {
    return "--data-dir is empty: name a directory, or omit the flag for a node that keeps its data "
           "only in memory";
  }
  return flags::Contradiction(flags.node);
}

// Creates the directory for --data-dir auto.
absl::StatusOr<stdio::AutoDirectory> MakeAutoDirectory() {
  const absl::StatusOr<stdio::ParentRun> run = stdio::ThisRun();
  if (!run.ok()) return run.status();
  const char* temp = std::getenv("TMPDIR");
  return stdio::MakeAutoDirectory(temp != nullptr && *temp != 0 ? temp : "/tmp", *run);
}

// Sets the flags that --maelstrom implies, except those that were given explicitly.
void ApplyMaelstrom(const CLI::App& app, Flags* flags) {
  if (!flags->maelstrom) return;
  const auto given = [&app](const char* flag) { return app.count(flag) > 0; };
  if (!given("--stock-replies")) flags->stock_replies = true;
  if (!given("--request-timeout-ms")) flags->node.request_timeout_ms = 900;
  if (!given("--data-dir")) flags->node.data_dir = "auto";
  if (!given("--bootstrap-delay-ms") && !given("--founding-delay-ms")) {
    flags->bootstrap_delay_ms = 250;
  }
}

// Replaces the data directory "auto" by a real path. On failure, logs the reason and returns false.
bool ResolveDataDir(Flags* flags, logging::Log* log) {
  if (flags->node.data_dir != "auto") return true;
  const absl::StatusOr<stdio::AutoDirectory> made = MakeAutoDirectory();
  if (!made.ok()) {
    log->Emit(Time(), {logging::Level::kError, std::string(made.status().message())});
    log->Finish(Time());
    return false;
  }
  for (const std::string& notice : made->notices) {
    log->Emit(Time(), {logging::Level::kInfo, notice});
  }
  flags->node.data_dir = made->path;
  return true;
}

stdio::StdioOptions ToOptions(const Flags& flags, bool seed_given) {
  stdio::StdioOptions options;
  options.server = flags::ServerOptionsOf(flags.node);
  // Cap the cluster's feature level (its protocol version), so that the level shown in users' test
  // transcripts stays the same. Only `serve` needs level 4, for its memory limits.
  options.server.raft.newest_level = server::kBatchLevel;
  options.server.bootstrap_delay = Duration::Millis(flags.bootstrap_delay_ms);
  options.server.raft.fast_reads = flags.fast_reads;
  options.server.wait_from_reply = flags.wait_from_reply;
  if (flags.maelstrom) {
    options.server.bootstrap_after = options.server.bootstrap_delay;
    options.server.raft.silent_until_contacted = true;
    options.init_held = Duration::Millis(2'000);
  }
  options.gateway.max_line_bytes = flags.node.max_line_bytes;
  options.gateway.virtual_clock = flags.clock == "virtual";
  options.stock_replies = flags.stock_replies;
  options.start = flags::StartOptionsOf(flags.node);
  if (seed_given) options.start.seed = flags.seed;
  return options;
}

int FailUsage(const std::string& wrong) {
  PrintFatalMessage(Concat(NodePrefix(), " error: ", wrong, "\n"));
  return host::kExitUsage;
}

// Returns a hint if a flag of `serve` was given without `serve`, or an empty string. CLI11 would
// only report an unexpected flag.
std::string MisplacedFlagOfServe(const CLI::App& app) {
  for (const std::string& argument : app.remaining()) {
    const std::string flag = argument.substr(0, argument.find('='));
    for (const char* known :
         {"--dev", "--nodes", "--id", "--cluster", "--bootstrap", "--bootstrap-until", "--config",
          "--monitor-listen", "--client-listen", "--peer-listen", "--http-listen"}) {
      if (flag != known) continue;
      return Concat(flag, " is a flag of serve: begin with `", NameOf(Program::kNode), " serve`");
    }
  }
  return "";
}

int Main(int argc, char** argv) {
  if (const std::string wrong = MissingValue(argc, argv); !wrong.empty()) return FailUsage(wrong);
  // `serve` parses its own flags.
  if (argc > 1 && std::string_view(argv[1]) == "serve") {
    if (argc == 3 && PrintShortHelpIfAsked(argc, argv, Program::kNode, kShortHelpOfServe)) {
      return FinishStdout(NodePrefix(), host::kExitOk);
    }
    ReturnMemoryInBackground();
    KeepLargeBlocksForReuse();
    return net::RunServe(std::vector<std::string>(argv + 2, argv + argc));
  }
  if (argc > 1 && std::string_view(argv[1]) == "replica") {
    ReturnMemoryInBackground();
    KeepLargeBlocksForReuse();
    return net::RunReplica(std::vector<std::string>(argv + 2, argv + argc));
  }
  if (argc > 1 && std::string_view(argv[1]) == "probe") {
    return net::RunProbe(std::vector<std::string>(argv + 2, argv + argc));
  }
  CLI::App app(
      "Tidemark: a node of a replicated key-value store, whose clients read their own writes from "
      "any node.\n"
      "`serve` runs it on a network, and `serve --dev` does so without any other flag. Without a "
      "command,\nit speaks Maelstrom's protocol on stdin and stdout, with one JSON message on each "
      "line.",
      NameOf(Program::kNode));
  Flags flags;
  Describe(&app, &flags);
  // A subcommand inherits the help group that `app` has when the subcommand is added.
  app.group("Commands for a cluster on a network");
  const CLI::App* const serve =
      app.add_subcommand("serve", Concat("serve clients and other nodes over TCP instead "
                                         "of stdin and stdout: see `",
                                         NameOf(Program::kNode), " serve --help`"));
  const CLI::App* const replica = app.add_subcommand(
      "replica", Concat("serve reads from a copy that a node or another replica feeds: see `",
                        NameOf(Program::kNode), " replica --help`"));
  const CLI::App* const probe =
      app.add_subcommand("probe", Concat("ask a node or a replica whether it is ready: see `",
                                         NameOf(Program::kNode), " probe --help`"));
  const auto run_operator_command = AddOperatorCommands(&app);
  const backup::Commands backups(&app);
  std::vector<std::string> warnings = protocol::UnknownVariables(protocol::VariablesOf::kNode);
  GuardValues(&app, [&](const std::string& warning) { warnings.push_back(warning); });
  try {
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp& help) {
    const bool of_command = !app.get_subcommands().empty();
    if (of_command || !PrintShortHelpIfAsked(argc, argv, Program::kNode, kShortHelp))
      app.exit(help);
    return FinishStdout(NodePrefix(), host::kExitOk);
  } catch (const CLI::ParseError& error) {
    // True for --version, which CLI11 reports as a ParseError.
    const bool asked = error.get_exit_code() == 0;
    const std::string misplaced = asked ? "" : MisplacedFlagOfServe(app);
    if (!misplaced.empty()) return FailUsage(misplaced);
    app.exit(error);
    return FinishStdout(NodePrefix(), asked ? host::kExitOk : host::kExitUsage);
  }
  std::optional<int> done = run_operator_command();
  if (!done) done = backups.Run(storage::PosixFileSystem());
  if (done) return FinishStdout(NodePrefix(), *done);
  if (replica->parsed()) return FailUsage("replica must be the first argument");
  if (probe->parsed()) return FailUsage("probe must be the first argument");
  const bool data_dir_given = app.count("--data-dir") > 0;
  ApplyMaelstrom(app, &flags);
  const std::string wrong =
      serve->parsed() ? "serve must be the first argument" : Contradiction(flags, data_dir_given);
  if (!wrong.empty()) return FailUsage(wrong);
  // If stdout is closed, make write() fail with an error that can be reported, instead of raising a
  // signal that ends the process.
  std::signal(SIGPIPE, SIG_IGN);
  flags.node.log.virtual_time = flags.clock == "virtual";
  if (!flags.node.log.virtual_time) ReturnMemoryInBackground();
  logging::Log log(STDERR_FILENO, flags.node.log);
  for (const std::string& warning : warnings) log.Emit(Time(), {logging::Level::kWarning, warning});
  const bool auto_data_dir = flags.node.data_dir == "auto";
  if (!ResolveDataDir(&flags, &log)) return host::kExitStorage;
  stdio::StdioOptions options = ToOptions(flags, app.count("--seed") > 0);
  options.auto_data_dir = auto_data_dir;
  return stdio::StdioDriver(options, STDIN_FILENO, STDOUT_FILENO, &log).Run();
}

}  // namespace
}  // namespace tidemark

int main(int argc, char** argv) {
  tidemark::NameThisProgram(tidemark::Program::kNode);
  static const auto& prefix = *new std::string(tidemark::NodePrefix() + " error");
  tidemark::BeginProgram(prefix.c_str());
  return tidemark::Main(argc, argv);
}
