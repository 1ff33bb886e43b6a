// Judges from the answers of the nodes whether a cluster is healthy.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_HEALTH_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_HEALTH_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/json/json.h"
#include "protocol/requests.h"

namespace tidemark::cli {

// What an endpoint has answered.
struct Probe {
  std::string name;  // of its node, or else its address
  std::optional<protocol::StatusOk> status = {};
  std::optional<protocol::MembersOk> members = {};
  std::string problem = {};  // why it has not served a linearizable read; empty if it has
  bool refuses = false;      // it runs, but wants TLS or an access token that this client lacks
  bool removed = false;      // the node knows that the cluster has removed or replaced it
  bool denied = false;       // `problem` is that this client lacks the right to read
};

// Returns the newest list of members in the cluster of the first node that has one; may be null. A
// replica decides the cluster only if no node has a list.
const Probe* NewestMembersView(const std::vector<Probe>& probes);
// Returns the clusters that have a member at an endpoint, sorted.
std::vector<ClusterId> ClustersOfMembers(const std::vector<Probe>& probes);
// Returns the probes without those that belong to another cluster.
std::vector<Probe> ProbesFor(ClusterId cluster, std::vector<Probe> probes);
// Whether a node with the member's name was removed, or lists itself at another address.
bool IsFormerMachine(const Probe& probe, const protocol::MemberState& member);
// Returns the endpoint that leads to this member, or is meant to; null if there is none.
const Probe* ProbeOf(const protocol::MemberState& member, const std::vector<Probe>& probes);

struct Health {
  struct Node {
    std::string name;
    std::optional<MemberRole> role;  // nullopt: it is no member
    std::string problem;             // empty: it is ready
    bool is_replica = false;
    bool leads = false;
    bool is_unknown = false;  // `problem` lies between it and this client
    ClusterId cluster = {};   // only if there are several `clusters`
  };
  // Nodes of the cluster `replaced` are fenced, because the cluster `successor` was forced.
  struct Fence {
    std::string replaced;
    std::string successor;
    auto operator<=>(const Fence&) const = default;
  };
  std::vector<Node> nodes;
  std::set<Fence> fences;
  // Empty unless the members at the endpoints belong to several clusters. Then each node is judged
  // in its own cluster, the voters of all are counted together, and no leader is named.
  std::vector<ClusterId> clusters;
  std::string leader;
  size_t voters = 0;
  size_t ready_voters = 0;
  bool serves = false;    // some member is ready
  bool healthy = false;   // all members are, and no endpoint leads to another cluster
  bool changing = false;  // the members
  // This client can check no member, but a read replica has served it a linearizable read. Then
  // `healthy` means only that no member is known to be down.
  bool through_replica = false;
  uint64_t data_bytes = 0;
  uint64_t max_data_bytes = 0;  // zero: there is no limit
  std::vector<std::string> certificate_warnings;
  std::string unable_to_return;  // a voter that an expired certificate keeps from starting again

  // Whether a majority is left without any one more node, and that node can return.
  bool may_stop() const {
    return clusters.empty() && !changing && unable_to_return.empty() &&
           ready_voters > voters / 2 + 1;
  }
};
Health JudgeHealth(const std::vector<Probe>& probes);

std::string RenderHealth(const Health& health);
std::vector<json::Json::Member> HealthAsJson(const Health& health);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_HEALTH_H_
