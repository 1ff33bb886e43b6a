// A session token proves that an entry is committed, because a client only ever gets the index,
// term and stamp (the term's random id) of committed entries. If a node's log has that entry, then
// by Log Matching (paper §5.3) the log up to that entry is committed too. So the node can serve a
// read from its log before the leader has told it the commit index.
#ifndef TIDEMARK_NODE_SERVER_READS_PROOF_H_
#define TIDEMARK_NODE_SERVER_READS_PROOF_H_

#include <cstdint>
#include <memory>

#include "node/kv/state_machine.h"
#include "node/raft/types.h"
#include "node/server/node_view.h"

namespace tidemark::server {

// Returns whether this node's log has the entry that `session` names, in the session's cluster.
// Returns false for an entry before the applied index, or too far ahead of it.
bool TokenProvesCommit(const NodeView& node, const protocol::Session& session);

// The state up to an entry that a session proves to be committed: a copy-on-write fork of the
// applied state, on which the proved entries are executed. Neither the applied state nor the commit
// index changes, so a client that forges a session only deceives itself.
class ProvedState {
 public:
  explicit ProvedState(const NodeView* node) : node_(*node) {}

  // Call this at the beginning of each step.
  void BeginStep();
  // Executes the entries up to session.index. Returns false if this step's budget runs out first,
  // or an entry would copy too much data.
  // REQUIRES: TokenProvesCommit(node, session).
  bool TryAdvanceTo(const protocol::Session& session);
  // The state at session.index, valid until the next TryAdvanceTo or step.
  // REQUIRES: TryAdvanceTo has just returned true.
  StoreView state() const;

 private:
  const NodeView& node_;
  // The fork of the applied state. Reads share it, because many of them often follow one write.
  std::unique_ptr<kv::StateMachine> fork_;
  Index fork_base_index_;            // the applied index when the fork was made
  raft::LogPosition fork_position_;  // the last entry that the fork has
  raft::HistoryHash fork_hash_;      // the history hash of the entry at `fork_position_`
  uint64_t executed_bytes_ = 0;      // this step's entries, plus the data that they read and copied
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_PROOF_H_
