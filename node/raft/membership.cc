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

// Returns the nodes of `members` that are not in `other`.
std::vector<Member> NotIn(const std::vector<ConfiguredMember>& other,
                          const std::vector<ConfiguredMember>& members) {
  std::vector<Member> missing;
  for (const ConfiguredMember& member : members) {
    const bool has = std::any_of(other.begin(), other.end(), [&](const ConfiguredMember& one) {
      return one.node == member.node;
    });
    if (!has) missing.push_back(member.node);
  }
  return missing;
}

// Returns whether `next` has more than half of the desired number of voters. Without this check, if
// all members are replaced, the first new voter would be the only one for a while.
bool HasEnoughVoters(const Configuration& next, const Membership& wanted) {
  const auto wanted_voters =
      std::count_if(wanted.members.begin(), wanted.members.end(), [](const WantedMember& member) {
        return member.role == MemberRole::kVoter && member.replaced_by.empty();
      });
  const auto voters = std::count_if(next.members.begin(), next.members.end(),
                                    [](const ConfiguredMember& member) { return member.votes(); });
  return voters * 2 > wanted_voters;
}

// Undoes the removals and demotions in the sorted list `next`: adds back the members of `current`
// that it lacks, and restores their votes.
void KeepVotes(const std::vector<ConfiguredMember>& current, std::vector<ConfiguredMember>* next) {
  for (const ConfiguredMember& member : current) {
    const auto place = std::lower_bound(
        next->begin(), next->end(), member.node.id,
        [](const ConfiguredMember& one, const NodeId& id) { return one.node.id < id; });
    if (place == next->end() || place->node.id != member.node.id) {
      next->insert(place, member);
    } else if (member.votes()) {
      place->role = MemberRole::kVoter;
    }
  }
}

void AddRemoved(const std::vector<Member>& members, Configuration* configuration) {
  if (members.empty()) return;
  if (!configuration->removed) configuration->removed.emplace();
  std::vector<Member>& removed = configuration->removed->members;
  removed.insert(removed.end(), members.begin(), members.end());
  if (removed.size() <= kMaxRemoved) return;
  removed.erase(removed.begin(), removed.end() - static_cast<std::ptrdiff_t>(kMaxRemoved));
}

}  // namespace

void Raft::SetMembership(Time now, const Membership& wanted) {
  TM_ASSERT(leads() && term_has_begun());
  std::get<Leader>(role_).wanted = wanted;
  AddPeers(now);
}

