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
#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "common/text/whole_file.h"
#include "node/storage/files/file_system.h"

namespace tidemark::stdio {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::hours kRetentionTime(24);
// The name of the file that marks a run's directory as removable. The marker is a symbolic link,
// because several nodes can safely create one at once. Its target includes the directory's name, so
// a renamed directory is not removed.
constexpr char kMarkerFileName[] = ".temporary";

fs::path MarkerTarget(const fs::path& directory) {
  return Concat("tidemark removes ", directory.filename().string());
}

absl::Status UnknownRunError(const std::string& reason) {
  return absl::FailedPreconditionError(Concat(
      "--data-dir auto cannot tell this run from others: ", reason, ". Name a directory instead"));
}

std::string StatPath(int64_t pid) { return Concat("/proc/", pid, "/stat"); }

std::string RunDirectoryName(const ParentRun& run) {
  return Concat(run.boot_id, "-", run.parent_pid, "-", run.parent_start_ticks);
}

// The inverse of RunDirectoryName; nullopt if `name` is not such a name.
std::optional<ParentRun> ParseRunDirectoryName(const std::string& name) {
  const std::vector<std::string> parts = absl::StrSplit(name, '-');
  ParentRun run;
  if (parts.size() != 3 || !absl::SimpleAtoi(parts[1], &run.parent_pid) ||
      !absl::SimpleAtoi(parts[2], &run.parent_start_ticks)) {
    return std::nullopt;
  }
  run.boot_id = parts[0];
  return run;
}

bool ParentIsGone(const ParentRun& run, const std::string& boot_id) {
  if (run.boot_id != boot_id) return true;
  const absl::StatusOr<std::string> stat = ReadWholeFile(StatPath(run.parent_pid));
  if (!stat.ok()) return true;
  const absl::StatusOr<uint64_t> start_ticks = ParseStartTime(*stat);
  return start_ticks.ok() && *start_ticks != run.parent_start_ticks;
}

bool IsPastRetention(const fs::path& directory) {
  std::error_code error;
  const auto modified_at = fs::last_write_time(directory, error);
  return !error && fs::file_time_type::clock::now() - modified_at > kRetentionTime;
}

// Locks all node directories in `directory`. Returns nullopt if a node is still running, or on an
// error, as when another node is removing the same directories.
std::optional<std::vector<std::unique_ptr<storage::DirectoryLock>>> LockNodeDirectories(
    const fs::path& directory) {
  std::vector<std::unique_ptr<storage::DirectoryLock>> locks;
  std::error_code error;
  // Search recursively, because each test may have its own subdirectory.
  fs::recursive_directory_iterator entry(directory, error);
  for (; !error && entry != fs::recursive_directory_iterator(); entry.increment(error)) {
    std::error_code ignored;
    if (entry->path().filename() != "lock" || !entry->is_regular_file(ignored)) continue;
    auto lock = storage::PosixFileSystem()->LockExclusive(entry->path().string());
    if (!lock.ok()) return std::nullopt;
    locks.push_back(*std::move(lock));
  }
  if (error) return std::nullopt;
  return locks;
}

// Removes `directory` if it belongs to an old, finished run. Returns whether it was removed.
bool RemoveIfFinished(const fs::path& directory, const ParentRun& current_run) {
  const std::optional<ParentRun> run = ParseRunDirectoryName(directory.filename().string());
  if (!run || directory.filename() == RunDirectoryName(current_run)) return false;
  std::error_code error;
  if (fs::read_symlink(directory / kMarkerFileName, error) != MarkerTarget(directory)) return false;
  if (!ParentIsGone(*run, current_run.boot_id) || !IsPastRetention(directory)) return false;
  const auto locks = LockNodeDirectories(directory);
  return locks && fs::remove_all(directory, error) > 0 && !error;
}

// Removes the directories of old runs, skipping unreadable ones. Returns a log message for each
// removal.
std::vector<std::string> RemoveOldRuns(const std::string& runs_dir, const ParentRun& current_run) {
  std::vector<std::string> notices;
  std::error_code error;
  fs::directory_iterator entry(runs_dir, error);
  for (; !error && entry != fs::directory_iterator(); entry.increment(error)) {
    if (!RemoveIfFinished(entry->path(), current_run)) continue;
    notices.push_back(Concat("removed ", entry->path().string(), ", which --data-dir auto ",
                             "had made for a run that ended more than a day ago"));
  }
  return notices;
}

// Creates `path` if it is missing, and checks that this user owns it and nobody else can write to
// it.
absl::Status MakePrivateDirectory(const std::string& path) {
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) {
    return absl::ErrnoToStatus(errno, Concat("cannot make the directory ", path));
  }
  struct stat file_stat = {};
  if (lstat(path.c_str(), &file_stat) != 0) {
    return absl::ErrnoToStatus(errno, Concat("cannot look at ", path));
  }
  const bool is_own_directory = S_ISDIR(file_stat.st_mode) && file_stat.st_uid == geteuid();
  if (is_own_directory && (file_stat.st_mode & (S_IWGRP | S_IWOTH)) == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(Concat(
      path, " is not a directory that only this user can write. Remove it, or name a directory ",
      "with --data-dir"));
}

}  // namespace

