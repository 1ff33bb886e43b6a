#include "node/commands/network/dev/dev_directory.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "node/commands/network/dev/port_holder.h"
#include "node/storage/files/file_system.h"
#include "node/storage/files/system_error.h"
#include "node/storage/wal/identity.h"

namespace tidemark::net {
namespace {

// The dot keeps this name from colliding with any node's directory.
constexpr std::string_view kMarkerName = "dev-cluster.txt";

std::string MarkerPath(const std::string& directory) { return Concat(directory, "/", kMarkerName); }

std::string MarkerText(size_t nodes) { return Concat("serve --dev --nodes ", nodes, "\n"); }

bool IsNodeDirectory(const std::string& path) {
  const auto identity = storage::ReadIdentity(storage::PosixFileSystem(), path);
  return identity.ok() && identity->has_value();
}

bool HoldsNodeData(const std::string& path) {
  if (IsNodeDirectory(path)) return true;
  const auto names = storage::PosixFileSystem()->List(path);
  return names.ok() && std::ranges::any_of(*names, [&path](const std::string& name) {
           return IsNodeDirectory(Concat(path, "/", name));
         });
}

absl::Status CheckMayCreate(const std::string& path) {
  std::filesystem::path ancestor = path;
  while (!storage::PosixFileSystem()->Exists(ancestor)) ancestor = ancestor.parent_path();
  if (!HoldsNodeData(ancestor)) return absl::OkStatus();
  return absl::FailedPreconditionError(Concat("--dev does not create ", path, ", because ",
                                              ancestor.string(),
                                              " has the data of another cluster: name another "
                                              "--data-dir"));
}

absl::Status CheckEmpty(const std::string& path) {
  absl::StatusOr<std::vector<std::string>> names = storage::PosixFileSystem()->List(path);
  if (!names.ok()) return names.status();
  std::erase(*names, "lost+found");
  // PrepareForCluster() writes this file, and `rm -r DIR/*` leaves it.
  std::erase(*names, ".gitignore");
  // Accept a marker that a concurrent --dev has just created. Taking the lock will report the
  // conflict.
  if (names->empty() || IsDevDirectory(path)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Concat(path, HoldsNodeData(path) ? " has the data of a real cluster" : " is not empty",
             ", and --dev opens only a directory that it has created: name another --data-dir"));
}

}  // namespace

bool IsDevDirectory(const std::string& path) { return access(MarkerPath(path).c_str(), F_OK) == 0; }

DevDirectory::~DevDirectory() {
  if (marker_fd_ >= 0) close(marker_fd_);
  if (directory_fd_ >= 0) close(directory_fd_);
}

absl::Status DevDirectory::Open() {
  const absl::StatusOr<bool> has_marker =
      storage::PosixFileSystem()->CheckedExists(MarkerPath(path_));
  if (!has_marker.ok()) return has_marker.status();
  if (*has_marker) return Lock(0);
  return storage::PosixFileSystem()->Exists(path_) ? CheckEmpty(path_) : CheckMayCreate(path_);
}

absl::Status DevDirectory::PrepareForCluster(size_t num_nodes) {
  if (marker_fd_ < 0) {
    absl::Status status = storage::PosixFileSystem()->MakeDirectories(path_);
    if (status.ok()) status = Lock(O_CREAT);
    if (!status.ok()) return status;
  }
  // Add a .gitignore, because the directory is usually inside a project. Errors are ignored.
  const auto gitignore = storage::PosixFileSystem()->Open(
      path_ + "/.gitignore", storage::FileSystem::OpenMode::kCreateNew);
  if (gitignore.ok()) (*gitignore)->WriteAt(0, "*\n").IgnoreError();
  if (node_count_ == 0) return WriteMarker(num_nodes);
  if (node_count_ == num_nodes) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Concat(path_, " has a cluster that was created with --nodes ", node_count_, ": for --nodes ",
             num_nodes, ", name another --data-dir"));
}

// Uses an fcntl lock because, unlike flock, it reports its holder and is not inherited by the child
// processes.
absl::Status DevDirectory::Lock(int open_flags) {
  const std::string marker = MarkerPath(path_);
  marker_fd_ = open(marker.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW | open_flags, 0600);
  if (marker_fd_ < 0) return storage::SystemError(errno, "open", marker);
  struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
  if (fcntl(marker_fd_, F_SETLK, &lock) != 0) {
    if (errno != EACCES && errno != EAGAIN) return storage::SystemError(errno, "lock", marker);
    (void)fcntl(marker_fd_, F_GETLK, &lock);
    return absl::FailedPreconditionError(
        Concat(path_, " is in use by ", DescribeProcess(lock.l_pid), ": stop that process first"));
  }
  AwaitPreviousRunExit();
  char bytes[64];
  const ssize_t size = pread(marker_fd_, bytes, sizeof bytes, 0);
  if (size < 0) return storage::SystemError(errno, "read", marker);
  // An empty marker file means that the first run exited before it started a node.
  if (size == 0 && !HoldsNodeData(path_)) return absl::OkStatus();
  for (size_t num_nodes = 1; num_nodes <= kMaxDevNodes; ++num_nodes) {
    if (std::string_view(bytes, static_cast<size_t>(size)) == MarkerText(num_nodes)) {
      node_count_ = num_nodes;
    }
  }
  if (node_count_ > 0) return absl::OkStatus();
  return absl::DataLossError(Concat(marker, " is damaged: name another --data-dir"));
}

// Waits up to 5 s for the nodes of a previous run to exit. After a `kill -9` of their parent, they
// keep their ports and files briefly. The directory's flock is released when the last one exits.
void DevDirectory::AwaitPreviousRunExit() {
  constexpr int kTimeoutMs = 5'000;
  constexpr int kPollMs = 10;
  directory_fd_ = open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  for (int waited_ms = 0; waited_ms < kTimeoutMs; waited_ms += kPollMs) {
    if (flock(directory_fd_, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) return;
    poll(nullptr, 0, kPollMs);
  }
}

absl::Status DevDirectory::WriteMarker(size_t num_nodes) {
  const std::string text = MarkerText(num_nodes);
  const ssize_t written = pwrite(marker_fd_, text.data(), text.size(), 0);
  if (written != static_cast<ssize_t>(text.size()) || fsync(marker_fd_) != 0) {
    return storage::SystemError(errno, "write", MarkerPath(path_));
  }
  node_count_ = num_nodes;
  return storage::PosixFileSystem()->SyncDirectory(path_);
}

}  // namespace tidemark::net
