#include "node/storage/testing/simulated_file_system.h"

#include <algorithm>
#include <cerrno>
#include <deque>
#include <limits>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/storage/files/system_error.h"
#include "node/storage/testing/crashable_disk.h"

namespace tidemark::storage {
namespace {

using Kind = DiskOperation::Kind;

constexpr uint64_t kBlockBytes = 4096;
constexpr int kMaxExhaustiveParts = 8;  // up to this many parts, all subsets are tried
constexpr uint64_t kMaxSubsets = uint64_t{1} << kMaxExhaustiveParts;

uint64_t RoundUpToBlocks(uint64_t bytes) {
  return (bytes + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
}

bool IsZero(std::string_view bytes) {
  return !bytes.empty() && bytes[0] == 0 && bytes.substr(1) == bytes.substr(0, bytes.size() - 1);
}

// How much a failed write has written. Systems write whole pages, so this ends at the end of a
// sector.
uint64_t PartialWriteBytes(uint64_t offset, uint64_t bytes) {
  const uint64_t end = (offset + bytes / 2) / kDiskSectorBytes * kDiskSectorBytes;
  return end - std::min(end, offset);
}

DiskOperation MakeWriteOperation(uint64_t file, uint64_t offset, std::string_view bytes) {
  if (IsZero(bytes)) {
    return {.kind = Kind::kWriteZeros, .file_id = file, .offset = offset, .size = bytes.size()};
  }
  return {.kind = Kind::kWrite,
          .file_id = file,
          .offset = offset,
          .size = bytes.size(),
          .bytes = std::string(bytes)};
}

}  // namespace

struct SimulatedFileSystem::MachineState {
  using Page = std::pair<uint64_t, uint64_t>;  // a file, and the number of a page in it

  mutable std::mutex mutex;
  DiskImage visible_image;  // the visible files
  CrashableDisk disk;       // with the effects of all completed syncs
  // The first sync that is not completed, and everything after it.
  std::deque<OperationRef> deferred_operations;
  uint64_t next_file_id = 1;
  bool defer_syncs = false;
  uint64_t sync_count = 0;
  uint64_t writeback_bytes = 0;
  uint64_t completed_sync_count = 0;
  uint64_t operation_count = 0;
  std::optional<uint64_t> fail_at_operation;
  uint64_t spared_pages = 0;
  std::set<Page> unwritten_clean_pages;  // clean, although the disk does not have them
  uint64_t capacity_bytes = std::numeric_limits<uint64_t>::max();
  uint64_t bytes_in_use = 0;
  std::set<std::string> locked_paths;
  bool is_tracing = false;
  CrashableDisk disk_at_trace_start;
  std::vector<OperationRef> trace;

  // A copy of the same disk, in another machine.
  std::shared_ptr<MachineState> Clone() const {
    auto clone = std::make_shared<MachineState>();
    const std::lock_guard<std::mutex> guard(mutex);
    clone->visible_image = visible_image;
    clone->disk = disk;
    clone->deferred_operations = deferred_operations;
    clone->next_file_id = next_file_id;
    clone->defer_syncs = defer_syncs;
    clone->sync_count = sync_count;
    clone->writeback_bytes = writeback_bytes;
    clone->completed_sync_count = completed_sync_count;
    clone->operation_count = operation_count;
    clone->unwritten_clean_pages = unwritten_clean_pages;
    clone->capacity_bytes = capacity_bytes;
    clone->bytes_in_use = bytes_in_use;
    return clone;
  }

  void Restart(DiskImage image) {
    visible_image = image;
    disk = CrashableDisk();
    disk.set_image(std::move(image));
    deferred_operations.clear();
    unwritten_clean_pages.clear();
    completed_sync_count = sync_count;
    bytes_in_use = 0;
    for (const auto& [file, contents] : visible_image.contents_by_file_id) {
      bytes_in_use += RoundUpToBlocks(contents->size());
    }
  }

