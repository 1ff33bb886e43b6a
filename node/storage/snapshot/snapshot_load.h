// Reads a snapshot's file and builds the state machine that it contains.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_LOAD_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_LOAD_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <future>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "node/kv/snapshot/state_builder.h"
#include "node/kv/snapshot/state_part.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/open_snapshots.h"
#include "node/storage/snapshot/snapshot_reader.h"
#include "node/wire/disk/state_codec.h"

namespace tidemark::storage {

// Reads and decompresses a snapshot file in the calling thread, while other threads build the state
// from earlier blocks. Returns the same errors as LoadSnapshot.
class SnapshotLoader {
 public:
  // The loader publishes its memory use in `*memory_gauge`, if given, for other threads to read.
  SnapshotLoader(FileSystem* file_system, std::string path,
                 std::atomic<uint64_t>* memory_gauge = nullptr);
  ~SnapshotLoader();
  SnapshotLoader(const SnapshotLoader&) = delete;
  SnapshotLoader& operator=(const SnapshotLoader&) = delete;

  // Loads part of a file that is still being written and has `file_bytes` bytes so far. Stops
  // shortly before `file_bytes`, or once the loaded state uses about `max_memory_bytes` bytes.
  // Finish reports any error.
  void LoadAvailable(uint64_t file_bytes, uint64_t max_memory_bytes = UINT64_MAX);
  // Call this once the file is complete. Loads the rest of the file, but stops and returns false if
  // the loaded state grows to about `max_memory_bytes` bytes. Finish reports any error.
  bool LoadRestWithin(uint64_t max_memory_bytes);
  // Loads the rest of the file. REQUIRES: the last call of LoadAvailable, if any, passed the file's
  // full size.
  absl::StatusOr<LoadedSnapshot> Finish(KeySorting sorting);

 private:
  struct Block {
    uint64_t offset = 0;
    std::string state;
  };
  // A batch of decompressed blocks, large enough to be worth several threads.
  struct Batch {
    std::array<Block, 16> blocks;
    size_t size = 0;
  };

  void ReadBlock();
  void WaitForBuildTask();
  absl::Status BuildFromBatch(const Batch& batch);
  absl::Status AddPart(const kv::StatePart& part);

  FileSystem* const file_system_;
  const std::string path_;
  std::atomic<uint64_t>* const memory_gauge_;  // may be null
  std::optional<SnapshotReader> reader_;
  // Set when reading has ended: OK at the end of the file, or else the first error.
  std::optional<absl::Status> read_status_;
  Batch reading_batch_;
  // The estimated peak memory use of the state built so far. Blocks that are still being processed
  // are not counted.
  uint64_t peak_memory_bytes_ = 0;

  // Only the background task `build_task_` may use these members while it runs.
  Batch building_batch_;
  kv::StateBuilder builder_;
  wire::StateReader part_reader_;
  absl::Status build_status_;
  std::future<void> build_task_;  // declared last, so that the task is joined first
};

// Loads the snapshot file at `path`. Errors: DataLoss (the file is damaged or holds an invalid
// state; names the file and offset), FailedPrecondition (another format), and those of the file
// system.
absl::StatusOr<LoadedSnapshot> LoadSnapshot(FileSystem* file_system, const std::string& path,
                                            KeySorting sorting = KeySorting::kNow);

// Reads only the header of a snapshot file, and returns when the file was written.
absl::StatusOr<SnapshotTime> ReadSnapshotTime(FileSystem* file_system, const std::string& path);

// Reads only the StateHeader at the beginning of a snapshot file.
absl::StatusOr<kv::StateHeader> ReadStateHeader(FileSystem* file_system, const std::string& path);

// Calls `visit_part` with each part of the snapshot's state, in order, without building the state.
// Stops at the first error from `visit_part`, and returns it as DataLoss. A part is valid only
// during its call.
absl::StatusOr<raft::Snapshot> ReadSnapshotParts(
    FileSystem* file_system, const std::string& path,
    absl::FunctionRef<absl::Status(const kv::StatePart&)> visit_part);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_LOAD_H_
