// The leader: confirms linearizable reads (ReadIndex, dissertation §6.4).
#include <algorithm>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// Rounds for reads overlap only if they take longer than this, so a busy cluster on a fast network
// still serves many reads with each round.
constexpr Duration kMinBetweenRounds = Duration::Millis(2);
constexpr int64_t kRoundsPerRoundTrip = 16;
// Peers that hang are not sent ever more.
constexpr uint64_t kMaxOpenRounds = 64;

}  // namespace

// Returns the last round that a majority has answered.
uint64_t Raft::ConfirmedRound() const {
  return voter_set().Confirmed([this](const Member& voter) {
    return ReachedBy(voter, std::get<Leader>(role_).rounds.last(), &Progress::acked_round);
  });
}

// A read needs the answers of a majority and no more. So only the quickest of those peers are asked
// that have answered the last confirmed round. If one of them does not answer, the next heartbeat
// asks all peers.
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

// Returns when the reads that wait for a round get it, even if earlier rounds are still open.
Time Raft::ReadRoundDeadline() const {
  const auto& leader = std::get<Leader>(role_);
  const bool awaited = !leader.reads.empty() && leader.reads.back().round > leader.rounds.last();
  return options_.fast_reads && awaited ? leader.may_overlap_at : Time::Never();
}

std::optional<FollowerState> Raft::follower_state() const {
  if (!leader_boot_id_ || leads() || leader().empty() || log_.empty()) return std::nullopt;
  return FollowerState{term(), leader_boot_id_, log_.last(), log_.HashAt(log_.last_index())};
}

// Returns whether `state` proves that no later leader existed when it was sent, and that this
// node's commit index covers what was acknowledged by then. A later leader needs the vote of this
// node or of the sender, and neither had given it.
bool Raft::ConfirmsLeadership(const Member& sender, const FollowerState& state) const {
  if (state.term != term()) return false;
  if (state.leader_boot_id != identity_.boot_id) return false;
  if (!term_has_begun()) return false;
  if (log_.configuration_index() > commit_index_) return false;
  if (!voter_set().Won({self(), sender})) return false;
  // A sender whose disk was rolled back may have forgotten such a vote.
  const Progress* const peer = CountedPeer(sender);
  if (peer == nullptr) return false;
  return state.last.index >= peer->acknowledged().index && log_.Holds(state.last, state.last_hash);
}

// The question may have been delayed for any time, so it counts for nothing but itself.
uint64_t Raft::StartReadFor(Time now, const NodeId& peer, const FollowerState& state) {
  TM_ASSERT(leads());
  if (!ConfirmsLeadership(MemberFor(peer), state)) return StartRead(now);
  // While writes are in flight, the peer would otherwise learn of the commit only with the next.
  FindPeer(peer)->SetNoticeDue();
  ready_.confirmed_reads.push_back({next_read_id_, commit_index_});
  return next_read_id_++;
}

uint64_t Raft::StartRead(Time now) {
  TM_ASSERT(leads());
  auto& leader = std::get<Leader>(role_);
  // All entries that earlier leaders have committed are before this term's first entry. So its
  // index covers them, even while the commit index does not (dissertation §6.4, step 1).
  const Index read_index = std::max(commit_index_, leader.no_op_index);
  const uint64_t confirmed = ConfirmedRound();
  // A round that began before the read arrived proves nothing for it. If a round has not been
  // answered yet, the read waits for the next one, together with all reads that arrive meanwhile.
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