  bool IsDirectory(const std::string& path) const {
    if (path == "." || path == "/") return true;
    const auto it = visible_image.file_ids_by_path.find(path);
    return it != visible_image.file_ids_by_path.end() && it->second == 0;
  }

  uint64_t BytesUsedBy(const std::string& path) const {
    const auto it = visible_image.file_ids_by_path.find(path);
    return it == visible_image.file_ids_by_path.end()
               ? 0
               : RoundUpToBlocks(visible_image.ContentsOf(it->second).size());
  }

  bool CountAndMaybeFail() {
    ++operation_count;
    if (!fail_at_operation.has_value() || operation_count < *fail_at_operation) return false;
    fail_at_operation.reset();
    return true;
  }

  void Execute(DiskOperation operation) {
    const auto operation_ref = std::make_shared<const DiskOperation>(std::move(operation));
    visible_image.Apply(*operation_ref);
    if (is_tracing) trace.push_back(operation_ref);
    if (operation_ref->IsSync()) ++sync_count;
    if (defer_syncs && (operation_ref->IsSync() || !deferred_operations.empty())) {
      deferred_operations.push_back(operation_ref);
    } else {
      if (operation_ref->IsSync()) ++completed_sync_count;
      disk.Execute(operation_ref);
    }
  }

  absl::Status Sync(DiskOperation sync, const std::string& path) {
    if (!CountAndMaybeFail()) {
      Execute(std::move(sync));
      return absl::OkStatus();
    }
    CompleteSyncs(sync_count);
    std::set<Page> pages;
    for (const OperationRef& lost_operation : disk.FailSync(sync)) {
      if (lost_operation->kind == Kind::kTruncate) continue;
      for (uint64_t page = lost_operation->offset / kBlockBytes;
           page * kBlockBytes < lost_operation->offset + lost_operation->size; ++page) {
        pages.insert({lost_operation->file_id, page});
      }
    }
    for (const Page& page : pages) {
      if ((spared_pages >> page.second % 64 & 1) != 0) {
        MakeDirty(page);
      } else {
        unwritten_clean_pages.insert(page);
      }
    }
    return SystemError(EIO, "sync to disk", path);
  }

  // The visible part of the page, as it is in `image`.
  std::string ReadPage(const Page& page, const DiskImage& image) const {
    const uint64_t size = visible_image.ContentsOf(page.first).size();
    const uint64_t offset = page.second * kBlockBytes;
    std::string bytes(std::min(kBlockBytes, size - std::min(size, offset)), '\0');
    image.ContentsOf(page.first).Read(offset, bytes.size(), bytes.data());
    return bytes;
  }

  void MakeDirty(const Page& page) {
    const std::string bytes = ReadPage(page, visible_image);
    if (!bytes.empty()) Execute(MakeWriteOperation(page.first, page.second * kBlockBytes, bytes));
  }

  // A write to a part of a page makes all of it dirty.
  void DirtyPagesInRange(uint64_t file, uint64_t from, uint64_t to) {
    auto page = unwritten_clean_pages.lower_bound({file, from / kBlockBytes});
    while (page != unwritten_clean_pages.end() && page->first == file &&
           page->second * kBlockBytes < to) {
      MakeDirty(*page);
      page = unwritten_clean_pages.erase(page);
    }
  }

  void CompleteSyncs(uint64_t count) {
    while (!deferred_operations.empty() &&
           (completed_sync_count < count || !deferred_operations.front()->IsSync())) {
      if (deferred_operations.front()->IsSync()) ++completed_sync_count;
      disk.Execute(deferred_operations.front());
      deferred_operations.pop_front();
    }
  }

  absl::Status ChangeName(DiskOperation operation, const char* action) {
    if (CountAndMaybeFail()) return SystemError(EIO, action, operation.path);
    const std::string& replaced_path =
        operation.kind == Kind::kRename ? operation.new_path : operation.path;
    bytes_in_use -= BytesUsedBy(replaced_path);
    Execute(std::move(operation));
    return absl::OkStatus();
  }

