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

bool IsReplica(const Probe& probe) { return probe.status && probe.status->role == Role::kReplica; }

// Returns the id of the cluster whose data the node holds, or zero if unknown. For a restarted
// member, returns the id even before the node sees a commit.
ClusterId ClusterOfData(const Probe& probe) {
  if (!probe.status) return {};
  const bool is_member = !IsReplica(probe) && !probe.status->unlisted;
  return probe.status->commit_index || is_member ? probe.status->cluster : ClusterId();
}

bool IsOutside(ClusterId cluster, const Probe& probe) {
  return ClusterOfData(probe) && ClusterOfData(probe) != cluster;
}

bool IsOfAnotherCluster(const Probe& probe, const Probe* informed) {
  return informed != nullptr && IsOutside(informed->status->cluster, probe);
}

// Returns the node's fence, which shows only in the error of the probing read. A read replica is
// never fenced, but may relay that error from its upstream.
std::optional<Health::Fence> FenceOf(const Probe& probe) {
  constexpr std::string_view kPhrase = phrases::kForcedCluster;
  const size_t phrase = probe.problem.rfind(kPhrase);
  if (phrase == std::string::npos || !probe.status || IsReplica(probe)) return std::nullopt;
  const std::string rest = probe.problem.substr(phrase + kPhrase.size());
  return Health::Fence{ClusterName(probe.status->cluster), OneLine(rest.substr(0, rest.find(' ')))};
}

// Returns why the node is not ready, or an empty string. Prefers the node's status to a failed
// read's error.
std::string ProblemOf(const Probe& probe, const Probe* informed) {
  if (!probe.status) return probe.problem.empty() ? "it has not told its status" : probe.problem;
  const StatusOk& status = *probe.status;
  if (const std::optional<Health::Fence> fence = FenceOf(probe)) {
    return Concat("it is fenced by the new cluster ", fence->successor);
  }
  if (IsOfAnotherCluster(probe, informed)) return "it belongs to another cluster";
  if (IsReplica(probe)) return probe.problem;
  if (status.diverged) return "its state differs from the others'";
  if (informed == nullptr && !status.commit_index && !ClusterOfData(probe)) {
    return "there is no cluster yet: all nodes must run, and at the first start have --bootstrap "
           "and the same backup, or none. Their logs say what is missing";
  }
  if (probe.removed) return "it was removed from the cluster";
  if (status.unlisted) return "the cluster does not count it: it has yet to join or to catch up";
  if (probe.problem.empty()) return "";
  return status.leader.empty() ? kKnowsNoLeader : probe.problem;
}

Health::Node RowOf(const Probe& probe, std::optional<MemberRole> role, const Probe* informed) {
  Health::Node node{probe.name, role, ProblemOf(probe, informed), IsReplica(probe)};
  node.leads = node.problem.empty() && probe.status->role == Role::kLeader;
  node.disk_full = probe.status && probe.status->disk_full;
  node.is_unknown = probe.denied && node.problem == probe.problem;
  return node;
}

// Whether the cluster's health is unknown: no member is known to be ready, and some member has
// denied this client access.
bool IsUnknown(const Health& health) {
  return !health.serves && std::ranges::any_of(health.nodes, [&](const Health::Node& node) {
    return node.is_unknown && (node.role || health.voters == 0);
  });
}

std::string VerdictOnClusters(const Health& health) {
  std::vector<std::string> clusters;
  for (const ClusterId cluster : health.clusters) {
    std::vector<std::string> names;
    for (const Health::Node& node : health.nodes) {
      if (node.cluster == cluster) names.push_back(OneLine(node.name));
    }
    clusters.push_back(Concat(ClusterName(cluster), " (", absl::StrJoin(names, ", "), ")"));
  }
  return Concat("the nodes belong to different clusters: ", absl::StrJoin(clusters, " and "));
}

// Returns a clause that names the members whose disks are full, or an empty string.
std::string FullDisks(const Health& health) {
  std::vector<std::string> names;
  for (const Health::Node& node : health.nodes) {
    if (node.role && node.disk_full) names.push_back(OneLine(node.name));
  }
  if (names.empty()) return "";
  if (names.size() == 1) return Concat("the disk of ", names.front(), " is full; ");
  return Concat("the disks of ", absl::StrJoin(names, ", "), " are full; ");
}

