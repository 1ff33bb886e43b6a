#include <unistd.h>

#include <csignal>
#include <optional>
#include <utility>

#include "CLI/CLI.hpp"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/process/names.h"
#include "node/commands/network/bootstrap_checks.h"
#include "node/commands/network/dev_cluster.h"
#include "node/commands/network/open_files.h"
#include "node/commands/network/serve_flags.h"
#include "node/commands/network/usage.h"
#include "node/commands/network_commands.h"
#include "node/flags/settings.h"
#include "node/logging/log.h"
#include "node/serve/network_driver.h"
#include "node/serve/signals.h"

namespace tidemark::net {
namespace {

int RunNode(const ServeFlags& flags) {
  NetworkOptions options;
  if (const Problem problem = ToOptions(flags, &options); !problem.empty()) {
    return FailToStart(problem);
  }
  std::signal(SIGPIPE, SIG_IGN);
  Signals signals;
  logging::Log log(STDERR_FILENO, flags.node.log);
  if (std::string warning = SetAdvertisedAddresses(flags, &options); !warning.empty()) {
    log.Emit(Now(), {logging::Level::kWarning, std::move(warning)});
  }
  Signals::ExitOnStop();  // the checks may read the logs of other nodes
  // Skip the bootstrap checks with --dev. They would take another node's data as a sign of a
  // missing volume, but these nodes share a directory.
  const absl::Status bootstrap_status =
      flags.dev ? absl::OkStatus() : CheckBootstrap(&options, &log);
  Signals::Block();
  if (!bootstrap_status.ok()) {
    return FailToStart(std::string(bootstrap_status.message()), host::kExitStorage);
  }
  options.peers.max_incoming_connections =
      FitConnectionsToOpenFiles(options.io_threads, options.serves_http(), &options.clients, &log);
  return NetworkDriver(std::move(options), &signals, &log).Run();
}

// Prints the configuration. If the flags name no node, fills in placeholders, so that users can
// view the defaults.
int PrintNodeConfig(ServeFlags flags, const flags::Settings& settings) {
  if (!flags.id.empty() || !flags.cluster.empty() ||
      !flags.clients.security.peers.certificate.empty()) {
    return PrintConfig(settings, CheckWithoutStarting(flags));
  }
  const bool has_storage = flags.in_memory || !flags.node.data_dir.empty();
  flags.id = "n1";
  flags.cluster = {"n1=127.0.0.1"};
  flags.in_memory |= !has_storage;
  return PrintConfig(settings, CheckWithoutStarting(flags),
                     has_storage ? "--id and --cluster" : "--id, --cluster and --data-dir");
}

}  // namespace

int RunServe(std::vector<std::string> arguments) {
  CLI::App app("Serves clients and the other nodes of its cluster over TCP.",
               Concat(NameOf(Program::kNode), " serve"));
  ServeFlags flags;
  AddServeFlags(&app, &flags);
  flags::Settings settings(&app, &flags.node.log);
  if (const std::optional<int> status = ParseFlags(&app, &settings, std::move(arguments))) {
    return *status;
  }
  if (!settings.should_print_config()) Signals::ExitOnStop();
  if (flags.dev) return RunDevCluster(flags, settings, RunNode);
  return settings.should_print_config() ? PrintNodeConfig(flags, settings) : RunNode(flags);
}

}  // namespace tidemark::net
