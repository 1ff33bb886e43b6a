// Membership changes with joint consensus (§6; dissertation §4.3; docs/internals/consensus.md,
// membership), and how a node learns that it was removed.
#include <algorithm>
#include <deque>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

std::vector<Member> VotersOf(const Configuration& configuration) {
  return VoterSet(VoterSet::Members(configuration.members)).Voters();
}

std::vector<NodeId> IdsOf(const std::vector<Member>& members) {
  std::vector<NodeId> ids;
  for (const Member& member : members) ids.push_back(member.id);
  return ids;
}

// Returns the nodes of `members` that are not in `reference`.
std::vector<Member> MembersMissingFrom(const std::vector<ConfiguredMember>& reference,
                                       const std::vector<ConfiguredMember>& members) {
  std::vector<Member> missing;
  for (const ConfiguredMember& member : members) {
    const bool is_present = std::ranges::contains(reference, member.node, &ConfiguredMember::node);
    if (!is_present) missing.push_back(member.node);
  }
  return missing;
}

// Returns whether `next_config` has more than half of the target number of voters. Without this
// check, if all members are replaced, the first new voter would be the only one for a while.
bool HasEnoughVoters(const Configuration& next_config, const Membership& target) {
  const auto target_voter_count =
      std::ranges::count_if(target.members, [](const TargetMember& member) {
        return member.role == MemberRole::kVoter && member.replaced_by.empty();
      });
  const auto voter_count = std::ranges::count_if(next_config.members, &ConfiguredMember::is_voter);
  return voter_count * 2 > target_voter_count;
}

// Undoes the removals and demotions in the sorted list `next_members`: adds back the members of
// `current_members` that it lacks, and restores their votes.
void UndoRemovalsAndDemotions(const std::vector<ConfiguredMember>& current_members,
                              std::vector<ConfiguredMember>* next_members) {
  for (const ConfiguredMember& member : current_members) {
    const auto it = std::ranges::lower_bound(
        *next_members, member.node.id, {},
        [](const ConfiguredMember& listed) -> const NodeId& { return listed.node.id; });
    if (it == next_members->end() || it->node.id != member.node.id) {
      next_members->insert(it, member);
    } else if (member.is_voter()) {
      it->role = MemberRole::kVoter;
    }
  }
}

void AddRemovedMembers(const std::vector<Member>& members, Configuration* configuration) {
  if (members.empty()) return;
  if (!configuration->removed) configuration->removed.emplace();
  std::vector<Member>& removed = configuration->removed->members;
  removed.append_range(members);
  if (removed.size() <= kMaxRemovedMembers) return;
  removed.erase(removed.begin(), removed.end() - static_cast<std::ptrdiff_t>(kMaxRemovedMembers));
}

}  // namespace

void Raft::SetTargetMembership(Time now, const Membership& target) {
  TM_ASSERT(is_leader() && has_committed_in_term());
  std::get<Leader>(role_).target_membership = target;
  AddMissingPeers(now);
}

bool Raft::PostponePromotion(const NodeId& node) {
  const ConfiguredMember* const member = log_.configuration()->Find(node);
  if (member != nullptr && member->is_voter()) return false;
  if (std::optional<Membership>& target = std::get<Leader>(role_).target_membership) {
    for (TargetMember& target_member : target->members) {
      if (target_member.node == node) target_member.role = MemberRole::kLearner;
    }
  }
  return true;
}

const Configuration* Raft::CommittedConfiguration() const {
  return log_.ConfigurationAt(commit_index_);
}

// A configuration may be proposed only after both the previous configuration and an entry of this
// term are committed (dissertation §4.1). So at most one change is in progress.
bool Raft::MayChangeConfiguration() const {
  return has_committed_in_term() && !is_transferring() &&
         log_.configuration_index() <= commit_index_;
}

void Raft::ContinueConfigurationChange() {
  const Configuration& current_config = *log_.configuration();
  const bool is_complete = !current_config.former && current_config.level >= options_.newest_level;
  if (is_complete || !MayChangeConfiguration()) return;
  current_config.former ? FinishJointConfiguration() : MaybeRaiseLevel();
}

