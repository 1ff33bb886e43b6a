#include "node/backup/backup_directory.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "node/backup/backup_file.h"
#include "node/storage/snapshot/snapshot_load.h"

namespace tidemark::backup {

absl::StatusOr<protocol::Session> ReadCovers(storage::FileSystem* files, const std::string& path) {
  std::optional<protocol::Session> covers;
  const absl::StatusOr<raft::Snapshot> snapshot =
      storage::ReadSnapshotParts(files, path, [&covers](const kv::StatePart& part) {
        const auto* const head = std::get_if<kv::StateHead>(&part);
        if (head != nullptr && !head->terms.empty()) {
          covers = protocol::Session{head->cluster, 0, head->terms.back().term,
                                     head->terms.back().stamp};
        }
        return absl::OkStatus();
      });
  if (!snapshot.ok()) return snapshot.status();
  if (!covers) return absl::DataLossError(Concat(path, " does not have the state of a cluster"));
  covers->index = snapshot->last_included.index.value();
  return *covers;
}

absl::StatusOr<std::vector<std::string>> BackupNames(const storage::FileSystem& files,
                                                     const std::string& directory) {
  absl::StatusOr<std::vector<std::string>> names = files.List(directory);
  if (!names.ok()) return names;
  std::erase_if(*names, [](const std::string& name) {
    return name.starts_with('.') || !name.ends_with(".backup");
  });
  return names;
}

absl::StatusOr<std::vector<ListedBackup>> ListBackups(storage::FileSystem* files,
                                                      const std::string& directory) {
  const absl::StatusOr<std::vector<std::string>> names = BackupNames(*files, directory);
  if (!names.ok()) return names.status();
  std::vector<ListedBackup> backups;
  for (const std::string& name : *names) {
    ListedBackup listed{name, ReadCovers(files, Concat(directory, "/", name))};
    const bool was_pruned = absl::IsNotFound(listed.covers.status());
    if (!was_pruned) backups.push_back(std::move(listed));
  }
  std::ranges::stable_sort(
      backups, {}, [](const ListedBackup& one) { return one.covers.ok() ? one.covers->index : 0; });
  return backups;
}

absl::StatusOr<std::string> NewestBackup(storage::FileSystem* files, const std::string& directory,
                                         std::vector<std::string>* warnings) {
  absl::StatusOr<std::vector<ListedBackup>> backups = ListBackups(files, directory);
  if (!backups.ok()) return backups.status();
  for (const ListedBackup& one : *backups) {
    if (one.covers.ok()) continue;
    // Skip a backup only if it is corrupt. After any other read error, another node may be able to
    // read the file, and would then choose a different backup.
    if (!absl::IsDataLoss(one.covers.status())) return one.covers.status();
    warnings->push_back(
        Concat("a backup is skipped: ", std::string(one.covers.status().message())));
  }
  std::erase_if(*backups, [](const ListedBackup& one) { return !one.covers.ok(); });
  if (backups->empty()) {
    return absl::FailedPreconditionError(Concat(
        directory,
        " is a directory without an intact *.backup: name the file that `backup` has written"));
  }
  std::string path = Concat(directory, "/", backups->back().name);
  const absl::StatusOr<Backup> newest = ReadBackup(files, path);
  if (!newest.ok()) return newest.status();
  // The backups that are not part of the history of `newest`: the last one for each cluster id.
  std::map<uint32_t, std::string> foreign;
  for (const ListedBackup& one : *backups) {
    if (newest->Judge(*one.covers) != protocol::Verdict::kHolds)
      foreign[one.covers->cluster] = one.name;
  }
  if (foreign.empty()) return path;
  std::string text =
      Concat(directory,
             " has backups of different histories: name the file to restore. The last of each are ",
             backups->back().name);
  for (const auto& [cluster, name] : foreign) ConcatTo(&text, ", ", name);
  return absl::FailedPreconditionError(text);
}

}  // namespace tidemark::backup
