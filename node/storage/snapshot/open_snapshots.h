// Finds the snapshot that a node starts from, and opens the store for further ones. README.md
// describes the format.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_OPEN_SNAPSHOTS_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_OPEN_SNAPSHOTS_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "node/kv/state_machine.h"
#include "node/raft/snapshot.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/snapshot_store.h"

namespace tidemark::storage {

// The newest installed snapshot and its state; both are empty if there is none.
struct LoadedSnapshot {
  std::optional<raft::Snapshot> snapshot;
  std::shared_ptr<kv::StateMachine> machine;
};

// With kLater, the caller must call SortKeys. Commands are applied faster before that.
enum class Sorting { kNow, kLater };
// Ends the load of a state, on all cores if the state is large.
void SortKeys(kv::StateMachine* machine);

// Reads the newest snapshot and changes nothing. `directory` must exist and belong to one node.
// DataLoss if the snapshot is damaged; names the file, the offset and what to do. Older snapshots
// are not used instead, because the log may not reach back to them. DataLoss too if there is
// another snapshot that this one does not continue.
absl::StatusOr<LoadedSnapshot> ReadNewestSnapshot(FileSystem* file_system,
                                                  const std::string& directory,
                                                  Sorting sorting = Sorting::kNow);

// The error for a snapshot that does not contain what is committed according to `other`, which is
// in the same directory.
absl::Status OfAnotherHistory(const std::string& directory, raft::LogPosition last_included,
                              std::string_view other);

struct OpenedSnapshots {
  std::unique_ptr<SnapshotStore> store;
  std::optional<raft::Snapshot> snapshot;
  std::shared_ptr<kv::StateMachine> machine;
  std::vector<std::string> notices;                              // for the operator, one line each
  std::shared_ptr<const std::atomic<uint64_t>> installed_bytes;  // the store keeps it up to date
};

// Goes on with what ReadNewestSnapshot has returned. Removes snapshots that are incomplete after a
// crash, and those that this one has replaced. So the caller must know that the log continues this
// one: otherwise the log may need one of the others. The caller must hold the node's lock.
// `file_system` must outlive the store.
absl::StatusOr<OpenedSnapshots> OpenSnapshots(FileSystem* file_system, const std::string& directory,
                                              LoadedSnapshot newest);
// Reads the newest snapshot itself, for a directory without a log.
absl::StatusOr<OpenedSnapshots> OpenSnapshots(FileSystem* file_system,
                                              const std::string& directory);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_OPEN_SNAPSHOTS_H_
