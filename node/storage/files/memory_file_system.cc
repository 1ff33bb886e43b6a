#include "node/storage/files/memory_file_system.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::storage {
namespace {

absl::Status MissingFileError(const std::string& path) {
  return absl::NotFoundError(Concat("there is no file ", path));
}

class MemoryFile final : public File {
 public:
  MemoryFile(const std::string& path, std::shared_ptr<std::string> contents)
      : File(path), contents_(std::move(contents)) {}

  absl::StatusOr<uint64_t> Size() const override { return contents_->size(); }

  absl::Status ReadAt(uint64_t offset, size_t bytes, char* to) const override {
    if (offset > contents_->size() || contents_->size() - offset < bytes) {
      return absl::DataLossError(Concat(path(), " ends before byte ", offset + bytes));
    }
    std::copy_n(contents_->data() + offset, bytes, to);
    return absl::OkStatus();
  }

  absl::Status WriteAt(uint64_t offset, std::string_view bytes) override {
    if (contents_->size() < offset + bytes.size()) contents_->resize(offset + bytes.size());
    std::ranges::copy(bytes, contents_->begin() + static_cast<int64_t>(offset));
    return absl::OkStatus();
  }

  absl::Status Truncate(uint64_t size) override {
    contents_->resize(size);
    return absl::OkStatus();
  }
  absl::Status SyncData() override { return absl::OkStatus(); }
  absl::Status SyncAll() override { return absl::OkStatus(); }

 private:
  const std::shared_ptr<std::string> contents_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<File>> MemoryFileSystem::Open(const std::string& path,
                                                             OpenMode mode) {
  auto it = contents_by_path_.find(path);
  if (mode == OpenMode::kCreateNew && it != contents_by_path_.end()) {
    return absl::AlreadyExistsError(path);
  }
  if (mode == OpenMode::kCreate || mode == OpenMode::kCreateNew) {
    // Use a new buffer, so that files that are already open keep the old contents.
    it = contents_by_path_.insert_or_assign(path, std::make_shared<std::string>()).first;
  }
  if (it == contents_by_path_.end()) return MissingFileError(path);
  return std::make_unique<MemoryFile>(path, it->second);
}

absl::StatusOr<std::vector<std::string>> MemoryFileSystem::List(
    const std::string& directory) const {
  const std::string prefix = directory + "/";
  std::vector<std::string> names;
  for (auto it = contents_by_path_.lower_bound(prefix); it != contents_by_path_.end(); ++it) {
    if (it->first.compare(0, prefix.size(), prefix) != 0) break;
    names.push_back(it->first.substr(prefix.size()));
  }
  return names;
}

absl::Status MemoryFileSystem::Rename(const std::string& from, const std::string& to) {
  auto it = contents_by_path_.find(from);
  if (it == contents_by_path_.end()) return MissingFileError(from);
  contents_by_path_.insert_or_assign(to, std::move(it->second));
  contents_by_path_.erase(it);
  return absl::OkStatus();
}

absl::Status MemoryFileSystem::Remove(const std::string& path) {
  return contents_by_path_.erase(path) > 0 ? absl::OkStatus() : MissingFileError(path);
}

absl::StatusOr<std::unique_ptr<DirectoryLock>> MemoryFileSystem::LockExclusive(
    const std::string& /*path*/) {
  return std::make_unique<DirectoryLock>();
}

}  // namespace tidemark::storage
