#include "node/upgrade/new_cluster.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/storage/largest_entry.h"
#include "node/storage/snapshot/open_snapshots.h"
#include "node/storage/wal/identity.h"
#include "node/storage/wal/read_log.h"
#include "node/storage/wal/segmented_log.h"
#include "node/wire/disk/state_codec.h"
#include "protocol/command.h"
#include "protocol/membership.h"

namespace tidemark::upgrade {

// Builds the state as if the cluster had bootstrapped in term 1, and the keys had then been written
// one by one.
NewCluster::NewCluster(const std::vector<NodeId>& node_ids, const Limits& limits, Keys keys,
                       Index old_last_index, Random* random)
    : node_ids_(node_ids) {
  raft::Configuration& configuration = snapshot_.configuration;
  configuration.cluster = ClusterId(random->NextIdentity32());
  configuration.limits = limits;
  // Use the highest feature level that a node on stdin supports. `serve` raises the level
  // automatically.
  configuration.level = raft::FeatureLevel(3);
  std::vector<TargetMember> members;
  for (const NodeId& name : node_ids) {
    configuration.members.emplace_back(Member{name, Incarnation(random->NextIdentity())});
    members.push_back({.node = name});
  }
  machine_.BeginTerm(1, 1, random->NextIdentity32());
  machine_.Configure(1, configuration.cluster.value(), limits);
  machine_.ConfigureMembers(1, std::move(members), /*is_bootstrap=*/true);
  machine_.RaiseLevel(configuration.level.value());

  const protocol::LogIndex writer_id = std::max<protocol::LogIndex>(old_last_index.value(), 1) + 1;
  const protocol::RegisterWriter registration{node_ids.front(), random->NextIdentity(), 1,
                                              random->Next()};
  machine_.Apply(writer_id, {.operation = registration});
  for (uint64_t seq = 1; !keys.empty(); ++seq) {
    auto key = keys.extract(keys.begin());
    const protocol::ApplyResult applied = machine_.Apply(
        writer_id + seq,
        {.id = {writer_id, seq, seq, registration.secret},
         .operation = protocol::Write{std::move(key.key()), std::move(key.mapped())}});
    TM_ASSERT(std::holds_alternative<protocol::Done>(applied.outcome.result));
  }
  snapshot_.last_included = {Term(1), Index(machine_.last_applied())};
}

absl::Status NewCluster::WriteSnapshot(storage::FileSystem* files, const std::string& path) {
  constexpr size_t kSliceBytes = size_t{1} << 20;
  absl::StatusOr<storage::OpenedSnapshots> snapshots = storage::OpenSnapshots(files, path);
  if (!snapshots.ok()) return snapshots.status();
  absl::Status status = snapshots->store->BeginSnapshot(snapshot_);
  std::vector<kv::StatePart> parts;
  machine_.BeginSnapshot();
  while (machine_.is_snapshotting() && status.ok()) {
    machine_.NextSnapshotParts(kSliceBytes, &parts);
    std::string bytes;
    for (const kv::StatePart& part : parts) wire::AppendStatePart(part, &bytes);
    status = snapshots->store->AppendState(bytes);
  }
  if (machine_.is_snapshotting()) machine_.AbandonSnapshot();
  return status.ok() ? snapshots->store->FinishSnapshot().status() : status;
}

absl::Status NewCluster::WriteDirectory(storage::FileSystem* files, const std::string& path,
                                        const Member& member) {
  const storage::LogConfig location{path,
                                    {member, node_ids_, configuration().cluster},
                                    std::max(storage::StorageOptions().segment_bytes,
                                             storage::MinSegmentBytes(configuration().limits))};
  if (absl::Status snapshot_status = WriteSnapshot(files, path); !snapshot_status.ok()) {
    return snapshot_status;
  }
  if (absl::Status create_status = storage::CreateLog(files, location); !create_status.ok()) {
    return create_status;
  }
  // Open the empty log against the snapshot, which makes the log begin right after it.
  const absl::StatusOr<storage::RecoveredLog> recovered_log =
      storage::ReadLog(files, path, member.incarnation, snapshot_);
  if (!recovered_log.ok()) return recovered_log.status();
  std::vector<std::string> notices;
  const absl::StatusOr<std::unique_ptr<storage::LogStore>> log =
      storage::OpenLog(files, location, *recovered_log, &notices);
  if (!log.ok()) return log.status();
  (*log)->Append({raft::HardState{snapshot_.last_included.term, {}}});
  if (absl::Status sync_status = (*log)->Sync(); !sync_status.ok()) return sync_status;
  return storage::WriteIdentity(files, path, location.identity);
}

}  // namespace tidemark::upgrade
