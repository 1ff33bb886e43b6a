#include "node/server/state_check/state_check.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::server {
namespace {

// The number of recent state hashes that a node keeps. That is enough to still have the hash that
// the leader asks for, even at full write speed.
constexpr size_t kMaxOwnHashes = 8192;
// The buffer of hashes starts at this size, and doubles up to kMaxOwnHashes.
constexpr size_t kInitialOwnHashes = 64;
constexpr size_t kMaxRetainedRounds = 8;
// An undecided comparison gets this many check intervals, so that a lost hash can be requested
// again before the node stops serving.
constexpr int64_t kIntervalsToDecide = 2;

}  // namespace

StateCheck::StateCheck(const NodeView* node, PeerPort* peer_port, StoragePort* storage_port,
                       EventPort* event_port)
    : node_(*node),
      peer_port_(*peer_port),
      storage_port_(*storage_port),
      event_port_(*event_port) {}

void StateCheck::OnEntryApplied(Index index, uint64_t hash) {
  TM_ASSERT(index);
  if (own_hashes_.size() < kMaxOwnHashes &&
      (own_hashes_.empty() || own_hashes_[index.value() % own_hashes_.size()].index)) {
    std::vector<IndexedHash> resized_hashes(own_hashes_.empty() ? kInitialOwnHashes
                                                                : 2 * own_hashes_.size());
    for (const IndexedHash& entry : own_hashes_) {
      if (entry.index) resized_hashes[entry.index.value() % resized_hashes.size()] = entry;
    }
    own_hashes_.swap(resized_hashes);
  }
  own_hashes_[index.value() % own_hashes_.size()] = {index, hash};
}

std::optional<uint64_t> StateCheck::OwnHashAt(Index index) const {
  if (own_hashes_.empty() || !index) return std::nullopt;
  const IndexedHash& entry = own_hashes_[index.value() % own_hashes_.size()];
  if (entry.index != index) return std::nullopt;
  return entry.hash;
}

void StateCheck::OnSnapshotInstalled(Index index, uint64_t hash) {
  own_hashes_.clear();
  rounds_.clear();
  OnEntryApplied(index, hash);
}

// Returns whether this leader should start a comparison of state hashes. While states differ, it
// repeats the comparison even at the same index, because hashes may have been lost.
bool StateCheck::ShouldStartRound() const {
  if (!node_.is_leader() || node_.now() < next_round_at_) return false;
  const auto is_unchecked = [this](const raft::Progress& peer) {
    return unchecked_peers_.contains(peer.member().id);
  };
  if (!unchecked_peers_.empty() && std::ranges::any_of(node_.raft().peers(), is_unchecked)) {
    return true;
  }
  return node_.applied_index() > last_requested_index_ ||
         consistency_ == Consistency::kNoMajority || HasUndecidedRound() ||
         !diverged_peers_.empty() || should_repeat_round_;
}

bool StateCheck::HasUndecidedRound() const {
  return std::ranges::any_of(rounds_, [this](const Round& round) {
    return round.own.index >= last_agreed_index_ && round.decision_deadline != Time::Never();
  });
}

void StateCheck::SendDueHashes() {
  if (consistency_ == Consistency::kDiverged) return;
  if (ShouldStartRound() && OwnHashAt(node_.applied_index())) {
    // When this node leads for the first time since its start, only start the timer, so that its
    // first comparison also waits one interval.
    const bool is_first_time = next_round_at_ == Time();
    next_round_at_ = node_.now() + node_.options().state_check_interval;
    if (!is_first_time) StartRound(node_.applied_index());
  }
  if (consistency_ == Consistency::kNoMajority) ReportNoMajorityToLeader();
  const Index old_applied_index = std::exchange(last_applied_index_, node_.applied_index());
  if (last_applied_index_ <= old_applied_index) return;
  auto leader_hashes = peer_hashes_.find(node_.leader());
  if (leader_hashes == peer_hashes_.end()) return;
  for (const IndexedHash& leader_hash : leader_hashes->second.hashes) {
    if (leader_hash.index > old_applied_index) MaybeSendRequestedHash(leader_hash.index);
  }
}

void StateCheck::StartRound(Index index) {
  last_requested_index_ = index;
  should_repeat_round_ = false;
  for (auto& [id, peer] : peer_hashes_) peer.has_replied = false;
  BroadcastHash(index);
}

