// The file system that storage runs on: that of the operating system, one in memory, or a simulated
// one that can fail. Errors say what was tried, on which file, and what to do. ResourceExhausted
// means that the disk is full, which may change later. Any other error of a write or sync is final:
// the data may or may not be on disk, and nothing may be retried.
#ifndef TIDEMARK_NODE_STORAGE_FILES_FILE_SYSTEM_H_
#define TIDEMARK_NODE_STORAGE_FILES_FILE_SYSTEM_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace tidemark::storage {

// An open file. The destructor closes it.
class File {
 public:
  explicit File(std::string path) : path_(std::move(path)) {}
  virtual ~File() = default;

  const std::string& path() const { return path_; }
  // To be called when the file has another name, so that errors name it as it is called now.
  void set_path(std::string path) { path_ = std::move(path); }
  virtual absl::StatusOr<uint64_t> Size() const = 0;
  // Reads exactly `bytes` bytes. DataLoss if the file ends before.
  virtual absl::Status ReadAt(uint64_t offset, size_t bytes, char* to) const = 0;
  // Writes all of `bytes`. After an error any part of them may have been written.
  virtual absl::Status WriteAt(uint64_t offset, std::string_view bytes) = 0;
  // Gives an empty file `size` zeros with disk space, without writing them (fallocate).
  // Unimplemented if the file system cannot do that.
  virtual absl::Status Allocate(uint64_t /*size*/) { return absl::UnimplementedError(path_); }
  // A hint that these bytes will be synced later, so that writing them to disk can begin now.
  virtual void StartWriting(uint64_t /*offset*/, uint64_t /*bytes*/) {}
  // Says that the file will not be read soon, so the system may use its pages for something else.
  virtual void Uncache() {}
  virtual absl::Status Truncate(uint64_t size) = 0;
  // Makes the file's contents durable, and its length as far as the contents need it (fdatasync).
  virtual absl::Status SyncData() = 0;
  // Makes everything durable, including a length that was reduced (fsync).
  virtual absl::Status SyncAll() = 0;

 private:
  std::string path_;
};

// A lock on a directory. It is held until it is destroyed, or until the process ends.
class Lock {
 public:
  virtual ~Lock() = default;
  // Whether the lock's file is still in its place. FailedPrecondition: the file or its directory
  // was removed or replaced, so another process could take a lock there.
  virtual absl::Status Check() const { return absl::OkStatus(); }
};

// Whether a lock could not be taken because another process, or another part of this one, holds it.
bool IsInUse(const absl::Status& status);
// The error that IsInUse recognizes. The message says how to find the holder of the lock.
absl::Status InUse(const std::string& lock_path);

// Several threads may use a file system at the same time, but not the same file.
class FileSystem {
 public:
  virtual ~FileSystem() = default;

  enum class Mode {
    kRead,       // the file must exist
    kReadWrite,  // the file must exist
    kCreate,     // the file is created, or emptied if it exists
    kCreateNew,  // the file is created; AlreadyExists if somebody else has done that
  };
  // FailedPrecondition if `path` is not a plain file.
  virtual absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, Mode mode) = 0;
  // Also true if that cannot be found out. So it is only for callers that go on to use the file,
  // and get the real error then. All others call Lookup.
  virtual bool Exists(const std::string& path) const = 0;
  // Whether `path` exists, or why that cannot be found out.
  virtual absl::StatusOr<bool> Lookup(const std::string& path) const { return Exists(path); }
  // Returns `otherwise` if `path` exists, or the error of Lookup.
  absl::Status CheckMissing(const std::string& path, const absl::Status& otherwise) const {
    const absl::StatusOr<bool> exists = Lookup(path);
    return exists.value_or(false) ? otherwise : exists.status();
  }
  // The names in the directory, sorted.
  virtual absl::StatusOr<std::vector<std::string>> List(const std::string& directory) const = 0;
  // Creates the directory and all missing ones above it. Their names are on disk when this returns.
  // One whose name could not be synced is removed, so that the next call does not rely on it.
  virtual absl::Status MakeDirectories(const std::string& path) = 0;
  // Makes the names in the directory durable: files that were created, renamed or removed there.
  virtual absl::Status SyncDirectory(const std::string& path) = 0;
  // Both names must be in the same directory. Replaces `to` if it exists.
  virtual absl::Status Rename(const std::string& from, const std::string& to) = 0;
  virtual absl::Status Remove(const std::string& path) = 0;
  // How much is free on the disk of `path`. Very much, if that is unknown.
  virtual uint64_t FreeBytes(const std::string& /*path*/) const { return ~uint64_t{0}; }
  // Claims disk space for the first `size` bytes of a file, without changing the file's length or
  // contents. Returns false if that fails for any reason.
  virtual bool Preallocate(const std::string& /*path*/, uint64_t /*size*/) { return false; }
  // Locks the directory of `path`. Also excludes processes that find a new file at `path` because
  // somebody has replaced it. Creates the file if it is missing. Returns an error that IsInUse
  // recognizes if another holder, in this process or another, has the lock.
  virtual absl::StatusOr<std::unique_ptr<Lock>> TakeLock(const std::string& path) = 0;
  // Takes a shared lock, for reading only. There can be several at a time; they exclude TakeLock.
  // Changes nothing, and needs no write permission: a missing file is not created.
  virtual absl::StatusOr<std::unique_ptr<Lock>> ShareLock(const std::string& path) = 0;
};

// The file system of the operating system. It lives as long as the process.
FileSystem* PosixFileSystem();

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_FILES_FILE_SYSTEM_H_