  absl::Status Write(uint64_t file, const std::string& path, uint64_t offset,
                     std::string_view bytes) {
    const bool should_fail = CountAndMaybeFail();
    if (should_fail) bytes = bytes.substr(0, PartialWriteBytes(offset, bytes.size()));
    const uint64_t old_bytes = visible_image.ContentsOf(file).size();
    const uint64_t max_file_bytes =
        RoundUpToBlocks(old_bytes) + (capacity_bytes - std::min(capacity_bytes, bytes_in_use));
    const bool is_disk_full = RoundUpToBlocks(offset + bytes.size()) >
                              std::max(max_file_bytes, RoundUpToBlocks(old_bytes));
    if (is_disk_full) {
      bytes = bytes.substr(
          0, max_file_bytes / kBlockBytes * kBlockBytes - std::min(offset, max_file_bytes));
    }
    if (!bytes.empty() && offset < max_file_bytes) {
      Execute(MakeWriteOperation(file, offset, bytes));
      DirtyPagesInRange(file, offset, offset + bytes.size());
      bytes_in_use +=
          RoundUpToBlocks(visible_image.ContentsOf(file).size()) - RoundUpToBlocks(old_bytes);
    }
    if (should_fail) return SystemError(EIO, "write to", path);
    return is_disk_full ? SystemError(ENOSPC, "write to", path) : absl::OkStatus();
  }

  absl::Status Truncate(uint64_t file, const std::string& path, uint64_t size) {
    if (CountAndMaybeFail()) return SystemError(EIO, "change the length of", path);
    const uint64_t old_bytes = RoundUpToBlocks(visible_image.ContentsOf(file).size());
    if (RoundUpToBlocks(size) > old_bytes &&
        RoundUpToBlocks(size) - old_bytes >
            capacity_bytes - std::min(capacity_bytes, bytes_in_use)) {
      return SystemError(ENOSPC, "change the length of", path);
    }
    Execute({.kind = Kind::kTruncate, .file_id = file, .size = size});
    bytes_in_use = bytes_in_use - old_bytes + RoundUpToBlocks(size);
    return absl::OkStatus();
  }
};

class SimulatedFileSystem::OpenFile final : public File {
 public:
  OpenFile(std::shared_ptr<MachineState> state, uint64_t file, const std::string& path,
           bool is_writable)
      : File(path), state_(std::move(state)), file_(file), is_writable_(is_writable) {}

  absl::StatusOr<uint64_t> Size() const override {
    const std::lock_guard<std::mutex> guard(state_->mutex);
    return state_->visible_image.ContentsOf(file_).size();
  }

  absl::Status ReadAt(uint64_t offset, size_t bytes, char* to) const override {
    const std::lock_guard<std::mutex> guard(state_->mutex);
    const storage::FileContents& contents = state_->visible_image.ContentsOf(file_);
    if (offset + bytes > contents.size()) {
      return absl::DataLossError(
          Concat(path(), " ended while it was read, at byte ", std::max(offset, contents.size())));
    }
    contents.Read(offset, bytes, to);
    return absl::OkStatus();
  }

  absl::Status WriteAt(uint64_t offset, std::string_view bytes) override {
    const std::lock_guard<std::mutex> guard(state_->mutex);
    if (!is_writable_) return SystemError(EBADF, "write to", path());
    return state_->Write(file_, path(), offset, bytes);
  }

  absl::Status Allocate(uint64_t size) override {
    TM_ASSERT(*Size() == 0);
    return WriteAt(0, std::string(size, '\0'));
  }

  void StartWriteback(uint64_t /*offset*/, uint64_t bytes) override {
    const std::lock_guard<std::mutex> guard(state_->mutex);
    state_->writeback_bytes += bytes;
  }

  absl::Status Truncate(uint64_t size) override {
    const std::lock_guard<std::mutex> guard(state_->mutex);
    if (!is_writable_) return SystemError(EBADF, "change the length of", path());
    return state_->Truncate(file_, path(), size);
  }

