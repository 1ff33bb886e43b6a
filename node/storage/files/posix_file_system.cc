#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <optional>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "node/storage/files/file_system.h"
#include "node/storage/files/system_error.h"

namespace tidemark::storage {
namespace {

// The most bytes per read or write call. Linux transfers at most 2 GiB - 4 KiB per call, and this
// lower limit keeps all counts in range.
constexpr size_t kMaxBytesAtOnce = size_t{1} << 30;

std::string Parent(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path().string();
  return parent.empty() ? "." : parent;
}

template <typename Call>
auto RetryInterrupted(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

absl::Status StatusOf(int result, const std::string& action, const std::string& path) {
  return result == 0 ? absl::OkStatus() : SystemError(errno, action, path);
}

// Whether the kernel, the file system or a sandbox has refused a call, which then had no effect.
bool IsUnsupportedOrForbidden(int error) {
  return error == ENOSYS || error == EOPNOTSUPP || error == EINVAL || error == ESPIPE ||
         error == EPERM || error == EACCES;
}

class Descriptor {
 public:
  Descriptor(int number, const std::string& path) : number_(number), path_(path) {}
  Descriptor(Descriptor&& other) noexcept
      : number_(std::exchange(other.number_, -1)), path_(std::move(other.path_)) {}
  Descriptor& operator=(Descriptor&& other) = delete;
  ~Descriptor() {
    if (number_ >= 0) close(number_);
  }

  // `flags` are those of open(2). Only the owner can access files that are created.
  static absl::StatusOr<Descriptor> Open(const std::string& path, int flags) {
    const int number =
        RetryInterrupted([&] { return open(path.c_str(), flags | O_CLOEXEC, S_IRUSR | S_IWUSR); });
    if (number < 0) return SystemError(errno, "open", path);
    return Descriptor(number, path);
  }
  // Opens a plain file only. Does not block on a pipe, where open(2) would wait for the other end.
  static absl::StatusOr<Descriptor> OpenFile(const std::string& path, int flags) {
    absl::StatusOr<Descriptor> opened = Open(path, flags | O_NONBLOCK | O_NOCTTY);
    struct stat about = {};
    // If open failed on something that is not a regular file, such as a directory, report its type.
    if (!opened.ok()) {
      const bool other = stat(path.c_str(), &about) == 0 && !S_ISREG(about.st_mode);
      return other ? NoFile(path, about.st_mode) : opened.status();
    }
    if (fstat(opened->number(), &about) != 0) return SystemError(errno, "look at", path);
    if (!S_ISREG(about.st_mode)) return NoFile(path, about.st_mode);
    return opened;
  }

  int number() const { return number_; }
  const std::string& path() const { return path_; }

 private:
  static absl::Status NoFile(const std::string& path, mode_t mode) {
    const char* const what = S_ISDIR(mode)    ? "a directory"
                             : S_ISFIFO(mode) ? "a pipe"
                             : S_ISSOCK(mode) ? "a socket"
                                              : "a device";
    return absl::FailedPreconditionError(
        absl::StrCat(path, " is ", what,
                     ", but a node needs a regular file there. Find out who put it there, and "
                     "restore the file"));
  }

  int number_ = -1;
  std::string path_;
};

// Closes `file`. If it is large and unlinked, a background thread first truncates it in steps.
// Freeing all its blocks at once would stall the log's syncs, for half a second per gigabyte on a
// disk with discard. On any error, the file is simply closed.
void CloseGradually(Descriptor file) {
  static constexpr off_t kStep = off_t{4} << 20;
  struct stat about = {};
  if (fstat(file.number(), &about) != 0 || about.st_nlink > 0 || about.st_size <= 8 * kStep) return;
  // If the disk is nearly full, free the file at once, because the next snapshot may need the
  // space.
  struct statvfs disk = {};
  if (fstatvfs(file.number(), &disk) != 0) return;
  if (disk.f_bavail * disk.f_frsize / 2 < static_cast<uint64_t>(about.st_size)) return;
  absl::StatusOr<Descriptor> writable =
      Descriptor::Open(absl::StrCat("/proc/self/fd/", file.number()), O_WRONLY | O_NONBLOCK);
  if (!writable.ok()) return;
  { const Descriptor closed = std::move(file); }
  // Take a write lease, which succeeds only if no other process has the file open. Only then is
  // truncating safe. If another process opens the file meanwhile, the kernel sends a signal. Choose
  // SIGURG, because the default would kill this process.
  (void)fcntl(writable->number(), F_SETSIG, SIGURG);
  if (fcntl(writable->number(), F_SETLEASE, F_WRLCK) != 0) return;
  (void)fcntl(writable->number(), F_SETLEASE, F_UNLCK);
  const auto shrink = [](const Descriptor& last, off_t size) {
    while (size > 0) {
      size -= std::min(size, kStep);
      if (ftruncate(last.number(), size) != 0) return;
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
  };
  try {
    std::thread(shrink, *std::move(writable), about.st_size).detach();
  } catch (const std::system_error&) {
    return;
  }
}

class PosixFile final : public File {
 public:
  explicit PosixFile(Descriptor descriptor)
      : File(descriptor.path()), descriptor_(std::move(descriptor)) {}
  ~PosixFile() override { CloseGradually(std::move(descriptor_)); }

  absl::StatusOr<uint64_t> Size() const override {
    struct stat about = {};
    if (fstat(descriptor_.number(), &about) != 0) return SystemError(errno, "look at", path());
    return static_cast<uint64_t>(about.st_size);
  }

  absl::Status ReadAt(uint64_t offset, size_t bytes, char* to) const override {
    while (bytes > 0) {
      const ssize_t got = RetryInterrupted([&] {
        return pread(descriptor_.number(), to, std::min(bytes, kMaxBytesAtOnce),
                     static_cast<off_t>(offset));
      });
      if (got < 0) return SystemError(errno, "read", path());
      if (got == 0) return EndedEarly(offset);
      offset += static_cast<uint64_t>(got);
      to += got;
      bytes -= static_cast<size_t>(got);
    }
    return absl::OkStatus();
  }

  absl::Status WriteAt(uint64_t offset, std::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t put = RetryInterrupted([&] {
        return pwrite(descriptor_.number(), bytes.data(), std::min(bytes.size(), kMaxBytesAtOnce),
                      static_cast<off_t>(offset));
      });
      if (put < 0) return SystemError(errno, "write to", path());
      // Treat a write of zero bytes as an error, to avoid an endless loop.
      if (put == 0) return SystemError(EIO, "write to", path());
      offset += static_cast<uint64_t>(put);
      bytes.remove_prefix(static_cast<size_t>(put));
    }
    return absl::OkStatus();
  }

  // Allocates disk space with fallocate. Reports any error except EIO as Unimplemented, so that the
  // caller writes zeros instead. A full disk or a size limit then shows up in those writes.
  absl::Status Allocate(uint64_t size) override {
    const int result = RetryInterrupted(
        [&] { return fallocate(descriptor_.number(), 0, 0, static_cast<off_t>(size)); });
    if (result != 0 && errno != EIO) return File::Allocate(size);
    return StatusOf(result, "allocate space for", path());
  }

  // Starts writeback, and saves any error for the next sync to return. That is needed because ext4
  // may report a failed block allocation only here, drop the data, and let the next fsync succeed.
  void StartWriting(uint64_t offset, uint64_t bytes) override {
    const int result = RetryInterrupted([&] {
      return sync_file_range(descriptor_.number(), static_cast<off64_t>(offset),
                             static_cast<off64_t>(bytes), SYNC_FILE_RANGE_WRITE);
    });
    if (result != 0 && !IsUnsupportedOrForbidden(errno)) KeepSyncError(errno);
  }

  void Uncache() override { (void)posix_fadvise(descriptor_.number(), 0, 0, POSIX_FADV_DONTNEED); }

  absl::Status Truncate(uint64_t size) override {
    const int result =
        RetryInterrupted([&] { return ftruncate(descriptor_.number(), static_cast<off_t>(size)); });
    return StatusOf(result, "change the length of", path());
  }

  absl::Status SyncData() override {
    const int result = RetryInterrupted([&] { return fdatasync(descriptor_.number()); });
    return StatusOfSync(result);
  }

  absl::Status SyncAll() override {
    const int result = RetryInterrupted([&] { return fsync(descriptor_.number()); });
    return StatusOfSync(result);
  }

 private:
  // Saves `error` for the next sync to return. An earlier saved error is kept, unless it is "disk
  // full", which is recoverable and must not hide a fatal error.
  void KeepSyncError(int error) {
    if (sync_error_.ok() || absl::IsResourceExhausted(sync_error_)) {
      sync_error_ = SystemError(error, "sync to disk", path());
    }
  }

  absl::Status StatusOfSync(int result) {
    if (result != 0) KeepSyncError(errno);
    return std::exchange(sync_error_, absl::OkStatus());
  }

  absl::Status EndedEarly(uint64_t offset) const {
    return absl::DataLossError(absl::StrCat(path(), " ended while it was read, at byte ", offset,
                                            ". Find out who else writes to it"));
  }

  Descriptor descriptor_;
  absl::Status sync_error_;  // the saved error that the next sync returns
};

// Locks the file and its directory. If somebody removes the file and starts another process, that
// process still finds the directory locked.
class PosixLock final : public Lock {
 public:
  // `file` is nullopt if there is no file to lock. `how` is flock(2)'s LOCK_EX or LOCK_SH.
  static absl::StatusOr<std::unique_ptr<Lock>> Take(const std::string& path, int how,
                                                    std::optional<Descriptor> file) {
    absl::StatusOr<Descriptor> directory = Descriptor::Open(Parent(path), O_RDONLY | O_DIRECTORY);
    if (!directory.ok()) return directory.status();
    // Lock the directory. Ignore errors other than "already locked", because some file systems
    // cannot lock directories.
    if (Flock(*directory, how) == EWOULDBLOCK) return InUse(path);
    const int error = file ? Flock(*file, how) : 0;
    if (error == EWOULDBLOCK) return InUse(path);
    if (error != 0) return SystemError(error, "lock", path);
    return std::unique_ptr<Lock>(new PosixLock(path, *std::move(directory), std::move(file)));
  }

  absl::Status Check() const override {
    struct stat now = {};
    if (!held_) return absl::OkStatus();
    if (stat(path_.c_str(), &now) != 0) {
      if (errno != ENOENT && errno != ENOTDIR) return absl::OkStatus();
      return Gone("is no longer there");
    }
    const bool same = now.st_dev == held_->st_dev && now.st_ino == held_->st_ino;
    return same ? absl::OkStatus() : Gone("is no longer the file that it was");
  }

 private:
  PosixLock(std::string path, Descriptor directory, std::optional<Descriptor> file)
      : path_(std::move(path)), directory_(std::move(directory)), file_(std::move(file)) {
    if (file_ && fstat(file_->number(), &held_.emplace()) != 0) held_.reset();
  }

  static int Flock(const Descriptor& file, int how) {
    const int result = RetryInterrupted([&] { return flock(file.number(), how | LOCK_NB); });
    return result == 0 ? 0 : errno;
  }

  absl::Status Gone(std::string_view what) const {
    return absl::FailedPreconditionError(
        absl::StrCat(path_, " ", std::string(what),
                     ": somebody has removed or replaced it, or its directory, under the running "
                     "node, and another process may use that place now"));
  }

  const std::string path_;
  const Descriptor directory_;
  const std::optional<Descriptor> file_;
  std::optional<struct stat> held_;  // identifies the locked file by device and inode
};

int Flags(FileSystem::Mode mode) {
  switch (mode) {
    case FileSystem::Mode::kRead:
      return O_RDONLY;
    case FileSystem::Mode::kReadWrite:
      return O_RDWR;
    case FileSystem::Mode::kCreateNew:
      return O_RDWR | O_CREAT | O_EXCL;
    case FileSystem::Mode::kCreate:
      break;
  }
  return O_RDWR | O_CREAT | O_TRUNC;
}

class Posix final : public FileSystem {
 public:
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, Mode mode) override {
    absl::StatusOr<Descriptor> descriptor = Descriptor::OpenFile(path, Flags(mode));
    if (!descriptor.ok()) return descriptor.status();
    return std::make_unique<PosixFile>(*std::move(descriptor));
  }

  bool Exists(const std::string& path) const override { return Lookup(path).value_or(true); }

  // A dangling symlink counts as existing, so that the caller fails to open it instead of replacing
  // it.
  absl::StatusOr<bool> Lookup(const std::string& path) const override {
    struct stat about = {};
    if (lstat(path.c_str(), &about) == 0) return true;
    if (errno == ENOENT || errno == ENOTDIR) return false;
    const int error = errno;
    // EACCES can only come from a directory on the path, so name the parent in the error.
    return error == EACCES ? SystemError(error, "enter", Parent(path))
                           : SystemError(error, "look for", path);
  }

  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) const override {
    std::error_code error;
    std::vector<std::string> names;
    std::filesystem::directory_iterator next(directory, error);
    while (!error && next != std::filesystem::directory_iterator()) {
      names.push_back(next->path().filename().string());
      next.increment(error);
    }
    if (error) return SystemError(error.value(), "list", directory);
    std::sort(names.begin(), names.end());
    return names;
  }

