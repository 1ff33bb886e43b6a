// Knows which session (cluster, index, term and stamp) belongs to each index of the committed log.
// A node stores only where terms begin (node/kv/term_history.h); this class stores all of it, in
// order to check the node.
#ifndef TIDEMARK_VERIFICATION_SAFETY_TERM_HISTORY_H_
#define TIDEMARK_VERIFICATION_SAFETY_TERM_HISTORY_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "node/raft/types.h"
#include "protocol/session.h"

namespace tidemark::safety {

// Returns the stamp with which `entry` begins its term; nullopt if it begins none.
std::optional<raft::TermStamp> StampIn(const raft::Entry& entry);

class TermHistory {
 public:
  // Takes the next committed entry; the first one has index 1.
  void Add(const raft::Entry& entry);

  uint64_t last_index() const { return terms_.size(); }
  // REQUIRES: 1 ≤ index ≤ last_index().
  protocol::Session SessionAt(uint64_t index) const;
  // Validates `session` by what is known up to index `up_to_index`.
  protocol::Verdict Validate(const protocol::Session& session, uint64_t up_to_index) const;
  bool IsValid(const protocol::Session& session) const {
    return Validate(session, last_index()) == protocol::Verdict::kValid;
  }
  // Returns whether the session was valid for a node that had applied only a part of the log. A
  // forced entry gives the log another cluster's id, and a node may not have reached that entry.
  bool WasEverValid(const protocol::Session& session) const;
  // Returns whether a node that had applied only a part of the log could say that the session's
  // history is lost.
  bool MayBeReportedLost(const protocol::Session& session) const;
  uint32_t cluster() const { return cluster_; }
  bool was_forced() const {
    return !cluster_changes_.empty() && cluster_changes_.front().second != cluster_;
  }

 private:
  struct EntryTerm {
    uint64_t term = 0;
    uint32_t stamp = 0;
  };
  // Returns whether that cluster's id was in force at `index` or later.
  bool WasClusterInForce(uint32_t cluster, uint64_t index) const;

  std::vector<EntryTerm> terms_;
  std::vector<std::pair<uint64_t, uint32_t>> cluster_changes_;  // from which index on, and the id
  uint32_t cluster_ = 0;
};

}  // namespace tidemark::safety

#endif  // TIDEMARK_VERIFICATION_SAFETY_TERM_HISTORY_H_