std::string Summary(const Health& health) {
  if (!health.clusters.empty()) return VerdictOnClusters(health);
  if (IsUnknown(health)) return "this client was denied access, so it cannot check the cluster";
  // Omit the usual "do not stop a voter", because one remedy for fenced nodes is to restart them.
  if (!health.serves && !health.fences.empty() && health.unable_to_return.empty()) {
    return "no member is ready, and the fenced nodes need one of the remedies above";
  }
  if (health.voters == 0) return "no node has told who the members are";
  if (health.through_replica) {
    return "a quorum serves reads through the replica. Before you stop a node, run `health` with "
           "the cluster's own address and credentials";
  }
  const std::string count = Concat(health.ready_voters, " of ", health.voters,
                                   health.voters == 1 ? " voter is" : " voters are", " ready; ");
  if (health.may_stop()) return count + "one node may be stopped now";
  if (!health.unable_to_return.empty()) {
    return Concat(count, "do not stop a voter now, because ", health.unable_to_return,
                  " could not return with its expired certificate");
  }
  return Concat(count, "do not stop a voter now",
                health.changing ? ", while the members change"
                : health.serves ? ", because no majority would be left"
                                : "");
}

constexpr int64_t kSecondsOfDay = 86'400;

// Uses the same rule as the alert TidemarkCertificateExpires. Only the last quarter of the lifetime
// counts, since short-lived certificates are usually renewed with a third left.
bool ExpiresSoon(const CertificateStatus& certificate) {
  return certificate.remaining_seconds < 21 * kSecondsOfDay &&
         certificate.remaining_seconds <= certificate.lifetime_seconds / 4;
}

std::string WhenItExpires(int64_t remaining_seconds) {
  if (remaining_seconds <= 0) return "has expired";
  if (remaining_seconds >= 2 * kSecondsOfDay) {
    return Concat("expires in ", remaining_seconds / kSecondsOfDay, " days");
  }
  if (remaining_seconds >= 7'200) return Concat("expires in ", remaining_seconds / 3'600, " hours");
  return "expires within two hours";
}

std::vector<std::string> CertificateWarnings(const std::vector<Probe>& probes) {
  std::vector<std::string> warnings;
  // Avoids duplicate warnings, since several endpoints may lead to one node.
  std::set<std::string> known;
  for (const Probe& probe : probes) {
    if (!probe.status) continue;
    for (const CertificateStatus& certificate : probe.status->certificates) {
      if (!ExpiresSoon(certificate)) continue;
      std::string warning =
          OneLine(Concat("a certificate for the ", certificate.port, " of ", probe.name, " ",
                         WhenItExpires(certificate.remaining_seconds)));
      if (known.insert(warning).second) warnings.push_back(std::move(warning));
    }
  }
  return warnings;
}

bool CannotReturn(const Probe* probe) {
  return probe != nullptr && probe->status &&
         std::ranges::any_of(probe->status->certificates, &CertificateStatus::blocks_start);
}

// Whether the probed node was replaced, so that another machine now has its name in the cluster. A
// second endpoint of the same node does not count as another machine.
bool IsReplaced(const Probe& probe, const std::vector<Probe>& probes, const Probe* informed) {
  if (informed == nullptr || !probe.status) return false;
  const auto& members = informed->members->members;
  const auto member = std::ranges::find(members, probe.name, &MemberState::node);
  const Probe* const current = member == members.end() ? nullptr : ProbeOf(*member, probes);
  if (current == nullptr) return false;
  return IsFormerMachine(probe, *member) != IsFormerMachine(*current, *member) ||
         (current->status && current->status->node != probe.status->node);
}

