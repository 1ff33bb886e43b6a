#include <memory>
#include <utility>

#include "common/base/assert.h"
#include "node/storage/files/memory_file_system.h"
#include "node/storage/node_storage.h"
#include "node/storage/snapshot/open_snapshots.h"
#include "node/storage/wal/log_store.h"

namespace tidemark::storage {
namespace {

// A log store that discards its records, because an in-memory node never restarts from them.
class MemoryLog final : public LogStore {
 public:
  void Append(const std::vector<server::Record>& /*records*/) override {}
  absl::Status Sync() override { return absl::OkStatus(); }
  void RecordCommitIndex(Index /*index*/) override {}
  absl::Status WriteCommitHint() override { return absl::OkStatus(); }
  uint64_t free_space() const override { return kUnlimitedSpace; }
  absl::StatusOr<bool> PreallocateStep() override { return false; }
  absl::Status DropBelow(Index /*first*/) override { return absl::OkStatus(); }
};

}  // namespace

NodeStorage NewMemoryStorage(Incarnation incarnation, WallClock wall_clock) {
  NodeStorage storage;
  storage.incarnation = incarnation;
  storage.is_new = true;
  storage.log = std::make_unique<MemoryLog>();
  storage.memory_file_system = std::make_unique<MemoryFileSystem>();
  auto snapshots =
      OpenSnapshots(storage.memory_file_system.get(), "snapshots", LoadedSnapshot(), wall_clock);
  TM_ASSERT(snapshots.ok());
  storage.snapshots = std::move(snapshots->store);
  return storage;
}

}  // namespace tidemark::storage
