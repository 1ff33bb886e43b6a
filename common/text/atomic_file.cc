#include "common/text/atomic_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

namespace tidemark {

AtomicFile::AtomicFile(std::string path, mode_t mode) : path_(std::move(path)), mode_(mode) {
  struct stat old = {};
  const bool exists = stat(path_.c_str(), &old) == 0;
  if (exists && !S_ISREG(old.st_mode)) {
    fd_ = open(path_.c_str(), O_WRONLY | O_CLOEXEC);
    Check(fd_ >= 0);
    return;
  }
  if (exists) mode_ = old.st_mode & 07777;
  std::error_code error;
  target_ = std::filesystem::canonical(path_, error).string();
  if (error) target_ = path_;
  std::string name = target_ + ".XXXXXX";
  fd_ = mkostemp(name.data(), O_CLOEXEC);
  Check(fd_ >= 0);
  if (fd_ >= 0) temporary_ = std::move(name);
}

AtomicFile::~AtomicFile() {
  if (fd_ >= 0) close(fd_);
  if (!temporary_.empty()) unlink(temporary_.c_str());
}

void AtomicFile::Write(std::string_view text) {
  while (status_.ok() && !text.empty()) {
    const ssize_t wrote = write(fd_, text.data(), text.size());
    Check(wrote >= 0);
    if (wrote > 0) text.remove_prefix(static_cast<size_t>(wrote));
  }
}

void AtomicFile::Sync() {
  if (status_.ok() && !temporary_.empty()) Check(fsync(fd_) == 0);
}

void AtomicFile::Complete() {
  if (!status_.ok() || temporary_.empty()) return;
  Check(fchmod(fd_, mode_) == 0 && std::rename(temporary_.c_str(), target_.c_str()) == 0);
  if (status_.ok()) temporary_.clear();
}

void AtomicFile::Check(bool ok) {
  if (ok) return;
  const int error = errno;
  status_ = absl::ErrnoToStatus(error, "cannot write " + path_);
}

absl::Status WriteFileAtomically(const std::string& path, std::string_view text) {
  AtomicFile file(path, 0644);
  file.Write(text);
  file.Complete();
  return file.status();
}

}  // namespace tidemark
