#include "protocol/health/health.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "common/net/address.h"
#include "common/text/one_line.h"
#include "common/text/trimmed.h"
#include "protocol/error_phrases.h"

namespace tidemark::protocol {
namespace {

bool IsAddressOf(const MemberState& member, const std::string& endpoint) {
  const auto address = net::ParseAddress(Trimmed(endpoint), net::kClientPort);
  return address.ok() && net::ToString(*address) == member.client_address;
}

bool IsReplica(const HealthProbe& probe) {
  return probe.status && probe.status->role == Role::kReplica;
}

// Returns the id of the cluster whose data the node holds, or zero if unknown. For a restarted
// member, returns the id even before the node sees a commit.
ClusterId ClusterOfData(const HealthProbe& probe) {
  if (!probe.status) return {};
  const bool is_member = !IsReplica(probe) && !probe.status->is_unlisted;
  return probe.status->commit_index || is_member ? probe.status->cluster : ClusterId();
}

bool IsOutsideCluster(ClusterId cluster, const HealthProbe& probe) {
  return ClusterOfData(probe) && ClusterOfData(probe) != cluster;
}

bool IsOfAnotherCluster(const HealthProbe& probe, const HealthProbe* newest_view) {
  return newest_view != nullptr && IsOutsideCluster(newest_view->status->cluster, probe);
}

// Returns the node's fence, which shows only in the error of the probing read. A read replica is
// never fenced, but may relay that error from its upstream.
std::optional<ClusterHealth::Fence> FenceOf(const HealthProbe& probe) {
  constexpr std::string_view kPhrase = phrases::kForcedCluster;
  const size_t phrase_offset = probe.problem.rfind(kPhrase);
  if (phrase_offset == std::string::npos || !probe.status || IsReplica(probe)) return std::nullopt;
  const std::string after_phrase = probe.problem.substr(phrase_offset + kPhrase.size());
  return ClusterHealth::Fence{ClusterName(probe.status->cluster),
                              OneLine(after_phrase.substr(0, after_phrase.find(' ')))};
}

// Returns why the node is not ready, or an empty string. Prefers the node's status to a failed
// read's error.
std::string ProblemOf(const HealthProbe& probe, const HealthProbe* newest_view) {
  if (!probe.status) return probe.problem.empty() ? "it has not told its status" : probe.problem;
  const StatusOk& status = *probe.status;
  if (const std::optional<ClusterHealth::Fence> fence = FenceOf(probe)) {
    return Concat("it is fenced by the new cluster ", fence->successor);
  }
  if (IsOfAnotherCluster(probe, newest_view)) return "it belongs to another cluster";
  if (IsReplica(probe)) return probe.problem;
  if (status.is_diverged) return "its state differs from the others'";
  if (newest_view == nullptr && !status.commit_index && !ClusterOfData(probe)) {
    return "there is no cluster yet: all nodes must run, and at the first start have --bootstrap "
           "and the same backup, or none. Their logs say what is missing";
  }
  if (probe.is_removed) return "it was removed from the cluster";
  if (status.is_unlisted) return "the cluster does not count it: it has yet to join or to catch up";
  if (probe.problem.empty()) return "";
  return status.leader.empty() ? kNoLeaderProblem : probe.problem;
}

ClusterHealth::NodeHealth MakeNodeHealth(const HealthProbe& probe, std::optional<MemberRole> role,
                                         const HealthProbe* newest_view) {
  ClusterHealth::NodeHealth node{probe.name, role, ProblemOf(probe, newest_view), IsReplica(probe)};
  node.is_leader = node.problem.empty() && probe.status->role == Role::kLeader;
  node.disk_full = probe.status && probe.status->disk_full;
  node.is_unknown = probe.is_read_denied && node.problem == probe.problem;
  return node;
}

// Whether the cluster's health is unknown: no member is known to be ready, and some member has
// denied this client access.
bool IsHealthUnknown(const ClusterHealth& health) {
  return !health.is_serving &&
         std::ranges::any_of(health.nodes, [&](const ClusterHealth::NodeHealth& node) {
           return node.is_unknown && (node.role || health.voter_count == 0);
         });
}

std::string DescribeMixedClusters(const ClusterHealth& health) {
  std::vector<std::string> clusters;
  for (const ClusterId cluster : health.clusters) {
    std::vector<std::string> names;
    for (const ClusterHealth::NodeHealth& node : health.nodes) {
      if (node.cluster == cluster) names.push_back(OneLine(node.name));
    }
    clusters.push_back(Concat(ClusterName(cluster), " (", absl::StrJoin(names, ", "), ")"));
  }
  return Concat("the nodes belong to different clusters: ", absl::StrJoin(clusters, " and "));
}

// Returns a clause that names the members whose disks are full, or an empty string.
std::string DescribeFullDisks(const ClusterHealth& health) {
  std::vector<std::string> names;
  for (const ClusterHealth::NodeHealth& node : health.nodes) {
    if (node.role && node.disk_full) names.push_back(OneLine(node.name));
  }
  if (names.empty()) return "";
  if (names.size() == 1) return Concat("the disk of ", names.front(), " is full; ");
  return Concat("the disks of ", absl::StrJoin(names, ", "), " are full; ");
}

std::string DescribeReadiness(const ClusterHealth& health) {
  if (!health.clusters.empty()) return DescribeMixedClusters(health);
  if (IsHealthUnknown(health)) {
    return "this client was denied access, so it cannot check the cluster";
  }
  // Omit the usual "do not stop a voter", because one remedy for fenced nodes is to restart them.
  if (!health.is_serving && !health.fences.empty() && health.voter_with_expired_cert.empty()) {
    return "no member is ready, and the fenced nodes need one of the remedies above";
  }
  if (health.voter_count == 0) return "no node has told who the members are";
  if (health.is_inferred_from_replica) {
    return "a quorum serves reads through the replica. Before you stop a node, run `health` with "
           "the cluster's own address and credentials";
  }
  const std::string ready_voters_text =
      Concat(health.ready_voter_count, " of ", health.voter_count,
             health.voter_count == 1 ? " voter is" : " voters are", " ready; ");
  if (health.can_stop_one_node()) return ready_voters_text + "one node may be stopped now";
  if (!health.voter_with_expired_cert.empty()) {
    return Concat(ready_voters_text, "do not stop a voter now, because ",
                  health.voter_with_expired_cert, " could not return with its expired certificate");
  }
  return Concat(ready_voters_text, "do not stop a voter now",
                health.is_membership_changing ? ", while the members change"
                : health.is_serving           ? ", because no majority would be left"
                                              : "");
}

constexpr int64_t kSecondsPerDay = 86'400;

// Uses the same rule as the alert TidemarkCertificateExpires. Only the last quarter of the lifetime
// counts, since short-lived certificates are usually renewed with a third left.
bool ExpiresSoon(const CertificateStatus& certificate) {
  return certificate.remaining_seconds < 21 * kSecondsPerDay &&
         certificate.remaining_seconds <= certificate.lifetime_seconds / 4;
}

std::string DescribeExpiry(int64_t remaining_seconds) {
  if (remaining_seconds <= 0) return "has expired";
  if (remaining_seconds >= 2 * kSecondsPerDay) {
    return Concat("expires in ", remaining_seconds / kSecondsPerDay, " days");
  }
  if (remaining_seconds >= 7'200) return Concat("expires in ", remaining_seconds / 3'600, " hours");
  return "expires within two hours";
}

std::vector<std::string> CertificateWarnings(const std::vector<HealthProbe>& probes) {
  std::vector<std::string> warnings;
  // Avoids duplicate warnings, since several endpoints may lead to one node.
  std::set<std::string> seen_warnings;
  for (const HealthProbe& probe : probes) {
    if (!probe.status) continue;
    for (const CertificateStatus& certificate : probe.status->certificates) {
      if (!ExpiresSoon(certificate)) continue;
      std::string warning =
          OneLine(Concat("a certificate for the ", certificate.port, " of ", probe.name, " ",
                         DescribeExpiry(certificate.remaining_seconds)));
      if (seen_warnings.insert(warning).second) warnings.push_back(std::move(warning));
    }
  }
  return warnings;
}

bool CertificateBlocksRestart(const HealthProbe* probe) {
  return probe != nullptr && probe->status &&
         std::ranges::any_of(probe->status->certificates, &CertificateStatus::blocks_start);
}

// Whether the probed node was replaced, so that another machine now has its name in the cluster. A
// second endpoint of the same node does not count as another machine.
bool IsReplaced(const HealthProbe& probe, const std::vector<HealthProbe>& probes,
                const HealthProbe* newest_view) {
  if (newest_view == nullptr || !probe.status) return false;
  const auto& members = newest_view->members->members;
  const auto member = std::ranges::find(members, probe.name, &MemberState::node);
  const HealthProbe* const current_machine =
      member == members.end() ? nullptr : FindProbeFor(*member, probes);
  if (current_machine == nullptr) return false;
  return IsFormerMachine(probe, *member) != IsFormerMachine(*current_machine, *member) ||
         (current_machine->status && current_machine->status->node != probe.status->node);
}

// Infers health from a read replica if no node has reported its status, as is common behind a
// sidecar.
// REQUIRES: `health` has a node for each member, and no others.
void InferHealthFromReplica(const std::vector<HealthProbe>& probes, const HealthProbe& newest_view,
                            ClusterHealth* health) {
  const auto is_serving_replica = [&](const HealthProbe& probe) {
    return IsReplica(probe) && ProblemOf(probe, &newest_view).empty();
  };
  const auto is_node = [](const HealthProbe& probe) { return probe.status && !IsReplica(probe); };
  if (std::ranges::none_of(probes, is_serving_replica) || std::ranges::any_of(probes, is_node)) {
    return;
  }
  health->is_inferred_from_replica = health->is_serving = health->is_healthy = true;
  health->leader = newest_view.members->leader;
  std::vector<const HealthProbe*> member_probes;
  member_probes.reserve(health->nodes.size());
  for (const auto& member : newest_view.members->members) {
    member_probes.push_back(FindProbeFor(member, probes));
  }
  // If some member rejects this client, the network works, so a silent member is probably down.
  const bool can_reach_members = std::ranges::any_of(member_probes, [](const HealthProbe* probe) {
    return probe != nullptr && probe->rejects_client;
  });
  for (size_t i = 0; i < member_probes.size(); ++i) {
    health->nodes[i].is_unknown =
        !can_reach_members || member_probes[i] == nullptr || member_probes[i]->rejects_client;
    health->is_healthy &= health->nodes[i].is_unknown;
  }
}

// Fills in `health` if the probed nodes belong to several clusters. Prefers none of them, since
// only the operator can choose. Lists the probed nodes instead of the members, because two clusters
// may use the same names and addresses.
void EvaluateMixedClusters(const std::vector<HealthProbe>& probes, ClusterHealth* health) {
  std::set<std::tuple<ClusterId, std::string, Incarnation>> listed_nodes;
  for (const HealthProbe& probe : probes) {
    const ClusterId cluster = ClusterOfData(probe);
    const Incarnation incarnation = probe.status ? probe.status->node.incarnation : Incarnation();
    if (!listed_nodes.emplace(cluster, probe.name, incarnation).second) continue;
    std::optional<MemberRole> role;
    if (cluster && !IsReplica(probe) && !probe.status->is_unlisted && !probe.is_removed) {
      role = probe.status->is_learner ? MemberRole::kLearner : MemberRole::kVoter;
    }
    ClusterHealth::NodeHealth& node =
        health->nodes.emplace_back(MakeNodeHealth(probe, role, &probe));
    node.cluster = cluster;
    if (role != MemberRole::kVoter) continue;
    ++health->voter_count;
    if (node.problem.empty()) ++health->ready_voter_count;
  }
  std::ranges::stable_sort(health->nodes, {}, [](const ClusterHealth::NodeHealth& node) {
    return std::tuple(!node.cluster, node.cluster, node.name);
  });
}

}  // namespace

std::vector<ClusterId> ClustersOfMembers(const std::vector<HealthProbe>& probes) {
  std::set<ClusterId> clusters;
  for (const HealthProbe& probe : probes) {
    const ClusterId cluster = ClusterOfData(probe);
    if (cluster && !IsReplica(probe) && !probe.is_removed) clusters.insert(cluster);
  }
  return {clusters.begin(), clusters.end()};
}

std::vector<HealthProbe> FilterByCluster(ClusterId cluster, std::vector<HealthProbe> probes) {
  std::erase_if(probes,
                [cluster](const HealthProbe& probe) { return IsOutsideCluster(cluster, probe); });
  return probes;
}

const HealthProbe* FindNewestMembersView(const std::vector<HealthProbe>& probes) {
  const auto rank = [](const HealthProbe& candidate) {
    return std::pair(candidate.members->changed_at, candidate.status->applied_index);
  };
  const HealthProbe* best = nullptr;
  for (const bool from_replicas : {false, true}) {
    for (const HealthProbe& probe : probes) {
      if (!probe.status || !probe.members || probe.members->members.empty()) continue;
      if (IsReplica(probe) != from_replicas || IsOfAnotherCluster(probe, best)) continue;
      if (best == nullptr || rank(probe) > rank(*best)) best = &probe;
    }
  }
  return best;
}

bool IsFormerMachine(const HealthProbe& probe, const MemberState& member) {
  if (!probe.members) return probe.is_removed;
  const auto& listed_members = probe.members->members;
  const auto self_entry = std::ranges::find(listed_members, member.node, &MemberState::node);
  return self_entry != listed_members.end() && !self_entry->peer_address.empty() &&
         self_entry->peer_address != member.peer_address;
}

const HealthProbe* FindProbeFor(const MemberState& member, const std::vector<HealthProbe>& probes) {
  const HealthProbe* const newest_view = FindNewestMembersView(probes);
  // Rank the probes so that the member's current machine wins. A replaced machine may come back
  // under the same name, but no leader contacts it.
  const auto rank = [&](const HealthProbe& candidate) {
    return std::tuple(!IsFormerMachine(candidate, member), candidate.status.has_value(),
                      candidate.status && !candidate.status->leader.empty(),
                      candidate.status && !candidate.status->is_unlisted);
  };
  const HealthProbe* best = nullptr;
  for (const HealthProbe& probe : probes) {
    // Skip read replicas and nodes of other clusters, whose names may match the member's by chance.
    if (IsReplica(probe) || IsOfAnotherCluster(probe, newest_view)) continue;
    if (probe.name != member.node && (probe.status || !IsAddressOf(member, probe.name))) continue;
    if (best == nullptr || rank(probe) > rank(*best)) best = &probe;
  }
  return best;
}

ClusterHealth EvaluateHealth(const std::vector<HealthProbe>& probes) {
  ClusterHealth health;
  health.certificate_warnings = CertificateWarnings(probes);
  for (const HealthProbe& probe : probes) {
    if (std::optional<ClusterHealth::Fence> fence = FenceOf(probe)) {
      health.fences.insert(*std::move(fence));
    }
  }
  if (std::vector<ClusterId> clusters = ClustersOfMembers(probes); clusters.size() > 1) {
    health.clusters = std::move(clusters);
    EvaluateMixedClusters(probes, &health);
    return health;
  }
  const HealthProbe* const newest_view = FindNewestMembersView(probes);
  std::set<std::string> reported_names;
  if (newest_view != nullptr) {
    health.is_healthy = true;
    health.is_membership_changing = newest_view->members->is_changing;
    health.data_bytes = newest_view->status->data_bytes.value_or(0);
    health.max_data_bytes = newest_view->status->max_data_bytes;
    for (const MemberState& member : newest_view->members->members) {
      const HealthProbe* const probe = FindProbeFor(member, probes);
      ClusterHealth::NodeHealth& node = health.nodes.emplace_back(
          probe != nullptr ? MakeNodeHealth(*probe, member.role, newest_view)
                           : ClusterHealth::NodeHealth{"", member.role, kNoEndpointProblem});
      node.name = member.node;
      if (probe != nullptr) reported_names.insert(probe->name);
      const bool is_ready = node.problem.empty();
      if (node.is_leader) health.leader = member.node;
      health.is_serving |= is_ready;
      health.is_healthy &= is_ready && !node.disk_full;
      if (member.role != MemberRole::kVoter) continue;
      ++health.voter_count;
      if (is_ready) ++health.ready_voter_count;
      if (health.voter_with_expired_cert.empty() && CertificateBlocksRestart(probe)) {
        health.voter_with_expired_cert = member.node;
      }
    }
    InferHealthFromReplica(probes, *newest_view, &health);
  }
  for (const HealthProbe& probe : probes) {
    const bool in_other_cluster = IsOfAnotherCluster(probe, newest_view);
    if (in_other_cluster) health.is_healthy = false;
    if (IsReplica(probe)) {
      health.nodes.push_back(MakeNodeHealth(probe, std::nullopt, newest_view));
      continue;
    }
    if (!in_other_cluster && IsReplaced(probe, probes, newest_view)) {
      health.nodes.push_back({probe.name, std::nullopt, "another machine has taken its place"});
      continue;
    }
    if (!in_other_cluster && !reported_names.insert(probe.name).second) continue;
    ClusterHealth::NodeHealth& node =
        health.nodes.emplace_back(MakeNodeHealth(probe, std::nullopt, newest_view));
    if (node.problem.empty()) node.problem = "it is no member";
  }
  return health;
}

std::string_view HealthStateName(const ClusterHealth& health) {
  if (!health.clusters.empty()) return "degraded";
  if (IsHealthUnknown(health)) return "unknown";
  if (health.is_healthy) return health.is_inferred_from_replica ? "available" : "healthy";
  return health.is_serving ? "degraded" : "unavailable";
}

std::string HealthSummaryLine(const ClusterHealth& health) {
  return Concat(HealthStateName(health), ": ", DescribeFullDisks(health),
                DescribeReadiness(health));
}

std::vector<std::string> HealthAdviceLines(const ClusterHealth& health) {
  std::vector<std::string> lines;
  if (const std::string warning = DataLimitWarning(health); !warning.empty()) {
    lines.push_back("warning: " + warning);
  }
  for (const std::string& warning : health.certificate_warnings) {
    lines.push_back("warning: " + warning);
  }
  for (const ClusterHealth::Fence& fence : health.fences) {
    lines.push_back(Concat("To move a fenced node to the new cluster, start it with --join=",
                           fence.successor, " and add it as a member."));
    lines.push_back(Concat("If the new cluster is a mistake, stop the nodes of cluster ",
                           fence.successor, " and then restart those of cluster ", fence.replaced,
                           "."));
  }
  return lines;
}

// The cluster is still reported as "healthy", because a script that restarts each node with more
// memory waits for "healthy" in between.
std::string DataLimitWarning(const ClusterHealth& health) {
  constexpr uint64_t kLargeWriteBytes = uint64_t{1} << 20;
  const uint64_t limit_bytes = health.max_data_bytes;
  const uint64_t free_bytes = limit_bytes - std::min(limit_bytes, health.data_bytes);
  if (limit_bytes == 0 || free_bytes > std::max(limit_bytes / 10, kLargeWriteBytes)) return "";
  return Concat("the data has ", health.data_bytes, " bytes, and its limit is ", limit_bytes,
                ", so writes that add ",
                free_bytes == 0 ? "data" : Concat("more than ", free_bytes, " bytes"),
                " fail with data_full");
}

std::string ClusterName(ClusterId cluster) {
  std::string name;
  AppendHex(cluster.value(), 8, &name);
  return name;
}

}  // namespace tidemark::protocol
