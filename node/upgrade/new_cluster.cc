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
NewCluster::NewCluster(const std::vector<NodeId>& names, const Limits& limits, Keys keys,
                       Index last, Random* random)
    : names_(names) {
  raft::Configuration& configuration = snapshot_.configuration;
  configuration.cluster = ClusterId(random->NextIdentity32());
  configuration.limits = limits;
  // Use the highest feature level that a node on stdin supports. `serve` raises the level
  // automatically.
  configuration.level = raft::Level(3);
  std::vector<WantedMember> members;
  for (const NodeId& name : names) {
    configuration.members.emplace_back(Member{name, Incarnation(random->NextIdentity())});
    members.push_back({.node = name});
  }
  machine_.BeginTerm(1, 1, random->NextIdentity32());
  machine_.Configure(1, configuration.cluster.value(), limits);
  machine_.ConfigureMembers(1, std::move(members), /*founds=*/true);
  machine_.ReachLevel(configuration.level.value());

  const protocol::LogIndex writer = std::max<protocol::LogIndex>(last.value(), 1) + 1;
  const protocol::OpenWriter opening{names.front(), random->NextIdentity(), 1, random->Next()};
  machine_.Apply(writer, {.operation = opening});
  for (uint64_t seq = 1; !keys.empty(); ++seq) {
    auto key = keys.extract(keys.begin());
    const protocol::ApplyResult applied = machine_.Apply(
        writer + seq,
        {.id = {writer, seq, seq, opening.bits},
         .operation = protocol::Write{std::move(key.key()), std::move(key.mapped())}});
    TM_ASSERT(std::holds_alternative<protocol::Done>(applied.outcome.result));
  }
  snapshot_.last_included = {Term(1), Index(machine_.last_applied())};
}

absl::Status NewCluster::WriteSnapshot(storage::FileSystem* files, const std::string& path) {
  constexpr size_t kSliceBytes = size_t{1} << 20;
  absl::StatusOr<storage::OpenedSnapshots> opened = storage::OpenSnapshots(files, path);
  if (!opened.ok()) return opened.status();
  absl::Status status = opened->store->Begin(snapshot_);
  std::vector<kv::StatePart> parts;
  machine_.BeginCopy();
  while (machine_.copying() && status.ok()) {
    machine_.NextParts(kSliceBytes, &parts);
    std::string bytes;
    for (const kv::StatePart& part : parts) wire::AppendStatePart(part, &bytes);
    status = opened->store->Add(bytes);
  }
  if (machine_.copying()) machine_.AbandonCopy();
  return status.ok() ? opened->store->Finish().status() : status;
}

absl::Status NewCluster::WriteDirectory(storage::FileSystem* files, const std::string& path,
                                        const Member& member) {
  const storage::LogLocation place{
      path,
      {member, names_, configuration().cluster},
      std::max(storage::Options().segment_bytes, storage::MinSegmentBytes(configuration().limits))};
  if (absl::Status written = WriteSnapshot(files, path); !written.ok()) return written;
  if (absl::Status made = storage::MakeLog(files, place); !made.ok()) return made;
  // Open the empty log against the snapshot, which makes the log begin right after it.
  const absl::StatusOr<storage::FoundLog> found =
      storage::ReadLog(files, path, member.incarnation, snapshot_);
  if (!found.ok()) return found.status();
  std::vector<std::string> notices;
  const absl::StatusOr<std::unique_ptr<storage::LogStore>> log =
      storage::OpenLog(files, place, *found, &notices);
  if (!log.ok()) return log.status();
  (*log)->Append({raft::HardState{snapshot_.last_included.term, {}}});
  if (absl::Status synced = (*log)->Sync(); !synced.ok()) return synced;
  return storage::WriteIdentity(files, path, place.identity);
}

}  // namespace tidemark::upgrade
