#include "common/text/atomic_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>

namespace tidemark {
namespace {

namespace fs = std::filesystem;

absl::Status CannotWrite(const std::string& path) {
  const int error = errno;
  return absl::ErrnoToStatus(error, "cannot write " + path);
}

bool WriteAll(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t wrote = write(fd, text.data(), text.size());
    if (wrote < 0) return false;
    text.remove_prefix(static_cast<size_t>(wrote));
  }
  return true;
}

bool WriteInto(const std::string& path, std::string_view text) {
  const int fd = open(path.c_str(), O_WRONLY | O_CLOEXEC);
  if (fd < 0) return false;
  const bool wrote = WriteAll(fd, text);
  return close(fd) == 0 && wrote;
}

// A temporary file made by mkstemp. It is removed unless it was renamed.
class NewFile {
 public:
  explicit NewFile(const std::string& target) : path_(target + ".XXXXXX") {
    fd_ = mkstemp(path_.data());
  }
  NewFile(const NewFile&) = delete;
  NewFile& operator=(const NewFile&) = delete;
  ~NewFile() {
    if (fd_ < 0) return;
    close(fd_);
    if (!renamed_) unlink(path_.c_str());
  }

  bool ok() const { return fd_ >= 0; }
  bool Write(std::string_view text) { return WriteAll(fd_, text); }
  bool TakePlaceOf(const std::string& target, mode_t mode) {
    renamed_ = fchmod(fd_, mode) == 0 && rename(path_.c_str(), target.c_str()) == 0;
    return renamed_;
  }

 private:
  std::string path_;
  int fd_;
  bool renamed_ = false;
};

}  // namespace

absl::Status WriteFileAtomically(const std::string& path, std::string_view text) {
  struct stat old = {};
  const bool exists = stat(path.c_str(), &old) == 0;
  if (exists && !S_ISREG(old.st_mode)) {
    return WriteInto(path, text) ? absl::OkStatus() : CannotWrite(path);
  }
  std::error_code error;
  fs::path resolved = fs::canonical(path, error);
  const std::string target = error ? path : resolved.string();
  NewFile file(target);
  if (!file.ok() || !file.Write(text) ||
      !file.TakePlaceOf(target, exists ? old.st_mode & 07777 : 0644)) {
    return CannotWrite(path);
  }
  return absl::OkStatus();
}

}  // namespace tidemark
