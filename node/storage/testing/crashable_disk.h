// A simulated disk: what is on it, the operations that have not been synced yet, and what a crash
// may leave of those.
#ifndef TIDEMARK_NODE_STORAGE_TESTING_CRASHABLE_DISK_H_
#define TIDEMARK_NODE_STORAGE_TESTING_CRASHABLE_DISK_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace tidemark::storage {

inline constexpr size_t kDiskSectorBytes = 512;

// The bytes of a file. Copies share the pages that they have in common. Pages of zeros take no
// memory.
class FileContents {
 public:
  static constexpr size_t kPageBytes = 4096;

  uint64_t size() const { return size_; }
  // Bytes after the end read as zeros.
  void Read(uint64_t offset, size_t bytes, char* to) const;
  void Write(uint64_t offset, std::string_view bytes);
  void WriteZeros(uint64_t offset, uint64_t bytes);
  void Resize(uint64_t size);

  // Compare and copy one sector, even if it lies after the end.
  bool HasSameSector(const FileContents& other, uint64_t sector) const;
  void CopySector(const FileContents& other, uint64_t sector);
  void set_size(uint64_t size) { size_ = size; }
  bool HasPagesPastEnd() const { return pages_.size() * kPageBytes > size_; }

 private:
  using Page = std::array<char, kPageBytes>;

  const Page* PageAt(size_t page) const;
  Page& MutablePage(size_t page);
  void WriteToPages(uint64_t offset, std::string_view bytes);
  void ZeroRange(uint64_t offset, uint64_t bytes);

  uint64_t size_ = 0;
  std::vector<std::shared_ptr<Page>> pages_;  // nullptr or missing: a page of zeros
};

// An operation on the file system. Files are identified by numbers.
struct DiskOperation {
  enum class Kind {
    kWrite,
    kWriteZeros,
    kTruncate,
    kLink,
    kRename,
    kUnlink,
    kMakeDirectory,
    kSyncData,
    kSyncAll,
    kSyncDirectory,
  };
  Kind kind;
  uint64_t file_id = 0;
  uint64_t offset = 0;
  uint64_t size = 0;  // the number of bytes written, or the file's new size (kTruncate)
  std::string bytes;
  std::string path;
  std::string new_path;

  bool IsSync() const { return kind >= Kind::kSyncData; }
  bool IsDirectoryChange() const { return kind >= Kind::kLink && kind <= Kind::kMakeDirectory; }
};
using OperationRef = std::shared_ptr<const DiskOperation>;

std::string ParentOf(const std::string& path);

struct DiskImage {
  // The number of a directory is zero.
  std::map<std::string, uint64_t> file_ids_by_path;
  std::map<uint64_t, std::shared_ptr<const FileContents>> contents_by_file_id;

  void Apply(const DiskOperation& operation);
  // The contents of a file, for reading and for changing them. Empty if nothing was written to it.
  const FileContents& ContentsOf(uint64_t file) const;
  FileContents& MutableContents(uint64_t file);
  // Removes files without a name, and what lies after the end of files.
  void CollectGarbage();
};

class CrashableDisk {
 public:
  // Decides whether some part of the unsynced data survives a crash.
  using SurvivalChooser = std::function<bool()>;

  // A sync applies the pending operations on its file or directory to the disk. Other operations
  // become pending.
  void Execute(const OperationRef& operation);
  // A sync failed, and no later one repeats the operations that it covered. Returns those on a
  // file. Those on a directory are pending again when it changes once more, because it is one
  // block.
  std::vector<OperationRef> FailSync(const DiskOperation& sync);
  // The disk after a crash. Each pending operation may or may not have reached it, and each sector
  // of a write separately. A sector has the contents that it had after some write, never a mixture.
  // Calls `survives` for each part that makes a difference.
  DiskImage AfterCrash(const SurvivalChooser& survives) const;

  const DiskImage& image() const { return image_; }
  void set_image(DiskImage image) { image_ = std::move(image); }

 private:
  std::vector<bool> PendingCoveredBy(const DiskOperation& sync) const;
  // Forgets files that have lost their last name.
  void DropUnlinkedFiles();

  DiskImage image_;
  std::vector<OperationRef> pending_operations_;
  std::multimap<std::string, OperationRef> lost_directory_changes_;  // by directory, in their order
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_TESTING_CRASHABLE_DISK_H_
