#include "node/raft/invariants.h"

#include "common/base/assert.h"
#include "node/raft/progress.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

void CheckState(const Raft& raft, LogPosition last_position) {
  TM_ASSERT(raft.commit_index() <= last_position.index);
  TM_ASSERT(raft.durable_index() <= last_position.index);
  TM_ASSERT(last_position.term <= raft.term());
  // Only committed entries are compacted away (§7).
  TM_ASSERT(raft.log().base().index <= raft.commit_index());
  TM_ASSERT(raft.snapshot_index() <= raft.commit_index());
}

void CheckLeader(const Raft& raft, LogPosition last_position) {
  // A leader has voted for itself in its term. Otherwise another node could be elected with its
  // vote (§5.2).
  TM_ASSERT(raft.hard_state().voted_for == raft.self());
  TM_ASSERT(last_position.term == raft.term());
  const Index base = raft.log().base().index;
  for (const Progress& peer : raft.peers()) {
    TM_ASSERT(peer.match_index() < peer.next_index());
    TM_ASSERT(peer.next_index() <= last_position.index.Next());
    TM_ASSERT(peer.snapshot_transfer() == nullptr || peer.match_index() < base);
  }
}

void CheckTransition(const Raft& raft, LogPosition last_position, bool is_same_vote,
                     const InvariantBaseline& previous) {
  TM_ASSERT(raft.term() >= previous.term);
  TM_ASSERT(raft.commit_index() >= previous.commit_index);
  if (raft.term() != previous.term) return;
  // A node votes at most once per term (§5.2).
  TM_ASSERT(previous.voted_for.id.empty() || is_same_vote);
  // Leader Append-Only (figure 3).
  if (previous.is_leader && raft.is_leader()) TM_ASSERT(last_position.index >= previous.last_index);
}

}  // namespace

void CheckInvariants(const Raft& raft, InvariantBaseline* last_checked) {
  const LogPosition last_position = raft.log().last_position();
  CheckState(raft, last_position);
  if (raft.is_leader()) CheckLeader(raft, last_position);
  const bool is_same_vote = raft.hard_state().voted_for == last_checked->voted_for;
  CheckTransition(raft, last_position, is_same_vote, *last_checked);
  last_checked->term = raft.term();
  if (!is_same_vote) last_checked->voted_for = raft.hard_state().voted_for;
  last_checked->is_leader = raft.is_leader();
  last_checked->last_index = last_position.index;
  last_checked->commit_index = raft.commit_index();
}

}  // namespace tidemark::raft
