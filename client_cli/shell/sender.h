// Tracks the current node, chooses the endpoints for a call, and runs it. Prints nothing. A const
// Sender can send requests, but cannot switch nodes.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_SENDER_H_
#define TIDEMARK_CLIENT_CLI_SHELL_SENDER_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/describe.h"
#include "client/routing/routing.h"
#include "client_cli/cluster_control.h"
#include "client_cli/shell/options.h"
#include "client_cli/waiting_caller.h"
#include "common/base/time.h"

namespace tidemark::cli {

// A linearizable read. A node that has served it has all previously committed entries.
inline constexpr char kReadOfNoKey[] = R"({"type": "read", "key": ""})";

class Sender {
 public:
  Sender(const ShellOptions& options, ClusterControl* cluster, WaitingCaller* caller)
      : options_(options), cluster_(cluster), caller_(caller), in_use_(cluster->first()) {}

  // The node names, by endpoint. The list may grow during any call, so do not keep a copy.
  const std::vector<std::string>& nodes() const { return cluster_->nodes(); }
  const client::EndpointWords& words() const { return cluster_->words(); }
  const ClusterControl& cluster() const { return *cluster_; }

  // --- The node in use ---

  size_t InUse() const;
  const std::string& in_use() const { return nodes()[InUse()]; }
  // Whether the client's router chooses the node in use.
  bool IsRouted() const;
  // Switches to the node that the user chose with `use`.
  void Use(size_t endpoint);
  // Switches to this node, unless the user has chosen one.
  void Prefer(size_t endpoint);
  // If the current node is down, switches to a running one. Returns a message for the user, which
  // may be empty.
  std::string MoveOn();
  // With --route nearest, stores the node names found by health probes. Returns a message if the
  // router has switched nodes for a reason other than kNearest, or else an empty string.
  std::string FollowRouter();
  // Returns advice for when the node in use cannot be reached.
  std::string WhatToDo() const;

  // --- Planning a call. The defaults are Endpoints() and timeout(). ---

  // Returns all nodes in their order, rotated so that `endpoint` is the first.
  std::vector<size_t> EndpointsFrom(size_t endpoint) const;
  // Returns all nodes, starting with the current one. If IsRouted(), the router overrides this
  // order when the list is used for a call.
  std::vector<size_t> Endpoints() const { return EndpointsFrom(InUse()); }
  Duration timeout() const { return options_.timeout; }
  client::Call CallFor(std::string body) const;
  client::Call CallFor(std::string body, std::vector<size_t> endpoints, Duration timeout) const;
  client::Call Planned(client::Call call, std::vector<size_t> endpoints, Duration timeout) const;
  // Plans a read. After `use`, or at a prompt without routing, it goes only to the current node, so
  // that the user sees that node's state.
  client::Call PlannedRead(client::Call call) const;
  client::Call PlannedRead(client::Call call, Duration timeout) const;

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
  // node in use, bypassing the router. Otherwise the write might go to the wrong cluster.
  void ChooseCluster() const;
  Time Now() const { return caller_->Now(); }
  // Gives direct access to the caller, for pauses and concurrent calls.
  WaitingCaller* caller() const { return caller_; }

 private:
  std::optional<size_t> AnotherThatRuns(size_t endpoint) const;

  const ShellOptions& options_;
  ClusterControl* const cluster_;
  WaitingCaller* const caller_;
  size_t in_use_;         // the current node, unless IsRouted()
  bool chosen_ = false;   // whether the user chose the node with `use`
  size_t told_home_ = 0;  // the router's endpoint as last shown to the user
};

// Says why the router has chosen the node in use.
std::string_view WhyRouted(client::Router::Reason reason);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_SENDER_H_
