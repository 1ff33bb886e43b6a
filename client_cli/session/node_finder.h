// Resolves a node's name or role to an endpoint by asking the nodes. Stores the names that it
// learns in ClusterControl.
#ifndef TIDEMARK_CLIENT_CLI_SESSION_NODE_FINDER_H_
#define TIDEMARK_CLIENT_CLI_SESSION_NODE_FINDER_H_

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/cluster_prober.h"
#include "client_cli/calls/node_implementation.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/output/printer.h"
#include "client_cli/session/options.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

using MemberViews = std::map<size_t, protocol::MembersOk>;  // by endpoint

class NodeFinder {
 public:
  NodeFinder(const ShellOptions& options, const NodeImplementation& node_implementation,
             const Sender& sender, ClusterControl* cluster, Printer* out)
      : options_(options),
        node_implementation_(node_implementation),
        sender_(sender),
        caller_(sender.caller()),
        cluster_(cluster),
        out_(out) {}

  // On failure, the three FindBy functions print an error and return nullopt.
  std::optional<size_t> FindByName(const std::string& node) const;
  // Also accepts "leader" and "follower", unless a node has that name.
  std::optional<size_t> FindByNameOrRole(const std::string& name_or_role) const;
  // Finds the leader, or a follower that is not in `excluded_nodes`.
  std::optional<size_t> FindByRole(const std::string& role,
                                   const std::set<std::string>& excluded_nodes = {}) const;
  // Whether `word` is "leader" or "follower", and no node has that name.
  bool IsRole(const std::string& word) const;
  // Returns each endpoint's view of the members and the leader, omitting endpoints that do not
  // answer. Returns nullopt if the user interrupts.
  std::optional<MemberViews> FetchMemberViews(const std::vector<size_t>& endpoints) const;
  // Returns another endpoint to ask for a client id, if the client needs one and the `hold` command
  // withholds log entries from `endpoint`.
  std::optional<size_t> FindRegistrationEndpoint(size_t endpoint) const;
  // Sends `request` to all endpoints, and to the members that are not among them.
  ClusterProbeResult SendToAllMembers(const std::string& request) const;

 private:
  const std::vector<std::string>& node_names() const { return cluster_->node_names(); }
  // Returns the names of all endpoints and members. Asks the endpoints again, since slow ones did
  // not report a name at startup. If `requested_name` is a member without an endpoint, adds
  // endpoints for the members.
  std::vector<std::string> DiscoverNodeNames(const std::string& requested_name) const;

  const ShellOptions& options_;
  const NodeImplementation& node_implementation_;
  const Sender& sender_;
  WaitingCaller* const caller_;
  ClusterControl* const cluster_;
  Printer* const out_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SESSION_NODE_FINDER_H_
