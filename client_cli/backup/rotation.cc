#include "client_cli/backup/rotation.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <random>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "common/base/concat.h"
#include "common/process/typed_values.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

constexpr char kDraftPrefix[] = ".tidemark-draft-";

std::string RotatedName(const protocol::Session& covers) {
  std::string name =
      absl::FormatTime("tidemark-%Y%m%dT%H%M%E3SZ-", absl::Now(), absl::UTCTimeZone());
  AppendHex(covers.cluster, 8, &name);
  return Concat(name, "-", covers.index, ".backup");
}

// A user who names or renames a backup wants to keep it.
bool IsRotatedName(const std::string& name) {
  return fnmatch("tidemark-+([0-9])T+([0-9.])Z-+([0-9a-f])-+([0-9]).backup", name.c_str(),
                 FNM_EXTMATCH) == 0;
}

// Returns the rotated names, beginning with the one that claims the highest index.
std::vector<std::string> NewestFirst(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; entry != end;
       entry.increment(error)) {
    if (IsRotatedName(entry->path().filename())) names.push_back(entry->path().filename());
  }
  std::ranges::sort(names, std::greater(), [](const std::string& name) {
    return std::strtoull(name.c_str() + name.rfind('-') + 1, nullptr, 10);
  });
  return names;
}

}  // namespace

BackupRotation::BackupRotation(const std::string& directory, uint64_t keep, std::string node)
    : directory_(directory.ends_with('/') ? directory : directory + "/"),
      draft_(Concat(directory_, kDraftPrefix, std::random_device()())),
      keep_(keep),
      node_(std::move(node)) {}

BackupRotation::~BackupRotation() {
  if (fd_ < 0) return;
  unlink(draft_.c_str());
  close(fd_);
}

absl::Status BackupRotation::Open() {
  if (const PathWarning doubt = WarningAbout(directory_); doubt.refused) {
    return absl::InvalidArgumentError(doubt.text);
  }
  std::error_code error;
  const bool created = std::filesystem::create_directories(directory_, error);
  if (!error) fd_ = open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  // The names of new directories must be on disk too.
  if (fd_ >= 0 && (!created || syncfs(fd_) == 0)) return absl::OkStatus();
  const int code = error ? error.value() : errno;
  return absl::ErrnoToStatus(code, Concat("cannot use the directory ", directory_));
}

// Some network file systems cannot lock a directory. A concurrent run may lose its draft there and
// fail. But two runs never prune each other's backups, because each lists before it publishes.
bool BackupRotation::TryLock() {
  if (flock(fd_, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) return false;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory_, error), end; entry != end;
       entry.increment(error)) {
    if (entry->path().filename().string().starts_with(kDraftPrefix)) unlink(entry->path().c_str());
  }
  return true;
}

absl::Status BackupRotation::PruneEarly(
    const std::function<bool(const protocol::Session&)>& cluster_contains) {
  const std::vector<std::string> names = NewestFirst(directory_);
  for (size_t i = 0; i + keep_ < names.size(); ++i) {
    absl::StatusOr<OtherBackups> others = CompareBackups(directory_ + names[i], directory_, node_);
    if (absl::IsDataLoss(others.status())) continue;
    if (!others.ok()) return others.status();
    if (!cluster_contains(others->compared_with)) continue;
    others_ = *std::move(others);
    std::erase_if(others_.covered, std::not_fn(IsRotatedName));
    return RemoveOldest(keep_);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> BackupRotation::Publish(const protocol::Session& covers) {
  absl::StatusOr<OtherBackups> others = CompareBackups(draft_, directory_, node_);
  if (!others.ok()) return others.status();
  const std::string name = RotatedName(covers);
  std::string path = directory_ + name;
  const bool renamed = std::rename(draft_.c_str(), path.c_str()) == 0;
  // Some file systems cannot sync a directory.
  if (!renamed || (fsync(fd_) != 0 && errno != EINVAL && errno != ENOTSUP)) {
    const int code = errno;
    return absl::ErrnoToStatus(code, Concat("cannot write ", path));
  }
  others_ = *std::move(others);
  // A name can repeat if the clock was set back.
  std::erase_if(others_.covered, [&name](const std::string& other) {
    return other == name || !IsRotatedName(other);
  });
  return path;
}

absl::Status BackupRotation::RemoveOldest(uint64_t remaining) {
  std::vector<std::string>& names = others_.covered;
  absl::Status status;
  size_t removed = 0;
  for (; names.size() - removed > remaining; ++removed, ++pruned_) {
    const std::string path = directory_ + names[removed];
    if (unlink(path.c_str()) == 0 || errno == ENOENT) continue;
    const int code = errno;
    status = absl::ErrnoToStatus(code, Concat("cannot remove the old backup ", path));
    break;
  }
  names.erase(names.begin(), names.begin() + static_cast<ptrdiff_t>(removed));
  return status;
}

std::string BackupRotation::Metrics(uint64_t bytes) const {
  const std::string label = absl::StrReplaceAll(
      OneLine(directory_.substr(0, directory_.size() - 1)), {{"\\", "\\\\"}, {"\"", "\\\""}});
  std::string text;
  const char* metric = nullptr;
  const auto begin = [&](const char* name, const char* help) {
    metric = name;
    ConcatTo(&text, "# HELP ", name, " ", help, "\n# TYPE ", name, " gauge\n");
  };
  const auto add = [&](uint64_t value, const char* labels = "") {
    ConcatTo(&text, metric, "{directory=\"", label, "\"", labels, "} ", value, "\n");
  };
  begin("tidemark_backup_last_success_timestamp_seconds", "When the last good backup was taken.");
  add(static_cast<uint64_t>(std::time(nullptr)));
  begin("tidemark_backup_size_bytes", "The size of that backup.");
  add(bytes);
  begin("tidemark_backup_files", "The backups in the directory.");
  add(others_.covered.size() + 1, R"(,state="good")");
  add(others_.foreign.size(), R"(,state="foreign")");
  add(others_.damaged.size(), R"(,state="damaged")");
  return text;
}

}  // namespace tidemark::cli
