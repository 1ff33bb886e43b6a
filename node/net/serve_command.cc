#include "node/net/serve_command.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <iostream>
#include <sstream>
#include <utility>

#include "CLI/CLI.hpp"
#include "common/base/concat.h"
#include "common/base/fatal_message.h"
#include "common/net/address.h"
#include "common/net/clock.h"
#include "common/process/names.h"
#include "common/process/processors.h"
#include "common/process/standard_streams.h"
#include "common/text/one_line.h"
#include "common/text/trimmed.h"
#include "node/flags/node_flags.h"
#include "node/flags/settings.h"
#include "node/host/node_start.h"
#include "node/logging/journal.h"
#include "node/logging/log.h"
#include "node/net/network_driver.h"
#include "node/net/peers/hello.h"
#include "node/net/peers/links/links.h"
#include "node/net/signals.h"
#include "node/storage/files/file_system.h"
#include "protocol/membership.h"

namespace tidemark::net {
namespace {

// A leader gives up a peer that has written no further piece of a snapshot for some seconds.
constexpr uint64_t kSlowestSnapshot = uint64_t{128} << 10;
// This takes a few milliseconds, and the shortest election timeout is 150 ms.
constexpr uint64_t kAppliedBytesPerStep = uint64_t{256} << 10;

constexpr uint16_t kHttpPort = 7410;

struct ServeFlags {
  flags::NodeFlags node;
  std::string id;
  std::string client_listen = "127.0.0.1";
  std::string peer_listen = "127.0.0.1";
  std::string http_listen;
  std::vector<std::string> http_hosts;
  int64_t http_max_staleness_ms = 1'000;
  std::string advertise_client;
  std::string advertise_peer;
  std::vector<std::string> cluster;
  bool in_memory = false;
  bool bootstrap = false;
  // The core and the disk need processors too, and within one thread a request costs least.
  size_t io_threads = std::min<size_t>((UsableProcessors() + 1) / 2, 16);
  size_t max_connections = ClientOptions().max_connections;
  uint64_t snapshot_send_bytes_per_s = PeerOptions().snapshot_bytes_per_s;
  SecurityOptions security;
};

// Three heartbeats fit into the shortest election timeout, and at this rate entries can replace
// every second one.
void ServeDefaults(ServeFlags* flags) {
  flags->node.heartbeat_ms = 30;
  flags->node.election_timeout_ms = {150, 300};
}

void DescribeAddresses(CLI::App* app, ServeFlags* flags) {
  app->add_option("--id", flags->id, "this node's name, one of those in --cluster")
      ->type_name("NAME");
  app->add_option("--cluster", flags->cluster,
                  "the nodes of the cluster, including this one, and where each listens for the "
                  "others: n1=host:port,n2=host:port,n3=host:port. With --bootstrap, name all "
                  "nodes, and give all of them the same value. Once the cluster exists, it knows "
                  "its members: this node and one of them are enough")
      ->delimiter(',')
      ->type_name("NAME=HOST:PORT,…");
  app->add_option("--client-listen", flags->client_listen,
                  Concat("where to listen for clients; the port is ", kClientPort, " unless named"))
      ->type_name("HOST:PORT")
      ->capture_default_str();
  app->add_option(
         "--peer-listen", flags->peer_listen,
         Concat("where to listen for the other nodes; the port is ", kPeerPort, " unless named"))
      ->type_name("HOST:PORT")
      ->capture_default_str();
  app->add_option(
         "--advertise-client", flags->advertise_client,
         "the address at which clients reach this node, if it differs from --client-listen")
      ->type_name("HOST:PORT");
  app->add_option("--advertise-peer", flags->advertise_peer,
                  "the address at which other nodes reach this one, if it differs from --cluster")
      ->type_name("HOST:PORT");
}

void DescribeHttp(CLI::App* app, ServeFlags* flags) {
  app->add_option("--http-listen", flags->http_listen,
                  Concat("where to listen for HTTP, with the TLS and access of clients; the port "
                         "is ",
                         kHttpPort, " unless named. Without this the node speaks no HTTP"))
      ->type_name("HOST:PORT");
  app->add_option("--http-hosts", flags->http_hosts,
                  "further names by which clients may call this node over HTTP without TLS, such "
                  "as that of a load balancer; * allows all. Other names are refused, so that no "
                  "web page can reach the node under a name of its own")
      ->delimiter(',')
      ->type_name("NAME,…");
  app->add_option("--http-max-staleness-ms", flags->http_max_staleness_ms,
                  "the staleness bound of a read over HTTP that has a session token and names no "
                  "bound; 0 makes these reads linearizable")
      ->check(CLI::Range(int64_t{0}, int64_t{86'400'000}))
      ->capture_default_str();
}

void DescribeSecurity(CLI::App* app, ServeFlags* flags) {
  SecurityOptions* const security = &flags->security;
  const auto file = [app](const char* name, std::string* path, const char* description) {
    app->add_option(name, *path, description)->type_name("FILE");
  };
  file("--client-cert", &security->clients.certificate,
       "this node's certificate for clients, which must then use TLS. All these files are in PEM "
       "format, and are read again when they change and on SIGHUP");
  file("--client-key", &security->clients.key, "the key of --client-cert");
  file("--client-key-password-file", &security->clients.key_password,
       "its first line is the password of --client-key, if that is encrypted");
  file("--client-ca", &security->clients.ca,
       "the CA of the clients' certificates. These contain what a client may do: "
       "URI:tidemark:access/read, write or admin");
  file("--tokens", &security->tokens,
       "tokens with which clients can authenticate (the command `token` creates them)");
  file("--peer-cert", &security->peers.certificate,
       "this node's certificate for the other nodes. It must contain URI:tidemark:node/<id>");
  file("--peer-key", &security->peers.key, "the key of --peer-cert");
  file("--peer-key-password-file", &security->peers.key_password,
       "its first line is the password of --peer-key, if that is encrypted");
  file("--peer-ca", &security->peers.ca, "the CA of the nodes' certificates");
  app->add_option("--peer-cert-name", security->peer_name,
                  "lets the nodes share a certificate: one of --peer-ca with this host name or URI "
                  "may be that of any node")
      ->type_name("NAME");
  app->add_flag("--insecure-network", security->insecure_network,
                "allow connections from other machines without TLS");
}

void Describe(CLI::App* app, ServeFlags* flags) {
  DescribeAddresses(app, flags);
  DescribeHttp(app, flags);
  app->add_option("--data-dir", flags->node.data_dir,
                  "keep this node's data in DIR/<id>: everything that it has acknowledged survives "
                  "any crash")
      ->type_name("DIR");
  app->add_flag("--in-memory", flags->in_memory,
                "keep all data in memory: it is lost when the process ends, and after the next "
                "start the node counts in no majority until it has caught up");
  app->add_flag(
      "--bootstrap", flags->bootstrap,
      "bootstrap a new cluster as soon as all nodes in --cluster run and were started with "
      "this flag. Without it, a node that has no data waits for the leader of an existing "
      "cluster. Use it for the first start only: if the nodes lose their data, or do not find it, "
      "they would create a new cluster that is empty. A node that has data or --join ignores it");
  flags::DescribeStorage(app, &flags->node);
  flags::DescribeMembers(app, &flags->node);
  flags::DescribeTimes(app, &flags->node);
  app->add_option("--io-threads", flags->io_threads,
                  "how many threads serve the connections; usually one for two processors that "
                  "the affinity and the CPU quota allow")
      ->check(CLI::Range(size_t{1}, size_t{256}))
      ->capture_default_str();
  app->add_option("--max-connections", flags->max_connections,
                  "how many clients may be connected; further ones are refused with error 11")
      ->check(CLI::Range(size_t{1}, size_t{1'000'000}))
      ->capture_default_str();
  app->add_option("--snapshot-send-bytes-per-s", flags->snapshot_send_bytes_per_s,
                  "how fast this node sends a snapshot to another node that is too far behind; 0 "
                  "means as fast as possible")
      ->type_name("BYTES")
      ->capture_default_str();
  flags::DescribeLimits(app, &flags->node);
  DescribeSecurity(app, flags);
  flags::DescribeLog(app, &flags->node);
  flags::DescribeRecording(app, &flags->node);
}

// A sentence that tells the user what to do.
using Problem = std::string;

Problem ParseCluster(const ServeFlags& flags, std::map<NodeId, Address>* cluster) {
  for (const std::string& node : flags.cluster) {
    const size_t equals = node.find('=');
    if (equals == 0 || equals == std::string::npos) {
      return Concat("--cluster: \"", OneLine(node, 100), "\" is no NAME=HOST:PORT");
    }
    // People write a space after a comma.
    const std::string_view at = std::string_view(node).substr(equals + 1);
    absl::StatusOr<Address> address = ParseAddress(Trimmed(at), kPeerPort);
    if (!address.ok()) return Concat("--cluster: ", std::string(address.status().message()));
    const std::string name(Trimmed(std::string_view(node).substr(0, equals)));
    if (const Problem problem = ProblemWithName(name); !problem.empty()) {
      return Concat("--cluster: the name \"", OneLine(name, 100), "\" ", problem);
    }
    if (!cluster->emplace(name, *std::move(address)).second) {
      return Concat("--cluster names ", name, " twice: give each node one address");
    }
  }
  if (cluster->size() > kMaxMembers) {
    return Concat("--cluster names ", cluster->size(), " nodes, and a cluster has ", kMaxMembers,
                  " at most");
  }
  if (cluster->contains(flags.id)) return "";
  return Concat("--cluster does not name this node, ", flags.id, ": add ", flags.id,
                "=HOST:PORT, where the others reach it");
}

// Only a new cluster has these learners.
Problem ProblemWithLearners(const NetworkOptions& options) {
  if (!options.server.raft.may_bootstrap) return "";
  std::vector<NodeId> nodes;
  for (const auto& [name, address] : options.cluster) nodes.push_back(name);
  return host::ProblemWithLearners(options.server.raft.learners, nodes);
}

Problem ParseListen(const char* flag, const std::string& text, uint16_t port, Address* address) {
  absl::StatusOr<Address> parsed = ParseAddress(text, port);
  if (!parsed.ok()) return Concat(flag, ": ", std::string(parsed.status().message()));
  *address = *std::move(parsed);
  return "";
}

Problem SecurityContradiction(const SecurityOptions& security) {
  if (security.clients.certificate.empty() != security.clients.key.empty()) {
    return "--client-cert and --client-key belong together: give both or none";
  }
  const bool uses_tls = !security.clients.certificate.empty();
  // Without TLS nobody shows a certificate, and every client would be allowed everything.
  if (!security.clients.ca.empty() && !uses_tls) {
    return "--client-ca needs --client-cert and --client-key: clients show certificates with TLS "
           "only";
  }
  if (!security.tokens.empty() && !uses_tls && !security.insecure_network) {
    return "clients cannot authenticate without TLS: --tokens needs --client-cert and --client-key";
  }
  const int peers = !security.peers.certificate.empty() + !security.peers.key.empty() +
                    !security.peers.ca.empty();
  if (peers != 0 && peers != 3) {
    return "--peer-cert, --peer-key and --peer-ca belong together: give all of them or none";
  }
  if (peers == 0 && !(security.peer_name.empty() && security.peers.key_password.empty())) {
    return "--peer-cert-name and --peer-key-password-file need --peer-cert, --peer-key and "
           "--peer-ca";
  }
  if (!uses_tls && !security.clients.key_password.empty()) {
    return "--client-key-password-file needs --client-cert and --client-key";
  }
  return "";
}

Problem Contradiction(const ServeFlags& flags) {
  if (flags.id.empty()) return "--id is missing: name this node, as in --id n1";
  if (flags.cluster.empty()) {
    return Concat("--cluster is missing: name all nodes, as in --cluster ", flags.id,
                  "=127.0.0.1:", kPeerPort);
  }
  if (flags.in_memory && !flags.node.data_dir.empty()) {
    return "--in-memory and --data-dir contradict each other: leave one of them out";
  }
  if (!flags.in_memory && flags.node.data_dir.empty()) {
    return "--data-dir is missing: name a directory for this node's data, or use --in-memory to "
           "keep it only in memory";
  }
  const uint64_t rate = flags.snapshot_send_bytes_per_s;
  if (rate > 0 && rate < kSlowestSnapshot) {
    return Concat("--snapshot-send-bytes-per-s ", rate, " is too slow: give at least ",
                  kSlowestSnapshot, ", or 0 for no limit");
  }
  const Problem problem = SecurityContradiction(flags.security);
  return problem.empty() ? flags::Contradiction(flags.node) : problem;
}

Problem CheckAdvertised(const char* flag, const std::string& text) {
  Address address;
  return text.empty() ? "" : ParseListen(flag, text, kPeerPort, &address);
}

// Sets the addresses that the cluster stores for this node: the first of those that could be meant
// which is no wildcard. Returns a warning, or an empty string.
std::string Advertise(const ServeFlags& flags, NetworkOptions* options) {
  std::string& peer = options->server.raft.peer_address;
  std::string& client = options->server.raft.client_address;
  std::string ignored;
  const auto choose = [&ignored](std::string* chosen, const char* flag, const std::string& text) {
    if (!chosen->empty()) return;
    if (ProblemWithMemberAddress(text).empty()) {
      *chosen = text;
    } else if (flag != nullptr) {
      ConcatTo(&ignored, ignored.empty() ? "" : " or ", text, " (", flag, ")");
    }
  };
  const Address& own = options->cluster.at(flags.id);
  choose(&peer, "--advertise-peer", flags.advertise_peer);
  choose(&peer, "--cluster", ToString(own));
  choose(&peer, nullptr, ToString(Address{options->peer_listen.host, own.port}));
  choose(&client, "--advertise-client", flags.advertise_client);
  choose(&client, nullptr, ToString(ReachableAddress(options->client_listen, own.host)));
  if (const absl::StatusOr<Address> at = ParseAddress(peer, kPeerPort); at.ok()) {
    choose(&client, nullptr, ToString(Address{at->host, options->client_listen.port}));
  }
  if (ignored.empty()) return "";
  const auto named = [](const std::string& text) { return text.empty() ? "no address" : text; };
  return Concat("other machines cannot reach ", flags.id, " at ", ignored,
                ": name an address of this machine there. For now ", flags.id, " names ",
                named(peer), " for nodes and ", named(client), " for clients");
}

// REQUIRES: the other addresses of `*options` are set.
Problem ParseHttp(const ServeFlags& flags, NetworkOptions* options) {
  if (flags.http_listen.empty()) return "";
  Problem problem =
      ParseListen("--http-listen", flags.http_listen, kHttpPort, &options->http_listen.emplace());
  if (!problem.empty()) return problem;
  http::Site& site = options->http;
  site.node = flags.id;
  site.max_staleness = Duration::Millis(flags.http_max_staleness_ms);
  site.checks_host = flags.security.clients.certificate.empty();
  site.hosts = {options->http_listen->host, options->client_listen.host,
                options->cluster.at(flags.id).host};
  for (const std::string& text : {flags.advertise_client, flags.advertise_peer}) {
    if (const auto address = ParseAddress(text, kHttpPort); address.ok()) {
      site.hosts.push_back(address->host);
    }
  }
  for (const std::string& text : flags.http_hosts) {
    const std::string name(Trimmed(text));
    Address address;
    if (name == "*") {
      site.checks_host = false;
    } else if (name.find_first_of("*/") != std::string::npos) {
      return Concat("--http-hosts: \"", OneLine(name, 100), "\" is neither a host's name nor *");
    } else if (problem = ParseListen("--http-hosts", name, kHttpPort, &address); problem.empty()) {
      site.hosts.push_back(address.host);
    } else {
      return problem;
    }
  }
  return "";
}

Problem ToOptions(const ServeFlags& flags, NetworkOptions* options) {
  Problem problem = Contradiction(flags);
  if (problem.empty()) problem = ParseCluster(flags, &options->cluster);
  if (problem.empty()) {
    problem =
        ParseListen("--client-listen", flags.client_listen, kClientPort, &options->client_listen);
  }
  if (problem.empty()) {
    problem = ParseListen("--peer-listen", flags.peer_listen, kPeerPort, &options->peer_listen);
  }
  if (problem.empty()) problem = CheckAdvertised("--advertise-client", flags.advertise_client);
  if (problem.empty()) problem = CheckAdvertised("--advertise-peer", flags.advertise_peer);
  if (problem.empty()) problem = ParseHttp(flags, options);
  if (!problem.empty()) return problem;
  options->id = flags.id;
  options->io_threads = flags.io_threads;
  options->clients.node = flags.id;
  options->clients.max_connections = flags.max_connections;
  options->peers.snapshot_bytes_per_s = flags.snapshot_send_bytes_per_s;
  options->security = flags.security;
  options->server = flags::ServerOptionsOf(flags.node);
  options->server.applied_bytes_per_step = kAppliedBytesPerStep;
  // A new cluster would have another id than the one that the node is to join.
  options->server.raft.may_bootstrap = flags.bootstrap && flags.node.join.empty();
  if (options->server.raft.may_bootstrap) options->server.bootstrap_after = Duration();
  options->start = flags::StartOptionsOf(flags.node);
  options->start.compares_backups = true;
  return ProblemWithLearners(*options);
}

// Otherwise a new and empty cluster would take the clients' writes.
void ForbidSecondBootstrap(NetworkOptions* options, logging::Log* log) {
  if (!options->server.raft.may_bootstrap) return;
  storage::Owner owner{options->id, {}, /*may_differ=*/true};
  for (const auto& [name, address] : options->cluster) owner.node_ids.push_back(name);
  const std::string sign =
      host::SignOfACluster(storage::PosixFileSystem(), options->start.directory, owner);
  if (sign.empty()) return;
  options->server.raft.may_bootstrap = false;
  options->server.bootstrap_after.reset();
  log->Emit(Now(), {logging::Level::kWarning,
                    Concat(options->id, " does not bootstrap a cluster, because ", sign, ", and ",
                           options->id,
                           " has none. Is its volume mounted, and is it the right one? If its data "
                           "is lost, it gets all of it from the leader")});
}

// Raises the limit of open files as far as this process may, and returns it.
size_t RaiseDescriptorLimit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  limit.rlim_cur = limit.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &limit);
  (void)getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

// How many connections others may make, so that the node can always open its own files: without a
// descriptor for them it would have to stop.
struct ConnectionLimits {
  size_t clients = 0;
  size_t peers = 0;
};
ConnectionLimits LimitsFor(size_t descriptors, size_t io_threads, bool serves_http) {
  constexpr size_t kPerThread = 4;  // what an event loop needs
  // The node connects to each of the others three times. Of a low limit this gets half,
  // which suffices unless the cluster is huge.
  constexpr size_t kToOthers = 3 * (kMaxMembers + Links::kMaxStrangers);
  constexpr size_t kForTheRest = 64;  // files, the standard streams
  constexpr size_t kMinPeers = 16;
  const size_t reserved = std::min(kToOthers, descriptors / 2) + kForTheRest +
                          kPerThread * (io_threads + 1) + (serves_http ? kSpareConnections : 0);
  const size_t left = descriptors - std::min(descriptors, reserved);
  const size_t peers = std::clamp(left / 4, kMinPeers, PeerOptions().max_incoming);
  return {.clients = std::max<size_t>(left - std::min(left, peers), 1), .peers = peers};
}

void PrintError(std::string lines) {
  PrintFatalMessage(
      logging::WithJournalPriority(STDERR_FILENO, logging::Level::kError, std::move(lines)));
}

int Fail(const Problem& problem) {
  PrintError(Concat(NodePrefix(), " error: ", OneLine(problem), "\n"));
  return host::kExitUsage;
}

}  // namespace