// Appends the final configuration after a joint one. Any leader does this when it finds a joint
// configuration in its log, because the leader that began the change may be gone.
void Raft::FinishJointConfiguration() {
  Configuration final_config = *log_.configuration();
  AddRemovedMembers(MembersMissingFrom(final_config.members, final_config.former->members),
                    &final_config);
  final_config.former.reset();
  AppendConfiguration(std::move(final_config));
}

// Moves the configuration one step towards the target membership. Called with each heartbeat.
void Raft::AdvanceMembership(Time now) {
  auto& leader = std::get<Leader>(role_);
  std::deque<Index>& last_indexes = leader.last_index_per_heartbeat;
  last_indexes.push_back(log_.last_index());
  size_t max_lag_heartbeats = 1;
  for (Progress& peer : leader.peers) {
    // Allow the peer to lag by as many heartbeats as fit into its acknowledgement timeout, because
    // an acknowledgement may take nearly as long as the longest election timeout.
    const size_t allowed_lag_heartbeats = std::max<size_t>(
        1, static_cast<size_t>(AckTimeoutFor(now, peer).us / options_.heartbeat.us));
    max_lag_heartbeats = std::max(max_lag_heartbeats, allowed_lag_heartbeats);
    const Index required_index =
        last_indexes[last_indexes.size() - std::min(allowed_lag_heartbeats, last_indexes.size())];
    const bool is_keeping_up =
        HasRepliedRecently(now, peer) && peer.match_index() >= required_index;
    peer.UpdateCaughtUpCount(is_keeping_up, peer.round_acked_at() >= LastHeartbeatTime());
  }
  while (last_indexes.size() > max_lag_heartbeats) last_indexes.pop_front();
  ForgetRemovedPeers(now);
  if (!MayChangeConfiguration() || log_.configuration()->former) return;
  if (!voter_set().Contains(self())) return ResignLeadership(now);
  if (!leader.target_membership) return;
  const Configuration& current_config = *log_.configuration();
  Configuration next_config = NextConfiguration(now);
  if (next_config.members == current_config.members && !TargetListsReplacedNode()) return;
  for (const ConfiguredMember& member : next_config.members) {
    const ConfiguredMember* old_member = current_config.Find(member.node.id);
    if (old_member != nullptr && old_member->node != member.node) {
      leader.readmitted_at[member.node.id] = now;
    }
  }
  if (VotersOf(next_config) != VotersOf(current_config)) {
    next_config.former = FormerMembers{current_config.members};
  } else {
    AddRemovedMembers(MembersMissingFrom(next_config.members, current_config.members),
                      &next_config);
  }
  AppendConfiguration(std::move(next_config));
}

// Returns the configuration that is as close to the target membership as is safe now. Removals and
// demotions are postponed while they would leave too few voters, or too few responsive ones.
Configuration Raft::NextConfiguration(Time now) const {
  const Configuration& current_config = *log_.configuration();
  TM_ASSERT(!current_config.former);
  const Membership& target = *std::get<Leader>(role_).target_membership;
  Configuration next_config = current_config;
  next_config.members.clear();
  for (const TargetMember& target_member : target.members) {
    if (auto member = NextConfiguredMember(now, target_member)) {
      next_config.members.push_back(*std::move(member));
    }
  }
  if (HasEnoughVoters(next_config, target) && HasResponsiveMajority(now, next_config)) {
    return next_config;
  }
  UndoRemovalsAndDemotions(current_config.members, &next_config.members);
  const bool is_safe =
      next_config.members.size() <= kMaxMembers && HasResponsiveMajority(now, next_config);
  return is_safe ? next_config : current_config;
}

