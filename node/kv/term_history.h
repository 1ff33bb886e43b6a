// The cluster id and the first index of each term, used to check whether a session token comes from
// this log. This is replicated state: it covers only applied entries.
#ifndef TIDEMARK_NODE_KV_TERM_HISTORY_H_
#define TIDEMARK_NODE_KV_TERM_HISTORY_H_

#include <cstdint>
#include <vector>

#include "node/kv/snapshot/state_part.h"
#include "protocol/session.h"

namespace tidemark::kv {

// After a restore from a backup or a force, the log skips at least this many indexes, because the
// original cluster may have used them for writes that are lost.
inline constexpr protocol::LogIndex kIndexesSkippedByRestore = protocol::LogIndex{1} << 32;

class TermHistory {
 public:
  TermHistory() = default;
  // Creates a copy-on-write fork of `base`, which must outlive this object and must not change.
  explicit TermHistory(const TermHistory* base);

  // Records that the entry at `first_index` begins `term`, whose random id is `stamp`. Indexes and
  // terms must rise from call to call.
  void BeginTerm(protocol::LogIndex first_index, uint64_t term, uint32_t stamp);
  // Sets the cluster id when a configuration entry is applied.
  void SetCluster(uint32_t cluster) { cluster_ = cluster; }
  // Records that this cluster was restored from a backup of `parent`. REQUIRES: this is not a
  // copy-on-write fork.
  void AddParent(const ParentCluster& parent);

  uint32_t cluster() const { return cluster_; }
  // All terms in order. REQUIRES: this is not a copy-on-write fork.
  const std::vector<TermRun>& terms() const;
  // The clusters from whose backups this cluster was restored, directly or indirectly, oldest
  // first. terms() includes their terms.
  const std::vector<ParentCluster>& parents() const { return base_ ? base_->parents_ : parents_; }
  // Whether `index` lies in a range that a restore or a force skipped. If a client has seen such an
  // index, it has seen writes that were lost.
  bool WasSkipped(protocol::LogIndex index) const;
  // Converts a session token issued before a restore from a backup, so that this cluster can check
  // it. The result passes the check only if the backup included the token's log entry. Returns
  // other tokens unchanged.
  protocol::Session TranslateParentToken(protocol::Session session) const;
  // Whether no term has begun yet, in which case no session tokens exist.
  bool empty() const { return LastRun() == nullptr; }
  // Returns the session token for the applied entry at `index`. REQUIRES: `index` is not before the
  // first entry of the first term. O(log terms).
  protocol::Session TokenAt(protocol::LogIndex index) const;
  // Returns the stamp (random id) of the term that contains `index`, or 0 before the first term.
  // O(log terms).
  uint32_t StampAt(protocol::LogIndex index) const;
  // Checks whether the token `session` comes from this log, comparing the cluster id first.
  // `last_applied` is the last applied index. O(log terms).
  //
  // Returns kFromFuture if the token's index is beyond `last_applied`. That proves the token
  // invalid while applying a command, or at a leader that has confirmed its leadership. Otherwise
  // this node may merely be behind.
  protocol::Verdict ValidateToken(const protocol::Session& session,
                                  protocol::LogIndex last_applied) const;

  // Returns this history's part of the state hash. O(1).
  uint64_t Hash(uint64_t seed) const;

 private:
  // Returns the term that contains `index`, or nullptr if `index` is before the first term.
  const TermRun* FindRun(protocol::LogIndex index) const;
  const TermRun* LastRun() const;

  const TermHistory* base_ = nullptr;
  uint32_t cluster_ = 0;
  std::vector<TermRun> runs_;
  uint64_t runs_hash_ = 0;
  std::vector<ParentCluster> parents_;
  uint64_t parents_hash_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_TERM_HISTORY_H_