  absl::Status MakeDirectories(const std::string& path) override {
    if (mkdir(path.c_str(), S_IRWXU) == 0) return SyncNewDirectory(path);
    if (errno == EEXIST) return absl::OkStatus();
    const std::string parent = Parent(path);
    if (errno != ENOENT || parent == path) return SystemError(errno, "make directory", path);
    // Create the parent. It is no error if another node has just created it.
    if (absl::Status made = MakeDirectories(parent); !made.ok()) return made;
    if (mkdir(path.c_str(), S_IRWXU) == 0) return SyncNewDirectory(path);
    return errno == EEXIST ? absl::OkStatus() : SystemError(errno, "make directory", path);
  }

  absl::Status SyncDirectory(const std::string& path) override {
    absl::StatusOr<Descriptor> directory = Descriptor::Open(path, O_RDONLY | O_DIRECTORY);
    if (!directory.ok()) return directory.status();
    const int result = RetryInterrupted([&] { return fsync(directory->number()); });
    return StatusOf(result, "sync to disk", path);
  }

  // Refuses to rename a symlink to a directory. The node would recreate a plain directory under the
  // old name, possibly on a different disk than the link's target.
  absl::Status Rename(const std::string& from, const std::string& to) override {
    std::error_code error;
    if (std::filesystem::is_symlink(from, error) && std::filesystem::is_directory(from, error)) {
      return absl::FailedPreconditionError(absl::StrCat(
          from,
          " is a symbolic link to a directory, which a node does not rename. Move what "
          "is in it away yourself, then start the node again"));
    }
    return StatusOf(rename(from.c_str(), to.c_str()), "rename to " + to + " the file", from);
  }