// Returns the node's entry in the next configuration, or nullopt if it should not be a member yet,
// or any more.
std::optional<ConfiguredMember> Raft::NextConfiguredMember(Time now,
                                                           const TargetMember& target) const {
  const ConfiguredMember* current_member = log_.configuration()->Find(target.node);
  if (IsReplacementReady(target)) return std::nullopt;
  if (current_member == nullptr) return MakeJoiningMember(now, target);
  ConfiguredMember next_member = *current_member;
  FillAddresses(target, &next_member);
  const Progress* peer = FindPeer(target.node);  // null if `target` is this node
  const bool is_same_incarnation = peer == nullptr || peer->member() == current_member->node;
  if (!is_same_incarnation && MayReadmit(now, *peer)) next_member.node = peer->member();
  if (target.role == MemberRole::kLearner) next_member.role = MemberRole::kLearner;
  const bool may_vote = peer == nullptr || (is_same_incarnation && HasCaughtUp(*peer));
  if (target.role == MemberRole::kVoter && may_vote) next_member.role = MemberRole::kVoter;
  return next_member;
}

// Returns whether `peer` has answered this leader within an election timeout. False for all peers
// of a new leader until they reply.
bool Raft::HasRepliedRecently(Time now, const Progress& peer) const {
  return peer.acked_round() > 0 && IsPeerActive(now, peer);
}

// Returns the configuration entry for a new node, or nullopt if it cannot join yet. A node joins as
// a learner once it follows this leader, and is promoted when it has caught up (dissertation
// §4.2.1).
std::optional<ConfiguredMember> Raft::MakeJoiningMember(Time now,
                                                        const TargetMember& target) const {
  const Progress* peer = FindPeer(target.node);
  if (peer == nullptr || !HasRepliedRecently(now, *peer)) return std::nullopt;
  const Member& node = peer->member();
  if (!SupportsClusterLevel(node) || log_.configuration()->HasRemoved(node)) return std::nullopt;
  ConfiguredMember joining(node, MemberRole::kLearner);
  FillAddresses(target, &joining);
  return joining;
}

// Returns whether the node that replaces `target` has all data, so that `target` may leave.
bool Raft::IsReplacementReady(const TargetMember& target) const {
  if (target.replaced_by.empty()) return false;
  const ConfiguredMember* replacement = log_.configuration()->Find(target.replaced_by);
  if (replacement == nullptr) return false;
  // The replacement may have been promoted since the request. It may also be this leader, which has
  // no Progress.
  if (replacement->is_voter()) return true;
  // A learner that is not in the configuration serves nobody, so there is no reason to wait.
  const bool is_configured = log_.configuration()->Find(target.node) != nullptr;
  if (target.role == MemberRole::kLearner && !is_configured) return true;
  const Progress* peer = FindQuorumPeer(replacement->node);
  return peer != nullptr && HasCaughtUp(*peer);
}

// Returns whether the target membership still lists a node that was replaced before it ever joined.
// The state machine drops such a node only when it applies a configuration entry. So the leader
// must append one, even if nothing changes.
bool Raft::TargetListsReplacedNode() const {
  const std::vector<TargetMember>& targets = std::get<Leader>(role_).target_membership->members;
  return std::ranges::any_of(targets, [this](const TargetMember& target) {
    return log_.configuration()->Find(target.node) == nullptr && IsReplacementReady(target);
  });
}

bool Raft::HasCaughtUp(const Progress& peer) const {
  return !peer.lost_entry() && peer.caught_up_heartbeats() >= options_.heartbeats_to_catch_up;
}

// Returns whether `peer`, which has come back with new data, may replace the member with its name.
// The peer must have caught up first. Any message from the old process restarts the catch-up, so
// two live processes with one name cannot keep replacing each other.
bool Raft::MayReadmit(Time now, const Progress& peer) const {
  if (!options_.readmit || log_.configuration()->HasRemoved(peer.member())) return false;
  const auto& readmit_times = std::get<Leader>(role_).readmitted_at;
  const auto last_readmission = readmit_times.find(peer.member().id);
  const bool is_too_soon = last_readmission != readmit_times.end() &&
                           now < last_readmission->second + options_.readmit_interval;
  return !is_too_soon && SupportsClusterLevel(peer.member()) && HasCaughtUp(peer);
}

