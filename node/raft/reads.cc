// The leader's code for confirming linearizable reads (ReadIndex, dissertation §6.4).
#include <algorithm>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// Heartbeat rounds for reads overlap only if they take longer than this. So a busy cluster on a
// fast network still serves many reads with each round.
constexpr Duration kMinBetweenRounds = Duration::Millis(2);
constexpr int64_t kRoundsPerRoundTrip = 16;
// The maximum number of unconfirmed overlapping rounds, so that hung peers are not flooded.
constexpr uint64_t kMaxOpenRounds = 64;

}  // namespace

// Returns the last round that a majority has answered.
uint64_t Raft::ConfirmedRound() const {
  return voter_set().Confirmed([this](const Member& voter) {
    return ReachedBy(voter, std::get<Leader>(role_).rounds.last(), &Progress::acked_round);
  });
}

// Starts a heartbeat round for reads. A majority is enough, so it contacts only the quickest of the
// peers that answered the last confirmed round. If one of them does not answer, the next regular
// heartbeat goes to all peers.
void Raft::BeginReadRound(Time now) {
  auto& leader = std::get<Leader>(role_);
  if (leader.peers.empty()) return leader.rounds.Begin(now);
  if (options_.fast_reads) {
    const Duration share{timeouts_.round_trip(now).us / kRoundsPerRoundTrip};
    leader.may_overlap_at = now + std::max(kMinBetweenRounds, share);
  }
  const uint64_t confirmed = ConfirmedRound();
  std::vector<Progress*> current;
  for (Progress& peer : leader.peers) {
    if (!peer.lost_entry() && peer.acked_round() >= confirmed) current.push_back(&peer);
  }
  std::stable_sort(current.begin(), current.end(), [](const Progress* a, const Progress* b) {
    return a->acked_at() < b->acked_at();
  });
  leader.rounds.Begin(now);
  Tally asked(voter_set());
  asked.Add(self());
  for (Progress* peer : current) {
    if (asked.Add(peer->peer())) peer->SetRoundDue();
  }
  TM_ASSERT(asked.is_majority());
}

// Returns when to start a heartbeat round for the waiting reads, even if earlier rounds are still
// unconfirmed.
Time Raft::ReadRoundDeadline() const {
  const auto& leader = std::get<Leader>(role_);
  const bool awaited = !leader.reads.empty() && leader.reads.back().round > leader.rounds.last();
  return options_.fast_reads && awaited ? leader.may_overlap_at : Time::Never();
}

std::optional<FollowerState> Raft::follower_state() const {
  if (!leader_boot_id_ || leads() || leader().empty() || log_.empty()) return std::nullopt;
  return FollowerState{term(), leader_boot_id_, log_.last(), log_.HashAt(log_.last_index())};
}

// Returns whether a follower's `state` confirms a read without a heartbeat round. That requires
// this node and the sender to form a majority. A newer leader would need a vote from one of the
// two, so no newer leader existed when `state` was sent. The commit index must also cover all
// writes acknowledged by then.
bool Raft::ConfirmsLeadership(const Member& sender, const FollowerState& state) const {
  if (state.term != term()) return false;
  if (state.leader_boot_id != identity_.boot_id) return false;
  if (!term_has_begun()) return false;
  if (log_.configuration_index() > commit_index_) return false;
  if (!voter_set().Won({self(), sender})) return false;
  // A sender whose disk was rolled back may have forgotten a vote for a later leader.
  const Progress* const peer = CountedPeer(sender);
  if (peer == nullptr) return false;
  return state.last.index >= peer->acknowledged().index && log_.Holds(state.last, state.last_hash);
}

// Starts a read for `peer`, and confirms it at once if `state` proves the leadership. `state` may
// be arbitrarily old, so it confirms no other read.
uint64_t Raft::StartReadFor(Time now, const NodeId& peer, const FollowerState& state) {
  TM_ASSERT(leads());
  if (!ConfirmsLeadership(MemberFor(peer), state)) return StartRead(now);
  // Send the peer the commit index now. Otherwise, during ongoing writes, the peer's read would
  // wait for the next entry to bring that index.
  FindPeer(peer)->SetNoticeDue();
  ready_.confirmed_reads.push_back({next_read_id_, commit_index_});
  return next_read_id_++;
}

uint64_t Raft::StartRead(Time now) {
  TM_ASSERT(leads());
  auto& leader = std::get<Leader>(role_);
  // The read index is at least the index of this term's first entry. That index covers all entries
  // that earlier leaders have committed, even while the commit index does not (dissertation §6.4,
  // step 1).
  const Index read_index = std::max(commit_index_, leader.no_op_index);
  const uint64_t confirmed = ConfirmedRound();
  // A round that began before the read arrived cannot confirm it. If a round is still unconfirmed,
  // the read waits for the next one, together with all reads that arrive meanwhile.
  const uint64_t round = leader.rounds.last() + 1;
  if (confirmed == leader.rounds.last()) BeginReadRound(now);
  leader.reads.push_back({next_read_id_, read_index, round});
  ConfirmReads(now);
  return next_read_id_++;
}

void Raft::ConfirmReads(Time now) {
  auto& leader = std::get<Leader>(role_);
  if (leader.reads.empty()) return;
  uint64_t confirmed = ConfirmedRound();
  const uint64_t last = leader.rounds.last();
  const bool overlaps =
      ReadRoundDeadline() <= now && confirmed > 0 && last - confirmed < kMaxOpenRounds;
  if (overlaps || (confirmed == last && leader.reads.back().round > last)) {
    BeginReadRound(now);
    confirmed = ConfirmedRound();
  } else if (ReadRoundDeadline() <= now) {
    leader.may_overlap_at = now + options_.heartbeat;
  }
  while (!leader.reads.empty()) {
    const PendingRead& read = leader.reads.front();
    if (read.round > confirmed || read.read_index > commit_index_) break;
    ready_.confirmed_reads.push_back({read.id, read.read_index});
    leader.reads.pop_front();
  }
}

void Raft::AbandonRead(uint64_t id) {
  if (!leads()) return;
  auto& reads = std::get<Leader>(role_).reads;
  const auto read = std::lower_bound(reads.begin(), reads.end(), id,
                                     [](const PendingRead& r, uint64_t i) { return r.id < i; });
  if (read != reads.end() && read->id == id) reads.erase(read);
}

}  // namespace tidemark::raft
