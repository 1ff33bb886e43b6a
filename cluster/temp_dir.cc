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
constexpr std::string_view kLocked = "tidemark.";
// The two entries of each temporary directory: a marker link, and a subdirectory for the files.
constexpr char kMarker[] = "temporary";
constexpr char kFiles[] = "files";

// Returns the marker text that identifies a directory as removable. It is stored as a symbolic
// link's target, which is written atomically. It includes the directory's name and inode, so a
// copied or renamed directory is not removed.
std::string MarkerText(const fs::path& name, const struct stat& dir) {
  return Concat("tidemark removes ", name.string(), ", inode ", dir.st_ino);
}

// Creates the marker and the files subdirectory in `dir`, which will be renamed to `name`.
bool Populate(const fs::path& dir, const fs::path& name) {
  struct stat found = {};
  return lstat(dir.c_str(), &found) == 0 && mkdir((dir / kFiles).c_str(), 0700) == 0 &&
         symlink(MarkerText(name, found).c_str(), (dir / kMarker).c_str()) == 0;
}

bool IsOurs(const fs::path& dir) {
  struct stat found = {};
  std::error_code error;
  return lstat(dir.c_str(), &found) == 0 && S_ISDIR(found.st_mode) && found.st_uid == geteuid() &&
         fs::read_symlink(dir / kMarker, error) == MarkerText(dir.filename(), found);
}

// Removes the marker last, so that a later process can finish an interrupted removal.
void Remove(const fs::path& dir) {
  std::error_code error;
  fs::remove_all(dir / kFiles, error);
  if (!error) fs::remove_all(dir, error);
}

// Locks the directory and returns the descriptor; -1 if somebody else holds the lock or we may not
// open it.
int Lock(const std::string& dir) {
  const int fd = open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0) return fd;
  close(fd);
  return -1;
}

// Returns whether `base` has enough free space. In a container, /dev/shm often has only 64 MiB,
// which a cluster fills within seconds.
bool HasRoom(const char* base) {
  constexpr uint64_t kEnough = uint64_t{256} << 20;
  struct statvfs system = {};
  return statvfs(base, &system) == 0 && uint64_t{system.f_bavail} * system.f_frsize >= kEnough;
}

void RemoveLeftovers(const std::string& base) {
  std::error_code ignored;
  std::vector<std::string> leftovers;
  for (fs::directory_iterator entry(base, ignored), end; !ignored && entry != end;
       entry.increment(ignored)) {
    const std::string name = entry->path().filename();
    if (name.substr(0, kLocked.size()) == kLocked && IsOurs(entry->path())) {
      leftovers.push_back(entry->path());
    }
  }
  for (const std::string& dir : leftovers) {
    const int lock = Lock(dir);
    if (lock < 0) continue;
    Remove(dir);
    close(lock);
  }
}

// Returns the candidate parent directories, best first.
std::vector<const char*> Bases() {
  std::vector<const char*> bases = {"/dev/shm", std::getenv("TEST_TMPDIR"), std::getenv("TMPDIR"),
                                    "/tmp"};
  std::erase_if(bases, [](const char* base) { return base == nullptr || *base == '\0'; });
  for (const char* base : bases) RemoveLeftovers(base);  // removing leftovers may free enough space
  std::stable_partition(bases.begin(), bases.end(), HasRoom);
  return bases;
}

}  // namespace

absl::StatusOr<TempDir> TempDir::Create() {
  for (const char* base : Bases()) {
    std::string unlocked = Concat(base, "/tidemark-new-XXXXXX");
    if (mkdtemp(unlocked.data()) == nullptr) continue;
    const int lock = Lock(unlocked);
    const std::string path = Concat(base, "/", kLocked, getpid(), ".",
                                    std::string_view(unlocked).substr(unlocked.size() - 6));
    if (lock < 0 || !Populate(unlocked, fs::path(path).filename()) ||
        std::rename(unlocked.c_str(), path.c_str()) != 0) {
      const int error = errno;
      if (lock >= 0) close(lock);
      Remove(unlocked);
      return absl::ErrnoToStatus(error, Concat("cannot set up ", unlocked));
    }
    return TempDir(Concat(path, "/", kFiles), lock);
  }
  return absl::ErrnoToStatus(errno, "cannot make a temporary directory in /dev/shm or /tmp");
}

TempDir::TempDir(std::string path, int lock)
    : path_(std::move(path)), lock_(lock), owner_(getpid()) {}

TempDir::TempDir(TempDir&& other) noexcept
    : path_(std::exchange(other.path_, {})),
      lock_(std::exchange(other.lock_, -1)),
      owner_(other.owner_) {}

TempDir& TempDir::operator=(TempDir&& other) noexcept {
  std::swap(path_, other.path_);
  std::swap(lock_, other.lock_);
  std::swap(owner_, other.owner_);
  return *this;
}

TempDir::~TempDir() {
  if (!path_.empty() && owner_ == getpid()) Remove(fs::path(path_).parent_path());
  if (lock_ >= 0) close(lock_);
}

}  // namespace tidemark::cluster
