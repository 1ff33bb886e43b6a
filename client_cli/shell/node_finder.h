// Turns a node's name or role into its endpoint. It has no state: it asks the nodes, and tells the
// ClusterControl the names that it learns.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_NODE_FINDER_H_
#define TIDEMARK_CLIENT_CLI_SHELL_NODE_FINDER_H_

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client_cli/cluster_control.h"
#include "client_cli/output/printer.h"
#include "client_cli/shell/node_kind.h"
#include "client_cli/shell/options.h"
#include "client_cli/shell/roll_call.h"
#include "client_cli/shell/sender.h"
#include "client_cli/waiting_caller.h"

namespace tidemark::cli {

using MemberViews = std::map<size_t, protocol::MembersOk>;  // by endpoint

class NodeFinder {
 public:
  NodeFinder(const ShellOptions& options, const NodeKind& kind, const Sender& sender,
             ClusterControl* cluster, Printer* out)
      : options_(options),
        kind_(kind),
        sender_(sender),
        caller_(sender.caller()),
        cluster_(cluster),
        out_(out) {}

  // These three report a failure, and return nullopt then.
  std::optional<size_t> Find(const std::string& node) const;
  // Also takes "leader" and "follower", unless a node has that name.
  std::optional<size_t> FindByNameOrRole(const std::string& word) const;
  // A follower is none of `others`.
  std::optional<size_t> FindByRole(const std::string& role,
                                   const std::set<std::string>& others = {}) const;
  // Whether `word` is "leader" or "follower", and no node has that name.
  bool IsRole(const std::string& word) const;
  // The members and the leader as each of these endpoints knows them. The silent ones are left out.
  // Returns nullopt if the user interrupts.
  std::optional<MemberViews> AskForViews(const std::vector<size_t>& endpoints) const;
  // Returns client::Call::opens_at for a write to this endpoint.
  std::optional<size_t> WhereToOpen(size_t endpoint) const;
  // Sends `request` to all endpoints, and to the members that are not among them.
  Round AskMembers(const std::string& request) const;

 private:
  const std::vector<std::string>& nodes() const { return cluster_->nodes(); }
  // Asks the endpoints for the names of their nodes, which far ones have not told at the start.
  // If `wanted` is a member without an endpoint, adds endpoints for the members. Returns the names
  // of all endpoints and members.
  std::vector<std::string> LearnNames(const std::string& wanted) const;

  const ShellOptions& options_;
  const NodeKind& kind_;
  const Sender& sender_;
  WaitingCaller* const caller_;
  ClusterControl* const cluster_;
  Printer* const out_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_NODE_FINDER_H_
