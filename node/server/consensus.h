// Wraps the Raft core and tracks whether it may have changed. Most steps of a busy node only answer
// reads, and can skip collecting Raft's output.
#ifndef TIDEMARK_NODE_SERVER_CONSENSUS_H_
#define TIDEMARK_NODE_SERVER_CONSENSUS_H_

#include <cstdint>
#include <utility>

#include "common/base/random.h"
#include "common/base/time.h"
#include "node/raft/raft.h"

namespace tidemark::server {

class Consensus {
 public:
  // The arguments are those of raft::Raft's constructor.
  Consensus(const raft::Identity& identity, const raft::Options& options,
            raft::RestoredState restored, Random* random, Time now)
      : raft_(identity, options, std::move(restored), random, now) {}

  const raft::Raft& raft() const { return raft_; }
  // Returns the Raft core for a mutating call, and marks it as changed.
  raft::Raft* mutable_raft() {
    has_changed_ = true;
    return &raft_;
  }
  // Sets how much log is kept. Raft is not marked as changed, because the new limits can wait for
  // its next change.
  void SetRetention(const raft::LogRetention& retention) { raft_.SetRetention(retention); }
  // Works as raft::Raft::CollectReady, but returns null if nothing has changed since the last call.
  raft::Ready* CollectReady(uint64_t batch_number) {
    return std::exchange(has_changed_, false) ? raft_.CollectReady(batch_number) : nullptr;
  }

  // Whether mutable_raft was called since the last CollectReady.
  bool has_changed() const { return has_changed_; }

 private:
  raft::Raft raft_;
  bool has_changed_ = true;  // initially true, because Raft's constructor may have produced output
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_CONSENSUS_H_
