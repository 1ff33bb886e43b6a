// The leader: confirms linearizable reads (ReadIndex, dissertation §6.4).
#include <algorithm>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

// Returns the last round that a majority has answered.
uint64_t Raft::ConfirmedRound() const {
  return voter_set().Confirmed([this](const Member& voter) {
    return ReachedBy(voter, std::get<Leader>(role_).rounds.last(), &Progress::acked_round);
  });
}

// A read needs the answers of a majority and no more. So only the quickest of those peers are asked
// that have answered the last round. If one of them does not answer, the next heartbeat asks all
// peers.
void Raft::BeginReadRound(Time now) {
  auto& leader = std::get<Leader>(role_);
  if (leader.peers.empty()) return leader.rounds.Begin(now);
  std::vector<Progress*> current;
  for (Progress& peer : leader.peers) {
    if (!peer.lost_entry() && peer.acked_round() == leader.rounds.last()) current.push_back(&peer);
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
  if (confirmed == last && leader.reads.back().round > last) {
    BeginReadRound(now);
    confirmed = ConfirmedRound();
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