absl::StatusOr<uint64_t> ParseStartTime(std::string_view stat) {
  // The second field is the program's name in parentheses. It may contain spaces and parentheses.
  const size_t name_end = stat.rfind(')');
  if (name_end == std::string_view::npos) {
    return UnknownRunError("/proc/<parent>/stat has no name in it");
  }
  const std::vector<std::string> fields =
      absl::StrSplit(std::string(stat.substr(name_end + 1)), ' ', absl::SkipEmpty());
  constexpr size_t kStartTimeField = 22 - 3;  // fields[0] is the third field
  uint64_t start_ticks = 0;
  if (fields.size() <= kStartTimeField ||
      !absl::SimpleAtoi(fields[kStartTimeField], &start_ticks)) {
    return UnknownRunError("/proc/<parent>/stat has no start time in it");
  }
  return start_ticks;
}

absl::StatusOr<ParentRun> CurrentRun() {
  ParentRun run{.parent_pid = getppid()};
  const char* boot_id_path = "/proc/sys/kernel/random/boot_id";
  const absl::StatusOr<std::string> boot_id = ReadWholeFile(boot_id_path);
  if (!boot_id.ok()) return UnknownRunError(Concat(boot_id_path, " cannot be read"));
  std::copy_if(boot_id->begin(), boot_id->end(), std::back_inserter(run.boot_id),
               [](char c) { return c != '-' && c != '\n'; });
  const absl::StatusOr<std::string> stat = ReadWholeFile(StatPath(run.parent_pid));
  if (!stat.ok()) {
    return UnknownRunError(Concat(StatPath(run.parent_pid), " (its parent) cannot be read"));
  }
  absl::StatusOr<uint64_t> start_ticks = ParseStartTime(*stat);
  if (!start_ticks.ok()) return start_ticks.status();
  run.parent_start_ticks = *start_ticks;
  return run;
}

absl::StatusOr<AutoDirectory> MakeAutoDirectory(const std::string& temp_dir, const ParentRun& run) {
  const std::string runs_dir = Concat(temp_dir, "/tidemark-", geteuid());
  AutoDirectory directory{.path = Concat(runs_dir, "/", RunDirectoryName(run))};
  for (const std::string& path : {runs_dir, directory.path}) {
    if (absl::Status status = MakePrivateDirectory(path); !status.ok()) return status;
  }
  std::error_code ignored;  // without the marker, the directory is just never cleaned up
  fs::create_symlink(MarkerTarget(directory.path), fs::path(directory.path) / kMarkerFileName,
                     ignored);
  directory.notices = RemoveOldRuns(runs_dir, run);
  return directory;
}

}  // namespace tidemark::stdio
