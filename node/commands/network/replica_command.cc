// The `node replica` command: parses its flags and starts the read replica.
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/net/clock.h"
#include "common/process/names.h"
#include "common/text/one_line.h"
#include "common/text/trimmed.h"
#include "common/tls/piped_files.h"
#include "common/tls/tls.h"
#include "node/commands/network/client_flags.h"
#include "node/commands/network/dev/dev_ports.h"
#include "node/commands/network/open_files.h"
#include "node/commands/network/usage.h"
#include "node/commands/network_commands.h"
#include "node/flags/node_flags.h"
#include "node/flags/settings.h"
#include "node/memory/memory_reserve.h"
#include "node/serve/replica/replica_driver.h"

namespace tidemark::net {
namespace {

// The default staleness bound with --lazy. It is long, so that tests do not depend on timing.
constexpr int64_t kLazyMaxStalenessMs = 3'600'000;
constexpr uint64_t kReplicaNonIoThreads = 4;

struct ReplicaFlags {
  std::vector<std::string> from;
  std::string prefix;
  std::string id;
  UpstreamOptions upstreams;
  ClientFlags clients;
  int64_t follower_wait_ms = replica::Options().follower_wait.ToMillis();
  const CLI::Option* follower_wait_option = nullptr;  // to check whether the flag was given
  int64_t request_timeout_ms = replica::Options().request_timeout.ToMillis();
  replica::Options replica;
  const CLI::Option* change_history_option = nullptr;  // to check whether the flag was given
  const CLI::Option* max_open_bytes_option = nullptr;  // to check whether the flag was given
  std::string memory_guard = "auto";
  logging::Options log;
};

void AddUpstreamSecurityFlags(CLI::App* app, UpstreamOptions* upstreams, TlsFiles* tls) {
  const auto add_file_option = [app](const char* name, std::string* path, const char* description) {
    app->add_option(name, *path, description)->type_name("FILE");
  };
  add_file_option(
      "--token-file", &upstreams->token_file,
      "the access token for the upstreams. With one that may only read, the replica refuses "
      "writes");
  add_file_option("--ca", &tls->ca,
                  "the CA of the upstreams' certificates; with it, the replica uses TLS");
  add_file_option("--cert", &tls->certificate,
                  "a client certificate for the upstreams, in place of an access token");
  add_file_option("--key", &tls->key, "the key of --cert");
  add_file_option("--key-password-file", &tls->key_password,
                  "a file whose first line is the password of an encrypted --key");
}

void AddReplicaLimitFlags(CLI::App* app, ReplicaFlags* flags) {
  const auto add_number_option = [app](const char* name, auto* value, auto low, auto high,
                                       const char* description) {
    return app->add_option(name, *value, description)
        ->check(CLI::Range(low, high))
        ->capture_default_str();
  };
  constexpr size_t kMaxFlagValue = size_t{1} << 40;
  flags->follower_wait_option = add_number_option(
      "--follower-wait-ms", &flags->follower_wait_ms, int64_t{0}, flags::kMsPerDay,
      "the longest time that a read waits for the copy to catch up before it is forwarded. "
      "Without this flag, the replica also waits for a reply of its upstream that shows the "
      "lag. Passing the flag, even with its default, turns that off");
  add_number_option("--request-timeout-ms", &flags->request_timeout_ms, int64_t{1},
                    flags::kMsPerDay,
                    "after this time, a request that no upstream has answered gets an error");
  flags->max_open_bytes_option = add_number_option(
      "--max-open-bytes", &flags->replica.max_open_bytes, size_t{1}, kMaxFlagValue,
      "the memory for requests that wait for their answer. Without this flag, a replica "
      "with little memory takes less");
  add_number_option("--max-waiting-changes", &flags->replica.max_waiting_changes, size_t{1},
                    kMaxFlagValue, "how many requests for changes may wait");
  flags->change_history_option = add_number_option(
      "--change-history-bytes", &flags->replica.change_history_bytes, size_t{1'024}, kMaxFlagValue,
      "the memory for the latest changes, from which watchers and further replicas resume. "
      "Without this flag, up to an eighth of the data");
  app->add_option(
         "--memory-guard", flags->memory_guard,
         "the memory available to this replica; while it loads a new copy, it drops the old one if "
         "both do not fit. auto detects the memory from the cgroup, the rlimits and the RAM")
      ->type_name("auto|off|BYTES")
      ->capture_default_str();
}

void AddReplicaFlags(CLI::App* app, ReplicaFlags* flags) {
  const auto begin_group = [app](const char* name) { app->option_defaults()->group(name); };
  begin_group("A read replica");
  app->add_option(
         "--from", flags->from,
         Concat("the nodes or replicas that can feed this one, in the order in which they are "
                "tried. Name their ports for clients; the port is ",
                kClientPort, " unless named"))
      ->delimiter(',')
      ->type_name("HOST:PORT,…");
  app->add_option("--prefix", flags->prefix,
                  "keep only the keys that begin with this text, and forward the reads of others")
      ->type_name("TEXT");
  app->add_option("--id", flags->id,
                  "this replica's name in replies and logs; by default HOST-PORT")
      ->type_name("NAME");
  app->add_flag("--lazy", flags->replica.is_lazy,
                "for an application's tests: give each read the oldest answer that its session "
                "token allows, to expose code that loses its token. Only on loopback");
  AddClientPortFlags(app, &flags->clients);
  begin_group("TLS and access at the upstreams");
  AddUpstreamSecurityFlags(app, &flags->upstreams, &flags->clients.security.upstreams);
  begin_group("TLS and access of this replica's clients");
  AddClientSecurityFlags(app, &flags->clients);
  begin_group("Network");
  AddClientConnectionFlags(app, &flags->clients);
  begin_group("Timeouts and limits");
  AddReplicaLimitFlags(app, flags);
  begin_group("Logging");
  flags::AddLogFlags(app, &flags->log);
  begin_group("Configuration and help");
  app->set_help_flag("-h,--help", "print this help and exit");
}

Problem ParseUpstreams(const ReplicaFlags& flags, ReplicaOptions* options) {
  if (flags.from.empty()) {
    return Concat(
        "--from is missing: name the nodes or replicas that feed this one, as in --from 127.0.0.1:",
        kClientPort);
  }
  UpstreamOptions& upstreams = options->upstreams = flags.upstreams;
  upstreams.insecure_network = flags.clients.security.insecure_network;
  for (const std::string& text : flags.from) {
    if (text.contains('=')) {
      return Concat("--from: \"", OneLine(text, 100),
                    "\" is no address: write HOST:PORT without a name, with the port for clients");
    }
    Address address;
    Problem problem = ParseAddressFlag("--from", std::string(Trimmed(text)), kClientPort, &address);
    if (!problem.empty()) return problem;
    if (std::ranges::count(upstreams.addresses, address) > 0) continue;
    upstreams.addresses.push_back(address);
    options->replica.upstreams.push_back(ToString(address));
  }
  const TlsFiles& tls = flags.clients.security.upstreams;
  if (tls.certificate.empty() != tls.key.empty()) {
    return "--cert and --key belong together: give both or none";
  }
  if (!tls.certificate.empty() && tls.ca.empty()) {
    return "--cert needs --ca: a certificate is shown with TLS only";
  }
  if (upstreams.token_file.empty()) return "";
  KeepIfPiped(upstreams.token_file);
  const absl::Status token_status = ReadAccessToken(upstreams.token_file).status();
  if (!token_status.ok()) return Concat("--token-file: ", std::string(token_status.message()));
  if (tls.ca.empty() && !upstreams.insecure_network) {
    return "--token-file: the access token would be sent unencrypted: use --ca, or allow it with "
           "--insecure-network";
  }
  return "";
}

// Quotes `text` as JSON, and parses the result to check that it is valid UTF-8.
Problem QuoteAsJson(const char* flag, const std::string& text, std::string* quoted) {
  json::AppendQuoted(text, quoted);
  return json::ParseJson(*quoted).ok() ? "" : Concat(flag, " is not valid UTF-8");
}

// Returns a warning if --prefix looks like a typo. It is not an error, because any text can begin a
// key.
std::string WarningAboutPrefix(const std::string& prefix) {
  const auto has_any_of = [&](const char* characters) {
    return prefix.find_first_of(characters) != std::string::npos;
  };
  const char* cause = nullptr;
  if (has_any_of("*")) {
    cause = "has a *, but a prefix needs no wildcard";
  } else if (has_any_of(",;") || prefix.starts_with('[') || Trimmed(prefix).contains("/ ")) {
    cause = "looks like a list, but a replica has one prefix";
  } else if (prefix.starts_with('"') || prefix.starts_with('\'')) {
    cause = "has quotes, which count as a part of it";
  } else if (Trimmed(prefix) != prefix) {
    cause = "begins or ends with white space, which counts as a part of it";
  } else {
    return "";
  }
  return Concat("--prefix ", OneLine(prefix, 100), " ", cause,
                ". This replica keeps only the keys that begin with exactly this text");
}

std::string DefaultReplicaName(const ClientFlags& flags) {
  char host[65] = {};
  gethostname(host, sizeof host - 1);
  const absl::StatusOr<Address> address = ParseAddress(flags.client_listen, kClientPort);
  return Concat(host, "-", address.ok() ? address->port : kClientPort);
}

Problem SetReplicaMemory(const ReplicaFlags& flags, ReplicaOptions* options) {
  Problem problem = ApplyMemoryGuardFlag(flags.memory_guard, flags.clients, kReplicaNonIoThreads,
                                         /*process_count=*/1, options);
  if (!options->memory_limit) return problem;
  options->data_capacity = [memory = options->memory_limit](uint64_t extra_bytes) {
    return ReplicaDataCapacity(memory(), extra_bytes);
  };
  const BufferLimits buffer_limits = BufferLimitsFor(options->memory_limit());
  replica::Options& replica = options->replica;
  replica.max_feed_bytes = buffer_limits.feed_bytes;
  if (flags.max_open_bytes_option->count() > 0) return "";
  replica.max_open_bytes = std::min(replica.max_open_bytes, buffer_limits.pending_request_bytes);
  replica.max_open_requests = std::min(replica.max_open_requests, buffer_limits.pending_requests);
  return "";
}

Problem ToOptions(const ReplicaFlags& flags, ReplicaOptions* options) {
  replica::Options& replica = options->replica = flags.replica;
  replica.name = flags.id.empty() ? DefaultReplicaName(flags.clients) : flags.id;
  std::string unused;
  Problem problem = QuoteAsJson("--id", replica.name, &unused);
  if (problem.empty() &&
      (replica.name.size() > 255 || OneLine(replica.name, 255) != replica.name)) {
    problem = "--id must have at most 255 bytes, and no control characters";
  }
  if (problem.empty()) problem = ParseUpstreams(flags, options);
  if (problem.empty() && !flags.prefix.empty()) {
    problem = QuoteAsJson("--prefix", flags.prefix, &replica.prefix);
  }
  if (problem.empty()) problem = ToClientServingOptions(flags.clients, replica.name, {}, options);
  if (problem.empty()) problem = SetReplicaMemory(flags, options);
  if (problem.empty() && replica.is_lazy &&
      !(IsLoopbackOnly(options->client_listen) &&
        IsLoopbackOnly(options->http_listen.value_or(options->client_listen)))) {
    problem = "--lazy serves old data on purpose, and is for tests only: listen on 127.0.0.1";
  }
  options->http.prefix = flags.prefix;
  options->http.is_lazy = replica.is_lazy;
  replica.max_staleness = Duration::Millis(flags.clients.http_max_staleness_ms);
  replica.follower_wait = Duration::Millis(flags.follower_wait_ms);
  replica.wait_from_reply = flags.follower_wait_option->count() == 0;
  options->history_may_grow = flags.change_history_option->count() == 0;
  replica.request_timeout = Duration::Millis(flags.request_timeout_ms);
  return problem;
}

int PrintReplicaConfig(ReplicaFlags flags, const flags::Settings& settings) {
  const bool has_upstreams = !flags.from.empty();
  if (!has_upstreams) flags.from = {"127.0.0.1"};
  ReplicaOptions options;
  Problem problem = ToOptions(flags, &options);
  if (problem.empty()) problem = CheckSecurity(options, /*peer_listen=*/nullptr);
  return PrintConfig(settings, problem, has_upstreams ? "" : "--from");
}

}  // namespace

int RunReplica(std::vector<std::string> arguments) {
  CLI::App app(
      "Serves reads from a copy of the keys in memory, and forwards all other requests. It is not "
      "a\n"
      "member of the cluster, but it honours the cluster's session tokens.",
      Concat(NameOf(Program::kNode), " replica"));
  ReplicaFlags flags;
  AddReplicaFlags(&app, &flags);
  flags::Settings settings(&app, &flags.log);
  if (const std::optional<int> status = ParseFlags(&app, &settings, std::move(arguments))) {
    return *status;
  }
  CLI::Option* const max_staleness = app.get_option("--http-max-staleness-ms");
  if (flags.replica.is_lazy) max_staleness->default_str(Concat(kLazyMaxStalenessMs));
  if (settings.should_print_config()) return PrintReplicaConfig(flags, settings);
  Signals::ExitOnStop();
  ReplicaOptions options;
  if (const Problem problem = ToOptions(flags, &options); !problem.empty()) {
    return FailToStart(problem);
  }
  if (flags.replica.is_lazy && max_staleness->count() == 0) {
    options.http.max_staleness = Duration::Millis(kLazyMaxStalenessMs);
  }
  std::signal(SIGPIPE, SIG_IGN);
  Signals signals;
  logging::Log log(STDERR_FILENO, flags.log);
  if (std::string warning = WarningAboutPrefix(flags.prefix); !warning.empty()) {
    log.Emit(Now(), {logging::Level::kWarning, std::move(warning)});
  }
  FitConnectionsToOpenFiles(options.io_threads, options.serves_http(), &options.clients, &log);
  return ReplicaDriver(options, &signals, &log).Run();
}

}  // namespace tidemark::net
