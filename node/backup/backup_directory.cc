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

absl::StatusOr<protocol::Session> ReadLastPosition(storage::FileSystem* files,
                                                   const std::string& path) {
  std::optional<protocol::Session> last_position;
  const absl::StatusOr<raft::Snapshot> snapshot =
      storage::ReadSnapshotParts(files, path, [&last_position](const kv::StatePart& part) {
        const auto* const header = std::get_if<kv::StateHeader>(&part);
        if (header != nullptr && !header->terms.empty()) {
          last_position = protocol::Session{header->cluster, 0, header->terms.back().term,
                                            header->terms.back().stamp};
        }
        return absl::OkStatus();
      });
  if (!snapshot.ok()) return snapshot.status();
  if (!last_position) {
    return absl::DataLossError(Concat(path, " does not have the state of a cluster"));
  }
  last_position->index = snapshot->last_included.index.value();
  return *last_position;
}

absl::StatusOr<std::vector<std::string>> ListBackupNames(const storage::FileSystem& files,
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
  const absl::StatusOr<std::vector<std::string>> names = ListBackupNames(*files, directory);
  if (!names.ok()) return names.status();
  std::vector<ListedBackup> backups;
  for (const std::string& name : *names) {
    ListedBackup listed{name, ReadLastPosition(files, Concat(directory, "/", name))};
    const bool was_pruned = absl::IsNotFound(listed.last_position.status());
    if (!was_pruned) backups.push_back(std::move(listed));
  }
  std::ranges::stable_sort(backups, {}, [](const ListedBackup& backup) {
    return backup.last_position.ok() ? backup.last_position->index : 0;
  });
  return backups;
}

absl::StatusOr<std::string> FindNewestBackup(storage::FileSystem* files,
                                             const std::string& directory,
                                             std::vector<std::string>* warnings) {
  absl::StatusOr<std::vector<ListedBackup>> backups = ListBackups(files, directory);
  if (!backups.ok()) return backups.status();
  for (const ListedBackup& backup : *backups) {
    if (backup.last_position.ok()) continue;
    // Skip a backup only if it is corrupt. After any other read error, another node may be able to
    // read the file, and would then choose a different backup.
    if (!absl::IsDataLoss(backup.last_position.status())) return backup.last_position.status();
    warnings->push_back(
        Concat("a backup is skipped: ", std::string(backup.last_position.status().message())));
  }
  std::erase_if(*backups, [](const ListedBackup& backup) { return !backup.last_position.ok(); });
  if (backups->empty()) {
    return absl::FailedPreconditionError(Concat(
        directory,
        " is a directory without an intact *.backup: name the file that `backup` has written"));
  }
  std::string path = Concat(directory, "/", backups->back().name);
  const absl::StatusOr<Backup> newest = ReadBackup(files, path);
  if (!newest.ok()) return newest.status();
  // The backups that are not part of the history of `newest`: the last one for each cluster id.
  std::map<uint32_t, std::string> unrelated_by_cluster;
  for (const ListedBackup& backup : *backups) {
    if (newest->ValidateToken(*backup.last_position) != protocol::Verdict::kValid) {
      unrelated_by_cluster[backup.last_position->cluster] = backup.name;
    }
  }
  if (unrelated_by_cluster.empty()) return path;
  std::string message =
      Concat(directory,
             " has backups of different histories: name the file to restore. The last of each are ",
             backups->back().name);
  for (const auto& [cluster, name] : unrelated_by_cluster) ConcatTo(&message, ", ", name);
  return absl::FailedPreconditionError(message);
}

}  // namespace tidemark::backup
