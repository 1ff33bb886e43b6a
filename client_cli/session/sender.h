// Tracks the current node, chooses the endpoints for a call, and runs it. Prints nothing. A const
// Sender can send requests, but cannot switch nodes.
#ifndef TIDEMARK_CLIENT_CLI_SESSION_SENDER_H_
#define TIDEMARK_CLIENT_CLI_SESSION_SENDER_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/describe.h"
#include "client/routing/routing.h"
#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/node_implementation.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/session/options.h"
#include "common/base/time.h"

namespace tidemark::cli {

// A linearizable read. A node that has served it has all previously committed entries.
inline constexpr char kLinearizableRead[] = R"({"type": "read", "key": ""})";

class Sender {
 public:
  Sender(const ShellOptions& options, const NodeImplementation& node_implementation,
         ClusterControl* cluster, WaitingCaller* caller)
      : options_(options),
        node_implementation_(node_implementation),
        cluster_(cluster),
        caller_(caller),
        current_endpoint_(cluster->initial_endpoint()) {}

  // The node names, by endpoint. The list may grow during any call, so do not keep a copy.
  const std::vector<std::string>& node_names() const { return cluster_->node_names(); }
  const client::EndpointNames& endpoint_names() const { return cluster_->endpoint_names(); }
  const ClusterControl& cluster() const { return *cluster_; }

  // --- The current node ---

  size_t CurrentEndpoint() const;
  const std::string& current_node_name() const { return node_names()[CurrentEndpoint()]; }
  // Whether the client's router chooses the current node.
  bool IsRouted() const;
  // Switches to the node that the user chose with `use`.
  void UseEndpoint(size_t endpoint);
  // Switches to this node, unless the user has chosen one.
  void PreferEndpoint(size_t endpoint);
  // If the current node is down, switches to a running one. Returns a message for the user, which
  // may be empty.
  std::string SwitchIfNodeIsDown();
  // With --route nearest, stores the node names found by health probes. Returns a message if the
  // router has switched nodes for a reason other than kNearest, or else an empty string.
  std::string SyncWithRouter();
  // Returns advice for when the current node cannot be reached.
  std::string AdviceIfUnreachable() const;

  // --- Planning a call. The defaults are EndpointsInOrder() and timeout(). ---

  // Returns all nodes in their order, rotated so that `endpoint` is the first.
  std::vector<size_t> EndpointsStartingAt(size_t endpoint) const;
  // Returns all nodes, starting with the current one. If IsRouted(), the router overrides this
  // order when the list is used for a call.
  std::vector<size_t> EndpointsInOrder() const { return EndpointsStartingAt(CurrentEndpoint()); }
  Duration timeout() const { return options_.timeout; }
  client::Call MakePlannedCall(std::string body) const;
  client::Call MakePlannedCall(std::string body, std::vector<size_t> endpoints,
                               Duration timeout) const;
  client::Call WithPlan(client::Call call, std::vector<size_t> endpoints, Duration timeout) const;
  // Plans a read. After `use`, or at a prompt without routing, it goes only to the current node, so
  // that the user sees that node's state.
  client::Call WithReadPlan(client::Call call) const;
  client::Call WithReadPlan(client::Call call, Duration timeout) const;

  // --- Running a call ---

  client::AttemptsResult Run(client::Call call) const;
  // Runs an administrative request. If a read replica rejects it, tries the other endpoints, unless
  // the user chose the replica with `use`.
  client::CallResult CallAtMember(client::Call call) const;
  client::AttemptsResult RunAtMember(client::Call call) const {
    return CallAtMember(std::move(call)).attempts;
  }
  bool IsReadReplica(size_t endpoint) const;
  // Waits until the router has chosen a cluster. Call this before sending a write directly to the
  // current node, bypassing the router. Otherwise the write might go to the wrong cluster.
  void AwaitClusterChoice() const;
  Time Now() const { return caller_->Now(); }
  // Gives direct access to the caller, for pauses and concurrent calls.
  WaitingCaller* caller() const { return caller_; }

 private:
  std::optional<size_t> FindOtherRunningNode(size_t endpoint) const;

  const ShellOptions& options_;
  const NodeImplementation& node_implementation_;
  ClusterControl* const cluster_;
  WaitingCaller* const caller_;
  size_t current_endpoint_;              // ignored if IsRouted()
  bool is_node_chosen_by_user_ = false;  // with `use`
  size_t reported_endpoint_ = 0;         // the router's endpoint as last shown to the user
};

// Says why the router has chosen the current node.
std::string_view DescribeSwitchReason(client::Router::SwitchReason reason);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SESSION_SENDER_H_
