#include "node/commands/command_line.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "common/base/concat.h"
#include "common/base/fatal_message.h"
#include "common/process/command_line.h"
#include "common/process/names.h"
#include "common/process/short_help.h"
#include "common/process/standard_streams.h"
#include "node/commands/allocator.h"
#include "node/commands/backup_commands.h"
#include "node/commands/network_commands.h"
#include "node/commands/operator_commands.h"
#include "node/commands/stdio_command.h"
#include "node/host/exit_status.h"
#include "node/storage/files/file_system.h"
#include "protocol/environment.h"

namespace tidemark {
namespace {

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

constexpr char kServeShortHelp[] = R"(Serves clients and other nodes over TCP.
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

int FailUsage(const std::string& problem) {
  PrintFatalMessage(Concat(NodePrefix(), " error: ", problem, "\n"));
  return host::kExitUsage;
}

// Returns a hint if a flag of `serve` was given without `serve`, or an empty string. CLI11 would
// only report an unexpected flag.
std::string MisplacedServeFlagHint(const CLI::App& app) {
  for (const std::string& argument : app.remaining()) {
    const std::string flag = argument.substr(0, argument.find('='));
    for (const char* serve_flag :
         {"--dev", "--nodes", "--id", "--cluster", "--bootstrap", "--bootstrap-until", "--config",
          "--monitor-listen", "--client-listen", "--peer-listen", "--http-listen"}) {
      if (flag != serve_flag) continue;
      return Concat(flag, " is a flag of serve: begin with `", NameOf(Program::kNode), " serve`");
    }
  }
  return "";
}

}  // namespace

int RunCommandLine(int argc, char** argv) {
  if (const std::string problem = MissingValue(argc, argv); !problem.empty()) {
    return FailUsage(problem);
  }
  // `serve` parses its own flags.
  if (argc > 1 && std::string_view(argv[1]) == "serve") {
    if (argc == 3 && PrintShortHelpIfAsked(argc, argv, Program::kNode, kServeShortHelp)) {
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
  StdioFlags flags;
  AddStdioFlags(&app, &flags);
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
  const backup::Commands backup_commands(&app);
  std::vector<std::string> warnings =
      protocol::UnknownVariableWarnings(protocol::ProgramKind::kNode);
  GuardValues(&app, [&](const std::string& warning) { warnings.push_back(warning); });
  try {
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp& help) {
    const bool is_for_subcommand = !app.get_subcommands().empty();
    if (is_for_subcommand || !PrintShortHelpIfAsked(argc, argv, Program::kNode, kShortHelp)) {
      app.exit(help);
    }
    return FinishStdout(NodePrefix(), host::kExitOk);
  } catch (const CLI::ParseError& error) {
    // True for --version, which CLI11 reports as a ParseError.
    const bool is_version_request = error.get_exit_code() == 0;
    const std::string misplaced_flag_hint = is_version_request ? "" : MisplacedServeFlagHint(app);
    if (!misplaced_flag_hint.empty()) return FailUsage(misplaced_flag_hint);
    app.exit(error);
    return FinishStdout(NodePrefix(), is_version_request ? host::kExitOk : host::kExitUsage);
  }
  std::optional<int> exit_status = run_operator_command();
  if (!exit_status) exit_status = backup_commands.Run(storage::PosixFileSystem());
  if (exit_status) return FinishStdout(NodePrefix(), *exit_status);
  if (replica->parsed()) return FailUsage("replica must be the first argument");
  if (probe->parsed()) return FailUsage("probe must be the first argument");
  if (serve->parsed()) return FailUsage("serve must be the first argument");
  if (const std::string problem = CompleteStdioFlags(app, &flags); !problem.empty()) {
    return FailUsage(problem);
  }
  return RunOnStdio(app, std::move(flags), warnings);
}

}  // namespace tidemark
