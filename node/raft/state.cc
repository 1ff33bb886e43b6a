// The accessors for a Raft node's state.
#include <algorithm>
#include <set>
#include <span>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// Returns whether `configuration` is a joint one in which `member` replaces a node with the same
// name but other data (another incarnation).
bool IsReadmitting(const Configuration* configuration, const Member& member) {
  if (configuration == nullptr || !configuration->former) return false;
  const std::vector<ConfiguredMember>& former = configuration->former->members;
  return std::ranges::any_of(former, [&](const ConfiguredMember& old_member) {
    return old_member.node.id == member.id && old_member.node != member;
  });
}

}  // namespace

const NodeId& Raft::leader() const {
  static const NodeId kNobody;
  if (is_leader()) return self().id;
  const auto* follower = std::get_if<Follower>(&role_);
  return follower != nullptr ? follower->leader : kNobody;
}

ClusterId Raft::cluster() const {
  const Configuration* configuration = log_.configuration();
  // Fast path for the usual case. Every message calls this function, so avoid searching the
  // members.
  if (configuration == nullptr || configuration->cluster == adopted_cluster_) {
    return adopted_cluster_;
  }
  // After --force-new-cluster, the log begins with entries of the old cluster. A joining node
  // receives those first, but must not adopt the old cluster's id.
  const bool is_joining = adopted_cluster_ && is_unlisted();
  return is_joining ? adopted_cluster_ : configuration->cluster;
}

bool Raft::is_unlisted() const {
  const Configuration* configuration = log_.configuration();
  return configuration != nullptr && !configuration->Contains(self());
}

// Returns whether this node counts as a member. A networked node without a log does not, because it
// may be cut off from an existing cluster.
bool Raft::IsMember() const {
  const Configuration* configuration = log_.configuration();
  if (configuration == nullptr) {
    return options_.may_bootstrap && !KnowsExistingCluster() && !incoming_snapshot_ &&
           options_.peer_address.empty();
  }
  return configuration->Contains(self()) && !IsReadmitting(configuration, self()) &&
         !IsReadmitting(CommittedConfiguration(), self());
}

bool Raft::IsVoter() const {
  if (!IsMember() || removal_index_) return false;
  if (log_.configuration() != nullptr) return voter_set().Contains(self());
  return IsFounder() || !std::ranges::binary_search(options_.learners, self().id);
}

// Returns whether a node with other data runs under the name of `member`. A follower judges only by
// open connections, because its other information may be outdated.
bool Raft::HasNewIncarnation(const Member& member) const {
  Member running_member = self();
  if (member.id != self().id) {
    const Progress* const peer = is_leader() ? FindPeer(member.id) : nullptr;
    const auto peer_info = peer_infos_.find(member.id);
    const bool is_connected = peer_info != peer_infos_.end() && peer_info->second.newest_level;
    running_member = peer != nullptr ? peer->member()
                     : is_connected  ? peer_info->second.node
                                     : member;
  }
  return running_member.incarnation && running_member != member &&
         !log_.configuration()->HasRemoved(running_member);
}

bool Raft::IsPeer(const NodeId& id) const {
  if (id == self().id) return false;
  const std::vector<NodeId>& initial_ids = identity_.node_ids;
  if (std::ranges::binary_search(initial_ids, id)) return true;
  const Configuration* configuration = log_.configuration();
  if (configuration != nullptr && configuration->Find(id) != nullptr) return true;
  const auto* leader = std::get_if<Leader>(&role_);
  return leader != nullptr && leader->target_membership &&
         leader->target_membership->Find(id) != nullptr;
}

std::vector<NodeId> Raft::peer_ids() const {
  const Configuration* const configuration = log_.configuration();
  // A server's startup list may still name a removed machine, which must get no data. On stdin,
  // where nodes have no addresses, the list names the nodes that exist.
  const bool uses_startup_list = configuration == nullptr || options_.peer_address.empty();
  std::set<NodeId> ids;
  if (uses_startup_list) ids.insert_range(identity_.node_ids);
  if (configuration != nullptr) {
    for (const ConfiguredMember& member : configuration->members) ids.insert(member.node.id);
    if (configuration->former) {
      for (const ConfiguredMember& member : configuration->former->members) {
        ids.insert(member.node.id);
      }
    }
  }
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader != nullptr && leader->target_membership) {
    for (const TargetMember& member : leader->target_membership->members) ids.insert(member.node);
  }
  ids.erase(self().id);
  return {ids.begin(), ids.end()};
}

bool Raft::is_sole_voter() const {
  const bool bootstraps_alone = options_.may_bootstrap && identity_.node_ids.size() == 1;
  const Configuration* configuration = log_.configuration();
  if (configuration == nullptr) return bootstraps_alone;
  // Fast path for a single member, which must be a voter. Every request calls this function.
  const bool has_one_member = configuration->members.size() == 1 && !configuration->former;
  if (has_one_member) return configuration->members.front().node == self();
  return voter_set().IsMajority(std::span(&self(), 1));
}

const std::vector<Progress>& Raft::peers() const { return std::get<Leader>(role_).peers; }

bool Raft::CountsTowardQuorum(const Progress& peer) const {
  return !peer.lost_entry() && voter_set().Contains(peer.member());
}

bool Raft::is_transferring() const {
  return is_leader() && std::get<Leader>(role_).transfer.has_value();
}

size_t Raft::pending_read_count() const {
  return is_leader() ? std::get<Leader>(role_).pending_reads.size() : 0;
}

Time Raft::deadline() const {
  return std::visit(
      Overloaded{[](const Follower& follower) { return follower.election_deadline; },
                 [](const Candidate& candidate) { return candidate.deadline; },
                 [this](const Leader& leader) {
                   return std::min(
                       {leader.heartbeat_deadline, ReadRoundDeadline(),
                        leader.quorum_deadline ? *leader.quorum_deadline : QuorumDeadline(),
                        leader.transfer ? leader.transfer->deadline : Time::Never()});
                 }},
      role_);
}

Header Raft::HeaderFor(const NodeId& peer) const {
  return {self(), MemberFor(peer), ClusterInHeaders()};
}

bool Raft::HasRecentLeaderContact(Time now) const {
  if (is_leader()) return true;
  const auto* follower = std::get_if<Follower>(&role_);
  return follower != nullptr && !follower->leader.empty() && now < follower->refuse_votes_until;
}

}  // namespace tidemark::raft
