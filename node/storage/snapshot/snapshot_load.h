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

// Reads and unpacks a file in the calling thread, while other threads build the state from what was
// read before. Errors are those of LoadSnapshot.
class SnapshotLoader {
 public:
  // `gauge` shows other threads how much memory the loader holds.
  SnapshotLoader(FileSystem* file_system, std::string path, std::atomic<uint64_t>* gauge = nullptr);
  ~SnapshotLoader();
  SnapshotLoader(const SnapshotLoader&) = delete;
  SnapshotLoader& operator=(const SnapshotLoader&) = delete;

  // Loads part of a file that is still being written and has `size` bytes so far. Stops shortly
  // before `size`, or once the loaded state uses about `max_memory` bytes. Finish reports any
  // error.
  void Advance(uint64_t size, uint64_t max_memory = UINT64_MAX);
  // Call this once the file is complete. Loads the rest of the file, but stops and returns false if
  // the loaded state grows to about `max_memory` bytes.
  bool FitsInto(uint64_t max_memory);
  // Loads the rest. If Advance was called, then last with the whole size.
  absl::StatusOr<LoadedSnapshot> Finish(Sorting sorting);

 private:
  struct Block {
    uint64_t at = 0;
    std::string state;
  };
  // Enough blocks to pay for some threads.
  struct Batch {
    std::array<Block, 16> blocks;
    size_t size = 0;
  };

  void ReadBlock();
  void AwaitBuilding();
  absl::Status Build(const Batch& batch);
  absl::Status Take(const kv::StatePart& part);

  FileSystem* const file_system_;
  const std::string path_;
  std::atomic<uint64_t>* const gauge_;  // may be null
  std::optional<SnapshotReader> reader_;
  std::optional<absl::Status> end_;  // OK at the end of the file, or the error that came first
  Batch read_;
  // The estimated peak memory use of the state built so far. Blocks that are still being processed
  // are not counted.
  uint64_t memory_ = 0;

  // These belong to `building_` while it runs.
  Batch built_;
  kv::StateBuilder builder_;
  wire::StateReader parts_;
  absl::Status status_;
  std::future<void> building_;  // last, so that it ends first
};

// Errors: DataLoss (the file is damaged, or its contents are no valid state; names file and
// offset), FailedPrecondition (another format), and those of the file system.
absl::StatusOr<LoadedSnapshot> LoadSnapshot(FileSystem* file_system, const std::string& path,
                                            Sorting sorting = Sorting::kNow);

// Reads the head of the state, which the file begins with, and no more than that.
absl::StatusOr<kv::StateHead> ReadStateHead(FileSystem* file_system, const std::string& path);

// Calls `take` with each part of the state, in order, without building the state. An error from
// `take` ends this and is returned. A part is valid during its call only.
absl::StatusOr<raft::Snapshot> ReadSnapshotParts(
    FileSystem* file_system, const std::string& path,
    absl::FunctionRef<absl::Status(const kv::StatePart&)> take);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_SNAPSHOT_LOAD_H_
