#include "client_cli/export/export_file.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::cli {

ExportFile::ExportFile(std::string path) : path_(std::move(path)) {
  struct stat old = {};
  const bool exists = stat(path_.c_str(), &old) == 0;
  if (path_.empty() || (exists && !S_ISREG(old.st_mode))) {
    file_ = path_.empty() ? stdout : std::fopen(path_.c_str(), "we");
    Check(file_ != nullptr);
    return;
  }
  std::error_code error;
  target_ = exists ? std::filesystem::canonical(path_, error).string() : path_;
  if (error) target_ = path_;
  std::string name = target_ + ".XXXXXX";
  const int fd = mkstemp(name.data());  // only its owner can read it: values may be secrets
  Check(fd >= 0);
  if (fd < 0) return;
  temporary_ = std::move(name);
  file_ = fdopen(fd, "w");
  Check(file_ != nullptr && (!exists || fchmod(fd, old.st_mode & 07777) == 0));
  if (file_ == nullptr) close(fd);
}

ExportFile::~ExportFile() {
  if (file_ != nullptr && file_ != stdout) std::fclose(file_);
  if (!temporary_.empty()) unlink(temporary_.c_str());
}

void ExportFile::Write(std::string_view text) {
  if (!status_.ok()) return;
  Check(std::fwrite(text.data(), 1, text.size(), file_) == text.size() && std::fflush(file_) == 0);
}

void ExportFile::Complete() {
  if (!status_.ok() || temporary_.empty()) return;
  Check(fsync(fileno(file_)) == 0 && std::rename(temporary_.c_str(), target_.c_str()) == 0);
  if (status_.ok()) temporary_.clear();
}

void ExportFile::Check(bool ok) {
  if (ok) return;
  const int error = errno;
  status_ = absl::ErrnoToStatus(error, Concat("cannot write ", path_.empty() ? "stdout" : path_));
}

}  // namespace tidemark::cli