// Sets the member's addresses. Addresses that the node announces itself override those from the
// operator, but only if they come from this same incarnation.
void Raft::FillAddresses(const TargetMember& target, ConfiguredMember* member) const {
  const auto peer_info = peer_infos_.find(member->node.id);
  const bool has_announced =
      peer_info != peer_infos_.end() && peer_info->second.node == member->node;
  const ConfiguredMember announced = has_announced || member->node == self()
                                         ? WithAnnouncedAddresses(member->node)
                                         : ConfiguredMember();
  const auto choose_address = [](const std::string& announced_address,
                                 const std::string& target_address, std::string* address) {
    if (!announced_address.empty()) *address = announced_address;
    if (address->empty()) *address = target_address;
  };
  choose_address(announced.peer_address, target.peer_address, &member->peer_address);
  choose_address(announced.client_address, target.client_address, &member->client_address);
}

bool Raft::HasQuorumWithout(Time now, const NodeId& voter) const {
  TM_ASSERT(is_leader());
  Configuration remaining = *log_.configuration();
  std::erase_if(remaining.members,
                [&](const ConfiguredMember& member) { return member.node.id == voter; });
  const bool has_voter = std::ranges::any_of(remaining.members, &ConfiguredMember::is_voter);
  // The last voter needs no check here, because the state machine refuses to remove it.
  if (!has_voter) return true;
  // A new leader counts its peers as responsive even before they reply. That is safe, because it
  // waits for real replies before it changes the configuration.
  return HasMajorityWhere(remaining, [&](const Progress& peer) { return IsPeerActive(now, peer); });
}

// Returns whether a majority of `configuration` is responsive. Without one, nothing could be
// committed after the change, not even another change.
bool Raft::HasResponsiveMajority(Time now, const Configuration& configuration) const {
  // Use the CheckQuorum timeout here, even for a peer that has a longer timeout of its own.
  const Duration timeout = std::get<Leader>(role_).quorum_timeout;
  return HasMajorityWhere(configuration, [&](const Progress& peer) {
    return HasRepliedRecently(now, peer) && peer.last_confirmed_at() + timeout > now;
  });
}

// Returns whether this node and the peers for which `predicate` is true are a majority of the
// voters in `configuration.members`. Peers with a rolled-back disk do not count.
bool Raft::HasMajorityWhere(const Configuration& configuration,
                            absl::FunctionRef<bool(const Progress&)> predicate) const {
  std::vector<Member> votes{self()};
  for (const Progress& peer : std::get<Leader>(role_).peers) {
    if (predicate(peer) && !peer.lost_entry()) votes.push_back(peer.member());
  }
  return VoterSet(VoterSet::Members(configuration.members)).IsMajority(votes);
}

void Raft::AppendConfiguration(Configuration next_config) {
  auto& leader = std::get<Leader>(role_);
  leader.quorum_deadline.reset();
  // A node that failed to take over the leadership may succeed after this change.
  leader.failed_transfer_target = {};
  const Configuration& current_config = *log_.configuration();
  Entry entry{{hard_state_.term, log_.last_index().Next()},
              ConfigurationEntry{std::move(next_config), {}, {}}};
  if (!HasSpaceFor(DiskBytes(entry))) return;
  const Configuration& appended_config = ConfigurationIn(entry)->configuration;
  ReportEvent(
      ChangingMembers{entry.position.index,
                      IdsOf(MembersMissingFrom(current_config.members, appended_config.members)),
                      IdsOf(MembersMissingFrom(appended_config.members, current_config.members)),
                      IdsOf(VotersOf(appended_config))});
  AppendAsLeader(std::move(entry));
}

// Adds a Progress for each peer that has none yet. A removed peer keeps its Progress, because it
// must be sent the configuration that removes it.
void Raft::AddMissingPeers(Time now) {
  auto& leader = std::get<Leader>(role_);
  auto& peers = leader.peers;
  leader.quorum_deadline.reset();
  for (const NodeId& id : peer_ids()) {
    const auto it = std::ranges::lower_bound(
        peers, id, {}, [](const Progress& peer) -> const NodeId& { return peer.member().id; });
    if (it != peers.end() && it->member().id == id) continue;
    peers.insert(it, Progress(MemberFor(id), log_.last_index(), Time(), now));
  }
}

