#include "node/commands/network/dev_cluster.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/process/names.h"
#include "common/process/workspace_path.h"
#include "common/text/one_line.h"
#include "common/text/shell_word.h"
#include "node/commands/network/dev/dev_directory.h"
#include "node/commands/network/dev/dev_ports.h"
#include "node/commands/network/dev/node_processes.h"
#include "node/commands/network/probe_command.h"
#include "node/commands/network/usage.h"
#include "node/commands/network_commands.h"
#include "node/net/security.h"

namespace tidemark::net {
namespace {

// Flags that --dev refuses, because they configure a node of a real cluster. They may also come
// from a real node's environment variables or configuration file.
constexpr const char* kProductionOnlyFlags[] = {"--id",
                                                "--cluster",
                                                "--join",
                                                "--bootstrap-until",
                                                "--force-new-cluster",
                                                "--peer-cert",
                                                "--peer-key",
                                                "--peer-ca",
                                                "--peer-key-password-file",
                                                "--peer-cert-name",
                                                "--advertise-client",
                                                "--advertise-peer"};

// Flags with one value that the replicas of --dev get too, but only if they were given: a replica
// has other defaults than a node.
constexpr const char* kFlagsPassedToReplicas[] = {"--change-history-bytes",
                                                  "--follower-wait-ms",
                                                  "--http-max-connection-age-ms",
                                                  "--http-max-staleness-ms",
                                                  "--io-threads",
                                                  "--log-format",
                                                  "--log-level",
                                                  "--max-connections",
                                                  "--max-open-bytes",
                                                  "--max-waiting-changes",
                                                  "--memory-guard",
                                                  "--request-timeout-ms",
                                                  "--stale-if-error-ms"};

Problem ProblemWithDevFlags(const ServeFlags& flags, const flags::Settings& settings) {
  for (const char* flag : kProductionOnlyFlags) {
    if (const std::optional<std::string> source = settings.SourceOf(flag)) {
      return Concat(
          flag, " is for a node of a real cluster, not for --dev: remove it from ",
          source->starts_with("TIDEMARK_") ? Concat("the environment (", *source, ")") : *source);
    }
  }
  if (flags.node.data_dir.empty() && settings.SourceOf("--data-dir")) {
    return "--data-dir is empty: name a directory, or leave the flag out";
  }
  return "";
}

Problem ParseLoopbackAddress(const char* flag, const std::string& text, uint16_t port,
                             Address* address) {
  Problem problem = ParseAddressFlag(flag, text, port, address);
  if (!problem.empty() || IsLoopbackOnly(*address)) return problem;
  return Concat(flag, " ", text,
                " is no loopback address, and --dev serves only this machine: ", "use 127.0.0.1");
}

// Parses a client address for --dev. It must be loopback unless --insecure-network is given, which
// containers need: published ports do not arrive on loopback.
Problem ParseClientAddress(const ClientFlags& flags, const char* flag, const std::string& text,
                           uint16_t port, Address* address) {
  Problem problem = ParseAddressFlag(flag, text, port, address);
  if (!problem.empty() || flags.security.insecure_network) return problem;
  problem = ParseLoopbackAddress(flag, text, port, address);
  return problem.empty() ? "" : Concat(problem, ", or add --insecure-network in a container");
}

Problem ParseFirstAddresses(const ServeFlags& flags, DevAddresses* addresses) {
  const ClientFlags& clients = flags.clients;
  Problem problem = ParseClientAddress(clients, "--client-listen", clients.client_listen,
                                       kClientPort, &addresses->clients);
  if (problem.empty()) {
    problem =
        ParseLoopbackAddress("--peer-listen", flags.peer_listen, kPeerPort, &addresses->peers);
  }
  if (!problem.empty()) return problem;
  const std::string http = clients.http_listen.empty() ? "127.0.0.1" : clients.http_listen;
  return ParseClientAddress(clients, "--http-listen", http, kDefaultHttpPort, &addresses->http);
}

// Returns the absolute path of the --dev data directory, or "" on failure. Each cluster size has
// its own default, so that going from one node to three needs no other flag.
std::string DevDataDirectory(const ServeFlags& flags) {
  std::string path = flags.node.data_dir;
  if (path.empty()) {
    path = flags.node_count > 1 ? Concat("tidemark-dev-", flags.node_count) : "tidemark-dev";
  }
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  if (error) return "";
  // Resolve the path, so that the safety checks see the real directory behind "missing/../real".
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(absolute, error);
  return error ? absolute.lexically_normal() : resolved;
}

std::vector<ServeFlags> MakeNodeFlags(ServeFlags flags,
                                      const std::vector<DevAddresses>& addresses) {
  flags.bootstrap = true;
  for (size_t i = 0; i < addresses.size(); ++i) {
    flags.cluster.push_back(Concat("n", i + 1, "=", ToString(addresses[i].peers)));
  }
  std::vector<ServeFlags> nodes(addresses.size(), flags);
  for (size_t i = 0; i < nodes.size(); ++i) {
    nodes[i].id = Concat("n", i + 1);
    nodes[i].clients.client_listen = ToString(addresses[i].clients);
    nodes[i].peer_listen = ToString(addresses[i].peers);
    nodes[i].clients.http_listen = ToString(addresses[i].http);
    if (i > 0) nodes[i].clients.monitor_listen.clear();
  }
  return nodes;
}

Problem CheckDevWithoutStarting(ServeFlags flags, const DevAddresses& first_addresses) {
  if (!flags.in_memory) flags.node.data_dir = DevDataDirectory(flags);
  const std::vector<DevAddresses> addresses(std::max<size_t>(flags.node_count, 1), first_addresses);
  return CheckWithoutStarting(MakeNodeFlags(flags, addresses).front());
}

// Returns an address at which this machine can reach `listen`, which may be a wildcard.
std::string LocalAddress(const Address& listen) {
  return ToString(ReachableAddress(listen, "127.0.0.1"));
}
std::string LocalAddress(const std::string& listen) {
  return LocalAddress(*ParseAddress(listen, 0));
}

std::string ReplicaName(size_t replica_index) { return Concat("r", replica_index + 1); }

// Waits up to 10 s for `node` to be ready, so that a replica does not warn about nodes that have no
// data yet. After that the replica starts anyway. Returns false on a stop signal.
bool AwaitUpstream(const ServeFlags& node) {
  constexpr timespec kProbeInterval = {.tv_nsec = 10'000'000};
  const Time deadline = Now() + Duration::Millis(10'000);
  const Address http_address =
      ReachableAddress(*ParseAddress(node.clients.http_listen, 0), "127.0.0.1");
  sigset_t stop_signals;
  sigemptyset(&stop_signals);
  for (const int signal : {SIGTERM, SIGINT}) sigaddset(&stop_signals, signal);
  while (Now() < deadline && !PassesReadinessProbe(http_address)) {
    if (sigtimedwait(&stop_signals, nullptr, &kProbeInterval) > 0) return false;
  }
  return true;
}

int RunDevReplica(const std::vector<ServeFlags>& nodes, const flags::Settings& settings,
                  size_t replica_index, const DevAddresses& addresses) {
  if (!AwaitUpstream(nodes.front())) return host::kExitOk;
  // Clear the TIDEMARK_ variables: they, and any configuration file that they name, are meant for
  // the nodes.
  std::vector<std::string> variables;
  for (char** entry = environ; *entry != nullptr; ++entry) variables.emplace_back(*entry);
  for (const std::string& variable : variables) {
    if (variable.starts_with("TIDEMARK_")) unsetenv(variable.substr(0, variable.find('=')).c_str());
  }
  std::string upstream_list;
  for (const ServeFlags& node : nodes) {
    ConcatTo(&upstream_list, upstream_list.empty() ? "" : ",",
             LocalAddress(node.clients.client_listen));
  }
  std::vector<std::string> arguments = {"--id=" + ReplicaName(replica_index),
                                        "--from=" + upstream_list,
                                        "--client-listen=" + ToString(addresses.clients),
                                        "--http-listen=" + ToString(addresses.http)};
  const bool is_lazy = replica_index >= nodes.front().replica_count;
  if (is_lazy) arguments.emplace_back("--lazy");
  const ClientFlags& clients = nodes.front().clients;
  if (clients.security.insecure_network) arguments.emplace_back("--insecure-network");
  for (const std::string& host : clients.http_hosts) arguments.push_back("--http-hosts=" + host);
  for (const char* flag : kFlagsPassedToReplicas) {
    // With the nodes' bound, a lazy replica would serve fresh data, and hide a lost token.
    if (is_lazy && flag == std::string_view("--http-max-staleness-ms")) continue;
    if (const auto value = settings.GivenValueOf(flag)) {
      arguments.insert(arguments.end(), {flag, *value});
    }
  }
  return RunReplica(std::move(arguments));
}

std::string ConnectionInstructions(const std::vector<ServeFlags>& nodes,
                                   const std::vector<DevAddresses>& replicas,
                                   const std::vector<pid_t>& pids, bool is_exposed) {
  const ServeFlags& first_node = nodes.front();
  const SecurityOptions& security = first_node.clients.security;
  const std::string scheme = security.clients.certificate.empty() ? "http://" : "https://";
  std::string text =
      Concat("\nTidemark is ready for development, ",
             is_exposed ? "and other machines may reach it" : "on this machine only",
             ". Ctrl-C stops it.\n",
             first_node.in_memory ? "The data is in memory, and is lost then."
                                  : Concat("The data stays in ", OneLine(first_node.node.data_dir)),
             "\n\n");
  constexpr char kRowFormat[] = "  %-5s %-22s %-29s %s\n";
  text += absl::StrFormat(kRowFormat, "node", "command line, C++", "HTTP, Python, JavaScript",
                          "process");
  for (size_t i = 0; i < nodes.size(); ++i) {
    text += absl::StrFormat(kRowFormat, nodes[i].id, LocalAddress(nodes[i].clients.client_listen),
                            scheme + LocalAddress(nodes[i].clients.http_listen), Concat(pids[i]));
  }
  for (size_t i = 0; i < replicas.size(); ++i) {
    text += absl::StrFormat(
        kRowFormat, ReplicaName(i), LocalAddress(replicas[i].clients),
        scheme + LocalAddress(replicas[i].http),
        Concat(pids[nodes.size() + i], i >= first_node.replica_count ? " (lazy)" : ""));
  }
  const bool needs_credentials =
      !security.clients.certificate.empty() || !security.tokens_file.empty();
  const std::string url =
      Concat(scheme, LocalAddress(nodes.back().clients.http_listen), "/v1/keys/greeting");
  return Concat(text, "\nTry it in another terminal",
                needs_credentials ? ", with the options for your CA and credentials" : "", ":\n  ",
                NameOf(Program::kClient), " --connect ",
                ShellWord(LocalAddress(first_node.clients.client_listen)),
                " write greeting hello\n  curl ", ShellWord(url), "\n\n");
}

int FailWith(const absl::Status& status) {
  return FailToStart(std::string(status.message()), host::ExitStatusOf(status));
}

}  // namespace

int RunDevCluster(ServeFlags flags, const flags::Settings& settings,
                  const std::function<int(const ServeFlags&)>& run_node) {
  DevAddresses first_addresses;
  Problem problem = ProblemWithDevFlags(flags, settings);
  if (problem.empty()) problem = ParseFirstAddresses(flags, &first_addresses);
  if (!problem.empty()) return FailToStart(problem);
  const bool is_exposed =
      !IsLoopbackOnly(first_addresses.clients) || !IsLoopbackOnly(first_addresses.http);
  if (is_exposed && flags.lazy_replica_count > 0) {
    return FailToStart(
        "--lazy-replicas serve old data on purpose, and are for tests only: listen on 127.0.0.1");
  }
  if (settings.should_print_config()) {
    return PrintConfig(settings, CheckDevWithoutStarting(flags, first_addresses));
  }
  std::optional<DevDirectory> directory;
  if (!flags.in_memory) {
    ReturnToTypingFolder();
    flags.node.data_dir = DevDataDirectory(flags);
    if (flags.node.data_dir.empty()) {
      return FailToStart("the current directory no longer exists: change to another one",
                         host::kExitStorage);
    }
    const absl::Status open_status = directory.emplace(flags.node.data_dir).Open();
    if (!open_status.ok()) return FailWith(open_status);
    if (flags.node_count == 0) flags.node_count = directory->node_count();
  }
  const size_t voter_count = std::max<size_t>(flags.node_count, 1);
  auto addresses = ChooseDevAddresses(first_addresses,
                                      voter_count + flags.replica_count + flags.lazy_replica_count);
  if (!addresses.ok()) return FailWith(addresses.status());
  const std::vector<DevAddresses> replicas(addresses->begin() + voter_count, addresses->end());
  addresses->resize(voter_count);
  const std::vector<ServeFlags> nodes = MakeNodeFlags(flags, *addresses);
  // Validate the flags before forking, so that an error is reported once and creates no directory.
  NetworkOptions options;
  if (problem = ToOptions(nodes.front(), &options); !problem.empty()) return FailToStart(problem);
  // This also reads any pipe for all nodes. Otherwise only the first node would get its contents.
  if (const auto security = Security::Load(options.id, options.security); !security.ok()) {
    return FailToStart(std::string(security.status().message()));
  }
  if (directory) {
    if (const absl::Status status = directory->PrepareForCluster(nodes.size()); !status.ok()) {
      return FailWith(status);
    }
  }
  std::vector<NodeProcess> processes;
  processes.reserve(nodes.size());
  for (const ServeFlags& node : nodes) {
    processes.push_back({node.id, [&run_node, &node] { return run_node(node); }});
  }
  for (size_t i = 0; i < replicas.size(); ++i) {
    processes.push_back(
        {ReplicaName(i), [&, i] { return RunDevReplica(nodes, settings, i, replicas[i]); }});
  }
  return RunNodeProcesses(processes, flags.node.log, [&](const std::vector<pid_t>& pids) {
    std::fputs(ConnectionInstructions(nodes, replicas, pids, is_exposed).c_str(), stdout);
    std::fflush(stdout);
  });
}

}  // namespace tidemark::net