  absl::Status Remove(const std::string& path) override {
    return StatusOf(unlink(path.c_str()), "remove", path);
  }

  uint64_t FreeBytes(const std::string& path) const override {
    struct statvfs about = {};
    if (statvfs(path.c_str(), &about) != 0 || about.f_blocks == 0)
      return FileSystem::FreeBytes(path);
    return uint64_t{about.f_bavail} * about.f_frsize;
  }

  bool Preallocate(const std::string& path, uint64_t size) override {
    const absl::StatusOr<Descriptor> file = Descriptor::OpenFile(path, O_RDWR);
    if (!file.ok()) return false;
    const int result = RetryInterrupted([&] {
      return fallocate(file->number(), FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(size));
    });
    return result == 0;
  }

  absl::StatusOr<std::unique_ptr<Lock>> TakeLock(const std::string& path) override {
    absl::StatusOr<Descriptor> file = Descriptor::OpenFile(path, O_RDWR | O_CREAT);
    if (!file.ok()) return file.status();
    return PosixLock::Take(path, LOCK_EX, *std::move(file));
  }

  absl::StatusOr<std::unique_ptr<Lock>> ShareLock(const std::string& path) override {
    absl::StatusOr<Descriptor> file = Descriptor::OpenFile(path, O_RDONLY);
    if (file.ok()) return PosixLock::Take(path, LOCK_SH, *std::move(file));
    if (!absl::IsNotFound(file.status())) return file.status();
    return PosixLock::Take(path, LOCK_SH, std::nullopt);
  }

 private:
  absl::Status SyncNewDirectory(const std::string& path) {
    absl::Status synced = SyncDirectory(Parent(path));
    if (!synced.ok()) (void)rmdir(path.c_str());
    return synced;
  }
};

}  // namespace

FileSystem* PosixFileSystem() {
  static Posix* const posix = new Posix;
  return posix;
}

}  // namespace tidemark::storage
