#include "node/commands/network/serve_flags.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <string_view>
#include <utility>

#include "CLI/CLI.hpp"
#include "common/base/concat.h"
#include "common/net/address.h"
#include "common/process/names.h"
#include "common/text/one_line.h"
#include "common/text/trimmed.h"
#include "node/commands/network/dev/dev_directory.h"
#include "node/flags/serve_options.h"
#include "node/flags/timestamp.h"
#include "node/host/node_starter.h"
#include "node/memory/memory_reserve.h"
#include "node/net/hello/hello.h"
#include "protocol/membership.h"

namespace tidemark::net {
namespace {

// The lowest allowed snapshot send rate, in bytes per second. At a lower rate, a chunk could take
// so long that the leader gives up on the peer.
constexpr uint64_t kMinSnapshotBytesPerS = uint64_t{128} << 10;
constexpr uint64_t kNonIoThreads = 6;

void AddDevFlags(CLI::App* app, ServeFlags* flags) {
  app->add_flag(
      "--dev", flags->dev,
      "run a cluster for this machine only, with HTTP, and print how to connect. It needs "
      "no other flag. The data stays in --data-dir, by default ./tidemark-dev");
  app->add_option(
         "--nodes", flags->node_count,
         "how many nodes --dev runs; by default one. With 3, the nodes have the ports 7411, "
         "7421 and 7431, and the default directory is ./tidemark-dev-3")
      ->check(CLI::Range(size_t{1}, kMaxDevNodes));
  app->add_option("--replicas", flags->replica_count,
                  "how many read replicas --dev runs, on the ports after the nodes'")
      ->check(CLI::Range(size_t{0}, kMaxDevNodes));
  app->add_option("--lazy-replicas", flags->lazy_replica_count,
                  "how many lazy replicas --dev runs. They serve old data on purpose, to expose an "
                  "application that loses its session token")
      ->check(CLI::Range(size_t{0}, kMaxDevNodes));
}

void AddEssentialFlags(CLI::App* app, ServeFlags* flags) {
  app->add_option("--id", flags->id, "this node's name, one of those in --cluster")
      ->type_name("NAME");
  app->add_option("--cluster", flags->cluster,
                  "the nodes of the cluster, including this one, and where each listens for the "
                  "others: n1=host:port,n2=host:port,n3=host:port. With --bootstrap, name all "
                  "nodes, and give all of them the same value. Once the cluster exists, it knows "
                  "its members, so it is enough to name this node and one member")
      ->delimiter(',')
      ->type_name("NAME=HOST:PORT,…");
  app->add_option("--data-dir", flags->node.data_dir,
                  "keep this node's data in DIR/<id>: everything that it has acknowledged survives "
                  "any crash")
      ->type_name("DIR");
  app->add_flag(
      "--bootstrap", flags->bootstrap,
      "bootstrap a new cluster as soon as all nodes in --cluster run and were started with "
      "this flag. Without it, a node that has no data waits for the leader of an existing "
      "cluster. Use it for the first start only: if the nodes lose their data, or do not find it, "
      "they would create a new cluster that is empty. A node that has data or --join ignores it");
  app->add_option(
         "--bootstrap-until", flags->bootstrap_until,
         "acts like --bootstrap until TIME, and has no effect afterwards, so it can stay on the "
         "command line. TIME has the form 2030-01-31T12:00:00Z, and must be at most a day ahead")
      ->type_name("TIME")
      ->check(flags::ProblemWithTimestamp);
  AddClientPortFlags(app, &flags->clients);
  app->add_option(
         "--peer-listen", flags->peer_listen,
         Concat("where to listen for the other nodes; the port is ", kPeerPort, " unless named"))
      ->type_name("HOST:PORT")
      ->capture_default_str();
}

void AddAdvertiseFlags(CLI::App* app, ServeFlags* flags) {
  app->add_option(
         "--advertise-client", flags->advertise_client,
         "the address at which clients reach this node, if it differs from --client-listen")
      ->type_name("HOST:PORT");
  app->add_option("--advertise-peer", flags->advertise_peer,
                  "the address at which other nodes reach this one, if it differs from --cluster")
      ->type_name("HOST:PORT");
}

void AddPeerSecurityFlags(CLI::App* app, SecurityOptions* security) {
  const auto add_file_option = [app](const char* name, std::string* path, const char* description) {
    app->add_option(name, *path, description)->type_name("FILE");
  };
  add_file_option(
      "--peer-cert", &security->peers.certificate,
      "this node's certificate for the other nodes. It must contain URI:tidemark:node/<id>");
  add_file_option("--peer-key", &security->peers.key, "the key of --peer-cert");
  add_file_option("--peer-key-password-file", &security->peers.key_password,
                  "a file whose first line is the password of an encrypted --peer-key");
  add_file_option("--peer-ca", &security->peers.ca, "the CA of the nodes' certificates");
  app->add_option("--peer-cert-name", security->shared_peer_name,
                  "lets the nodes share a certificate: any node may use a certificate that "
                  "--peer-ca has signed for this host name or URI")
      ->type_name("NAME");
}

Problem ParseCluster(const ServeFlags& flags, std::map<NodeId, Address>* cluster) {
  for (const std::string& node : flags.cluster) {
    const size_t equals = node.find('=');
    if (equals == 0 || equals == std::string::npos) {
      return Concat("--cluster: \"", OneLine(node, 100), "\" is no NAME=HOST:PORT");
    }
    // Trim spaces, which people often write after a comma.
    const std::string_view address_text = std::string_view(node).substr(equals + 1);
    absl::StatusOr<Address> address = ParseAddress(Trimmed(address_text), kPeerPort);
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

// Checks --learners, which matters only if the node may bootstrap a new cluster.
Problem ProblemWithLearners(const NetworkOptions& options) {
  if (!options.server.raft.may_bootstrap) return "";
  if (options.bootstrap_until && *options.bootstrap_until <= absl::Now()) return "";
  std::vector<NodeId> nodes;
  for (const auto& [name, address] : options.cluster) nodes.push_back(name);
  return host::ProblemWithLearners(options.server.raft.learners, nodes);
}

Problem ProblemWithPeerSecurity(const SecurityOptions& security) {
  const int num_peer_files = !security.peers.certificate.empty() + !security.peers.key.empty() +
                             !security.peers.ca.empty();
  if (num_peer_files != 0 && num_peer_files != 3) {
    return "--peer-cert, --peer-key and --peer-ca belong together: give all of them or none";
  }
  if (num_peer_files == 0 &&
      !(security.shared_peer_name.empty() && security.peers.key_password.empty())) {
    return "--peer-cert-name and --peer-key-password-file need --peer-cert, --peer-key and "
           "--peer-ca";
  }
  return "";
}

Problem FindContradiction(const ServeFlags& flags) {
  const SecurityOptions& security = flags.clients.security;
  if (flags.replica_count + flags.lazy_replica_count > 0 &&
      !(flags.dev && security.clients.certificate.empty() && security.tokens_file.empty())) {
    return Concat(
        "--replicas and --lazy-replicas are only for --dev without TLS and access tokens: start "
        "other replicas with `",
        NameOf(Program::kNode), " replica`");
  }
  if (flags.node_count > 0 && !flags.dev) {
    return "--nodes is only for --dev: add that flag, or leave --nodes out";
  }
  if (flags.id.empty() && flags.cluster.empty()) {
    return Concat("--id is missing. To try Tidemark on this machine, use `", NameOf(Program::kNode),
                  " serve --dev`, which needs no other flag");
  }
  if (flags.id.empty()) return "--id is missing: name this node, as in --id n1";
  if (flags.cluster.empty()) {
    return Concat("--cluster is missing: name all nodes, as in --cluster ", flags.id,
                  "=127.0.0.1:", kPeerPort);
  }
  if (flags.bootstrap && !flags.bootstrap_until.empty()) {
    return "--bootstrap and --bootstrap-until contradict each other: leave --bootstrap out";
  }
  if (flags.in_memory && !flags.node.data_dir.empty()) {
    return "--in-memory and --data-dir contradict each other: leave one of them out";
  }
  if (!flags.in_memory && flags.node.data_dir.empty()) {
    return "--data-dir is missing: name a directory for this node's data, or use --in-memory to "
           "keep it only in memory";
  }
  if (!flags.dev && !flags.in_memory && IsDevDirectory(flags.node.data_dir)) {
    return Concat(flags.node.data_dir,
                  " was created by --dev, and is not for a real cluster: name another --data-dir");
  }
  const uint64_t rate = flags.snapshot_send_bytes_per_s;
  if (rate > 0 && rate < kMinSnapshotBytesPerS) {
    return Concat("--snapshot-send-bytes-per-s ", rate, " is too slow: give at least ",
                  kMinSnapshotBytesPerS, ", or 0 for no limit");
  }
  const Problem problem = ProblemWithPeerSecurity(flags.clients.security);
  return problem.empty() ? flags::FindFlagConflict(flags.node) : problem;
}

Problem CheckAdvertisedAddress(const char* flag, const std::string& text) {
  Address address;
  return text.empty() ? "" : ParseAddressFlag(flag, text, kPeerPort, &address);
}

// REQUIRES: `options->cluster` is set.
Problem SetClientServingOptions(const ServeFlags& flags, NetworkOptions* options) {
  std::vector<std::string> hosts = {options->cluster.at(flags.id).host};
  for (const std::string& text : {flags.advertise_client, flags.advertise_peer}) {
    if (const auto address = ParseAddress(text, kDefaultHttpPort); address.ok()) {
      hosts.push_back(address->host);
    }
  }
  return ToClientServingOptions(flags.clients, flags.id, hosts, options);
}

Problem SetMemoryGuard(const ServeFlags& flags, NetworkOptions* options) {
  // The nodes of --dev share one machine, so each gets a fraction of its memory.
  Problem problem = ApplyMemoryGuardFlag(flags.memory_guard, flags.clients, kNonIoThreads,
                                         std::max<size_t>(flags.node_count, 1), options);
  if (!options->memory_limit) return problem;
  options->data_capacity = [memory = options->memory_limit,
                            in_memory = flags.in_memory](uint64_t extra_bytes) {
    return DataCapacity(memory(), extra_bytes, in_memory);
  };
  return "";
}

// Sets the server and storage options, lowering the defaults to fit the node's memory.
void SetServerOptions(const ServeFlags& flags, NetworkOptions* options) {
  const BufferLimits buffer_limits =
      BufferLimitsFor(options->memory_limit ? options->memory_limit() : UINT64_MAX);
  flags::NodeFlags node = flags.node;
  node.min_snapshot_log_bytes = std::min(node.min_snapshot_log_bytes, buffer_limits.log_bytes);
  server::Options& server = options->server =
      flags::ServerOptionsForServe(node, options->http.max_staleness);
  if (flags.max_open_bytes_option->count() == 0) {
    server.max_open_bytes = std::min(server.max_open_bytes, buffer_limits.pending_request_bytes);
    server.max_open_requests = std::min(server.max_open_requests, buffer_limits.pending_requests);
  }
  options->peers.max_unsent_bytes =
      std::min(options->peers.max_unsent_bytes, buffer_limits.peer_buffer_bytes);
  // Leave an eighth of the send queue for framing overhead and for messages without entries.
  server.raft.max_inflight_bytes = options->peers.max_unsent_bytes / 8 * 7;
  server.max_feed_bytes = buffer_limits.feed_bytes;
  options->start = flags::ToStartOptions(node);
}

}  // namespace

void AddServeFlags(CLI::App* app, ServeFlags* flags) {
  const auto begin_group = [app](const char* name) { app->option_defaults()->group(name); };
  begin_group("For development");
  AddDevFlags(app, flags);
  begin_group("A node of a real cluster");
  AddEssentialFlags(app, flags);
  begin_group("TLS and access");
  AddClientSecurityFlags(app, &flags->clients);
  AddPeerSecurityFlags(app, &flags->clients.security);
  begin_group("Network");
  AddAdvertiseFlags(app, flags);
  AddClientConnectionFlags(app, &flags->clients);
  app->add_option("--snapshot-send-bytes-per-s", flags->snapshot_send_bytes_per_s,
                  "how fast this node sends a snapshot to another node that is too far behind; 0 "
                  "means as fast as possible")
      ->type_name("BYTES")
      ->capture_default_str();
  begin_group("Storage and recovery");
  app->add_flag("--in-memory", flags->in_memory,
                "keep all data in memory: it is lost when the process ends, and after the next "
                "start the node counts in no majority until it has caught up");
  flags::AddStorageFlags(app, &flags->node);
  begin_group("Members");
  flags::AddMemberFlags(app, &flags->node);
  begin_group("Timeouts");
  flags::AddTimingFlags(app, &flags->node);
  begin_group("Limits");
  flags::AddLimitFlags(app, &flags->node);
  flags->max_open_bytes_option = app->get_option("--max-open-bytes");
  app->add_option("--memory-guard", flags->memory_guard,
                  "the memory available to this node; the leader sets a data limit before that "
                  "memory runs out. auto detects it from the cgroup, the rlimits and the RAM")
      ->type_name("auto|off|BYTES")
      ->capture_default_str();
  begin_group("Logging and recording");
  flags::AddLogFlags(app, &flags->node.log);
  flags::AddRecordingFlags(app, &flags->node);
  // The help lists groups in the order of their first flags, so re-add --help to put its group
  // last. flags::Settings adds the group's other flags.
  begin_group("Configuration and help");
  app->set_help_flag("-h,--help", "print this help and exit");
}

Problem ToOptions(const ServeFlags& flags, NetworkOptions* options) {
  Problem problem = FindContradiction(flags);
  if (problem.empty()) problem = ParseCluster(flags, &options->cluster);
  if (problem.empty()) problem = SetClientServingOptions(flags, options);
  if (problem.empty()) problem = SetMemoryGuard(flags, options);
  if (problem.empty()) {
    problem =
        ParseAddressFlag("--peer-listen", flags.peer_listen, kPeerPort, &options->peer_listen);
  }
  if (problem.empty()) {
    problem = CheckAdvertisedAddress("--advertise-client", flags.advertise_client);
  }
  if (problem.empty()) problem = CheckAdvertisedAddress("--advertise-peer", flags.advertise_peer);
  if (!problem.empty()) return problem;
  options->clients.ports.peers = options->peer_listen.port;
  options->peers.ports = options->clients.ports;
  options->peers.snapshot_bytes_per_s = flags.snapshot_send_bytes_per_s;
  SetServerOptions(flags, options);
  options->history_may_grow = flags.node.change_history_option->count() == 0;
  options->bootstrap_until = flags::ParseTimestamp(flags.bootstrap_until);
  // --join disables the bootstrap, which would create a cluster with a different id.
  options->server.raft.may_bootstrap =
      (flags.bootstrap || options->bootstrap_until) && flags.node.join.empty();
  if (options->server.raft.may_bootstrap) options->server.bootstrap_after = Duration();
  options->start.compares_backups = true;
  return ProblemWithLearners(*options);
}

Problem CheckWithoutStarting(const ServeFlags& flags) {
  NetworkOptions options;
  std::error_code error;
  const auto directory = std::filesystem::status(flags.node.data_dir, error);
  if (error == std::errc::not_a_directory || (exists(directory) && !is_directory(directory))) {
    return Concat("--data-dir: ", OneLine(flags.node.data_dir, 500), " is not a directory");
  }
  const Problem problem = ToOptions(flags, &options);
  return problem.empty() ? CheckSecurity(options, &options.peer_listen) : problem;
}

std::string SetAdvertisedAddresses(const ServeFlags& flags, NetworkOptions* options) {
  std::string& advertised_peer = options->server.raft.peer_address;
  std::string& advertised_client = options->server.raft.client_address;
  std::string unreachable_addresses;
  const auto try_candidate = [&unreachable_addresses](std::string* chosen, const char* flag,
                                                      const std::string& text) {
    if (!chosen->empty()) return;
    if (ProblemWithMemberAddress(text).empty()) {
      *chosen = text;
    } else if (flag != nullptr) {
      ConcatTo(&unreachable_addresses, unreachable_addresses.empty() ? "" : " or ", text, " (",
               flag, ")");
    }
  };
  const Address& own_address = options->cluster.at(flags.id);
  try_candidate(&advertised_peer, "--advertise-peer", flags.advertise_peer);
  try_candidate(&advertised_peer, "--cluster", ToString(own_address));
  try_candidate(&advertised_peer, nullptr,
                ToString(Address{options->peer_listen.host, own_address.port}));
  try_candidate(&advertised_client, "--advertise-client", flags.advertise_client);
  try_candidate(&advertised_client, nullptr,
                ToString(ReachableAddress(options->client_listen, own_address.host)));
  if (const absl::StatusOr<Address> peer_address = ParseAddress(advertised_peer, kPeerPort);
      peer_address.ok()) {
    try_candidate(&advertised_client, nullptr,
                  ToString(Address{peer_address->host, options->client_listen.port}));
  }
  if (unreachable_addresses.empty()) return "";
  const auto describe = [](const std::string& text) { return text.empty() ? "no address" : text; };
  return Concat("other machines cannot reach ", flags.id, " at ", unreachable_addresses,
                ": name an address of this machine there. For now ", flags.id, " names ",
                describe(advertised_peer), " for nodes and ", describe(advertised_client),
                " for clients");
}

}  // namespace tidemark::net
