#include "node/storage/snapshot/open_snapshots.h"

#include <utility>

#include "common/base/concat.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/term_history.h"
#include "node/storage/snapshot/background.h"
#include "node/storage/snapshot/snapshot_directory.h"
#include "node/storage/snapshot/snapshot_load.h"
#include "node/storage/snapshot/snapshot_names.h"
#include "node/storage/wal/segment.h"
#include "protocol/session.h"

namespace tidemark::storage {
namespace {

// Checks that `older_position`, an older snapshot left by a crash, comes from the same log as
// `newest`. An unreadable one is ignored, because it is no longer needed.
absl::Status CheckOlderSnapshot(const LoadedSnapshot& newest, raft::LogPosition older_position,
                                FileSystem* file_system, const std::string& directory) {
  absl::StatusOr<kv::StateHeader> header =
      ReadStateHeader(file_system, directory + "/" + SnapshotName(older_position));
  if (!header.ok() || header->terms.empty()) return absl::OkStatus();
  const kv::TermHistory& history = newest.machine->history();
  const kv::TermRun& last_term = header->terms.back();
  const protocol::Session session{history.cluster(), older_position.index.value(), last_term.term,
                                  last_term.stamp};
  const raft::LogPosition last_included = newest.snapshot->last_included;
  if (history.ValidateToken(session, last_included.index.value()) == protocol::Verdict::kValid) {
    return absl::OkStatus();
  }
  return HistoryMismatchError(directory, last_included, SnapshotName(older_position));
}

absl::StatusOr<LoadedSnapshot> LoadNewestInstalled(const SnapshotNames& names,
                                                   FileSystem* file_system,
                                                   const std::string& directory,
                                                   KeySorting sorting) {
  if (names.installed.empty()) return LoadedSnapshot{};
  const raft::LogPosition newest = names.installed.back();
  const std::string path = directory + "/" + SnapshotName(newest);
  absl::StatusOr<LoadedSnapshot> loaded = LoadSnapshot(file_system, path, sorting);
  if (absl::IsDataLoss(loaded.status())) return WithStartupAdvice(loaded.status());
  if (!loaded.ok()) return loaded;
  if (loaded->snapshot->last_included != newest) {
    return absl::DataLossError(Concat(path,
                                      " is damaged at byte 0: its name does not match the snapshot "
                                      "in it, which goes up to entry ",
                                      loaded->snapshot->last_included.index.value(),
                                      ". Somebody has renamed it: restore the original names, or "
                                      "restore the directory from a backup"));
  }
  for (const raft::LogPosition& position : names.installed) {
    if (position == newest) continue;
    absl::Status status = CheckOlderSnapshot(*loaded, position, file_system, directory);
    if (!status.ok()) return status;
  }
  return loaded;
}

absl::Status RemoveDrafts(const SnapshotNames& names, FileSystem* file_system,
                          const std::string& directory, std::vector<std::string>* notices) {
  for (const std::string& name : names.drafts) {
    const std::string path = directory + "/" + name;
    if (absl::Status status = file_system->Remove(path); !status.ok()) return status;
    notices->push_back(Concat(
        "removed ", path,
        ", a snapshot that was half written when the node stopped. You need not do anything"));
  }
  return names.drafts.empty() ? absl::OkStatus() : file_system->SyncDirectory(directory);
}

}  // namespace

absl::Status HistoryMismatchError(const std::string& directory, raft::LogPosition last_included,
                                  std::string_view other_description) {
  return StartupDamageError(
      Concat(directory, "/", SnapshotName(last_included)), 0,
      Concat("it does not continue ", other_description,
             ": the two are of different histories. Probably a copy of a directory was "
             "put over another one. If you still have the copy, move this directory "
             "away and put the copy into an empty place"));
}

void SortKeys(kv::StateMachine* machine) { machine->EndLoad(RunOnFreeCores); }

absl::StatusOr<LoadedSnapshot> ReadNewestSnapshot(FileSystem* file_system,
                                                  const std::string& directory,
                                                  KeySorting sorting) {
  absl::StatusOr<SnapshotNames> names = ListSnapshots(*file_system, directory);
  if (!names.ok()) return names.status();
  return LoadNewestInstalled(*names, file_system, directory, sorting);
}

absl::StatusOr<OpenedSnapshots> OpenSnapshots(FileSystem* file_system, const std::string& directory,
                                              LoadedSnapshot newest, WallClock wall_clock) {
  absl::StatusOr<SnapshotNames> names = ListSnapshots(*file_system, directory);
  if (!names.ok()) return names.status();
  OpenedSnapshots opened;
  auto store = std::make_unique<SnapshotDirectory>(file_system, directory, wall_clock);
  absl::Status status = RemoveDrafts(*names, file_system, directory, &opened.notices);
  if (!status.ok()) return status;
  if (newest.snapshot) {
    if (absl::Status install_status = store->FinalizeInstall(*newest.snapshot);
        !install_status.ok()) {
      return install_status;
    }
  }
  opened.installed_bytes = store->installed_bytes();
  opened.store = std::move(store);
  opened.snapshot = std::move(newest.snapshot);
  opened.machine = std::move(newest.machine);
  return opened;
}

absl::StatusOr<OpenedSnapshots> OpenSnapshots(FileSystem* file_system,
                                              const std::string& directory) {
  absl::StatusOr<LoadedSnapshot> newest = ReadNewestSnapshot(file_system, directory);
  if (!newest.ok()) return newest.status();
  return OpenSnapshots(file_system, directory, *std::move(newest));
}

}  // namespace tidemark::storage
