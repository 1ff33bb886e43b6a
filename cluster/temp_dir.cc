#include "cluster/temp_dir.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/base/concat.h"

namespace tidemark::cluster {
namespace {

namespace fs = std::filesystem;

// The name prefix of a temporary directory. It gets this name only after it is locked, so that no
// other process removes it as a leftover.
constexpr std::string_view kLockedDirPrefix = "tidemark.";
// The two entries of each temporary directory: a marker link, and a subdirectory for the files.
constexpr char kMarkerName[] = "temporary";
constexpr char kFilesDirName[] = "files";

// Returns the marker text that identifies a directory as removable. It is stored as a symbolic
// link's target, which is written atomically. It includes the directory's name and inode, so a
// copied or renamed directory is not removed.
std::string MarkerText(const fs::path& name, const struct stat& dir) {
  return Concat("tidemark removes ", name.string(), ", inode ", dir.st_ino);
}

// Creates the marker and the files subdirectory in `dir`, which will be renamed to `name`.
bool PopulateTempDir(const fs::path& dir, const fs::path& name) {
  struct stat dir_stat = {};
  return lstat(dir.c_str(), &dir_stat) == 0 && mkdir((dir / kFilesDirName).c_str(), 0700) == 0 &&
         symlink(MarkerText(name, dir_stat).c_str(), (dir / kMarkerName).c_str()) == 0;
}

bool IsOwnTempDir(const fs::path& dir) {
  struct stat dir_stat = {};
  std::error_code error;
  return lstat(dir.c_str(), &dir_stat) == 0 && S_ISDIR(dir_stat.st_mode) &&
         dir_stat.st_uid == geteuid() &&
         fs::read_symlink(dir / kMarkerName, error) == MarkerText(dir.filename(), dir_stat);
}

// Removes the marker last, so that a later process can finish an interrupted removal.
void RemoveTempDir(const fs::path& dir) {
  std::error_code error;
  fs::remove_all(dir / kFilesDirName, error);
  if (!error) fs::remove_all(dir, error);
}

// Locks the directory and returns the descriptor; -1 if somebody else holds the lock or we may not
// open it.
int TryLockDir(const std::string& dir) {
  const int fd = open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0) return fd;
  close(fd);
  return -1;
}

// Returns whether `base_dir` has enough free space. In a container, /dev/shm often has only 64 MiB,
// which a cluster fills within seconds.
bool HasEnoughSpace(const char* base_dir) {
  constexpr uint64_t kMinFreeBytes = uint64_t{256} << 20;
  struct statvfs fs_stat = {};
  return statvfs(base_dir, &fs_stat) == 0 &&
         uint64_t{fs_stat.f_bavail} * fs_stat.f_frsize >= kMinFreeBytes;
}

void RemoveLeftovers(const std::string& base_dir) {
  std::error_code ignored;
  std::vector<std::string> leftovers;
  for (fs::directory_iterator entry(base_dir, ignored), end; !ignored && entry != end;
       entry.increment(ignored)) {
    const std::string name = entry->path().filename();
    if (name.substr(0, kLockedDirPrefix.size()) == kLockedDirPrefix &&
        IsOwnTempDir(entry->path())) {
      leftovers.push_back(entry->path());
    }
  }
  for (const std::string& dir : leftovers) {
    const int lock_fd = TryLockDir(dir);
    if (lock_fd < 0) continue;
    RemoveTempDir(dir);
    close(lock_fd);
  }
}

// Returns the candidate parent directories, best first.
std::vector<const char*> CandidateBaseDirs() {
  std::vector<const char*> base_dirs = {"/dev/shm", std::getenv("TEST_TMPDIR"),
                                        std::getenv("TMPDIR"), "/tmp"};
  std::erase_if(base_dirs,
                [](const char* base_dir) { return base_dir == nullptr || *base_dir == '\0'; });
  for (const char* base_dir : base_dirs) {
    RemoveLeftovers(base_dir);  // removing leftovers may free enough space
  }
  std::ranges::stable_partition(base_dirs, HasEnoughSpace);
  return base_dirs;
}

}  // namespace

absl::StatusOr<TempDir> TempDir::Create() {
  for (const char* base_dir : CandidateBaseDirs()) {
    std::string staging_path = Concat(base_dir, "/tidemark-new-XXXXXX");
    if (mkdtemp(staging_path.data()) == nullptr) continue;
    const int lock_fd = TryLockDir(staging_path);
    const std::string path = Concat(base_dir, "/", kLockedDirPrefix, getpid(), ".",
                                    std::string_view(staging_path).substr(staging_path.size() - 6));
    if (lock_fd < 0 || !PopulateTempDir(staging_path, fs::path(path).filename()) ||
        std::rename(staging_path.c_str(), path.c_str()) != 0) {
      const int error = errno;
      if (lock_fd >= 0) close(lock_fd);
      RemoveTempDir(staging_path);
      return absl::ErrnoToStatus(error, Concat("cannot set up ", staging_path));
    }
    return TempDir(Concat(path, "/", kFilesDirName), lock_fd);
  }
  return absl::ErrnoToStatus(errno, "cannot make a temporary directory in /dev/shm or /tmp");
}

TempDir::TempDir(std::string path, int lock_fd)
    : path_(std::move(path)), lock_fd_(lock_fd), owner_pid_(getpid()) {}

TempDir::TempDir(TempDir&& other) noexcept
    : path_(std::exchange(other.path_, {})),
      lock_fd_(std::exchange(other.lock_fd_, -1)),
      owner_pid_(other.owner_pid_) {}

TempDir& TempDir::operator=(TempDir&& other) noexcept {
  std::swap(path_, other.path_);
  std::swap(lock_fd_, other.lock_fd_);
  std::swap(owner_pid_, other.owner_pid_);
  return *this;
}

TempDir::~TempDir() {
  if (!path_.empty() && owner_pid_ == getpid()) RemoveTempDir(fs::path(path_).parent_path());
  if (lock_fd_ >= 0) close(lock_fd_);
}

}  // namespace tidemark::cluster
