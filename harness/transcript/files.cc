#include "harness/transcript/files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <system_error>
#include <utility>

#include "common/base/concat.h"
#include "common/text/whole_file.h"

namespace tidemark::transcript {
namespace {

namespace fs = std::filesystem;

absl::Status Failed(std::string_view what, const std::string& path) {
  return absl::ErrnoToStatus(errno, Concat("cannot ", what, " ", path));
}

absl::Status AddFolder(const std::string& folder, std::vector<std::string>* files) {
  std::vector<std::string> found;
  std::error_code error;
  fs::recursive_directory_iterator it(folder, fs::directory_options::follow_directory_symlink,
                                      error);
  for (; !error && it != fs::recursive_directory_iterator(); it.increment(error)) {
    if (it->path().extension() == ".jsonl" && it->is_regular_file()) {
      found.push_back(it->path().lexically_normal());
    }
  }
  if (error) return absl::NotFoundError(Concat("cannot list ", folder, ": ", error.message()));
  std::sort(found.begin(), found.end());
  std::move(found.begin(), found.end(), std::back_inserter(*files));
  return absl::OkStatus();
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

absl::StatusOr<std::vector<std::string>> FindTranscripts(const std::vector<std::string>& paths) {
  std::vector<std::string> files;
  for (const std::string& path : paths) {
    std::error_code error;
    if (fs::is_directory(path, error)) {
      if (absl::Status status = AddFolder(path, &files); !status.ok()) return status;
    } else if (fs::exists(path, error)) {
      files.push_back(path);
    } else {
      return absl::NotFoundError(Concat("there is no ", path));
    }
  }
  return files;
}

std::string TailOf(const std::string& path, int lines) {
  absl::StatusOr<std::string> text = ReadWholeFile(path);
  if (!text.ok()) return "";
  while (!text->empty() && text->back() == '\n') text->pop_back();
  size_t begin = text->size();
  while (begin > 0 && ((*text)[begin - 1] != '\n' || --lines > 0)) --begin;
  return text->substr(begin);
}

absl::Status WriteFileAtomically(const std::string& path, std::string_view text) {
  struct stat old = {};
  const bool exists = stat(path.c_str(), &old) == 0;
  if (exists && !S_ISREG(old.st_mode)) {
    return WriteInto(path, text) ? absl::OkStatus() : Failed("write", path);
  }
  std::error_code error;
  fs::path resolved = fs::canonical(path, error);
  const std::string target = error ? path : resolved.string();
  NewFile file(target);
  if (!file.ok() || !file.Write(text) ||
      !file.TakePlaceOf(target, exists ? old.st_mode & 07777 : 0644)) {
    return Failed("write", path);
  }
  return absl::OkStatus();
}

}  // namespace tidemark::transcript
