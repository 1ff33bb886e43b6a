// The terms of the log and the id of the cluster. They suffice to decide for any session whether it
// belongs to this history. This is part of the replicated state and knows applied entries only, so
// an uncommitted entry cannot influence a verdict.
#ifndef TIDEMARK_NODE_KV_HISTORY_H_
#define TIDEMARK_NODE_KV_HISTORY_H_

#include <cstdint>
#include <vector>

#include "node/kv/snapshot/state_part.h"
#include "protocol/session.h"

namespace tidemark::kv {

// A restore skips this many indexes after its backup, because the lost history has used them.
inline constexpr protocol::LogIndex kSkippedByRestore = protocol::LogIndex{1} << 32;

class History {
 public:
  History() = default;
  // Continues `base` without changing it. `base` must outlive this object and must not change.
  explicit History(const History* base);

  // The entry at `first` is the first entry of `term` and carries `stamp`. Indexes and terms must
  // rise from call to call.
  void BeginTerm(protocol::LogIndex first, uint64_t term, uint32_t stamp);
  // A configuration of `cluster` was applied.
  void SetCluster(uint32_t cluster) { cluster_ = cluster; }
  // This history continues a backup of `parent`. REQUIRES: this is not a fork.
  void AddParent(const Parent& parent);

  uint32_t cluster() const { return cluster_; }
  // All terms in order. REQUIRES: this is not a fork.
  const std::vector<TermRun>& terms() const;
  // The oldest first. Their terms are among those above.
  const std::vector<Parent>& parents() const { return base_ ? base_->parents_ : parents_; }
  // Whether a restore has skipped `index`: who has seen it has seen what is lost.
  bool Skipped(protocol::LogIndex index) const;
  // Returns what a parent's session claims in the name of this cluster, so that Judge accepts it
  // exactly if the backup covered it. Any other session is returned as it is.
  protocol::Session Inherit(protocol::Session session) const;
  // No term has begun yet, so there are no sessions.
  bool empty() const { return Last() == nullptr; }
  // The session of a client that has seen everything up to `index`, which must have been applied.
  // REQUIRES: `index` is not before the first entry of the first term. O(log terms).
  protocol::Session At(protocol::LogIndex index) const;
  // The stamp of the term of `index`, or 0 if no term had begun there. O(log terms).
  uint32_t StampAt(protocol::LogIndex index) const;
  // Whether `session` belongs to this history. `end` is the last applied index. Compares the
  // cluster first. kFromFuture means that the session's index is beyond `end`; the caller must know
  // whether that is final (it is at a leader that has confirmed its leadership, and at a command's
  // place in the log) or whether this node is merely behind. O(log terms).
  protocol::Verdict Judge(const protocol::Session& session, protocol::LogIndex end) const;

  // Included in the hash of the state. O(1).
  uint64_t Hash(uint64_t seed) const;

 private:
  // The run that contains `index`, or nullptr if `index` is before the first run.
  const TermRun* RunAt(protocol::LogIndex index) const;
  const TermRun* Last() const;

  const History* base_ = nullptr;
  uint32_t cluster_ = 0;
  std::vector<TermRun> runs_;
  uint64_t runs_hash_ = 0;
  std::vector<Parent> parents_;
  uint64_t parents_hash_ = 0;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_HISTORY_H_