// Sends this node's state hash to the leader, to request another comparison while this node has
// found no majority. A leader that has seen a majority agree would otherwise not compare again
// until the next write.
void StateCheck::ReportNoMajorityToLeader() {
  const std::optional<uint64_t> own_hash = OwnHashAt(node_.applied_index());
  if (node_.is_leader() || node_.leader().empty() || !own_hash) return;
  const Duration interval{node_.options().state_check_interval.us * kIntervalsToDecide};
  if (node_.now() < last_leader_contact_ + interval) return;
  last_leader_contact_ = node_.now();
  peer_port_.Send(node_.leader(), StateHash{node_.applied_index(), *own_hash});
}

void StateCheck::OnPeerConnected(const NodeId& peer) { unchecked_peers_.insert(peer); }

void StateCheck::OnHashReceived(const Member& peer, const StateHash& hash) {
  if (consistency_ == Consistency::kDiverged) return;
  StorePeerHash(peer, hash);
  unchecked_peers_.erase(peer.id);
  // A peer that sends its hash twice has found no majority, so repeat the comparison.
  if (hash.index == last_requested_index_) {
    should_repeat_round_ |= std::exchange(peer_hashes_[peer.id].has_replied, true);
  }
  if (peer.id == node_.leader()) {
    last_leader_contact_ = node_.now();
    MaybeSendRequestedHash(hash.index);
  }
  EvaluateRoundAt(hash.index);
}

void StateCheck::StorePeerHash(const Member& peer, const StateHash& hash) {
  PeerHashes& peer_hashes = peer_hashes_[peer.id];
  if (peer_hashes.incarnation != peer.incarnation) peer_hashes = {peer.incarnation, {}};
  if (!HasDiverged(peer)) {
    diverged_peers_.erase(peer.id);  // forget a difference of the peer's earlier data
  }
  auto duplicate = std::ranges::find(peer_hashes.hashes, hash.index, &IndexedHash::index);
  if (duplicate != peer_hashes.hashes.end()) peer_hashes.hashes.erase(duplicate);
  peer_hashes.hashes.push_back({hash.index, hash.hash});
  if (peer_hashes.hashes.size() > kMaxRetainedRounds) peer_hashes.hashes.pop_front();
}

// Sends this node's state hash at the requested `index` to all peers. An index below the last one
// sent is ignored, or delayed duplicates would trigger more duplicates.
void StateCheck::MaybeSendRequestedHash(Index index) {
  if (consistency_ == Consistency::kDiverged || index < last_sent_index_) return;
  if (index > node_.applied_index() || !OwnHashAt(index)) return;
  BroadcastHash(index);
}

void StateCheck::BroadcastHash(Index index) {
  TM_ASSERT(consistency_ != Consistency::kDiverged);
  TM_ASSERT(index <= node_.applied_index());
  const std::optional<uint64_t> own_hash = OwnHashAt(index);
  TM_ASSERT(own_hash);
  for (const NodeId& id : node_.raft().peer_ids()) {
    peer_port_.Send(id, StateHash{index, *own_hash});
  }
  const bool has_round =
      std::ranges::any_of(rounds_, [&](const Round& round) { return round.own.index == index; });
  last_sent_index_ = index;
  if (!has_round) rounds_.push_back({{index, *own_hash}});
  if (rounds_.size() > kMaxRetainedRounds) rounds_.pop_front();
  EvaluateRoundAt(index);
}

bool StateCheck::HasDiverged(const Member& member) const {
  auto it = diverged_peers_.find(member.id);
  return it != diverged_peers_.end() && it->second == member.incarnation;
}

std::optional<uint64_t> StateCheck::MemberHashOf(const Member& member, const Round& round) const {
  if (member == node_.raft().self()) return round.own.hash;
  auto it = peer_hashes_.find(member.id);
  if (it == peer_hashes_.end() || it->second.incarnation != member.incarnation) return std::nullopt;
  for (const IndexedHash& received : it->second.hashes) {
    if (received.index == round.own.index) return received.hash;
  }
  return std::nullopt;
}

std::vector<MemberHash> StateCheck::MemberHashes(const raft::Configuration& configuration,
                                                 const Round& round) const {
  std::vector<MemberHash> member_hashes;
  // Only voters count, so that a learner's hash cannot stop other nodes from serving.
  for (const Member& voter : raft::VoterSet(configuration).Voters()) {
    member_hashes.push_back({voter, MemberHashOf(voter, round), HasDiverged(voter)});
  }
  return member_hashes;
}

