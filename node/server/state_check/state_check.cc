#include "node/server/state_check/state_check.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::server {
namespace {

// The number of recent state hashes that a node keeps. That is enough to still have the hash that
// the leader asks for, even at full write speed.
constexpr size_t kOwnHashes = 8192;
// The buffer of hashes starts at this size, and doubles up to kOwnHashes.
constexpr size_t kFewHashes = 64;
constexpr size_t kRoundsKept = 8;
// An undecided comparison gets this many check intervals, so that a lost hash can be requested
// again before the node stops serving.
constexpr int64_t kIntervalsToDecide = 2;

}  // namespace

StateCheck::StateCheck(const NodeView* node, PeerPort* others, StoragePort* storage,
                       EventPort* events)
    : node_(*node), others_(*others), storage_(*storage), events_(*events) {}

void StateCheck::Applied(Index index, uint64_t hash) {
  TM_ASSERT(index);
  if (own_.size() < kOwnHashes && (own_.empty() || own_[index.value() % own_.size()].index)) {
    std::vector<Known> longer(own_.empty() ? kFewHashes : 2 * own_.size());
    for (const Known& known : own_) {
      if (known.index) longer[known.index.value() % longer.size()] = known;
    }
    own_.swap(longer);
  }
  own_[index.value() % own_.size()] = {index, hash};
}

std::optional<uint64_t> StateCheck::OwnAt(Index index) const {
  if (own_.empty() || !index) return std::nullopt;
  const Known& known = own_[index.value() % own_.size()];
  if (known.index != index) return std::nullopt;
  return known.hash;
}

void StateCheck::Replaced(Index index, uint64_t hash) {
  own_.clear();
  rounds_.clear();
  Applied(index, hash);
}

// Returns whether this leader should start a comparison of state hashes. While states differ, it
// repeats the comparison even at the same index, because hashes may have been lost.
bool StateCheck::TimeToAsk() const {
  if (!node_.leads() || node_.now() < next_ask_) return false;
  const auto is_unchecked = [this](const raft::Progress& one) {
    return unchecked_.contains(one.peer().id);
  };
  if (!unchecked_.empty() && std::ranges::any_of(node_.raft().peers(), is_unchecked)) return true;
  return node_.applied() > asked_ || finding_ == Finding::kDoubt || SomeOpen() || !odd_.empty() ||
         ask_again_;
}

bool StateCheck::SomeOpen() const {
  return std::any_of(rounds_.begin(), rounds_.end(), [this](const Round& round) {
    return round.own.index >= agreed_ && round.decide_by != Time::Never();
  });
}

void StateCheck::Advanced() {
  if (finding_ == Finding::kDiffers) return;
  if (TimeToAsk() && OwnAt(node_.applied())) {
    // When this node leads for the first time since its start, only start the timer, so that its
    // first comparison also waits one interval.
    const bool first = next_ask_ == Time();
    next_ask_ = node_.now() + node_.options().state_check_interval;
    if (!first) Name(node_.applied());
  }
  if (finding_ == Finding::kDoubt) NotifyLeaderOfDoubt();
  const Index before = std::exchange(seen_, node_.applied());
  if (seen_ <= before) return;
  auto leader = peers_.find(node_.leader());
  if (leader == peers_.end()) return;
  for (const Known& named : leader->second.told) {
    if (named.index > before) SendIfNamed(named.index);
  }
}

void StateCheck::Name(Index index) {
  asked_ = index;
  ask_again_ = false;
  for (auto& [id, peer] : peers_) peer.answered = false;
  SendToAll(index);
}

// Sends this node's state hash to the leader, to request another comparison while this node has
// found no majority. A leader that has seen a majority agree would otherwise not compare again
// until the next write.
void StateCheck::NotifyLeaderOfDoubt() {
  const std::optional<uint64_t> own = OwnAt(node_.applied());
  if (node_.leads() || node_.leader().empty() || !own) return;
  const Duration silence{node_.options().state_check_interval.us * kIntervalsToDecide};
  if (node_.now() < notified_leader_ + silence) return;
  notified_leader_ = node_.now();
  others_.Send(node_.leader(), StateHash{node_.applied(), *own});
}

void StateCheck::Connected(const NodeId& peer) { unchecked_.insert(peer); }

void StateCheck::Received(const Member& peer, const StateHash& hash) {
  if (finding_ == Finding::kDiffers) return;
  Keep(peer, hash);
  unchecked_.erase(peer.id);
  // A peer that sends its hash twice has found no majority, so repeat the comparison.
  if (hash.index == asked_) ask_again_ |= std::exchange(peers_[peer.id].answered, true);
  if (peer.id == node_.leader()) {
    notified_leader_ = node_.now();
    SendIfNamed(hash.index);
  }
  JudgeAt(hash.index);
}

void StateCheck::Keep(const Member& peer, const StateHash& hash) {
  Peer& known = peers_[peer.id];
  if (known.incarnation != peer.incarnation) known = {peer.incarnation, {}};
  if (!IsOdd(peer)) odd_.erase(peer.id);  // forget a difference of the peer's earlier data
  auto same = std::find_if(known.told.begin(), known.told.end(),
                           [&](const Known& one) { return one.index == hash.index; });
  if (same != known.told.end()) known.told.erase(same);
  known.told.push_back({hash.index, hash.hash});
  if (known.told.size() > kRoundsKept) known.told.pop_front();
}

// Sends this node's state hash at the requested `index` to all peers. An index below the last one
// sent is ignored, or delayed duplicates would trigger more duplicates.
void StateCheck::SendIfNamed(Index index) {
  if (finding_ == Finding::kDiffers || index < last_sent_) return;
  if (index > node_.applied() || !OwnAt(index)) return;
  SendToAll(index);
}

