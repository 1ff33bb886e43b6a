// Applies the committed entries of a long log while a start reads it, so that only its end is in
// memory at once. The node then begins as if it had a snapshot there.
#ifndef TIDEMARK_NODE_STORAGE_EARLY_APPLY_H_
#define TIDEMARK_NODE_STORAGE_EARLY_APPLY_H_

#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "node/kv/state_machine.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/storage/snapshot/open_snapshots.h"
#include "node/storage/wal/record_replay.h"

namespace tidemark::storage {

class EarlyApply {
 public:
  // Changes the state of `newest`, whose keys must not be sorted yet, and which must outlive the
  // calls of Advance. The last `kept_bytes` of the log are left to the node; zero: all of it. Keeps
  // `change_bytes` of the latest changes.
  EarlyApply(const LoadedSnapshot* newest, uint64_t kept_bytes, uint64_t change_bytes);

  // To be called after each segment. Another thread may apply it while the next one is read.
  void Advance(RecordReplay* replay);
  // After this, the state may be looked at.
  void Wait();
  // Returns an error unless the state has every entry before the log of `recovered`.
  absl::Status CheckComplete(const std::string& node_dir, const server::Recovered& recovered) const;
  // Sorts the keys, and puts the state, and what was applied to it, into `recovered`.
  void Finish(server::Recovered* recovered);

 private:
  bool MayApply(const RecordReplay& replay) const;
  void ApplyAll(const std::vector<raft::EntryRef>& entries);
  void Apply(const raft::Entry& entry);

  const LoadedSnapshot& newest_;
  const uint64_t kept_bytes_;
  const uint64_t change_bytes_;
  std::shared_ptr<kv::StateMachine> machine_;  // null as long as there is nothing in it
  raft::LogPosition last_;                     // the last entry in it
  server::AppliedEarly applied_;
  std::vector<raft::EntryRef> entries_;  // that are being applied
  std::future<void> applying_;           // uses the members above, so it ends first
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_EARLY_APPLY_H_