void StateCheck::EvaluateRoundAt(Index index) {
  for (Round& round : rounds_) {
    if (round.own.index == index) return EvaluateRound(&round);
  }
}

// Evaluates the hashes of one comparison. A difference without a majority is ignored if a majority
// has agreed at a later index.
void StateCheck::EvaluateRound(Round* round) {
  const Index index = round->own.index;
  const raft::Configuration* configuration = node_.log().ConfigurationAt(index);
  if (configuration == nullptr) return;
  switch (ComputeRoundOutcome(round->own.hash, MemberHashes(*configuration, *round),
                              raft::VoterSet(*configuration))) {
    case RoundOutcome::kNoDifference:
      return;
    case RoundOutcome::kAgreed:
      return OnMajorityAgreed(*configuration, round);
    case RoundOutcome::kOutvoted:
      return UpdateConsistency(index, Consistency::kDiverged);
    case RoundOutcome::kUndecided:
      if (index < last_agreed_index_) return;
      round->decision_deadline = std::min(
          round->decision_deadline,
          node_.now() + Duration{node_.options().state_check_interval.us * kIntervalsToDecide});
      if (node_.now() >= round->decision_deadline) {
        UpdateConsistency(index, Consistency::kNoMajority);
      }
      return;
    case RoundOutcome::kAgreementImpossible:
      if (index >= last_agreed_index_) UpdateConsistency(index, Consistency::kNoMajority);
      return;
  }
}

void StateCheck::OnMajorityAgreed(const raft::Configuration& configuration, Round* round) {
  TM_ASSERT(round->own.index <= node_.applied_index());
  last_agreed_index_ = std::max(last_agreed_index_, round->own.index);
  round->decision_deadline = Time::Never();
  for (const raft::ConfiguredMember& configured : configuration.members) {
    const Member& member = configured.node;
    const std::optional<uint64_t> hash = MemberHashOf(member, *round);
    if (!hash || *hash == round->own.hash || HasDiverged(member)) continue;
    diverged_peers_[member.id] = member.incarnation;
    event_port_.Report(PeerStateDiffers{member.id, round->own.index});
  }
  UpdateConsistency(round->own.index, Consistency::kConsistent);
}

void StateCheck::ProcessTimeouts() {
  for (Round& round : rounds_) {
    if (round.decision_deadline > node_.now()) continue;
    EvaluateRound(&round);
    round.decision_deadline = Time::Never();
  }
}

Time StateCheck::deadline() const {
  Time earliest = Time::Never();
  for (const Round& round : rounds_) earliest = std::min(earliest, round.decision_deadline);
  return earliest;
}

void StateCheck::UpdateConsistency(Index index, Consistency consistency) {
  if (consistency_ == Consistency::kDiverged) return;
  if (consistency == Consistency::kConsistent && index < last_no_majority_index_) return;
  if (consistency == Consistency::kNoMajority) {
    last_no_majority_index_ = std::max(last_no_majority_index_, index);
  }
  if (consistency == consistency_) return;
  consistency_ = consistency;
  switch (consistency) {
    case Consistency::kConsistent:
      return event_port_.Report(StateMajorityFound{index});
    case Consistency::kNoMajority:
      return event_port_.Report(NoStateMajority{index});
    case Consistency::kDiverged:
      return QuarantineAndReport(index);
  }
}

// Marks this node's state as untrusted, because a leader's log contradicts it. Raft has already
// reported that to the operator.
void StateCheck::OnLogContradicted(Index index) {
  if (consistency_ == Consistency::kDiverged) return;
  consistency_ = Consistency::kDiverged;
  PersistQuarantine(index);
}

// Records on disk that this node's state differs. From now on this node sends no hashes, because
// the other nodes have all that they need.
void StateCheck::PersistQuarantine(Index index) {
  TM_ASSERT(consistency_ == Consistency::kDiverged);
  for (Round& round : rounds_) round.decision_deadline = Time::Never();
  storage_port_.EnterQuarantine(index);
}

void StateCheck::QuarantineAndReport(Index index) {
  PersistQuarantine(index);
  event_port_.Report(StateDiffers{index});
}

}  // namespace tidemark::server
