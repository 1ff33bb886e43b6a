#include "node/raft/invariants.h"

#include "common/base/assert.h"
#include "node/raft/progress.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

void CheckState(const Raft& raft, LogPosition last) {
  TM_ASSERT(raft.commit_index() <= last.index);
  TM_ASSERT(raft.durable_index() <= last.index);
  TM_ASSERT(last.term <= raft.term());
  // Only committed entries are compacted away (§7).
  TM_ASSERT(raft.log().base().index <= raft.commit_index());
  TM_ASSERT(raft.snapshot_index() <= raft.commit_index());
}

void CheckLeader(const Raft& raft, LogPosition last) {
  // A leader has voted for itself in its term. Otherwise another node could be elected with its
  // vote (§5.2).
  TM_ASSERT(raft.hard_state().voted_for == raft.self());
  TM_ASSERT(last.term == raft.term());
  const Index base = raft.log().base().index;
  for (const Progress& peer : raft.peers()) {
    TM_ASSERT(peer.match_index() < peer.next_index());
    TM_ASSERT(peer.next_index() <= last.index.Next());
    TM_ASSERT(peer.transfer() == nullptr || peer.match_index() < base);
  }
}

void CheckTransition(const Raft& raft, LogPosition last, bool same_vote,
                     const CheckedState& before) {
  TM_ASSERT(raft.term() >= before.term);
  TM_ASSERT(raft.commit_index() >= before.commit_index);
  if (raft.term() != before.term) return;
  // A node votes at most once per term (§5.2).
  TM_ASSERT(before.voted_for.id.empty() || same_vote);
  // Leader Append-Only (figure 3).
  if (before.leads && raft.leads()) TM_ASSERT(last.index >= before.last_index);
}

}  // namespace

void CheckInvariants(const Raft& raft, CheckedState* last) {
  const LogPosition end = raft.log().last();
  CheckState(raft, end);
  if (raft.leads()) CheckLeader(raft, end);
  const bool same_vote = raft.hard_state().voted_for == last->voted_for;
  CheckTransition(raft, end, same_vote, *last);
  last->term = raft.term();
  if (!same_vote) last->voted_for = raft.hard_state().voted_for;
  last->leads = raft.leads();
  last->last_index = end.index;
  last->commit_index = raft.commit_index();
}

}  // namespace tidemark::raft
