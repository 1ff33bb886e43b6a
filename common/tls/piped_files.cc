#include "common/tls/piped_files.h"

#include <sys/stat.h>

#include <map>

#include "common/base/concat.h"
#include "common/base/mutex.h"
#include "common/base/status_text.h"
#include "common/text/text_file.h"
#include "common/text/whole_file.h"

namespace tidemark::net {
namespace {

struct FileState {
  std::string version;  // empty if the file is missing
  bool is_pipe = false;
};

FileState StateOfFile(const std::string& path) {
  // Even if stdin is a regular file, a second read would begin at its end.
  if (path == "-" || path == "/dev/stdin") return {"stdin", true};
  struct stat file = {};
  if (stat(path.c_str(), &file) != 0) return {};
  // The ctime catches every change, even one of permissions only.
  return {Concat(file.st_ino, ",", file.st_size, ",", file.st_mtim.tv_sec, ",",
                 file.st_mtim.tv_nsec, ",", file.st_ctim.tv_sec, ",", file.st_ctim.tv_nsec),
          !S_ISREG(file.st_mode)};
}

struct KeptPipes {
  struct Pipe {
    absl::StatusOr<std::string> contents;
    std::string version;  // tells this pipe from a later one with the same path
  };
  Mutex mutex;
  std::map<std::string, Pipe> by_path TM_GUARDED_BY(mutex);
};

KeptPipes& AllKeptPipes() {
  static auto* const kept = new KeptPipes;
  return *kept;
}

}  // namespace

std::string VersionOfFile(const std::string& path) {
  const FileState file = StateOfFile(path);
  return file.is_pipe ? "" : file.version;
}

void KeepIfPiped(const std::string& path) {
  const FileState file = StateOfFile(path);
  if (!file.is_pipe) return;
  KeptPipes& kept = AllKeptPipes();
  {
    const MutexLock lock(kept.mutex);
    const auto pipe = kept.by_path.find(path);
    if (pipe != kept.by_path.end() && pipe->second.version == file.version) return;
  }
  // Take the version after the read, because writing to a pipe changes its times. After an error,
  // the next call tries again.
  KeptPipes::Pipe pipe{ReadWholeFile(path), ""};
  if (pipe.contents.ok()) pipe.version = StateOfFile(path).version;
  const MutexLock lock(kept.mutex);
  kept.by_path[path] = pipe;
}

std::vector<std::string> KeptPipePaths() {
  KeptPipes& kept = AllKeptPipes();
  const MutexLock lock(kept.mutex);
  std::vector<std::string> paths;
  for (const auto& [path, pipe] : kept.by_path) {
    if (VersionOfFile(path).empty()) paths.push_back(path);
  }
  return paths;
}

absl::StatusOr<std::string> ReadFileOrKept(const std::string& path) {
  const FileState file = StateOfFile(path);
  {
    KeptPipes& kept = AllKeptPipes();
    const MutexLock lock(kept.mutex);
    // Forget a pipe that a regular file has replaced. Otherwise removing that file would bring
    // revoked access tokens back.
    if (!file.is_pipe && !file.version.empty()) kept.by_path.erase(path);
    if (const auto pipe = kept.by_path.find(path); pipe != kept.by_path.end()) {
      return pipe->second.contents;
    }
  }
  if (!file.is_pipe) return ReadWholeFile(path);
  return absl::FailedPreconditionError(
      Concat("cannot read ", path, ": it is no regular file any more"));
}

absl::StatusOr<std::string> ReadTextOrKept(const std::string& path) {
  const absl::StatusOr<std::string> bytes = ReadFileOrKept(path);
  if (!bytes.ok()) return bytes.status();
  absl::StatusOr<std::string> text = CleanText(*bytes);
  if (text.ok()) return text;
  return absl::InvalidArgumentError(Concat(path, ":", MessageOf(text.status())));
}

}  // namespace tidemark::net