// Infers health from a read replica if no node has reported its status, as is common behind a
// sidecar.
// REQUIRES: `health` has a node for each member, and no others.
void JudgeThroughReplica(const std::vector<Probe>& probes, const Probe& informed, Health* health) {
  const auto serves = [&](const Probe& one) {
    return IsReplica(one) && ProblemOf(one, &informed).empty();
  };
  const auto is_node = [](const Probe& one) { return one.status && !IsReplica(one); };
  if (std::ranges::none_of(probes, serves) || std::ranges::any_of(probes, is_node)) return;
  health->through_replica = health->serves = health->healthy = true;
  health->leader = informed.members->leader;
  std::vector<const Probe*> members;
  members.reserve(health->nodes.size());
  for (const auto& member : informed.members->members) members.push_back(ProbeOf(member, probes));
  // If some member rejects this client, the network works, so a silent member is probably down.
  const bool has_route =
      std::ranges::any_of(members, [](const Probe* one) { return one != nullptr && one->refuses; });
  for (size_t i = 0; i < members.size(); ++i) {
    health->nodes[i].is_unknown = !has_route || members[i] == nullptr || members[i]->refuses;
    health->healthy &= health->nodes[i].is_unknown;
  }
}

// Fills in `health` if the probed nodes belong to several clusters. Prefers none of them, since
// only the operator can choose. Lists the probed nodes instead of the members, because two clusters
// may use the same names and addresses.
void JudgeSeveralClusters(const std::vector<Probe>& probes, Health* health) {
  std::set<std::tuple<ClusterId, std::string, Incarnation>> listed;
  for (const Probe& probe : probes) {
    const ClusterId cluster = ClusterOfData(probe);
    const Incarnation incarnation = probe.status ? probe.status->node.incarnation : Incarnation();
    if (!listed.emplace(cluster, probe.name, incarnation).second) continue;
    std::optional<MemberRole> role;
    if (cluster && !IsReplica(probe) && !probe.status->unlisted && !probe.removed) {
      role = probe.status->learner ? MemberRole::kLearner : MemberRole::kVoter;
    }
    Health::Node& node = health->nodes.emplace_back(RowOf(probe, role, &probe));
    node.cluster = cluster;
    if (role != MemberRole::kVoter) continue;
    ++health->voters;
    if (node.problem.empty()) ++health->ready_voters;
  }
  std::ranges::stable_sort(health->nodes, {}, [](const Health::Node& node) {
    return std::tuple(!node.cluster, node.cluster, node.name);
  });
}

}  // namespace

std::vector<ClusterId> ClustersOfMembers(const std::vector<Probe>& probes) {
  std::set<ClusterId> clusters;
  for (const Probe& probe : probes) {
    const ClusterId cluster = ClusterOfData(probe);
    if (cluster && !IsReplica(probe) && !probe.removed) clusters.insert(cluster);
  }
  return {clusters.begin(), clusters.end()};
}

std::vector<Probe> ProbesFor(ClusterId cluster, std::vector<Probe> probes) {
  std::erase_if(probes, [cluster](const Probe& one) { return IsOutside(cluster, one); });
  return probes;
}

const Probe* NewestMembersView(const std::vector<Probe>& probes) {
  const auto rank = [](const Probe& one) {
    return std::pair(one.members->changed_at, one.status->applied_index);
  };
  const Probe* best = nullptr;
  for (const bool replicas : {false, true}) {
    for (const Probe& probe : probes) {
      if (!probe.status || !probe.members || probe.members->members.empty()) continue;
      if (IsReplica(probe) != replicas || IsOfAnotherCluster(probe, best)) continue;
      if (best == nullptr || rank(probe) > rank(*best)) best = &probe;
    }
  }
  return best;
}

bool IsFormerMachine(const Probe& probe, const MemberState& member) {
  if (!probe.members) return probe.removed;
  const auto& listed = probe.members->members;
  const auto own = std::ranges::find(listed, member.node, &MemberState::node);
  return own != listed.end() && !own->peer_address.empty() &&
         own->peer_address != member.peer_address;
}

const Probe* ProbeOf(const MemberState& member, const std::vector<Probe>& probes) {
  const Probe* const informed = NewestMembersView(probes);
  // Rank the probes so that the member's current machine wins. A replaced machine may come back
  // under the same name, but no leader contacts it.
  const auto rank = [&](const Probe& one) {
    return std::tuple(!IsFormerMachine(one, member), one.status.has_value(),
                      one.status && !one.status->leader.empty(),
                      one.status && !one.status->unlisted);
  };
  const Probe* best = nullptr;
  for (const Probe& probe : probes) {
    // Skip read replicas and nodes of other clusters, whose names may match the member's by chance.
    if (IsReplica(probe) || IsOfAnotherCluster(probe, informed)) continue;
    if (probe.name != member.node && (probe.status || !IsAddressOf(member, probe.name))) continue;
    if (best == nullptr || rank(probe) > rank(*best)) best = &probe;
  }
  return best;
}