// Drops the Progress of peers that are no longer members and have stopped replying, as a removed
// node does. A server that is no member and awaits no notice of its removal is dropped at once, so
// that it gets no more data. A node that is to rejoin keeps its Progress, because it waits for the
// leader to contact it.
void Raft::ForgetRemovedPeers(Time now) {
  const Configuration* committed_config = CommittedConfiguration();
  if (committed_config == nullptr) return;
  auto& leader = std::get<Leader>(role_);
  leader.quorum_deadline.reset();
  const std::vector<NodeId> known_ids = peer_ids();
  const bool is_config_committed = log_.configuration_index() <= commit_index_;
  std::erase_if(leader.peers, [&](const Progress& peer) {
    const NodeId& id = peer.member().id;
    const bool will_rejoin =
        leader.target_membership && leader.target_membership->Find(id) != nullptr;
    if (will_rejoin) return false;
    if (committed_config->HasRemoved(peer.member())) return !IsPeerActive(now, peer);
    const bool is_unknown = is_config_committed && !std::ranges::binary_search(known_ids, id);
    if (!is_unknown) return false;
    const bool is_on_stdin = options_.peer_address.empty();
    return !is_on_stdin || !IsPeerActive(now, peer);
  });
  std::erase_if(leader.saved_progress,
                [&](const auto& saved) { return committed_config->HasRemoved(saved.first); });
}

// Returns whether this node should campaign. Voters do. So does a former voter whose demotion or
// removal is uncommitted, because it may be the only electable node. It does not count its own vote
// (dissertation §4.2.2). See also EnableCampaignIfNeeded.
bool Raft::IsNeededInElections() const {
  if (voter_set().Contains(self()) || is_blocking_election_) return true;
  const Index latest_index = log_.configuration_index();
  if (latest_index <= commit_index_) return false;
  const Configuration* previous = log_.ConfigurationAt(latest_index.Prev());
  return previous != nullptr && VoterSet(*previous).Contains(self());
}

// Transfers the leadership, or else steps down, after the configuration that takes away this
// leader's vote is committed. Until then it leads without counting itself (dissertation §4.2.2).
void Raft::ResignLeadership(Time now) {
  const auto& leader = std::get<Leader>(role_);
  TM_ASSERT(!leader.transfer);
  const bool started_transfer =
      leader.failed_transfer_target.id.empty() && TransferLeadership(now, NodeId());
  if (!started_transfer) StepDown(now, SteppedDown::Reason::kNoLongerVoter);
}

void Raft::HandleRemovalNotice(const Header& header, const RemovalNotice& notice) {
  const bool is_for_self = header.to == self() && header.cluster && header.cluster == cluster();
  if (notice.recent_terms && DiffersFromCommittedLog(notice.index, *notice.recent_terms)) return;
  // A leader ignores the message: it learns of its removal from its own log, and transfers the
  // leadership first.
  if (is_for_self && !is_leader()) LeaveCluster(notice.index);
}

bool Raft::IsRemovalCommitted() const {
  const Configuration* committed_config = CommittedConfiguration();
  return committed_config != nullptr && committed_config->HasRemoved(self());
}

// Detects this node's removal from a committed configuration in its own log.
void Raft::DetectOwnRemoval() {
  if (is_leader() || removal_index_) return;
  if (IsRemovalCommitted()) LeaveCluster(commit_index_);
}

void Raft::LeaveCluster(Index index) {
  TM_ASSERT(index && !removal_index_);
  TM_ASSERT(!is_leader());
  ReportEvent(RemovedFromCluster{cluster(), index});
  BecomeFollower({});
  incoming_snapshot_.reset();
  removal_index_ = index;
}

}  // namespace tidemark::raft
