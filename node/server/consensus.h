// The consensus core, and whether it may have changed. Most steps of a busy node only answer reads,
// and need not ask consensus what is to be done.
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
  // Takes what raft::Raft takes.
  Consensus(const raft::Identity& identity, const raft::Options& options, raft::Restored restored,
            Random* random, Time now)
      : raft_(identity, options, std::move(restored), random, now) {}

  const raft::Raft& state() const { return raft_; }
  // For all calls that may change it.
  raft::Raft* Change() {
    changed_ = true;
    return &raft_;
  }
  // This can wait until something else changes.
  void SetRetention(const raft::Retention& retention) { raft_.SetRetention(retention); }
  // Works as raft::Raft::CollectReady, but returns null if nothing has changed since the last call.
  raft::Ready* CollectReady(uint64_t sequence) {
    return std::exchange(changed_, false) ? raft_.CollectReady(sequence) : nullptr;
  }

  // Whether Change was called since the last CollectReady.
  bool changed() const { return changed_; }

 private:
  raft::Raft raft_;
  bool changed_ = true;  // its start may have caused something
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_CONSENSUS_H_
