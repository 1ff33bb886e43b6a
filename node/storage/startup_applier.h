// Applies the committed entries of a long log while the log is read at startup, so that only its
// tail is in memory at once. The node then starts as if it had a snapshot at the last applied
// entry.
#ifndef TIDEMARK_NODE_STORAGE_STARTUP_APPLIER_H_
#define TIDEMARK_NODE_STORAGE_STARTUP_APPLIER_H_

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

class StartupApplier {
 public:
  // Entries will be applied to the state of the snapshot `newest_snapshot`. Its keys must not be
  // sorted yet, and it must outlive the calls of OnSegmentRead. The last `resident_bytes` of the
  // log stay unapplied; zero disables applying altogether. `change_history_bytes` limits the
  // history of changes kept for watchers.
  StartupApplier(const LoadedSnapshot* newest_snapshot, uint64_t resident_bytes,
                 uint64_t change_history_bytes);

  // Call this after reading each log segment. A background thread may apply its entries while the
  // next segment is read.
  void OnSegmentRead(RecordReplay* replay);
  // Waits for the background thread, after which the state may be read.
  void WaitForApplyTask();
  // Returns an error unless the last applied entry is the one after which `recovered` resumes.
  absl::Status CheckNoGap(const std::string& node_dir,
                          const server::RecoveredState& recovered) const;
  // Sorts the keys, and moves the state machine and the summary of the applied entries into
  // `recovered`.
  void Finish(server::RecoveredState* recovered);

 private:
  bool MayApply(const RecordReplay& replay) const;
  void ApplyEntries(const std::vector<raft::EntryRef>& entries);
  void ApplyEntry(const raft::Entry& entry);

  const LoadedSnapshot& newest_snapshot_;
  const uint64_t resident_bytes_;
  const uint64_t change_history_bytes_;
  std::shared_ptr<kv::StateMachine> machine_;  // null until there is a snapshot or an applied entry
  raft::LogPosition last_applied_;             // the last entry that machine_ includes
  server::AppliedDuringRecovery summary_;
  std::vector<raft::EntryRef> background_batch_;  // the batch for the background thread
  std::future<void> apply_task_;                  // declared last: the task uses the other members
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_STARTUP_APPLIER_H_