  absl::Status SyncData() override {
    const std::lock_guard<std::mutex> guard(state_->mutex);
    return state_->Sync({.kind = Kind::kSyncData, .file_id = file_}, path());
  }

  absl::Status SyncAll() override {
    const std::lock_guard<std::mutex> guard(state_->mutex);
    return state_->Sync({.kind = Kind::kSyncAll, .file_id = file_}, path());
  }

 private:
  std::shared_ptr<MachineState> state_;
  uint64_t file_;
  bool is_writable_;
};

class SimulatedFileSystem::HeldLock final : public DirectoryLock {
 public:
  HeldLock(std::shared_ptr<MachineState> state, const std::string& path)
      : state_(std::move(state)), path_(path) {}
  ~HeldLock() override {
    const std::lock_guard<std::mutex> guard(state_->mutex);
    state_->locked_paths.erase(path_);
  }

 private:
  std::shared_ptr<MachineState> state_;
  std::string path_;
};

SimulatedFileSystem::SimulatedFileSystem() : state_(std::make_shared<MachineState>()) {}
SimulatedFileSystem::SimulatedFileSystem(const SimulatedFileSystem& other)
    : state_(other.state_->Clone()) {}
SimulatedFileSystem& SimulatedFileSystem::operator=(const SimulatedFileSystem& other) {
  if (this != &other) state_ = other.state_->Clone();
  return *this;
}
SimulatedFileSystem::~SimulatedFileSystem() = default;

absl::StatusOr<std::unique_ptr<File>> SimulatedFileSystem::Open(const std::string& path,
                                                                OpenMode mode) {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  auto it = state_->visible_image.file_ids_by_path.find(path);
  if (it != state_->visible_image.file_ids_by_path.end() && it->second == 0) {
    return SystemError(EISDIR, "open", path);
  }
  if (mode == OpenMode::kCreateNew && it != state_->visible_image.file_ids_by_path.end()) {
    return SystemError(EEXIST, "open", path);
  }
  if (mode == OpenMode::kCreate || mode == OpenMode::kCreateNew) {
    if (!state_->IsDirectory(ParentOf(path))) return SystemError(ENOENT, "open", path);
    if (it == state_->visible_image.file_ids_by_path.end()) {
      const uint64_t file = state_->next_file_id++;
      absl::Status status =
          state_->ChangeName({.kind = Kind::kLink, .file_id = file, .path = path}, "open");
      if (!status.ok()) return status;
    } else if (state_->visible_image.ContentsOf(it->second).size() > 0) {
      absl::Status truncate_status = state_->Truncate(it->second, path, 0);
      if (!truncate_status.ok()) return truncate_status;
    }
    it = state_->visible_image.file_ids_by_path.find(path);
  }
  if (it == state_->visible_image.file_ids_by_path.end()) return SystemError(ENOENT, "open", path);
  return std::make_unique<OpenFile>(state_, it->second, path, mode != OpenMode::kRead);
}

bool SimulatedFileSystem::Exists(const std::string& path) const {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  return state_->IsDirectory(path) || state_->visible_image.file_ids_by_path.contains(path);
}

absl::StatusOr<std::vector<std::string>> SimulatedFileSystem::List(
    const std::string& directory) const {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  if (!state_->IsDirectory(directory)) return SystemError(ENOENT, "list", directory);
  std::vector<std::string> names;
  for (const auto& [path, file] : state_->visible_image.file_ids_by_path) {
    if (ParentOf(path) == directory) names.push_back(path.substr(path.rfind('/') + 1));
  }
  std::ranges::sort(names);
  return names;
}

absl::Status SimulatedFileSystem::MakeDirectories(const std::string& path) {
  {
    const std::lock_guard<std::mutex> guard(state_->mutex);
    if (state_->IsDirectory(path)) return absl::OkStatus();
    if (state_->visible_image.file_ids_by_path.contains(path)) {
      return SystemError(ENOTDIR, "make directory", path);
    }
  }
  const std::string parent = ParentOf(path);
  if (absl::Status status = MakeDirectories(parent); !status.ok()) return status;
  {
    const std::lock_guard<std::mutex> guard(state_->mutex);
    absl::Status status =
        state_->ChangeName({.kind = Kind::kMakeDirectory, .path = path}, "make directory");
    if (!status.ok()) return status;
  }
  absl::Status sync_status = SyncDirectory(parent);
  if (!sync_status.ok()) Remove(path).IgnoreError();
  return sync_status;
}

absl::Status SimulatedFileSystem::SyncDirectory(const std::string& path) {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  if (!state_->IsDirectory(path)) return SystemError(ENOENT, "open", path);
  return state_->Sync({.kind = Kind::kSyncDirectory, .path = path}, path);
}

absl::Status SimulatedFileSystem::Rename(const std::string& from, const std::string& to) {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  TM_ASSERT(ParentOf(from) == ParentOf(to));
  const std::string action = "rename to " + to + " the file";
  const auto it = state_->visible_image.file_ids_by_path.find(from);
  if (it == state_->visible_image.file_ids_by_path.end()) return SystemError(ENOENT, action, from);
  return state_->ChangeName(
      {.kind = Kind::kRename, .file_id = it->second, .path = from, .new_path = to}, action.c_str());
}

absl::Status SimulatedFileSystem::Remove(const std::string& path) {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  const auto it = state_->visible_image.file_ids_by_path.find(path);
  if (it == state_->visible_image.file_ids_by_path.end()) {
    return SystemError(ENOENT, "remove", path);
  }
  return state_->ChangeName({.kind = Kind::kUnlink, .file_id = it->second, .path = path}, "remove");
}

absl::StatusOr<std::unique_ptr<DirectoryLock>> SimulatedFileSystem::LockExclusive(
    const std::string& path) {
  if (!Exists(path)) {
    absl::StatusOr<std::unique_ptr<File>> lock_file = Open(path, OpenMode::kCreate);
    if (!lock_file.ok()) return lock_file.status();
  }
  const std::lock_guard<std::mutex> guard(state_->mutex);
  if (!state_->locked_paths.insert(path).second) return InUseError(path);
  return std::make_unique<HeldLock>(state_, path);
}

absl::StatusOr<std::unique_ptr<DirectoryLock>> SimulatedFileSystem::LockShared(
    const std::string& path) {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  if (state_->locked_paths.contains(path)) return InUseError(path);
  return std::make_unique<DirectoryLock>();
}

void SimulatedFileSystem::Crash(Random* random) {
  std::shared_ptr<MachineState> new_state = state_->Clone();
  const int64_t executed_count =
      random->Between(0, static_cast<int64_t>(new_state->deferred_operations.size()));
  for (int64_t i = 0; i < executed_count; ++i) {
    new_state->disk.Execute(new_state->deferred_operations[static_cast<size_t>(i)]);
  }
  const int64_t survival_quarters = random->Between(0, 4);
  new_state->Restart(
      new_state->disk.AfterCrash([&] { return random->Between(0, 3) < survival_quarters; }));
  state_ = std::move(new_state);
}

void SimulatedFileSystem::set_defer_syncs(bool defer_syncs) {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  if (!defer_syncs) state_->CompleteSyncs(state_->sync_count);
  state_->defer_syncs = defer_syncs;
}

uint64_t SimulatedFileSystem::sync_count() const {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  return state_->sync_count;
}

uint64_t SimulatedFileSystem::writeback_bytes() const {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  return state_->writeback_bytes;
}

void SimulatedFileSystem::CompleteSyncs() { CompleteSyncs(sync_count()); }

void SimulatedFileSystem::CompleteSyncs(uint64_t count) {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  state_->CompleteSyncs(count);
}

void SimulatedFileSystem::set_capacity_bytes(uint64_t bytes) {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  state_->capacity_bytes = bytes;
}

uint64_t SimulatedFileSystem::used_bytes() const {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  return state_->bytes_in_use;
}

uint64_t SimulatedFileSystem::FreeBytes(const std::string& /*path*/) const {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  return state_->capacity_bytes - std::min(state_->capacity_bytes, state_->bytes_in_use);
}

uint64_t SimulatedFileSystem::operation_count() const {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  return state_->operation_count;
}

void SimulatedFileSystem::FailAt(uint64_t nth_operation, uint64_t spared_pages) {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  TM_ASSERT(nth_operation > 0);
  state_->fail_at_operation = state_->operation_count + nth_operation;
  state_->spared_pages = spared_pages;
}

void SimulatedFileSystem::EvictCleanPages() {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  for (const MachineState::Page& page : std::exchange(state_->unwritten_clean_pages, {})) {
    const std::string bytes = state_->ReadPage(page, state_->disk.image());
    if (!bytes.empty()) {
      state_->visible_image.MutableContents(page.first).Write(page.second * kBlockBytes, bytes);
    }
  }
}

void SimulatedFileSystem::StartTrace() {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  TM_ASSERT(state_->deferred_operations.empty());
  state_->is_tracing = true;
  state_->disk_at_trace_start = state_->disk;
  state_->trace.clear();
}

size_t SimulatedFileSystem::trace_size() const {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  return state_->trace.size();
}

void SimulatedFileSystem::EnumerateCrashes(Random* random, const CrashVisitor& visit,
                                           size_t stride) const {
  CrashableDisk disk = state_->disk_at_trace_start;
  for (size_t crash_point = 0; crash_point <= state_->trace.size(); ++crash_point) {
    if (crash_point > 0) disk.Execute(state_->trace[crash_point - 1]);
    if (crash_point % stride != 0) continue;
    const auto crash = [&](const CrashableDisk::SurvivalChooser& survives) {
      SimulatedFileSystem crashed_files;
      crashed_files.state_->next_file_id = state_->next_file_id;
      crashed_files.state_->capacity_bytes = state_->capacity_bytes;
      crashed_files.state_->Restart(disk.AfterCrash(survives));
      visit(crash_point, &crashed_files);
    };
    // If a part is not kept, others may no longer make a difference. So their number is highest
    // when all are kept.
    int part_count = 0;
    (void)disk.AfterCrash([&] { return ++part_count, true; });
    const bool is_exhaustive = part_count <= kMaxExhaustiveParts;
    const uint64_t subset_count = is_exhaustive ? uint64_t{1} << part_count : kMaxSubsets;
    for (uint64_t subset = 0; subset < subset_count; ++subset) {
      uint64_t survival_bits = is_exhaustive ? subset : random->Next();
      crash([&] {
        if (!is_exhaustive && subset < 2) return subset == 1;
        const bool survives = (survival_bits & 1) != 0;
        survival_bits = is_exhaustive ? survival_bits >> 1 : random->Next();
        return survives;
      });
    }
  }
}

std::string SimulatedFileSystem::ReadContents(const std::string& path) const {
  const std::lock_guard<std::mutex> guard(state_->mutex);
  const auto it = state_->visible_image.file_ids_by_path.find(path);
  TM_ASSERT(it != state_->visible_image.file_ids_by_path.end());
  const storage::FileContents& contents = state_->visible_image.ContentsOf(it->second);
  std::string bytes(contents.size(), '\0');
  contents.Read(0, bytes.size(), bytes.data());
  return bytes;
}

void SimulatedFileSystem::SetContents(const std::string& path, std::string_view bytes) {
  set_defer_syncs(false);
  absl::StatusOr<std::unique_ptr<File>> file = Open(path, OpenMode::kCreate);
  TM_ASSERT(file.ok());
  TM_ASSERT((*file)->WriteAt(0, bytes).ok());
  TM_ASSERT((*file)->SyncAll().ok());
  TM_ASSERT(SyncDirectory(ParentOf(path)).ok());
}

}  // namespace tidemark::storage
