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

constexpr char kOtherClusterPayloadUrl[] = "tidemark/other-cluster";

absl::Status CheckNodeIdLength(const std::string& data_dir, const NodeId& node_id) {
  if (!node_id.empty() && node_id.size() <= kMaxNodeIdBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(Concat("a node that keeps its data in ", data_dir,
                                           " needs a name of 1 to ", kMaxNodeIdBytes,
                                           " bytes; this one has ", node_id.size()));
}

std::string JoinNodeIds(const std::vector<NodeId>& ids) {
  std::string joined;
  for (const NodeId& id : ids) ConcatTo(&joined, joined.empty() ? "" : ", ", id);
  return joined;
}

absl::Status CheckOwner(const std::string& node_dir, const Identity& identity,
                        const DirectoryOwner& owner) {
  if (identity.owner.id != owner.node_id) {
    return absl::FailedPreconditionError(
        Concat(node_dir, " contains the data of node ", identity.owner.id, ", and this is node ",
               owner.node_id, ". Nothing is damaged: put the data of ", owner.node_id,
               " back, which may be where ", identity.owner.id,
               " looks for its own. If it is lost, and a majority of the other nodes works, move "
               "this directory away and start ",
               owner.node_id, " without data"));
  }
  if (owner.node_ids_may_differ || identity.node_ids == owner.node_ids) return absl::OkStatus();
  absl::Status error = absl::FailedPreconditionError(
      Concat(node_dir, " contains the data of a node that was started in a cluster of ",
             JoinNodeIds(identity.node_ids), ", and now it is started in a cluster of ",
             JoinNodeIds(owner.node_ids),
             ". Start it with the names of its first start, or with another directory"));
  error.SetPayload(kOtherClusterPayloadUrl, absl::Cord());
  return error;
}

absl::Status InitializeNodeDirectory(FileSystem* file_system, const LogConfig& log_config) {
  if (absl::Status status = CheckNoOrphanedData(file_system, log_config.node_dir); !status.ok()) {
    return status;
  }
  if (absl::Status create_status = CreateLog(file_system, log_config); !create_status.ok()) {
    return create_status;
  }
  return WriteIdentity(file_system, log_config.node_dir, log_config.identity);
}

void AppendNotices(std::vector<std::string> new_notices, std::vector<std::string>* notices) {
  std::ranges::move(new_notices, std::back_inserter(*notices));
}

absl::Status OpenStores(FileSystem* file_system, LogConfig log_config,
                        const StorageOptions& options, NodeStorage* storage) {
  absl::Status status = CheckScratchFiles(file_system, log_config.node_dir);
  if (status.ok()) status = CheckWritable(file_system, log_config.node_dir);
  if (!status.ok()) return status;
  absl::StatusOr<LoadedSnapshot> newest_snapshot =
      ReadNewestSnapshot(file_system, log_config.node_dir, KeySorting::kLater);
  if (!newest_snapshot.ok()) return newest_snapshot.status();
  StartupApplier applier(&*newest_snapshot, options.resident_log_bytes,
                         options.change_history_bytes);
  absl::StatusOr<RecoveredLog> recovered_log =
      ReadLog(file_system, log_config.node_dir, log_config.identity.owner.incarnation,
              newest_snapshot->snapshot,
              [&applier](RecordReplay* replay) { applier.OnSegmentRead(replay); });
  applier.WaitForApplyTask();
  if (!recovered_log.ok()) return recovered_log.status();
  absl::Status consistency_status = CheckFilesConsistent(log_config.node_dir, log_config.identity,
                                                         *newest_snapshot, *recovered_log);
  if (consistency_status.ok()) {
    consistency_status = applier.CheckNoGap(log_config.node_dir, recovered_log->replay.recovered);
  }
  if (!consistency_status.ok()) return consistency_status;
  // Open the snapshot store only after all checks have passed, because that deletes older
  // snapshots. If the newest snapshot came from another cluster, the log would still need an older
  // one.
  absl::StatusOr<OpenedSnapshots> snapshots = OpenSnapshots(
      file_system, log_config.node_dir, *std::move(newest_snapshot), options.wall_clock);
  if (!snapshots.ok()) return snapshots.status();
  AppendNotices(std::move(snapshots->notices), &storage->notices);
  log_config.snapshot_bytes = snapshots->installed_bytes;
  log_config.wall_clock = options.wall_clock;
  absl::StatusOr<std::unique_ptr<LogStore>> log =
      OpenLog(file_system, log_config, *recovered_log, &storage->notices);
  if (!log.ok()) return log.status();
  storage->recovered = std::move(recovered_log->replay.recovered);
  const raft::NewIncarnation& new_incarnation = storage->recovered.new_incarnation;
  if (new_incarnation.incarnation) storage->incarnation = new_incarnation.incarnation;
  applier.Finish(&storage->recovered);
  storage->log = *std::move(log);
  storage->snapshots = std::move(snapshots->store);
  return absl::OkStatus();
}

}  // namespace

bool IsOtherClusterError(const absl::Status& status) {
  return status.GetPayload(kOtherClusterPayloadUrl).has_value();
}

absl::StatusOr<NodeStorage> OpenNodeStorage(FileSystem* file_system, const std::string& data_dir,
                                            const DirectoryOwner& owner,
                                            Incarnation fresh_incarnation,
                                            const StorageOptions& options) {
  if (absl::Status name_status = CheckNodeIdLength(data_dir, owner.node_id); !name_status.ok()) {
    return name_status;
  }
  const std::string node_dir = data_dir + "/" + DirectoryName(owner.node_id);
  if (absl::Status status = CheckNotInterrupted(*file_system, node_dir); !status.ok()) {
    return status;
  }
  absl::StatusOr<std::string> warning = CheckDataDirDepth(file_system, data_dir, owner.node_id);
  if (!warning.ok()) return warning.status();
  if (absl::Status create_status = file_system->MakeDirectories(node_dir); !create_status.ok()) {
    return create_status;
  }
  absl::StatusOr<std::unique_ptr<DirectoryLock>> lock =
      file_system->LockExclusive(node_dir + "/lock");
  if (!lock.ok()) return lock.status();
  absl::StatusOr<std::optional<Identity>> identity = ReadIdentity(file_system, node_dir);
  if (!identity.ok()) return identity.status();

  NodeStorage storage;
  if (!warning->empty()) storage.notices.push_back(*std::move(warning));
  storage.is_new = !identity->has_value();
  const Identity new_identity{{owner.node_id, fresh_incarnation}, owner.node_ids, ClusterId()};
  const LogConfig log_config = {node_dir, identity->value_or(new_identity), options.segment_bytes};
  if (storage.is_new) {
    if (absl::Status create_status = InitializeNodeDirectory(file_system, log_config);
        !create_status.ok()) {
      return create_status;
    }
  }
  if (absl::Status owner_status = CheckOwner(node_dir, log_config.identity, owner);
      !owner_status.ok()) {
    return owner_status;
  }
  storage.incarnation = log_config.identity.owner.incarnation;
  if (absl::Status open_status = OpenStores(file_system, log_config, options, &storage);
      !open_status.ok()) {
    return open_status;
  }
  // Sync the parent directory, in case an earlier start created the node's directory and crashed
  // before doing so.
  if (absl::Status sync_status = file_system->SyncDirectory(data_dir); !sync_status.ok()) {
    return sync_status;
  }
  storage.lock = *std::move(lock);
  return storage;
}

}  // namespace tidemark::storage
