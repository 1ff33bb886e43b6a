// `node probe`: a health check for a container image that has neither a shell nor curl.
#include "node/commands/network/probe_command.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/cleanup/cleanup.h"
#include "common/base/concat.h"
#include "common/net/endpoint.h"
#include "common/net/transport.h"
#include "common/process/command_line.h"
#include "common/process/names.h"
#include "common/process/program.h"
#include "common/process/standard_streams.h"
#include "common/text/one_line.h"
#include "common/tls/tls.h"
#include "node/commands/network/client_flags.h"
#include "node/commands/network/usage.h"
#include "node/commands/network_commands.h"

namespace tidemark::net {
namespace {

constexpr int kExitUnhealthy = 1;
constexpr size_t kMaxProbeResponseBytes = size_t{1} << 20;

struct ProbeTarget {
  Address address;
  std::string path;
  std::string ca;
  bool uses_tls = false;
  bool may_upgrade_to_tls = false;  // retry with TLS if the port requires it
};

// Finds the node's HTTP port in the environment, which a container's health check shares with the
// node.
Problem FindPortInEnvironment(ProbeTarget* target) {
  target->address = {"127.0.0.1", kDefaultHttpPort};
  for (const auto& [variable, port] : {std::pair("TIDEMARK_MONITOR_LISTEN", kDefaultMonitorPort),
                                       std::pair("TIDEMARK_HTTP_LISTEN", kDefaultHttpPort)}) {
    const char* const value = std::getenv(variable);
    if (value == nullptr || *value == 0) continue;
    Problem problem = ParseAddressFlag(variable, value, port, &target->address);
    target->address = ReachableAddress(target->address, "127.0.0.1");
    return problem;
  }
  return "";
}

Problem ParseProbeUrl(std::string url, ProbeTarget* target) {
  const bool is_http = url.starts_with("http://");
  const bool has_scheme = is_http || url.starts_with("https://");
  if (std::ranges::any_of(url, [](char c) { return c <= ' ' || c > '~'; }) ||
      (!has_scheme && url.contains("://"))) {
    return Concat("\"", OneLine(url, 100), "\" is not a URL such as http://127.0.0.1:7410/readyz");
  }
  if (is_http && !target->ca.empty()) return "--ca needs a URL with https";
  target->uses_tls = has_scheme ? !is_http : !target->ca.empty();
  target->may_upgrade_to_tls = !has_scheme && !target->uses_tls;
  if (has_scheme) url.erase(0, url.find("//") + 2);
  const size_t path_offset = url.find('/');
  target->path = path_offset == std::string::npos ? "/" : url.substr(path_offset);
  // Probe /readyz instead of "/", a web page that returns 200 even if the node is not ready.
  if (target->path == "/") target->path = "/readyz";
  if (path_offset == 0 && !has_scheme) return FindPortInEnvironment(target);
  return ParseAddressFlag("URL", url.substr(0, path_offset), kDefaultHttpPort, &target->address);
}

// Retries `call`, polling `fd` in between, until it transfers bytes, reaches the end of the input,
// or fails.
absl::StatusOr<size_t> AwaitIo(int fd, const Transport& transport, const auto& call) {
  while (true) {
    const IoResult result = call();
    pollfd event = {fd, POLLIN, 0};
    switch (result.state) {
      case IoResult::State::kDone:
      case IoResult::State::kEndOfInput:
        return result.bytes;
      case IoResult::State::kFailed:
        return absl::UnavailableError(transport.problem());
      case IoResult::State::kAwaitsWritable:
        event.events = POLLOUT;
        break;
      case IoResult::State::kAwaitsReadable:
        break;
    }
    poll(&event, 1, -1);
  }
}

absl::StatusOr<std::string> FetchFrom(const Endpoint& endpoint, const ProbeTarget& target,
                                      const Tls* tls) {
  const absl::StatusOr<int> fd = StartConnecting(endpoint);
  if (!fd.ok()) return fd.status();
  const absl::Cleanup close_fd = [&fd] { close(*fd); };
  const std::unique_ptr<Transport> transport = NewConnectingTransport(
      *fd, tls != nullptr ? tls->Connect(*fd, target.address.host) : NewPlainTransport(*fd));
  absl::StatusOr<size_t> transferred =
      AwaitIo(*fd, *transport, [&] { return transport->Handshake(); });
  // With HTTP/1.0, the body has no chunks and ends with the connection.
  std::string request =
      Concat("GET ", target.path, " HTTP/1.0\r\nHost: ", ToString(target.address), "\r\n\r\n");
  while (transferred.ok() && !request.empty()) {
    transferred = AwaitIo(*fd, *transport, [&] { return transport->Write(request); });
    if (transferred.value_or(0) == 0) break;
    request.erase(0, *transferred);
  }
  std::string response;
  while (transferred.ok() && response.size() < kMaxProbeResponseBytes) {
    char bytes[4'096];
    transferred = AwaitIo(*fd, *transport, [&] { return transport->Read(bytes); });
    if (transferred.value_or(0) == 0) break;
    response.append(bytes, *transferred);
  }
  if (response.empty() && !transferred.ok()) return transferred.status();
  return response;
}

absl::StatusOr<std::string> Fetch(const ProbeTarget& target) {
  absl::StatusOr<std::unique_ptr<Tls>> tls = std::unique_ptr<Tls>();
  if (target.uses_tls) {
    tls = Tls::Load({.ca = target.ca},
                    {.asks = target.ca.empty() ? Certificates::kNone : Certificates::kRequired});
  }
  if (!tls.ok()) return tls.status();
  const absl::StatusOr<std::vector<Endpoint>> endpoints = LookUp(target.address);
  if (!endpoints.ok()) return endpoints.status();
  absl::StatusOr<std::string> response;
  for (const Endpoint& endpoint : *endpoints) {
    response = FetchFrom(endpoint, target, tls->get());
    if (response.ok()) break;
  }
  return response;
}

absl::StatusOr<std::string> FetchWithTlsUpgrade(ProbeTarget target) {
  absl::StatusOr<std::string> response = Fetch(target);
  if (!target.may_upgrade_to_tls || !response.ok() || !response->contains("use https")) {
    return response;
  }
  target.uses_tls = true;
  return Fetch(target);
}

int FailProbe(const ProbeTarget& target, const std::string& reason) {
  FailToStart(Concat(ToString(target.address), target.path, ": ", reason));
  return kExitUnhealthy;
}

int ReportProbe(const ProbeTarget& target, const std::string& response) {
  constexpr size_t kStatusOffset = std::string_view("HTTP/1.1 ").size();
  const size_t end_of_head = response.find("\r\n\r\n", kStatusOffset);
  if (!response.starts_with("HTTP/1.") || end_of_head == std::string::npos) {
    return FailProbe(target,
                     "the answer is not HTTP: name the port of --http-listen or --monitor-listen");
  }
  std::fputs(ManyLines(response.substr(end_of_head + 4)).c_str(), stdout);
  const std::string status = response.substr(kStatusOffset, 3);
  return status == "200" ? host::kExitOk : FailProbe(target, Concat("status ", status));
}

}  // namespace

bool PassesReadinessProbe(const Address& http) {
  return Fetch({.address = http, .path = "/readyz"}).value_or("").starts_with("HTTP/1.1 200");
}

int RunProbe(std::vector<std::string> arguments) {
  CLI::App app(
      "Asks a node or a replica over HTTP. Exits with 0 if the status is 200, and otherwise with "
      "1.",
      Concat(NameOf(Program::kNode), " probe"));
  ProbeTarget target;
  std::string url = "/readyz";
  int64_t timeout_ms = 3'000;
  app.add_option("URL", url,
                 "what to ask. A path alone goes to TIDEMARK_MONITOR_LISTEN, TIDEMARK_HTTP_LISTEN "
                 "or 127.0.0.1:7410, with TLS if that port needs it")
      ->capture_default_str();
  app.add_option("--ca", target.ca,
                 "use TLS, and verify the certificate with this CA. Without it, any certificate is "
                 "accepted, because a probe sends no secret")
      ->type_name("FILE");
  app.add_option("--timeout-ms", timeout_ms, "how long to wait for the answer")
      ->check(CLI::Range(int64_t{1}, int64_t{86'400'000}))
      ->capture_default_str();
  GuardValues(&app, WarnOnStderr);
  std::ranges::reverse(arguments);  // CLI11 expects the arguments in reverse order
  try {
    app.parse(std::move(arguments));
  } catch (const CLI::ParseError& error) {
    return FinishStdout(NodePrefix(), app.exit(error) == 0 ? host::kExitOk : host::kExitUsage);
  }
  if (const Problem problem = ParseProbeUrl(url, &target); !problem.empty()) {
    return FailToStart(problem);
  }
  // Fetch in a separate thread, because a DNS lookup has no timeout and cannot be cancelled.
  auto future_response = std::async(std::launch::async, FetchWithTlsUpgrade, target);
  if (future_response.wait_for(std::chrono::milliseconds(timeout_ms)) !=
      std::future_status::ready) {
    _exit(FailProbe(target, Concat("no answer within ", timeout_ms, " ms")));
  }
  const absl::StatusOr<std::string> response = future_response.get();
  if (!response.ok()) return FailProbe(target, std::string(response.status().message()));
  return FinishStdout(NodePrefix(), ReportProbe(target, *response));
}

}  // namespace tidemark::net
