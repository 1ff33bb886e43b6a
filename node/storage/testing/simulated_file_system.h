// A file system in memory, on a simulated disk that can crash, fill up, respond slowly, and fail.
// Whatever is written is visible at once, but is certain to survive a crash only after a sync: of
// the file for its contents, of its directory for its name.
#ifndef TIDEMARK_NODE_STORAGE_TESTING_SIMULATED_FILE_SYSTEM_H_
#define TIDEMARK_NODE_STORAGE_TESTING_SIMULATED_FILE_SYSTEM_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/random.h"
#include "node/storage/files/file_system.h"

namespace tidemark::storage {

class SimulatedFileSystem final : public FileSystem {
 public:
  SimulatedFileSystem();
  // A copy has the same files and names, synced or not, but no locks. Copying is cheap, because
  // contents are shared until one of them changes.
  SimulatedFileSystem(const SimulatedFileSystem& other);
  SimulatedFileSystem& operator=(const SimulatedFileSystem& other);
  ~SimulatedFileSystem() override;

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  bool Exists(const std::string& path) const override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) const override;
  absl::Status MakeDirectories(const std::string& path) override;
  absl::Status SyncDirectory(const std::string& path) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<DirectoryLock>> LockExclusive(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<DirectoryLock>> LockShared(const std::string& path) override;

  // --- Crashes ----------------------------------------------------------------------------------
  // The machine loses its power. Any part of the unsynced data may survive: each change of a name
  // and each 512-byte sector of a write separately. Locks are released. Files that are still open
  // continue to work, but on a disk that nobody can see any more.
  void Crash(Random* random);

  // --- Slow syncs -------------------------------------------------------------------------------
  // While syncs are deferred, each returns OK immediately and takes effect at CompleteSyncs. If the
  // machine crashes before that, the first few of them may have been completed, and the operations
  // up to the next sync executed; everything after that has not happened. set_defer_syncs(false)
  // completes all.
  void set_defer_syncs(bool defer_syncs);
  // How many syncs (of files and directories) have been requested so far.
  uint64_t sync_count() const;
  // How many bytes File::StartWriteback has been called for. The calls make nothing durable.
  uint64_t writeback_bytes() const;
  // Completes all syncs, or all up to the `count`-th since the beginning.
  void CompleteSyncs();
  void CompleteSyncs(uint64_t count);

  // --- Faults -----------------------------------------------------------------------------------
  // The total size that the files may have, each rounded up to 4 KiB. A write beyond that writes
  // what fits and returns ResourceExhausted. `bytes` may be below used_bytes().
  void set_capacity_bytes(uint64_t bytes);
  uint64_t FreeBytes(const std::string& path) const override;
  // Succeeds if `size` bytes are free, but later writes can still find the disk full, as on ZFS.
  bool Preallocate(const std::string& path, uint64_t size) override {
    return FreeBytes(path) >= size;
  }
  uint64_t used_bytes() const;
  // How many writes, truncations, syncs and changes of names there have been so far.
  uint64_t operation_count() const;
  // Makes the n-th such operation from now on (1: the next) fail once, as on a broken disk. A write
  // may then have written a part that ends at the end of a sector.
  //
  // A failed sync does what it does on Linux: the pages of 4 KiB that it could not write count as
  // clean. Every process can still read them, and later syncs succeed without writing them. Such a
  // page reaches the disk only if somebody writes to it again, and a name only if its directory
  // changes again. Page p of the file is not affected if bit p % 64 of `spared_pages` is set.
  void FailAt(uint64_t nth_operation, uint64_t spared_pages = 0);
  void FailNext() { FailAt(1); }
  // The system needs the memory of clean pages. Those of a failed sync then read as the disk has
  // them.
  void EvictCleanPages();

  // --- All possible crashes ----------------------------------------------------------------------
  // Starts to record operations. trace_size() is the number recorded.
  void StartTrace();
  size_t trace_size() const;
  // Calls `visit` with possible results of a crash at each moment since StartTrace. `crash_point`
  // is the number of operations that had been executed. Tries all subsets of the unsynced parts if
  // there are at most 2^8, otherwise 2^8 random subsets, among them all parts and none. Only visits
  // points that are multiples of `stride`.
  using CrashVisitor = std::function<void(size_t crash_point, SimulatedFileSystem* crashed_files)>;
  void EnumerateCrashes(Random* random, const CrashVisitor& visit, size_t stride = 1) const;

  // --- For tests of damage ----------------------------------------------------------------------
  // ReadContents returns a file's visible bytes. SetContents replaces them, and is durable at once.
  std::string ReadContents(const std::string& path) const;
  void SetContents(const std::string& path, std::string_view bytes);

 private:
  struct MachineState;
  class OpenFile;
  class HeldLock;

  std::shared_ptr<MachineState> state_;
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_TESTING_SIMULATED_FILE_SYSTEM_H_
