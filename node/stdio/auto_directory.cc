#include "node/stdio/auto_directory.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <iterator>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/text/whole_file.h"
#include "node/storage/files/file_system.h"

namespace tidemark::stdio {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::hours kKept(24);
// The name of the file that marks a run's directory as removable. The marker is a symbolic link,
// because several nodes can safely create one at once. Its target includes the directory's name, so
// a renamed directory is not removed.
constexpr char kMarker[] = ".temporary";

fs::path MarkerText(const fs::path& directory) {
  return absl::StrCat("tidemark removes ", directory.filename().string());
}

absl::Status Unknown(const std::string& what) {
  return absl::FailedPreconditionError(absl::StrCat(
      "--data-dir auto cannot tell this run from others: ", what, ". Name a directory instead"));
}

std::string StatPath(int64_t process) { return absl::StrCat("/proc/", process, "/stat"); }

std::string NameOf(const ParentRun& run) {
  return absl::StrCat(run.boot_id, "-", run.parent, "-", run.parent_start);
}

// The inverse of NameOf; nullopt if `name` is not such a name.
std::optional<ParentRun> RunOf(const std::string& name) {
  const std::vector<std::string> parts = absl::StrSplit(name, '-');
  ParentRun run;
  if (parts.size() != 3 || !absl::SimpleAtoi(parts[1], &run.parent) ||
      !absl::SimpleAtoi(parts[2], &run.parent_start)) {
    return std::nullopt;
  }
  run.boot_id = parts[0];
  return run;
}

bool ParentIsGone(const ParentRun& run, const std::string& boot_id) {
  if (run.boot_id != boot_id) return true;
  const absl::StatusOr<std::string> stat = ReadWholeFile(StatPath(run.parent));
  if (!stat.ok()) return true;
  const absl::StatusOr<uint64_t> start = StartTimeIn(*stat);
  return start.ok() && *start != run.parent_start;
}

bool IsOld(const fs::path& directory) {
  std::error_code error;
  const auto changed = fs::last_write_time(directory, error);
  return !error && fs::file_time_type::clock::now() - changed > kKept;
}

// Locks all node directories in `directory`. Returns nullopt if a node is still running, or on an
// error, as when another node is removing the same directories.
std::optional<std::vector<std::unique_ptr<storage::Lock>>> LockNodes(const fs::path& directory) {
  std::vector<std::unique_ptr<storage::Lock>> locks;
  std::error_code error;
  // Search recursively, because each test may have its own subdirectory.
  fs::recursive_directory_iterator next(directory, error);
  for (; !error && next != fs::recursive_directory_iterator(); next.increment(error)) {
    std::error_code ignored;
    if (next->path().filename() != "lock" || !next->is_regular_file(ignored)) continue;
    auto lock = storage::PosixFileSystem()->TakeLock(next->path().string());
    if (!lock.ok()) return std::nullopt;
    locks.push_back(*std::move(lock));
  }
  if (error) return std::nullopt;
  return locks;
}

// Removes `directory` if it belongs to an old, finished run. Returns whether it was removed.
bool RemoveIfOver(const fs::path& directory, const ParentRun& present) {
  const std::optional<ParentRun> run = RunOf(directory.filename().string());
  if (!run || directory.filename() == NameOf(present)) return false;
  std::error_code error;
  if (fs::read_symlink(directory / kMarker, error) != MarkerText(directory)) return false;
  if (!ParentIsGone(*run, present.boot_id) || !IsOld(directory)) return false;
  const auto locks = LockNodes(directory);
  return locks && fs::remove_all(directory, error) > 0 && !error;
}

// Removes the directories of old runs, skipping unreadable ones. Returns a log message for each
// removal.
std::vector<std::string> RemoveOldRuns(const std::string& all_runs, const ParentRun& present) {
  std::vector<std::string> notices;
  std::error_code error;
  fs::directory_iterator next(all_runs, error);
  for (; !error && next != fs::directory_iterator(); next.increment(error)) {
    if (!RemoveIfOver(next->path(), present)) continue;
    notices.push_back(absl::StrCat("removed ", next->path().string(), ", which --data-dir auto ",
                                   "had made for a run that ended more than a day ago"));
  }
  return notices;
}

// Creates `path` if it is missing, and checks that this user owns it and nobody else can write to
// it.
absl::Status MakeOwnDirectory(const std::string& path) {
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) {
    return absl::ErrnoToStatus(errno, absl::StrCat("cannot make the directory ", path));
  }
  struct stat found = {};
  if (lstat(path.c_str(), &found) != 0) {
    return absl::ErrnoToStatus(errno, absl::StrCat("cannot look at ", path));
  }
  const bool ours = S_ISDIR(found.st_mode) && found.st_uid == geteuid();
  if (ours && (found.st_mode & (S_IWGRP | S_IWOTH)) == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      path, " is not a directory that only this user can write. Remove it, or name a directory ",
      "with --data-dir"));
}

}  // namespace

absl::StatusOr<uint64_t> StartTimeIn(std::string_view stat) {
  // The second field is the program's name in parentheses. It may contain spaces and parentheses.
  const size_t name_end = stat.rfind(')');
  if (name_end == std::string_view::npos) return Unknown("/proc/<parent>/stat has no name in it");
  const std::vector<std::string> fields =
      absl::StrSplit(std::string(stat.substr(name_end + 1)), ' ', absl::SkipEmpty());
  constexpr size_t kStartTime = 22 - 3;  // fields[0] is the third field
  uint64_t start = 0;
  if (fields.size() <= kStartTime || !absl::SimpleAtoi(fields[kStartTime], &start)) {
    return Unknown("/proc/<parent>/stat has no start time in it");
  }
  return start;
}

absl::StatusOr<ParentRun> ThisRun() {
  ParentRun run{.parent = getppid()};
  const char* boot_id_path = "/proc/sys/kernel/random/boot_id";
  const absl::StatusOr<std::string> boot_id = ReadWholeFile(boot_id_path);
  if (!boot_id.ok()) return Unknown(absl::StrCat(boot_id_path, " cannot be read"));
  std::copy_if(boot_id->begin(), boot_id->end(), std::back_inserter(run.boot_id),
               [](char c) { return c != '-' && c != '\n'; });
  const absl::StatusOr<std::string> stat = ReadWholeFile(StatPath(run.parent));
  if (!stat.ok()) {
    return Unknown(absl::StrCat(StatPath(run.parent), " (its parent) cannot be read"));
  }
  absl::StatusOr<uint64_t> start = StartTimeIn(*stat);
  if (!start.ok()) return start.status();
  run.parent_start = *start;
  return run;
}

absl::StatusOr<AutoDirectory> MakeAutoDirectory(const std::string& temp, const ParentRun& run) {
  const std::string all_runs = absl::StrCat(temp, "/tidemark-", geteuid());
  AutoDirectory made{.path = absl::StrCat(all_runs, "/", NameOf(run))};
  for (const std::string& path : {all_runs, made.path}) {
    if (absl::Status status = MakeOwnDirectory(path); !status.ok()) return status;
  }
  std::error_code ignored;  // without the marker, the directory is just never cleaned up
  fs::create_symlink(MarkerText(made.path), fs::path(made.path) / kMarker, ignored);
  made.notices = RemoveOldRuns(all_runs, run);
  return made;
}

}  // namespace tidemark::stdio