Health JudgeHealth(const std::vector<Probe>& probes) {
  Health health;
  health.certificate_warnings = CertificateWarnings(probes);
  for (const Probe& probe : probes) {
    if (std::optional<Health::Fence> fence = FenceOf(probe))
      health.fences.insert(*std::move(fence));
  }
  if (std::vector<ClusterId> clusters = ClustersOfMembers(probes); clusters.size() > 1) {
    health.clusters = std::move(clusters);
    JudgeSeveralClusters(probes, &health);
    return health;
  }
  const Probe* const informed = NewestMembersView(probes);
  std::set<std::string> reported;
  if (informed != nullptr) {
    health.healthy = true;
    health.changing = informed->members->changing;
    health.data_bytes = informed->status->data_bytes.value_or(0);
    health.max_data_bytes = informed->status->max_data_bytes;
    for (const MemberState& member : informed->members->members) {
      const Probe* const probe = ProbeOf(member, probes);
      Health::Node& node = health.nodes.emplace_back(
          probe != nullptr ? RowOf(*probe, member.role, informed)
                           : Health::Node{"", member.role, kMemberHasNoEndpoint});
      node.name = member.node;
      if (probe != nullptr) reported.insert(probe->name);
      const bool ready = node.problem.empty();
      if (node.leads) health.leader = member.node;
      health.serves |= ready;
      health.healthy &= ready && !node.disk_full;
      if (member.role != MemberRole::kVoter) continue;
      ++health.voters;
      if (ready) ++health.ready_voters;
      if (health.unable_to_return.empty() && CannotReturn(probe)) {
        health.unable_to_return = member.node;
      }
    }
    JudgeThroughReplica(probes, *informed, &health);
  }
  for (const Probe& probe : probes) {
    const bool foreign = IsOfAnotherCluster(probe, informed);
    if (foreign) health.healthy = false;
    if (IsReplica(probe)) {
      health.nodes.push_back(RowOf(probe, std::nullopt, informed));
      continue;
    }
    if (!foreign && IsReplaced(probe, probes, informed)) {
      health.nodes.push_back({probe.name, std::nullopt, "another machine has taken its place"});
      continue;
    }
    if (!foreign && !reported.insert(probe.name).second) continue;
    Health::Node& node = health.nodes.emplace_back(RowOf(probe, std::nullopt, informed));
    if (node.problem.empty()) node.problem = "it is no member";
  }
  return health;
}

std::string_view StateOf(const Health& health) {
  if (!health.clusters.empty()) return "degraded";
  if (IsUnknown(health)) return "unknown";
  if (health.healthy) return health.through_replica ? "available" : "healthy";
  return health.serves ? "degraded" : "unavailable";
}

std::string VerdictOf(const Health& health) {
  return Concat(StateOf(health), ": ", FullDisks(health), Summary(health));
}

std::vector<std::string> AdviceOf(const Health& health) {
  std::vector<std::string> lines;
  if (const std::string warning = DataWarning(health); !warning.empty()) {
    lines.push_back("warning: " + warning);
  }
  for (const std::string& warning : health.certificate_warnings) {
    lines.push_back("warning: " + warning);
  }
  for (const Health::Fence& fence : health.fences) {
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
std::string DataWarning(const Health& health) {
  constexpr uint64_t kLargeWrite = uint64_t{1} << 20;
  const uint64_t limit = health.max_data_bytes;
  const uint64_t left = limit - std::min(limit, health.data_bytes);
  if (limit == 0 || left > std::max(limit / 10, kLargeWrite)) return "";
  return Concat("the data has ", health.data_bytes, " bytes, and its limit is ", limit,
                ", so writes that add ", left == 0 ? "data" : Concat("more than ", left, " bytes"),
                " fail with data_full");
}

std::string ClusterName(ClusterId cluster) {
  std::string name;
  AppendHex(cluster.value(), 8, &name);
  return name;
}

}  // namespace tidemark::protocol
