// The leader's code for confirming linearizable reads (ReadIndex, dissertation §6.4).
#include <algorithm>
#include <array>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// Heartbeat rounds for reads overlap only if they take longer than this. So a busy cluster on a
// fast network still serves many reads with each round.
constexpr Duration kMinReadRoundInterval = Duration::Millis(2);
constexpr int64_t kRoundsPerRoundTrip = 16;
// The maximum number of unconfirmed overlapping rounds, so that hung peers are not flooded.
constexpr uint64_t kMaxUnconfirmedRounds = 64;

}  // namespace

// Returns the last round that a majority has answered.
uint64_t Raft::ConfirmedRound() const {
  return voter_set().QuorumRound([this](const Member& voter) {
    return VoterProgress(voter, std::get<Leader>(role_).rounds.last_round(),
                         &Progress::acked_round);
  });
}

// Starts a heartbeat round for reads. A majority is enough, so it contacts only the quickest of the
// peers that answered the last confirmed round. If one of them does not answer, the next regular
// heartbeat goes to all peers.
void Raft::BeginReadRound(Time now) {
  auto& leader = std::get<Leader>(role_);
  if (leader.peers.empty()) return leader.rounds.StartRound(now);
  if (options_.fast_reads) {
    const Duration round_interval{timeouts_.round_trip(now).us / kRoundsPerRoundTrip};
    leader.next_read_round_at = now + std::max(kMinReadRoundInterval, round_interval);
  }
  const uint64_t confirmed_round = ConfirmedRound();
  std::vector<Progress*> responsive_peers;
  for (Progress& peer : leader.peers) {
    if (!peer.lost_entry() && peer.acked_round() >= confirmed_round) {
      responsive_peers.push_back(&peer);
    }
  }
  std::ranges::stable_sort(responsive_peers, [](const Progress* a, const Progress* b) {
    return a->round_acked_at() < b->round_acked_at();
  });
  leader.rounds.StartRound(now);
  QuorumCounter contacted_quorum(voter_set());
  contacted_quorum.AddMember(self());
  for (Progress* peer : responsive_peers) {
    if (contacted_quorum.AddMember(peer->member())) peer->SetRoundDue();
  }
  TM_ASSERT(contacted_quorum.is_majority());
}

// Returns when to start a heartbeat round for the waiting reads, even if earlier rounds are still
// unconfirmed.
Time Raft::ReadRoundDeadline() const {
  const auto& leader = std::get<Leader>(role_);
  const bool needs_round = !leader.pending_reads.empty() &&
                           leader.pending_reads.back().round > leader.rounds.last_round();
  return options_.fast_reads && needs_round ? leader.next_read_round_at : Time::Never();
}

std::optional<FollowerState> Raft::follower_state() const {
  if (!leader_boot_id_ || is_leader() || leader().empty() || log_.empty()) return std::nullopt;
  return FollowerState{term(), leader_boot_id_, log_.last_position(),
                       log_.HashAt(log_.last_index())};
}

// Returns whether a follower's `state` confirms a read without a heartbeat round. That requires
// this node and the sender to form a majority. A newer leader would need a vote from one of the
// two, so no newer leader existed when `state` was sent. The commit index must also cover all
// writes acknowledged by then.
bool Raft::ConfirmsLeadership(const Member& sender, const FollowerState& state) const {
  if (state.term != term()) return false;
  if (state.leader_boot_id != identity_.boot_id) return false;
  if (!has_committed_in_term()) return false;
  if (log_.configuration_index() > commit_index_) return false;
  if (!voter_set().IsMajority(std::array{self(), sender})) return false;
  // A sender whose disk was rolled back may have forgotten a vote for a later leader.
  const Progress* const peer = FindQuorumPeer(sender);
  if (peer == nullptr) return false;
  return state.last_entry.index >= peer->last_acked_entry().index &&
         log_.MatchesWithHash(state.last_entry, state.last_hash);
}

// Starts a read for `peer`, and confirms it at once if `state` proves the leadership. `state` may
// be arbitrarily old, so it confirms no other read.
uint64_t Raft::StartReadForPeer(Time now, const NodeId& peer, const FollowerState& state) {
  TM_ASSERT(is_leader());
  if (!ConfirmsLeadership(MemberFor(peer), state)) return StartRead(now);
  // Send the peer the commit index now. Otherwise, during ongoing writes, the peer's read would
  // wait for the next entry to bring that index.
  FindPeer(peer)->SetCommitNoticeDue();
  ready_.confirmed_reads.push_back({next_read_id_, commit_index_});
  return next_read_id_++;
}

uint64_t Raft::StartRead(Time now) {
  TM_ASSERT(is_leader());
  auto& leader = std::get<Leader>(role_);
  // The read index is at least the index of this term's first entry. That index covers all entries
  // that earlier leaders have committed, even while the commit index does not (dissertation §6.4,
  // step 1).
  const Index read_index = std::max(commit_index_, leader.no_op_index);
  const uint64_t confirmed_round = ConfirmedRound();
  // A round that began before the read arrived cannot confirm it. If a round is still unconfirmed,
  // the read waits for the next one, together with all reads that arrive meanwhile.
  const uint64_t round = leader.rounds.last_round() + 1;
  if (confirmed_round == leader.rounds.last_round()) BeginReadRound(now);
  leader.pending_reads.push_back({next_read_id_, read_index, round});
  ConfirmReads(now);
  return next_read_id_++;
}

void Raft::ConfirmReads(Time now) {
  auto& leader = std::get<Leader>(role_);
  if (leader.pending_reads.empty()) return;
  uint64_t confirmed_round = ConfirmedRound();
  const uint64_t last_round = leader.rounds.last_round();
  const bool may_overlap = ReadRoundDeadline() <= now && confirmed_round > 0 &&
                           last_round - confirmed_round < kMaxUnconfirmedRounds;
  if (may_overlap ||
      (confirmed_round == last_round && leader.pending_reads.back().round > last_round)) {
    BeginReadRound(now);
    confirmed_round = ConfirmedRound();
  } else if (ReadRoundDeadline() <= now) {
    leader.next_read_round_at = now + options_.heartbeat;
  }
  while (!leader.pending_reads.empty()) {
    const PendingRead& read = leader.pending_reads.front();
    if (read.round > confirmed_round || read.read_index > commit_index_) break;
    ready_.confirmed_reads.push_back({read.id, read.read_index});
    leader.pending_reads.pop_front();
  }
}

void Raft::AbandonRead(uint64_t id) {
  if (!is_leader()) return;
  auto& reads = std::get<Leader>(role_).pending_reads;
  const auto read = std::ranges::lower_bound(reads, id, {}, &PendingRead::id);
  if (read != reads.end() && read->id == id) reads.erase(read);
}

}  // namespace tidemark::raft
