#include "node/storage/node_storage.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/cord.h"
#include "common/base/concat.h"
#include "node/storage/node_directory.h"
#include "node/storage/snapshot/open_snapshots.h"
#include "node/storage/startup_applier.h"
#include "node/storage/wal/format.h"
#include "node/storage/wal/identity.h"
#include "node/storage/wal/read_log.h"
#include "node/storage/wal/segmented_log.h"

namespace tidemark::storage {
namespace {

constexpr char kOtherCluster[] = "tidemark/other-cluster";

absl::Status CheckName(const std::string& dir, const NodeId& node_id) {
  if (!node_id.empty() && node_id.size() <= kMaxNodeIdBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(Concat("a node that keeps its data in ", dir,
                                           " needs a name of 1 to ", kMaxNodeIdBytes,
                                           " bytes; this one has ", node_id.size()));
}

std::string Joined(const std::vector<NodeId>& ids) {
  std::string joined;
  for (const NodeId& id : ids) ConcatTo(&joined, joined.empty() ? "" : ", ", id);
  return joined;
}

absl::Status CheckOwner(const std::string& node_dir, const Identity& identity, const Owner& owner) {
  if (identity.owner.id != owner.node_id) {
    return absl::FailedPreconditionError(
        Concat(node_dir, " contains the data of node ", identity.owner.id, ", and this is node ",
               owner.node_id, ". Nothing is damaged: put the data of ", owner.node_id,
               " back, which may be where ", identity.owner.id,
               " looks for its own. If it is lost, and a majority of the other nodes works, move "
               "this directory away and start ",
               owner.node_id, " without data"));
  }
  if (owner.may_differ || identity.node_ids == owner.node_ids) return absl::OkStatus();
  absl::Status other = absl::FailedPreconditionError(Concat(
      node_dir, " contains the data of a node that was started in a cluster of ",
      Joined(identity.node_ids), ", and now it is started in a cluster of ", Joined(owner.node_ids),
      ". Start it with the names of its first start, or with another directory"));
  other.SetPayload(kOtherCluster, absl::Cord());
  return other;
}

absl::Status MakeNode(FileSystem* file_system, const LogLocation& place) {
  if (absl::Status empty = CheckLeftovers(file_system, place.node_dir); !empty.ok()) return empty;
  if (absl::Status made = MakeLog(file_system, place); !made.ok()) return made;
  return WriteIdentity(file_system, place.node_dir, place.identity);
}

void Append(std::vector<std::string> more, std::vector<std::string>* notices) {
  std::move(more.begin(), more.end(), std::back_inserter(*notices));
}

absl::Status OpenStores(FileSystem* file_system, LogLocation place, const Options& options,
                        NodeStorage* storage) {
  absl::Status prepared = CheckPrepared(file_system, place.node_dir);
  if (prepared.ok()) prepared = CheckWritable(file_system, place.node_dir);
  if (!prepared.ok()) return prepared;
  absl::StatusOr<LoadedSnapshot> newest =
      ReadNewestSnapshot(file_system, place.node_dir, Sorting::kLater);
  if (!newest.ok()) return newest.status();
  EarlyApply early(&*newest, options.resident_log_bytes, options.change_history_bytes);
  absl::StatusOr<FoundLog> found =
      ReadLog(file_system, place.node_dir, place.identity.owner.incarnation, newest->snapshot,
              [&early](RecordReplay* replay) { early.Advance(replay); });
  early.Wait();
  if (!found.ok()) return found.status();
  absl::Status fits = CheckTogether(place.node_dir, place.identity, *newest, *found);
  if (fits.ok()) fits = early.CheckComplete(place.node_dir, found->result.recovered);
  if (!fits.ok()) return fits;
  // Open the snapshot store only after all checks have passed, because that deletes older
  // snapshots. If the newest snapshot came from another cluster, the log would still need an older
  // one.
  absl::StatusOr<OpenedSnapshots> snapshots =
      OpenSnapshots(file_system, place.node_dir, *std::move(newest), options.wall_clock);
  if (!snapshots.ok()) return snapshots.status();
  Append(std::move(snapshots->notices), &storage->notices);
  place.snapshot_bytes = snapshots->installed_bytes;
  absl::StatusOr<std::unique_ptr<LogStore>> log =
      OpenLog(file_system, place, *found, &storage->notices);
  if (!log.ok()) return log.status();
  storage->recovered = std::move(found->result.recovered);
  const raft::NewIncarnation& new_incarnation = storage->recovered.new_incarnation;
  if (new_incarnation.incarnation) storage->incarnation = new_incarnation.incarnation;
  early.Finish(&storage->recovered);
  storage->log = *std::move(log);
  storage->snapshots = std::move(snapshots->store);
  return absl::OkStatus();
}

}  // namespace

bool IsOtherCluster(const absl::Status& status) {
  return status.GetPayload(kOtherCluster).has_value();
}

absl::StatusOr<NodeStorage> OpenNodeStorage(FileSystem* file_system, const std::string& dir,
                                            const Owner& owner, Incarnation fresh_incarnation,
                                            const Options& options) {
  if (absl::Status named = CheckName(dir, owner.node_id); !named.ok()) return named;
  const std::string node_dir = dir + "/" + DirectoryName(owner.node_id);
  if (absl::Status done = CheckFinished(*file_system, node_dir); !done.ok()) return done;
  absl::StatusOr<std::string> warning = CheckDataDirLevel(file_system, dir, owner.node_id);
  if (!warning.ok()) return warning.status();
  if (absl::Status made = file_system->MakeDirectories(node_dir); !made.ok()) return made;
  absl::StatusOr<std::unique_ptr<Lock>> lock = file_system->TakeLock(node_dir + "/lock");
  if (!lock.ok()) return lock.status();
  absl::StatusOr<std::optional<Identity>> identity = ReadIdentity(file_system, node_dir);
  if (!identity.ok()) return identity.status();

  NodeStorage storage;
  if (!warning->empty()) storage.notices.push_back(*std::move(warning));
  storage.fresh = !identity->has_value();
  const Identity fresh{{owner.node_id, fresh_incarnation}, owner.node_ids, ClusterId()};
  const LogLocation place = {node_dir, identity->value_or(fresh), options.segment_bytes};
  if (storage.fresh) {
    if (absl::Status made = MakeNode(file_system, place); !made.ok()) return made;
  }
  if (absl::Status ours = CheckOwner(node_dir, place.identity, owner); !ours.ok()) return ours;
  storage.incarnation = place.identity.owner.incarnation;
  if (absl::Status opened = OpenStores(file_system, place, options, &storage); !opened.ok())
    return opened;
  // Sync the parent directory, in case an earlier start created the node's directory and crashed
  // before doing so.
  if (absl::Status synced = file_system->SyncDirectory(dir); !synced.ok()) return synced;
  storage.lock = *std::move(lock);
  return storage;
}

}  // namespace tidemark::storage
