#include "node/storage/testing/crashable_disk.h"

#include <algorithm>
#include <cstring>
#include <set>
#include <utility>

namespace tidemark::storage {
namespace {

using Kind = DiskOperation::Kind;
constexpr size_t kSectorsPerPage = FileContents::kPageBytes / kDiskSectorBytes;

bool AreAllZeros(const char* bytes, size_t size) {
  return size == 0 || (bytes[0] == 0 && std::memcmp(bytes, bytes + 1, size - 1) == 0);
}

}  // namespace

const FileContents::Page* FileContents::PageAt(size_t page) const {
  return page < pages_.size() ? pages_[page].get() : nullptr;
}

FileContents::Page& FileContents::MutablePage(size_t page) {
  if (page >= pages_.size()) pages_.resize(page + 1);
  std::shared_ptr<Page>& slot = pages_[page];
  if (slot == nullptr) {
    slot = std::make_shared<Page>();
    slot->fill(0);
  } else if (slot.use_count() > 1) {
    slot = std::make_shared<Page>(*slot);
  }
  return *slot;
}

void FileContents::Read(uint64_t offset, size_t bytes, char* to) const {
  while (bytes > 0) {
    const size_t page_offset = offset % kPageBytes;
    const size_t part_bytes = std::min(bytes, kPageBytes - page_offset);
    const Page* page = PageAt(offset / kPageBytes);
    if (page == nullptr) {
      std::memset(to, 0, part_bytes);
    } else {
      std::memcpy(to, page->data() + page_offset, part_bytes);
    }
    offset += part_bytes;
    to += part_bytes;
    bytes -= part_bytes;
  }
}

void FileContents::WriteToPages(uint64_t offset, std::string_view bytes) {
  while (!bytes.empty()) {
    const size_t page_offset = offset % kPageBytes;
    const std::string_view part = bytes.substr(0, kPageBytes - page_offset);
    const size_t page = offset / kPageBytes;
    if (PageAt(page) != nullptr || !AreAllZeros(part.data(), part.size())) {
      std::memcpy(MutablePage(page).data() + page_offset, part.data(), part.size());
    }
    offset += part.size();
    bytes.remove_prefix(part.size());
  }
}

void FileContents::ZeroRange(uint64_t offset, uint64_t bytes) {
  bytes = std::min(bytes, std::max(offset, pages_.size() * kPageBytes) - offset);
  while (bytes > 0) {
    const size_t page_offset = offset % kPageBytes;
    const uint64_t part_bytes = std::min<uint64_t>(bytes, kPageBytes - page_offset);
    const size_t page = offset / kPageBytes;
    if (part_bytes == kPageBytes) {
      pages_[page].reset();
    } else if (PageAt(page) != nullptr) {
      std::memset(MutablePage(page).data() + page_offset, 0, part_bytes);
    }
    offset += part_bytes;
    bytes -= part_bytes;
  }
}

void FileContents::Write(uint64_t offset, std::string_view bytes) {
  WriteToPages(offset, bytes);
  size_ = std::max(size_, offset + bytes.size());
}

void FileContents::WriteZeros(uint64_t offset, uint64_t bytes) {
  ZeroRange(offset, bytes);
  size_ = std::max(size_, offset + bytes);
}

void FileContents::Resize(uint64_t size) {
  const uint64_t pages_end = pages_.size() * kPageBytes;
  if (pages_end > size) ZeroRange(size, pages_end - size);
  size_ = size;
}

bool FileContents::HasSameSector(const FileContents& other, uint64_t sector) const {
  const Page* this_page = PageAt(sector / kSectorsPerPage);
  const Page* other_page = other.PageAt(sector / kSectorsPerPage);
  if (this_page == other_page) return true;
  const size_t offset = sector % kSectorsPerPage * kDiskSectorBytes;
  if (this_page == nullptr) return AreAllZeros(other_page->data() + offset, kDiskSectorBytes);
  if (other_page == nullptr) return AreAllZeros(this_page->data() + offset, kDiskSectorBytes);
  return std::memcmp(this_page->data() + offset, other_page->data() + offset, kDiskSectorBytes) ==
         0;
}

void FileContents::CopySector(const FileContents& other, uint64_t sector) {
  char bytes[kDiskSectorBytes];
  other.Read(sector * kDiskSectorBytes, kDiskSectorBytes, bytes);
  WriteToPages(sector * kDiskSectorBytes, std::string_view(bytes, kDiskSectorBytes));
}

std::string ParentOf(const std::string& path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

const FileContents& DiskImage::ContentsOf(uint64_t file) const {
  static const FileContents* const empty_contents = new FileContents;
  const auto it = contents_by_file_id.find(file);
  return it == contents_by_file_id.end() ? *empty_contents : *it->second;
}

FileContents& DiskImage::MutableContents(uint64_t file) {
  std::shared_ptr<const FileContents>& contents = contents_by_file_id[file];
  if (contents == nullptr) {
    contents = std::make_shared<FileContents>();
  } else if (contents.use_count() > 1) {
    contents = std::make_shared<FileContents>(*contents);
  }
  return const_cast<FileContents&>(*contents);  // not shared with anybody else
}

void DiskImage::Apply(const DiskOperation& operation) {
  const auto unlink = [&] {
    const auto it = file_ids_by_path.find(operation.path);
    if (it != file_ids_by_path.end() && it->second == operation.file_id) file_ids_by_path.erase(it);
  };
  switch (operation.kind) {
    case Kind::kWrite:
      return MutableContents(operation.file_id).Write(operation.offset, operation.bytes);
    case Kind::kWriteZeros:
      return MutableContents(operation.file_id).WriteZeros(operation.offset, operation.size);
    case Kind::kTruncate:
      return MutableContents(operation.file_id).Resize(operation.size);
    case Kind::kLink:
    case Kind::kMakeDirectory:
      file_ids_by_path[operation.path] = operation.file_id;
      return;
    case Kind::kRename:
      unlink();
      file_ids_by_path[operation.new_path] = operation.file_id;
      return;
    case Kind::kUnlink:
      return unlink();
    case Kind::kSyncData:
    case Kind::kSyncAll:
    case Kind::kSyncDirectory:
      return;
  }
}

void DiskImage::CollectGarbage() {
  std::map<uint64_t, std::shared_ptr<const FileContents>> linked_files;
  for (const auto& [path, file] : file_ids_by_path) {
    if (file == 0) continue;
    std::shared_ptr<const FileContents>& contents = linked_files[file];
    const auto it = contents_by_file_id.find(file);
    contents = it == contents_by_file_id.end() ? std::make_shared<FileContents>() : it->second;
  }
  contents_by_file_id.swap(linked_files);
  for (const auto& [file, contents] : contents_by_file_id) {
    if (contents->HasPagesPastEnd()) MutableContents(file).Resize(contents->size());
  }
}

// fdatasync need not preserve a truncation unless something was written after it.
std::vector<bool> CrashableDisk::PendingCoveredBy(const DiskOperation& sync) const {
  std::vector<bool> is_covered(pending_operations_.size(), false);
  bool covers_rest = sync.kind != Kind::kSyncData;
  for (size_t i = pending_operations_.size(); i-- > 0;) {
    const DiskOperation& operation = *pending_operations_[i];
    if (sync.kind == Kind::kSyncDirectory) {
      is_covered[i] = operation.IsDirectoryChange() && ParentOf(operation.path) == sync.path;
    } else if (!operation.IsDirectoryChange() && operation.file_id == sync.file_id) {
      covers_rest = covers_rest || operation.kind != Kind::kTruncate;
      is_covered[i] = covers_rest;
    }
  }
  return is_covered;
}

void CrashableDisk::Execute(const OperationRef& operation) {
  if (operation->IsDirectoryChange() && !lost_directory_changes_.empty()) {
    const auto [first, end] = lost_directory_changes_.equal_range(ParentOf(operation->path));
    for (auto lost = first; lost != end; ++lost) pending_operations_.push_back(lost->second);
    lost_directory_changes_.erase(first, end);
  }
  if (!operation->IsSync()) return pending_operations_.push_back(operation);
  const std::vector<bool> is_covered = PendingCoveredBy(*operation);
  size_t remaining_count = 0;
  for (size_t i = 0; i < pending_operations_.size(); ++i) {
    if (is_covered[i]) {
      image_.Apply(*pending_operations_[i]);
    } else {
      std::swap(pending_operations_[remaining_count++], pending_operations_[i]);
    }
  }
  pending_operations_.resize(remaining_count);
  if (operation->kind == Kind::kSyncDirectory) DropUnlinkedFiles();
}

void CrashableDisk::DropUnlinkedFiles() {
  std::set<uint64_t> linked_files;
  for (const auto& [path, file] : image_.file_ids_by_path) linked_files.insert(file);
  for (const OperationRef& operation : pending_operations_) {
    if (operation->IsDirectoryChange()) linked_files.insert(operation->file_id);
  }
  for (const auto& [directory, lost] : lost_directory_changes_) linked_files.insert(lost->file_id);
  std::erase_if(image_.contents_by_file_id,
                [&](const auto& file) { return !linked_files.contains(file.first); });
  std::erase_if(pending_operations_, [&](const OperationRef& operation) {
    return !operation->IsDirectoryChange() && !linked_files.contains(operation->file_id);
  });
}

std::vector<OperationRef> CrashableDisk::FailSync(const DiskOperation& sync) {
  const std::vector<bool> is_covered = PendingCoveredBy(sync);
  std::vector<OperationRef> still_pending;
  std::vector<OperationRef> lost_operations;
  for (size_t i = 0; i < pending_operations_.size(); ++i) {
    if (!is_covered[i]) {
      still_pending.push_back(pending_operations_[i]);
    } else if (pending_operations_[i]->IsDirectoryChange()) {
      lost_directory_changes_.emplace(sync.path, pending_operations_[i]);
    } else {
      lost_operations.push_back(pending_operations_[i]);
    }
  }
  pending_operations_.swap(still_pending);
  return lost_operations;
}

DiskImage CrashableDisk::AfterCrash(const SurvivalChooser& survives) const {
  DiskImage crashed_image = image_;
  DiskImage page_cache = image_;  // the system's page cache after each operation
  for (const OperationRef& ref : pending_operations_) {
    const DiskOperation& operation = *ref;
    page_cache.Apply(operation);
    if (operation.IsDirectoryChange() || operation.kind == Kind::kTruncate) {
      if (survives()) crashed_image.Apply(operation);
      continue;
    }
    if (operation.size == 0) continue;
    const FileContents& cached_contents = page_cache.ContentsOf(operation.file_id);
    const uint64_t end = operation.offset + operation.size;
    for (uint64_t sector = operation.offset / kDiskSectorBytes; sector * kDiskSectorBytes < end;
         ++sector) {
      if (crashed_image.ContentsOf(operation.file_id).HasSameSector(cached_contents, sector) ||
          !survives()) {
        continue;
      }
      crashed_image.MutableContents(operation.file_id).CopySector(cached_contents, sector);
    }
    if (crashed_image.ContentsOf(operation.file_id).size() < end && survives()) {
      crashed_image.MutableContents(operation.file_id).set_size(end);
    }
  }
  crashed_image.CollectGarbage();
  return crashed_image;
}

}  // namespace tidemark::storage
