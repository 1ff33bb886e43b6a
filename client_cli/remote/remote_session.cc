#include "client_cli/remote/remote_session.h"

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "client/client.h"
#include "client/environment.h"
#include "client/request_text.h"
#include "client_cli/calls/cluster_control.h"
#include "client_cli/parse/help.h"
#include "client_cli/remote/remote_nodes.h"
#include "client_cli/shell/command_runner.h"
#include "client_cli/terminal/signals.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "protocol/limits.h"

namespace tidemark::cli {
namespace {

// Asks each endpoint for its node's name. A slow endpoint, or a second one for the same node, keeps
// its address as its name. Returns whether any node reported a name.
bool FetchNodeNames(ClusterControl* cluster, Caller* caller) {
  constexpr Duration kStatusCallTimeout = Duration::Millis(1'000);
  const size_t configured_count = cluster->node_names().size();
  std::vector<uint64_t> call_ids;
  bool has_any_answered = false;
  for (size_t i = 0; i < cluster->node_names().size(); ++i) {
    while (call_ids.size() < cluster->node_names().size()) {
      client::Call call;
      call.body = R"({"type": "status"})";
      call.plan = caller->MakePlan({call_ids.size()}, kStatusCallTimeout);
      call_ids.push_back(caller->Start(std::move(call)));
    }
    const client::AttemptsResult attempts = caller->Await(call_ids[i]).attempts;
    const auto* status = ReplyAs<protocol::StatusOk>(attempts);
    if (status == nullptr || status->node.id.empty()) continue;
    cluster->SetNodeName(i, status->node.id);
    // Start the session at an address found through DNS if none of the user's own endpoints has
    // answered.
    if (!std::exchange(has_any_answered, true) && i >= configured_count) {
      cluster->set_initial_endpoint(i);
    }
  }
  return has_any_answered;
}

// Whether to fetch the nodes' names before running `command`, which is empty for a prompt or
// script.
bool NeedsNodeNames(const std::vector<std::string>& command) {
  if (command.empty()) return true;
  if (command.front().starts_with('{')) {
    return command.front().contains("\"dest\"");
  }
  constexpr std::string_view kCommandsNamingNodes[] = {"status", "kill", "restart", "partition"};
  return command.size() > 1 &&
         std::ranges::find(kCommandsNamingNodes, command.front()) != std::end(kCommandsNamingNodes);
}

void ReleaseDeletedValues(WaitingCaller* caller) {
  // The Shell that this callback uses is already destroyed.
  caller->set_slow_call_callback(nullptr);
  caller->ClearInterrupt();
  const Duration timeout = Duration::Millis(client::kValueReleaseTimeout.count());
  client::Call call = client::MakeValueReleaseCall();
  call.plan = {.endpoints = {},
               .deadline = caller->Now() + timeout,
               .attempt_timeout = timeout,
               .should_retry = true,
               .is_routed = true};
  caller->Run(std::move(call));
}

void PrintGreeting(const std::vector<std::string>& names, bool has_any_answered) {
  const std::string name_list = OneLine(absl::StrJoin(names, ", "));
  const std::string connection_text =
      has_any_answered ? Concat("connected to a cluster. The endpoints are: ", name_list, ".")
                       : Concat("not connected to ", name_list, " yet.");
  std::fputs(WrapWithLabel("Tidemark: ", connection_text).c_str(), stdout);
  std::fputs(has_any_answered ? "Try `write x new`, then `get x`. "
                              : "`status` tries again, and shows any error. ",
             stdout);
  std::puts("`help` lists all commands.");
  std::fflush(stdout);
}

}  // namespace

absl::StatusOr<client::Options> ClientOptionsOf(const Flags& flags) {
  client::Options options;
  options.endpoints = flags.endpoints;
  if (!flags.ca_file.empty()) {
    options.tls =
        client::Tls{flags.ca_file, flags.cert_file, flags.key_file, flags.key_password_file};
  }
  absl::StatusOr<std::string> token = client::ReadAccessToken(flags.token_file);
  if (!token.ok()) return token.status();
  options.token = *std::move(token);
  options.insecure_network = flags.insecure_network;
  // The largest reply that any cluster can send.
  options.max_reply_bytes = MaxPeerLineBytes(kMaxLimits);
  if (flags.timeout_ms) options.timeout = std::chrono::milliseconds(*flags.timeout_ms);
  return options;
}

int RunRemoteSession(const Flags& flags) {
  const absl::StatusOr<client::Options> client_options = ClientOptionsOf(flags);
  if (!client_options.ok()) {
    return ReportStartFailure(MessageOf(client_options.status()), kUsageError);
  }
  const client::Options& options = *client_options;
  Signals signals;
  ClusterControl cluster({options.endpoints});
  const absl::StatusOr<std::unique_ptr<RemoteNodes>> nodes =
      RemoteNodes::Create(options, flags.token_file, &cluster);
  if (!nodes.ok()) return ReportStartFailure(MessageOf(nodes.status()), kUsageError);
  CommandRunner runner(flags, nodes->get(), options.endpoints.size(), &signals);
  // A script with --route nearest learns the names from health probes, instead of waiting for every
  // endpoint.
  const bool learns_names_from_probes = flags.route == client::Client::Route::kNearest &&
                                        flags.command.empty() && !runner.is_interactive();
  const bool has_any_answered = NeedsNodeNames(flags.command) && !learns_names_from_probes &&
                                FetchNodeNames(&cluster, runner.caller());
  if (runner.is_interactive() && !flags.json) PrintGreeting(cluster.node_names(), has_any_answered);
  const Duration timeout = Duration::Millis(options.timeout.count());
  const int exit_status = runner.Run(&cluster, timeout, /*node_request_timeout=*/std::nullopt,
                                     /*is_cluster_resumed=*/false);
  ReleaseDeletedValues(runner.caller());
  return exit_status;
}

}  // namespace tidemark::cli
