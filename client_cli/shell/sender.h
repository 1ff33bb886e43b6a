// Knows the node in use, plans which nodes a call goes to, and runs the call. It prints nothing.
// A command that gets a const Sender can send requests, but cannot switch to another node.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_SENDER_H_
#define TIDEMARK_CLIENT_CLI_SHELL_SENDER_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/core.h"
#include "client/describe.h"
#include "client/routing/routing.h"
#include "client_cli/cluster_control.h"
#include "client_cli/shell/options.h"
#include "client_cli/waiting_caller.h"
#include "common/base/time.h"

namespace tidemark::cli {

// A linearizable read. A node that has answered it knows all that was committed before.
inline constexpr char kReadOfNoKey[] = R"({"type": "read", "key": ""})";

class Sender {
 public:
  Sender(const ShellOptions& options, ClusterControl* cluster, WaitingCaller* caller)
      : options_(options), cluster_(cluster), caller_(caller), in_use_(cluster->first()) {}

  // The names, by endpoint. The list may grow during any call, so keep no copy.
  const std::vector<std::string>& nodes() const { return cluster_->nodes(); }
  const client::EndpointWords& words() const { return cluster_->words(); }
  const ClusterControl& cluster() const { return *cluster_; }

  // --- The node in use ---

  size_t InUse() const;
  const std::string& in_use() const { return nodes()[InUse()]; }
  // Whether the client's router chooses the node in use.
  bool IsRouted() const;
  // The user has chosen this node.
  void Use(size_t endpoint);
  // Switches to this node, unless the user has chosen one.
  void Prefer(size_t endpoint);
  // Switches to another node that runs if the node in use is dead. Returns what to tell the user
  // about that; may be empty.
  std::string MoveOn();
  // Takes the names that probes have found. Returns what to tell the user about a move; may be
  // empty.
  std::string FollowRouter();
  // Returns advice for when the node in use cannot be reached.
  std::string WhatToDo() const;

  // --- Planning a call. The defaults are Endpoints() and timeout(). ---

  // Returns all nodes in their order, rotated so that `endpoint` is the first.
  std::vector<size_t> EndpointsFrom(size_t endpoint) const;
  // The same from the node in use. A call that is planned with these is routed, if IsRouted().
  std::vector<size_t> Endpoints() const { return EndpointsFrom(InUse()); }
  Duration timeout() const { return options_.timeout; }
  client::Call CallFor(std::string body) const;
  client::Call CallFor(std::string body, std::vector<size_t> endpoints, Duration timeout) const;
  client::Call Planned(client::Call call, std::vector<size_t> endpoints, Duration timeout) const;
  // If a prompt shows the node in use, or `use` has chosen it, requests that change nothing go to
  // this node only, so that a user sees what it knows.
  client::Call PlannedRead(client::Call call) const;
  client::Call PlannedRead(client::Call call, Duration timeout) const;

  // --- Running a call ---

  client::AttemptsResult Run(client::Call call) const;
  // For an administrative request. Passes over the read replicas, which refuse it.
  client::AttemptsResult RunAtMember(client::Call call) const;
  bool IsReadReplica(size_t endpoint) const;
  // Waits until the router has chosen a cluster. Call this before sending a write directly to the
  // node in use, bypassing the router. Otherwise the write might go to the wrong cluster.
  void ChooseCluster() const;
  Time Now() const { return caller_->Now(); }
  // For pauses, and for several calls at once.
  WaitingCaller* caller() const { return caller_; }

 private:
  std::optional<size_t> AnotherThatRuns(size_t endpoint) const;

  const ShellOptions& options_;
  ClusterControl* const cluster_;
  WaitingCaller* const caller_;
  size_t in_use_;         // unless IsRouted()
  bool chosen_ = false;   // by `use`
  size_t told_home_ = 0;  // where the user knows the router to be
};

// Says why the router has chosen the node in use.
std::string_view WhyRouted(client::Router::Reason reason);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_SENDER_H_
