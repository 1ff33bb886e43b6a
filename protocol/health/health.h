// Decides from the nodes' replies whether a cluster is healthy, for `tidemark health` and the live
// page.
#ifndef TIDEMARK_PROTOCOL_HEALTH_HEALTH_H_
#define TIDEMARK_PROTOCOL_HEALTH_HEALTH_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/requests.h"

namespace tidemark::protocol {

// The problem of a member that none of the endpoints belongs to.
inline constexpr char kNoEndpointProblem[] =
    "the client has no address for this member; add one to --connect";

inline constexpr char kNoLeaderProblem[] = "it knows no leader";

// One endpoint's replies to the health queries.
struct HealthProbe {
  std::string name;  // the node's name, or the endpoint's address if that is unknown
  std::optional<StatusOk> status = {};
  std::optional<MembersOk> members = {};
  std::string problem = {};  // why the node failed the command's request; empty on success
  // The node seems up, but rejects this client, as for a missing token.
  bool rejects_client = false;
  bool is_removed = false;      // the node knows that the cluster has removed or replaced it
  bool is_read_denied = false;  // `problem` is that this client lacks the right to read
};

// Returns the probe with the newest member list, or null. Considers only one cluster: that of the
// first node with a list, or else of the first read replica with one.
const HealthProbe* FindNewestMembersView(const std::vector<HealthProbe>& probes);
// Returns the sorted ids of the clusters to which the probed members belong.
std::vector<ClusterId> ClustersOfMembers(const std::vector<HealthProbe>& probes);
// Returns the probes without those that belong to another cluster.
std::vector<HealthProbe> FilterByCluster(ClusterId cluster, std::vector<HealthProbe> probes);
// Whether the probed node is an old machine that had `member`'s name. Such a node was removed from
// the cluster, or lists itself at another address than `member`'s.
bool IsFormerMachine(const HealthProbe& probe, const MemberState& member);
// Returns the probe of the endpoint that best matches this member, or null if there is none.
const HealthProbe* FindProbeFor(const MemberState& member, const std::vector<HealthProbe>& probes);

struct ClusterHealth {
  struct NodeHealth {
    std::string name;
    std::optional<MemberRole> role;  // nullopt if the node is not a member
    std::string problem;             // empty if the node is ready
    bool is_replica = false;
    bool is_leader = false;
    bool is_unknown = false;  // this client could not check the node
    bool disk_full = false;   // the node stores no writes, although it may be ready for reads
    ClusterId cluster = {};   // set only if there are several `clusters`
  };
  // Nodes of the cluster `replaced` are fenced, because the cluster `successor` was forced.
  struct Fence {
    std::string replaced;
    std::string successor;
    auto operator<=>(const Fence&) const = default;
  };
  std::vector<NodeHealth> nodes;
  std::set<Fence> fences;
  // The clusters of the probed members, if there are several; otherwise empty. With several, each
  // node is checked within its own cluster, all voters are counted together, and no leader is
  // named.
  std::vector<ClusterId> clusters;
  std::string leader;
  size_t voter_count = 0;
  size_t ready_voter_count = 0;
  bool is_serving = false;  // some member is ready, or `is_inferred_from_replica` is set
  bool is_healthy = false;  // all members are ready and have room, and there is one cluster
  bool is_membership_changing = false;  // a membership change is in progress
  // Whether health was inferred from a linearizable read at a read replica, because this client
  // could check no member. Then `is_healthy` means only that no member is known to be down.
  bool is_inferred_from_replica = false;
  uint64_t data_bytes = 0;
  uint64_t max_data_bytes = 0;  // zero: there is no limit
  std::vector<std::string> certificate_warnings;
  // A voter that could not restart, because its certificate has expired. Empty if there is none.
  std::string voter_with_expired_cert;

  // Whether any one node can be stopped without losing the majority, and could start again.
  bool can_stop_one_node() const {
    return clusters.empty() && !is_membership_changing && voter_with_expired_cert.empty() &&
           ready_voter_count > voter_count / 2 + 1;
  }
};
ClusterHealth EvaluateHealth(const std::vector<HealthProbe>& probes);

// Returns "healthy", "available", "degraded", "unavailable" or "unknown".
std::string_view HealthStateName(const ClusterHealth& health);
// Returns the line that sums up `health`. It begins with the state.
std::string HealthSummaryLine(const ClusterHealth& health);
// Returns the warnings and remedies that are shown above the summary line, one per line.
std::vector<std::string> HealthAdviceLines(const ClusterHealth& health);
// Returns a warning if the data is near its size limit, or an empty string.
std::string DataLimitWarning(const ClusterHealth& health);
std::string ClusterName(ClusterId cluster);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_HEALTH_HEALTH_H_
