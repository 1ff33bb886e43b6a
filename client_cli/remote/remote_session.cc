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
#include "client_cli/cluster_control.h"
#include "client_cli/command_runner.h"
#include "client_cli/parse/help.h"
#include "client_cli/remote/remote_nodes.h"
#include "client_cli/terminal/signals.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "protocol/limits.h"

namespace tidemark::cli {
namespace {

// Asks each endpoint for its node's name. A slow endpoint, or a second one for the same node, keeps
// its address as its name. Returns whether any node reported a name.
bool FindNames(ClusterControl* cluster, Caller* caller) {
  constexpr Duration kMax = Duration::Millis(1'000);
  const size_t given = cluster->nodes().size();
  std::vector<uint64_t> calls;
  bool answered = false;
  for (size_t i = 0; i < cluster->nodes().size(); ++i) {
    while (calls.size() < cluster->nodes().size()) {
      client::Call call;
      call.body = R"({"type": "status"})";
      call.plan = caller->PlanFor({calls.size()}, kMax);
      calls.push_back(caller->Start(std::move(call)));
    }
    const client::AttemptsResult attempts = caller->Await(calls[i]).attempts;
    const auto* status = ReplyAs<protocol::StatusOk>(attempts);
    if (status == nullptr || status->node.id.empty()) continue;
    cluster->SetName(i, status->node.id);
    // Start the session at an address found through DNS if none of the user's own endpoints has
    // answered.
    if (!std::exchange(answered, true) && i >= given) cluster->set_first(i);
  }
  return answered;
}

// Whether to fetch the nodes' names before running `command`, which is empty for a prompt or
// script.
bool NeedsNames(const std::vector<std::string>& command) {
  if (command.empty()) return true;
  if (command.front().starts_with('{'))
    return command.front().find("\"dest\"") != std::string::npos;
  constexpr std::string_view kAboutNodes[] = {"status", "kill", "restart", "partition"};
  return command.size() > 1 &&
         std::ranges::find(kAboutNodes, command.front()) != std::end(kAboutNodes);
}

void ReleaseDeletedValues(WaitingCaller* caller) {
  caller->set_on_slow(nullptr);  // the Shell that this callback uses is already destroyed
  caller->ClearInterrupt();
  const Duration timeout = Duration::Millis(client::kReleaseTimeout.count());
  client::Call call = client::ReleaseCall();
  call.plan = {.endpoints = {},
               .deadline = caller->Now() + timeout,
               .attempt_timeout = timeout,
               .repeat = true,
               .is_routed = true};
  caller->Run(std::move(call));
}

void Greet(const std::vector<std::string>& names, bool answered) {
  const std::string list = OneLine(absl::StrJoin(names, ", "));
  const std::string state = answered
                                ? Concat("connected to a cluster. The endpoints are: ", list, ".")
                                : Concat("not connected to ", list, " yet.");
  std::fputs(WrappedWords("Tidemark: ", state).c_str(), stdout);
  std::fputs(answered ? "Try `write x new`, then `get x`. "
                      : "`status` tries again, and shows any error. ",
             stdout);
  std::puts("`help` lists all commands.");
  std::fflush(stdout);
}

}  // namespace

absl::StatusOr<client::Options> ClientOptionsOf(const Flags& flags) {
  client::Options options;
  options.endpoints = flags.connect;
  if (!flags.ca.empty()) {
    options.tls = client::Tls{flags.ca, flags.cert, flags.key, flags.key_password_file};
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
  const absl::StatusOr<client::Options> given = ClientOptionsOf(flags);
  if (!given.ok()) return CannotStart(MessageOf(given.status()), kUsage);
  const client::Options& options = *given;
  Signals signals;
  ClusterControl cluster({options.endpoints});
  const absl::StatusOr<std::unique_ptr<RemoteNodes>> nodes =
      RemoteNodes::Create(options, flags.token_file, &cluster);
  if (!nodes.ok()) return CannotStart(MessageOf(nodes.status()), kUsage);
  Conversation conversation(flags, nodes->get(), options.endpoints.size(), &signals);
  // A script with --route nearest learns the names from health probes, instead of waiting for every
  // endpoint.
  const bool probes_names = flags.route == client::Client::Route::kNearest &&
                            flags.command.empty() && !conversation.is_interactive();
  const bool answered =
      NeedsNames(flags.command) && !probes_names && FindNames(&cluster, conversation.caller());
  if (conversation.is_interactive() && !flags.json) Greet(cluster.nodes(), answered);
  const Duration timeout = Duration::Millis(options.timeout.count());
  const int status = conversation.Run(&cluster, timeout, /*request_timeout=*/std::nullopt,
                                      /*resumed=*/false);
  ReleaseDeletedValues(conversation.caller());
  return status;
}

}  // namespace tidemark::cli