void StateCheck::SendToAll(Index index) {
  TM_ASSERT(finding_ != Finding::kDiffers);
  TM_ASSERT(index <= node_.applied());
  const std::optional<uint64_t> own = OwnAt(index);
  TM_ASSERT(own);
  for (const NodeId& id : node_.raft().peer_ids()) {
    others_.Send(id, StateHash{index, *own});
  }
  const bool begun = std::any_of(rounds_.begin(), rounds_.end(),
                                 [&](const Round& round) { return round.own.index == index; });
  last_sent_ = index;
  if (!begun) rounds_.push_back({{index, *own}});
  if (rounds_.size() > kRoundsKept) rounds_.pop_front();
  JudgeAt(index);
}

bool StateCheck::IsOdd(const Member& member) const {
  auto it = odd_.find(member.id);
  return it != odd_.end() && it->second == member.incarnation;
}

std::optional<uint64_t> StateCheck::MemberHashOf(const Member& member, const Round& round) const {
  if (member == node_.raft().self()) return round.own.hash;
  auto it = peers_.find(member.id);
  if (it == peers_.end() || it->second.incarnation != member.incarnation) return std::nullopt;
  for (const Known& told : it->second.told) {
    if (told.index == round.own.index) return told.hash;
  }
  return std::nullopt;
}

std::vector<MemberHash> StateCheck::MemberHashes(const raft::Configuration& configuration,
                                                 const Round& round) const {
  std::vector<MemberHash> words;
  // Only voters count, so that a learner's hash cannot stop other nodes from serving.
  for (const Member& voter : raft::VoterSet(configuration).Voters()) {
    words.push_back({voter, MemberHashOf(voter, round), IsOdd(voter)});
  }
  return words;
}

void StateCheck::JudgeAt(Index index) {
  for (Round& round : rounds_) {
    if (round.own.index == index) return Judge(&round);
  }
}

// Evaluates the hashes of one comparison. A difference without a majority is ignored if a majority
// has agreed at a later index.
void StateCheck::Judge(Round* round) {
  const Index index = round->own.index;
  const raft::Configuration* configuration = node_.log().ConfigurationAt(index);
  if (configuration == nullptr) return;
  switch (VerdictOfRound(round->own.hash, MemberHashes(*configuration, *round),
                         raft::VoterSet(*configuration))) {
    case RoundVerdict::kNoDifference:
      return;
    case RoundVerdict::kAgreed:
      return Agreed(*configuration, round);
    case RoundVerdict::kOutvoted:
      return Conclude(index, Finding::kDiffers);
    case RoundVerdict::kOpen:
      if (index < agreed_) return;
      round->decide_by = std::min(
          round->decide_by,
          node_.now() + Duration{node_.options().state_check_interval.us * kIntervalsToDecide});
      if (node_.now() >= round->decide_by) Conclude(index, Finding::kDoubt);
      return;
    case RoundVerdict::kHopeless:
      if (index >= agreed_) Conclude(index, Finding::kDoubt);
      return;
  }
}

void StateCheck::Agreed(const raft::Configuration& configuration, Round* round) {
  TM_ASSERT(round->own.index <= node_.applied());
  agreed_ = std::max(agreed_, round->own.index);
  round->decide_by = Time::Never();
  for (const raft::ConfiguredMember& configured : configuration.members) {
    const Member& member = configured.node;
    const std::optional<uint64_t> word = MemberHashOf(member, *round);
    if (!word || *word == round->own.hash || IsOdd(member)) continue;
    odd_[member.id] = member.incarnation;
    events_.Report(PeerStateDiffers{member.id, round->own.index});
  }
  Conclude(round->own.index, Finding::kSound);
}

void StateCheck::PassDeadlines() {
  for (Round& round : rounds_) {
    if (round.decide_by > node_.now()) continue;
    Judge(&round);
    round.decide_by = Time::Never();
  }
}

Time StateCheck::deadline() const {
  Time first = Time::Never();
  for (const Round& round : rounds_) first = std::min(first, round.decide_by);
  return first;
}

void StateCheck::Conclude(Index index, Finding finding) {
  if (finding_ == Finding::kDiffers) return;
  if (finding == Finding::kSound && index < doubt_at_) return;
  if (finding == Finding::kDoubt) doubt_at_ = std::max(doubt_at_, index);
  if (finding == finding_) return;
  finding_ = finding;
  switch (finding) {
    case Finding::kSound:
      return events_.Report(MajorityOfStates{index});
    case Finding::kDoubt:
      return events_.Report(NoMajorityOfStates{index});
    case Finding::kDiffers:
      return EnterQuarantine(index);
  }
}

// Marks this node's state as untrusted, because a leader's log contradicts it. Raft has already
// reported that to the operator.
void StateCheck::Contradicted(Index index) {
  if (finding_ == Finding::kDiffers) return;
  finding_ = Finding::kDiffers;
  BeginQuarantine(index);
}

// Records on disk that this node's state differs. From now on this node sends no hashes, because
// the other nodes have all that they need.
void StateCheck::BeginQuarantine(Index index) {
  TM_ASSERT(finding_ == Finding::kDiffers);
  for (Round& round : rounds_) round.decide_by = Time::Never();
  storage_.Quarantine(index);
}

void StateCheck::EnterQuarantine(Index index) {
  BeginQuarantine(index);
  events_.Report(StateDiffers{index});
}

}  // namespace tidemark::server
