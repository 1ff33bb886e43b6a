// The log that all simulated peers share, and the state after its committed entries.
#ifndef TIDEMARK_VERIFICATION_FUZZ_PEERS_PEERS_LOG_H_
#define TIDEMARK_VERIFICATION_FUZZ_PEERS_PEERS_LOG_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/kv/state_machine.h"
#include "node/raft/messages.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"

namespace tidemark::fuzz_peers {

class PeersLog {
 public:
  struct SnapshotFile {
    raft::Snapshot snapshot;
    std::string bytes;
  };
  struct CommittedEntry {
    Index index;
    std::optional<protocol::ApplyResult> apply_result;  // if it is a command
  };

  PeersLog() : machine_(std::make_unique<kv::StateMachine>()) {}

  bool empty() const { return last().index == Index(); }
  raft::LogPosition base() const { return base_; }
  raft::LogPosition last() const { return entries_.empty() ? base_ : entries_.back()->position; }
  Index commit_index() const { return commit_index_; }
  const raft::Configuration& configuration() const { return configuration_; }
  uint64_t Hash() const { return machine_->Hash(); }

  // Returns zero if nothing is known about that index.
  Term TermAt(Index index) const;
  // Returns at most `count` entries after `prev`.
  raft::EntryBatch EntriesAfter(Index prev, size_t count) const;
  // Replaces the entries from this index on. Returns false if the entry does not fit, or
  // contradicts a committed one.
  bool Append(const raft::EntryRef& entry);
  // Commits up to `index` and returns the newly committed entries with their results.
  std::vector<CommittedEntry> Commit(Index index);
  // Drops all committed entries except the last `keep_count`.
  void Trim(size_t keep_count);
  // Returns a snapshot of the committed state.
  SnapshotFile MakeSnapshot() const;

 private:
  raft::LogPosition base_;
  std::deque<raft::EntryRef> entries_;  // after base_
  Index commit_index_;
  raft::LogPosition last_applied_;
  raft::Configuration configuration_;
  std::unique_ptr<kv::StateMachine> machine_;
};

}  // namespace tidemark::fuzz_peers

#endif  // TIDEMARK_VERIFICATION_FUZZ_PEERS_PEERS_LOG_H_
