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
#include "node/storage/snapshot/wall_clock.h"

namespace tidemark::storage {

// The newest installed snapshot and its state; both are empty if there is none.
struct LoadedSnapshot {
  std::optional<raft::Snapshot> snapshot;
  std::shared_ptr<kv::StateMachine> machine;
};

// When to sort a loaded snapshot's keys. With kLater the caller must call SortKeys, and commands
// apply faster until then.
enum class KeySorting { kNow, kLater };
// Finishes loading a state machine by sorting its keys, on several cores if there are many.
void SortKeys(kv::StateMachine* machine);

// Reads the newest snapshot and changes nothing. `directory` must exist and belong to one node.
// Returns DataLoss, with the file, the offset and advice, if the snapshot is damaged. Older
// snapshots are not used instead, because the log may not reach back to them. Also returns DataLoss
// if an older snapshot there comes from a different log.
absl::StatusOr<LoadedSnapshot> ReadNewestSnapshot(FileSystem* file_system,
                                                  const std::string& directory,
                                                  KeySorting sorting = KeySorting::kNow);

// Returns the error for a snapshot that contradicts the committed entries of `other_description`, a
// log or snapshot in the same directory.
absl::Status HistoryMismatchError(const std::string& directory, raft::LogPosition last_included,
                                  std::string_view other_description);

struct OpenedSnapshots {
  std::unique_ptr<SnapshotStore> store;
  std::optional<raft::Snapshot> snapshot;
  std::shared_ptr<kv::StateMachine> machine;
  std::vector<std::string> notices;  // for the operator, one line each
  // The installed snapshot's size, updated by the store.
  std::shared_ptr<const std::atomic<uint64_t>> installed_bytes;
};

// Opens the snapshot store with `newest`, the result of ReadNewestSnapshot. Removes incomplete and
// older snapshots, so the caller must first check that the log continues `newest`: otherwise the
// log may need an older snapshot. The caller must hold the node's lock, and `file_system` must
// outlive the store.
absl::StatusOr<OpenedSnapshots> OpenSnapshots(FileSystem* file_system, const std::string& directory,
                                              LoadedSnapshot newest,
                                              WallClock wall_clock = NoWallClock);
// Reads the newest snapshot and opens the store, for a directory without a log.
absl::StatusOr<OpenedSnapshots> OpenSnapshots(FileSystem* file_system,
                                              const std::string& directory);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_OPEN_SNAPSHOTS_H_