bool Raft::PostponePromotion(const NodeId& node) {
  const ConfiguredMember* const member = log_.configuration()->Find(node);
  if (member != nullptr && member->votes()) return false;
  if (std::optional<Membership>& wanted = std::get<Leader>(role_).wanted) {
    for (WantedMember& one : wanted->members) {
      if (one.node == node) one.role = MemberRole::kLearner;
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
  return term_has_begun() && !transfers() && log_.configuration_index() <= commit_index_;
}

void Raft::ContinueChange() {
  const Configuration& current = *log_.configuration();
  const bool complete = !current.former && current.level >= options_.newest_level;
  if (complete || !MayChangeConfiguration()) return;
  current.former ? FinishJointConfiguration() : RaiseLevel();
}

// Appends the final configuration after a joint one. Any leader does this when it finds a joint
// configuration in its log, because the leader that began the change may be gone.
void Raft::FinishJointConfiguration() {
  Configuration next = *log_.configuration();
  AddRemoved(NotIn(next.members, next.former->members), &next);
  next.former.reset();
  AppendConfiguration(std::move(next));
}

// Moves the configuration one step towards the desired membership. Called with each heartbeat.
void Raft::ChangeMembers(Time now) {
  auto& leader = std::get<Leader>(role_);
  std::deque<Index>& lasts = leader.last_at_heartbeats;
  lasts.push_back(log_.last_index());
  size_t kept = 1;
  for (Progress& peer : leader.peers) {
    // Allow the peer to lag by as many heartbeats as fit into its acknowledgement timeout, because
    // an acknowledgement may take nearly as long as the longest election timeout.
    const size_t heartbeats = std::max<size_t>(
        1, static_cast<size_t>(AckTimeoutFor(now, peer).us / options_.heartbeat.us));
    kept = std::max(kept, heartbeats);
    const Index earlier = lasts[lasts.size() - std::min(heartbeats, lasts.size())];
    const bool near = IsHeard(now, peer) && peer.match_index() >= earlier;
    peer.CountHeartbeat(near, peer.acked_at() >= LastHeartbeat());
  }
  while (lasts.size() > kept) lasts.pop_front();
  ForgetRemovedPeers(now);
  if (!MayChangeConfiguration() || log_.configuration()->former) return;
  if (!voter_set().Has(self())) return ResignLeadership(now);
  if (!leader.wanted) return;
  const Configuration& current = *log_.configuration();
  Configuration next = NextConfiguration(now);
  if (next.members == current.members && !WantsReplaced()) return;
  for (const ConfiguredMember& member : next.members) {
    const ConfiguredMember* before = current.Find(member.node.id);
    if (before != nullptr && before->node != member.node) leader.readmitted[member.node.id] = now;
  }
  if (VotersOf(next) != VotersOf(current)) {
    next.former = FormerMembers{current.members};
  } else {
    AddRemoved(NotIn(next.members, current.members), &next);
  }
  AppendConfiguration(std::move(next));
}

// Returns the configuration that is as close to the desired membership as is safe now. Removals and
// demotions are postponed while they would leave too few voters, or too few responsive ones.
Configuration Raft::NextConfiguration(Time now) const {
  const Configuration& current = *log_.configuration();
  TM_ASSERT(!current.former);
  const Membership& wanted = *std::get<Leader>(role_).wanted;
  Configuration next = current;
  next.members.clear();
  for (const WantedMember& one : wanted.members) {
    if (auto member = NextMember(now, one)) next.members.push_back(*std::move(member));
  }
  if (HasEnoughVoters(next, wanted) && IsAnsweredByMajorityOf(now, next)) return next;
  KeepVotes(current.members, &next.members);
  const bool possible = next.members.size() <= kMaxMembers && IsAnsweredByMajorityOf(now, next);
  return possible ? next : current;
}

// Returns the node's entry in the next configuration, or nullopt if it should not be a member yet,
// or any more.
std::optional<ConfiguredMember> Raft::NextMember(Time now, const WantedMember& wanted) const {
  const ConfiguredMember* present = log_.configuration()->Find(wanted.node);
  if (HasTakenPlace(wanted)) return std::nullopt;
  if (present == nullptr) return Joining(now, wanted);
  ConfiguredMember next = *present;
  DescribeAddresses(wanted, &next);
  const Progress* peer = FindPeer(wanted.node);  // null if `wanted` is this node
  const bool is_same = peer == nullptr || peer->peer() == present->node;
  if (!is_same && MayReadmit(now, *peer)) next.node = peer->peer();
  if (wanted.role == MemberRole::kLearner) next.role = MemberRole::kLearner;
  const bool may_vote = peer == nullptr || (is_same && HasCaughtUp(*peer));
  if (wanted.role == MemberRole::kVoter && may_vote) next.role = MemberRole::kVoter;
  return next;
}

// Returns whether `peer` has answered this leader within an election timeout. False for all peers
// of a new leader until they reply.
bool Raft::IsHeard(Time now, const Progress& peer) const {
  return peer.acked_round() > 0 && Follows(now, peer);
}

// Returns the configuration entry for a new node, or nullopt if it cannot join yet. A node joins as
// a learner once it follows this leader, and is promoted when it has caught up (dissertation
// §4.2.1).
std::optional<ConfiguredMember> Raft::Joining(Time now, const WantedMember& wanted) const {
  const Progress* peer = FindPeer(wanted.node);
  if (peer == nullptr || !IsHeard(now, *peer)) return std::nullopt;
  const Member& node = peer->peer();
  if (!KnowsLevel(node) || log_.configuration()->HasRemoved(node)) return std::nullopt;
  ConfiguredMember joining(node, MemberRole::kLearner);
  DescribeAddresses(wanted, &joining);
  return joining;
}

// Returns whether the node that replaces `wanted` has all data, so that `wanted` may leave.
bool Raft::HasTakenPlace(const WantedMember& wanted) const {
  if (wanted.replaced_by.empty()) return false;
  const ConfiguredMember* replacement = log_.configuration()->Find(wanted.replaced_by);
  if (replacement == nullptr) return false;
  // The replacement may have been promoted since the request. It may also be this leader, which has
  // no Progress.
  if (replacement->votes()) return true;
  // A learner that is not in the configuration serves nobody, so there is no reason to wait.
  const bool serves = log_.configuration()->Find(wanted.node) != nullptr;
  if (wanted.role == MemberRole::kLearner && !serves) return true;
  const Progress* peer = CountedPeer(replacement->node);
  return peer != nullptr && HasCaughtUp(*peer);
}

// Returns whether the desired membership still lists a node that was replaced before it ever
// joined. The state machine drops such a node only when it applies a configuration entry. So the
// leader must append one, even if nothing changes.
bool Raft::WantsReplaced() const {
  const std::vector<WantedMember>& wanted = std::get<Leader>(role_).wanted->members;
  return std::any_of(wanted.begin(), wanted.end(), [this](const WantedMember& one) {
    return log_.configuration()->Find(one.node) == nullptr && HasTakenPlace(one);
  });
}

bool Raft::HasCaughtUp(const Progress& peer) const {
  return !peer.lost_entry() && peer.heartbeats_near() >= options_.heartbeats_to_catch_up;
}

// Returns whether `peer`, which has come back with new data, may replace the member with its name.
// The peer must have caught up first. Any message from the old process restarts the catch-up, so
// two live processes with one name cannot keep replacing each other.
bool Raft::MayReadmit(Time now, const Progress& peer) const {
  if (!options_.readmit || log_.configuration()->HasRemoved(peer.peer())) return false;
  const auto& readmitted = std::get<Leader>(role_).readmitted;
  const auto last = readmitted.find(peer.peer().id);
  const bool waits = last != readmitted.end() && now < last->second + options_.readmit_interval;
  return !waits && KnowsLevel(peer.peer()) && HasCaughtUp(peer);
}

// Sets the member's addresses. Addresses that the node announces itself override those from the
// operator, but only if they come from this same incarnation.
void Raft::DescribeAddresses(const WantedMember& wanted, ConfiguredMember* member) const {
  const auto info = peer_infos_.find(member->node.id);
  const bool spoke = info != peer_infos_.end() && info->second.node == member->node;
  const ConfiguredMember described =
      spoke || member->node == self() ? Described(member->node) : ConfiguredMember();
  const auto choose = [](const std::string& own, const std::string& reported,
                         std::string* address) {
    if (!own.empty()) *address = own;
    if (address->empty()) *address = reported;
  };
  choose(described.peer_address, wanted.peer_address, &member->peer_address);
  choose(described.client_address, wanted.client_address, &member->client_address);
}

bool Raft::CanLose(Time now, const NodeId& voter) const {
  TM_ASSERT(leads());
  Configuration without = *log_.configuration();
  std::erase_if(without.members,
                [&](const ConfiguredMember& member) { return member.node.id == voter; });
  const bool has_voter = std::any_of(without.members.begin(), without.members.end(),
                                     [](const ConfiguredMember& member) { return member.votes(); });
  // The last voter needs no check here, because the state machine refuses to remove it.
  if (!has_voter) return true;
  // A new leader counts its peers as responsive even before they reply. That is safe, because it
  // waits for real replies before it changes the configuration.
  return IsWonBy(without, [&](const Progress& peer) { return Follows(now, peer); });
}

// Returns whether a majority of `configuration` is responsive. Without one, nothing could be
// committed after the change, not even another change.
bool Raft::IsAnsweredByMajorityOf(Time now, const Configuration& configuration) const {
  // Use the CheckQuorum timeout here, even for a peer that has a longer timeout of its own.
  const Duration timeout = std::get<Leader>(role_).timeout;
  return IsWonBy(configuration, [&](const Progress& peer) {
    return IsHeard(now, peer) && peer.last_followed() + timeout > now;
  });
}

// Returns whether this node and the peers for which `answers` is true are a majority of the voters
// in `configuration.members`. Peers with a rolled-back disk do not count.
bool Raft::IsWonBy(const Configuration& configuration,
                   absl::FunctionRef<bool(const Progress&)> answers) const {
  std::vector<Member> answering{self()};
  for (const Progress& peer : std::get<Leader>(role_).peers) {
    if (answers(peer) && !peer.lost_entry()) answering.push_back(peer.peer());
  }
  return VoterSet(VoterSet::Members(configuration.members)).Won(answering);
}

void Raft::AppendConfiguration(Configuration next) {
  auto& leader = std::get<Leader>(role_);
  leader.quorum_deadline.reset();
  // A node that failed to take over the leadership may succeed after this change.
  leader.did_not_take_over = {};
  const Configuration& current = *log_.configuration();
  Entry entry{{hard_state_.term, log_.last_index().Next()},
              ConfigurationEntry{std::move(next), {}, {}}};
  if (!HasSpaceFor(DiskBytes(entry))) return;
  const Configuration& appended = ConfigurationIn(entry)->configuration;
  Report(ChangesMembers{entry.at.index, IdsOf(NotIn(current.members, appended.members)),
                        IdsOf(NotIn(appended.members, current.members)),
                        IdsOf(VotersOf(appended))});
  AppendOwn(std::move(entry));
}

// Adds a Progress for each peer that has none yet. A removed peer keeps its Progress, because it
// must be sent the configuration that removes it.
void Raft::AddPeers(Time now) {
  auto& leader = std::get<Leader>(role_);
  auto& peers = leader.peers;
  leader.quorum_deadline.reset();
  for (const NodeId& id : peer_ids()) {
    const auto place = std::lower_bound(
        peers.begin(), peers.end(), id,
        [](const Progress& peer, const NodeId& name) { return peer.peer().id < name; });
    if (place != peers.end() && place->peer().id == id) continue;
    peers.insert(place, Progress(MemberFor(id), log_.last_index(), Time(), now));
  }
}

// Drops the Progress of peers that are no longer members and have stopped replying, as a removed
// node does. A node that is to rejoin keeps its Progress, because it waits for the leader to
// contact it.
void Raft::ForgetRemovedPeers(Time now) {
  const Configuration* committed = CommittedConfiguration();
  if (committed == nullptr) return;
  auto& leader = std::get<Leader>(role_);
  leader.quorum_deadline.reset();
  const std::vector<NodeId> named = peer_ids();
  const bool no_change_is_open = log_.configuration_index() <= commit_index_;
  std::erase_if(leader.peers, [&](const Progress& peer) {
    const NodeId& id = peer.peer().id;
    const bool returns = leader.wanted && leader.wanted->Find(id) != nullptr;
    const bool unknown = no_change_is_open && !std::binary_search(named.begin(), named.end(), id);
    return !Follows(now, peer) && !returns && (unknown || committed->HasRemoved(peer.peer()));
  });
  std::erase_if(leader.former,
                [&](const auto& former) { return committed->HasRemoved(former.first); });
}

// Returns whether this node should campaign. Voters do. So does a former voter whose demotion or
// removal is uncommitted, because it may be the only electable node. It does not count its own vote
// (dissertation §4.2.2). See also CampaignIfNeeded.
bool Raft::IsNeededInElections() const {
  if (voter_set().Has(self()) || blocks_election_) return true;
  const Index latest = log_.configuration_index();
  if (latest <= commit_index_) return false;
  const Configuration* before = log_.ConfigurationAt(latest.Prev());
  return before != nullptr && VoterSet(*before).Has(self());
}

// Transfers the leadership, or else steps down, after the configuration that takes away this
// leader's vote is committed. Until then it leads without counting itself (dissertation §4.2.2).
void Raft::ResignLeadership(Time now) {
  const auto& leader = std::get<Leader>(role_);
  TM_ASSERT(!leader.transfer);
  const bool hands_over = leader.did_not_take_over.id.empty() && TransferLeadership(now, NodeId());
  if (!hands_over) StepDown(now, SteppedDown::Why::kNoVoter);
}

void Raft::HandleRemoved(const Header& header, const Removed& removed) {
  const bool concerns_me = header.to == self() && header.cluster && header.cluster == cluster();
  if (removed.history && DiffersInCommitted(removed.index, *removed.history)) return;
  // A leader ignores the message: it learns of its removal from its own log, and transfers the
  // leadership first.
  if (concerns_me && !leads()) ObeyRemoval(removed.index);
}

bool Raft::IsRemovalCommitted() const {
  const Configuration* committed = CommittedConfiguration();
  return committed != nullptr && committed->HasRemoved(self());
}

// Detects this node's removal from a committed configuration in its own log.
void Raft::NoticeRemoval() {
  if (leads() || removed_at_) return;
  if (IsRemovalCommitted()) ObeyRemoval(commit_index_);
}

void Raft::ObeyRemoval(Index index) {
  TM_ASSERT(index && !removed_at_);
  TM_ASSERT(!leads());
  Report(WasRemoved{cluster(), index});
  BecomeFollower({});
  incoming_.reset();
  removed_at_ = index;
}

}  // namespace tidemark::raft
