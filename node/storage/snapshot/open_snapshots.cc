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

// Checks that `former`, an older snapshot left by a crash, comes from the same log as `newest`. An
// unreadable one is ignored, because it is no longer needed.
absl::Status CheckFormer(const LoadedSnapshot& newest, raft::LogPosition former,
                         FileSystem* file_system, const std::string& directory) {
  absl::StatusOr<kv::StateHead> head =
      ReadStateHead(file_system, directory + "/" + SnapshotName(former));
  if (!head.ok() || head->terms.empty()) return absl::OkStatus();
  const kv::History& history = newest.machine->history();
  const kv::TermRun& last = head->terms.back();
  const protocol::Session session{history.cluster(), former.index.value(), last.term, last.stamp};
  const raft::LogPosition included = newest.snapshot->last_included;
  if (history.Judge(session, included.index.value()) == protocol::Verdict::kHolds) {
    return absl::OkStatus();
  }
  return OfAnotherHistory(directory, included, SnapshotName(former));
}

absl::StatusOr<LoadedSnapshot> ReadNewest(const SnapshotNames& names, FileSystem* file_system,
                                          const std::string& directory, Sorting sorting) {
  if (names.installed.empty()) return LoadedSnapshot{};
  const raft::LogPosition newest = names.installed.back();
  const std::string path = directory + "/" + SnapshotName(newest);
  absl::StatusOr<LoadedSnapshot> loaded = LoadSnapshot(file_system, path, sorting);
  if (absl::IsDataLoss(loaded.status())) return PreventsStart(loaded.status());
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
    absl::Status same = CheckFormer(*loaded, position, file_system, directory);
    if (!same.ok()) return same;
  }
  return loaded;
}

absl::Status RemoveDrafts(const SnapshotNames& names, FileSystem* file_system,
                          const std::string& directory, std::vector<std::string>* notices) {
  for (const std::string& name : names.drafts) {
    const std::string path = directory + "/" + name;
    if (absl::Status removed = file_system->Remove(path); !removed.ok()) return removed;
    notices->push_back(Concat(
        "removed ", path,
        ", a snapshot that was half written when the node stopped. You need not do anything"));
  }
  return names.drafts.empty() ? absl::OkStatus() : file_system->SyncDirectory(directory);
}

}  // namespace

absl::Status OfAnotherHistory(const std::string& directory, raft::LogPosition last_included,
                              std::string_view other) {
  return Damaged(Concat(directory, "/", SnapshotName(last_included)), 0,
                 Concat("it does not continue ", other,
                        ": the two are of different histories. Probably a copy of a directory was "
                        "put over another one. If you still have the copy, move this directory "
                        "away and put the copy into an empty place"));
}

void SortKeys(kv::StateMachine* machine) { machine->EndLoad(RunOnFreeCores); }

absl::StatusOr<LoadedSnapshot> ReadNewestSnapshot(FileSystem* file_system,
                                                  const std::string& directory, Sorting sorting) {
  absl::StatusOr<SnapshotNames> names = ListSnapshots(*file_system, directory);
  if (!names.ok()) return names.status();
  return ReadNewest(*names, file_system, directory, sorting);
}

absl::StatusOr<OpenedSnapshots> OpenSnapshots(FileSystem* file_system, const std::string& directory,
                                              LoadedSnapshot newest, WallClock wall_clock) {
  absl::StatusOr<SnapshotNames> names = ListSnapshots(*file_system, directory);
  if (!names.ok()) return names.status();
  OpenedSnapshots opened;
  auto store = std::make_unique<SnapshotDirectory>(file_system, directory, wall_clock);
  absl::Status removed = RemoveDrafts(*names, file_system, directory, &opened.notices);
  if (!removed.ok()) return removed;
  if (newest.snapshot) {
    if (absl::Status adopted = store->SettleOn(*newest.snapshot); !adopted.ok()) return adopted;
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