int RunServe(std::vector<std::string> arguments) {
  CLI::App app("Serves clients and the other nodes of its cluster over TCP.",
               Concat(NameOf(Program::kNode), " serve"));
  ServeFlags flags;
  ServeDefaults(&flags);
  Describe(&app, &flags);
  flags::Settings settings(&app, &flags.node.log);
  try {
    settings.Parse(std::move(arguments));
  } catch (const CLI::ParseError& error) {
    const bool asked = error.get_exit_code() == 0;  // --help
    std::ostringstream message;
    app.exit(error, std::cout, message);
    PrintError(message.str());
    return FinishStdout(NodePrefix(), asked ? host::kExitOk : host::kExitUsage);
  }
  if (settings.prints()) {
    std::fputs(settings.Text().c_str(), stdout);
    return FinishStdout(NodePrefix(), host::kExitOk);
  }
  NetworkOptions options;
  if (const Problem problem = ToOptions(flags, &options); !problem.empty()) return Fail(problem);
  std::signal(SIGPIPE, SIG_IGN);
  Signals signals;
  logging::Log log(STDERR_FILENO, flags.node.log);
  if (std::string warning = Advertise(flags, &options); !warning.empty()) {
    log.Emit(Now(), {logging::Level::kWarning, std::move(warning)});
  }
  ForbidSecondBootstrap(&options, &log);
  const ConnectionLimits room =
      LimitsFor(RaiseDescriptorLimit(), options.io_threads, options.http_listen.has_value());
  options.peers.max_incoming = room.peers;
  if (room.clients < options.clients.max_connections) {
    log.Emit(Now(), {logging::Level::kWarning,
                     Concat("the limit of open files leaves room for ", room.clients,
                            " connections of clients, not for the --max-connections of ",
                            options.clients.max_connections, ": raise it (ulimit -n)")});
    options.clients.max_connections = room.clients;
  }
  return NetworkDriver(std::move(options), &signals, &log).Run();
}

}  // namespace tidemark::net
