#include "common/text/atomic_file.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <tuple>
#include <utility>

#include "common/posix/descriptors.h"
#include "common/text/streams.h"

namespace tidemark {
namespace {

// Calls fsync, but treats "not supported" as success, as for pipes, terminals and some file
// systems.
bool SyncIfPossible(int fd) {
  return fsync(fd) == 0 || errno == EINVAL || errno == EROFS || errno == ENOTSUP;
}

// Calls fchmod, but ignores a refusal, because file modes are fixed on SMB, FAT and many FUSE
// mounts. That is safe, because the file was created as owner-only.
bool ChmodIfPossible(int fd, mode_t mode) {
  return fchmod(fd, mode) == 0 || errno == EPERM || errno == EACCES || errno == ENOTSUP ||
         errno == ENOSYS;
}

bool SyncNameOf(const std::string& file) {
  const std::filesystem::path folder = std::filesystem::path(file).parent_path() / ".";
  const int fd = open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return errno == EACCES;  // tolerate a directory that is writable but not readable
  const bool synced = SyncIfPossible(fd);
  const int error = errno;
  close(fd);
  errno = error;
  return synced;
}

std::string TemporaryPatternFor(const std::string& file) {
  constexpr std::string_view kSuffix = ".XXXXXX";
  const size_t name = file.rfind('/') + 1;
  return file.substr(0, name + NAME_MAX - kSuffix.size()).append(kSuffix);
}

// Copies the file's POSIX ACL. Copying only the mode could give the group extra rights, because
// with an ACL the mode's group bits hold the ACL's mask.
bool CopyAccessList(const std::string& from, int to) {
  constexpr char kName[] = "system.posix_acl_access";
  const ssize_t size = getxattr(from.c_str(), kName, nullptr, 0);
  if (size <= 0) {
    fremovexattr(to, kName);  // drop any ACL inherited from the directory
    return true;
  }
  std::string list(static_cast<size_t>(size), '\0');
  return getxattr(from.c_str(), kName, list.data(), list.size()) == size &&
         fsetxattr(to, kName, list.data(), list.size(), 0) == 0;
}

}  // namespace

AtomicFile::AtomicFile(std::string path, mode_t mode) : path_(std::move(path)), mode_(mode) {
  struct stat old = {};
  const bool is_stream = DescriptorNamed(path_, STDOUT_FILENO).has_value();
  const bool exists = !is_stream && stat(path_.c_str(), &old) == 0;
  // Fail if stat() was refused. Otherwise FollowLinks could follow a link that the kernel forbids,
  // such as another user's link in /tmp.
  Check(is_stream || exists || (errno == ENOENT && !path_.empty()));
  if (!status_.ok()) return;
  if (is_stream || (exists && !S_ISREG(old.st_mode))) {
    fd_ = OpenOutput(path_, O_NOCTTY);
  } else {
    target_ = FollowLinks(path_);
    std::string name = TemporaryPatternFor(target_);
    fd_ = mkostemp(name.data(), O_CLOEXEC);
    if (fd_ >= 0) temporary_ = std::move(name);
  }
  Check(fd_ >= 0);
}

AtomicFile::~AtomicFile() {
  if (fd_ >= 0) close(fd_);
  if (!temporary_.empty()) unlink(temporary_.c_str());
}

void AtomicFile::Write(std::string_view text) {
  if (status_.ok()) Check(WriteAll(fd_, text));
}

void AtomicFile::Complete() {
  SetPermissions();
  if (status_.ok()) Check(SyncIfPossible(fd_));
  Rename();
  if (status_.ok() && !target_.empty()) Check(SyncNameOf(target_));
}

void AtomicFile::CompleteWithoutSync() {
  SetPermissions();
  Rename();
}

void AtomicFile::SetPermissions() {
  if (!status_.ok() || temporary_.empty()) return;
  struct stat old = {};
  if (stat(target_.c_str(), &old) != 0)
    return Check(errno == ENOENT && ChmodIfPossible(fd_, mode_));
  const bool has_group = fchown(fd_, static_cast<uid_t>(-1), old.st_gid) == 0;
  mode_t mode = old.st_mode & 0777;
  // If the group or ACL could not be kept, give the group no more rights than all other users have.
  if (!has_group || !CopyAccessList(target_, fd_)) mode &= ~mode_t{070} | ((mode & 07) << 3);
  Check(ChmodIfPossible(fd_, mode));
  std::ignore = fchown(fd_, old.st_uid, static_cast<gid_t>(-1));  // only root may change the owner
}

void AtomicFile::Rename() {
  if (!status_.ok() || temporary_.empty()) return;
  Check(std::rename(temporary_.c_str(), target_.c_str()) == 0);
  if (status_.ok()) temporary_.clear();
}

void AtomicFile::Check(bool ok) {
  if (ok) return;
  const int error = errno;
  is_out_of_space_ = error == ENOSPC || error == EDQUOT;
  status_ = absl::ErrnoToStatus(error, "cannot write " + (path_ == "-" ? "stdout" : path_));
}

absl::Status WriteFileAtomically(const std::string& path, std::string_view text) {
  AtomicFile file(path, 0644);
  file.Write(text);
  file.Complete();
  return file.status();
}

}  // namespace tidemark
