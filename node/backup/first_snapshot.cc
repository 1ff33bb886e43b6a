#include "node/backup/first_snapshot.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/kv/term_history.h"
#include "node/server/apply.h"
#include "node/storage/wal/record_replay.h"
#include "node/wire/disk/state_codec.h"

namespace tidemark::backup {
namespace {

constexpr size_t kSnapshotSliceBytes = size_t{1} << 20;
// A later time, from the year 2103 on, is ignored. The cluster's backups could soon not be
// restored.
constexpr uint64_t kMaxClockUs = kMaxRestorableIndex - kMaxRestorableIndex / 16;

// The clock puts the index above those of other clusters that have continued the same data before.
Index FirstIndex(const NewClusterParams& params) {
  const uint64_t clock_us = params.now_us <= kMaxClockUs ? params.now_us : 0;
  return Index(
      std::max(params.parent_last_position.index.value() + kv::kIndexesSkippedByRestore, clock_us) +
      1);
}

// Applies clock ticks at skipped indexes. One tick handles only a limited number of keys.
void AdvanceTime(uint64_t elapsed_ms, protocol::LogIndex index, kv::StateMachine* state) {
  const auto tick = [&](uint64_t ms) { state->Apply(++index, {.operation = protocol::Tick{ms}}); };
  while (state->first_index_without_deadline() != 0) tick(0);
  while (elapsed_ms > 0) {
    const uint64_t step_ms = std::min(elapsed_ms, protocol::kMaxTtlMs);
    tick(step_ms);
    elapsed_ms -= step_ms;
  }
  while (state->ms_until_next_expiry() == 0) tick(0);
}

absl::Status WriteSnapshot(kv::StateMachine* state, const raft::Snapshot& snapshot,
                           storage::SnapshotStore* snapshots) {
  absl::Status status = snapshots->BeginSnapshot(snapshot);
  std::vector<kv::StatePart> parts;
  std::string bytes;
  state->BeginSnapshot();
  while (state->is_snapshotting() && status.ok()) {
    state->NextSnapshotParts(kSnapshotSliceBytes, &parts);
    bytes.clear();
    for (const kv::StatePart& part : parts) wire::AppendStatePart(part, &bytes);
    status = snapshots->AppendState(bytes);
  }
  return status.ok() ? snapshots->FinishSnapshot().status() : status;
}

}  // namespace

absl::Status InstallFirstSnapshot(NewClusterParams params, kv::StateMachine* state,
                                  storage::SnapshotStore* snapshots) {
  const protocol::LogIndex parent_last_index = params.parent_last_position.index.value();
  const raft::LogPosition position{params.term, FirstIndex(params)};
  const raft::Snapshot snapshot{position, params.first_entry.configuration};
  state->PrepareForNewCluster(parent_last_index);
  if (params.elapsed_ms > 0) AdvanceTime(params.elapsed_ms, parent_last_index, state);
  server::ApplyEntry({position, std::move(params.first_entry)}, params.parent_last_position.term,
                     state);
  return WriteSnapshot(state, snapshot, snapshots);
}

bool HasUnfinishedForce(const server::RecoveredState& recovered) {
  if (recovered.log.empty() || recovered.log.back()->position.index <= recovered.commit_index) {
    return false;
  }
  const raft::ConfigurationEntry* const last_configuration = ConfigurationIn(*recovered.log.back());
  return last_configuration != nullptr &&
         storage::WasForcedOnThisNode(*last_configuration, recovered.new_incarnation);
}

absl::Status CheckSpaceToFinishForce(const storage::FileSystem& files, const std::string& node_dir,
                                     const server::RecoveredState& recovered) {
  constexpr uint64_t kSpareBytes = uint64_t{64} << 10;
  const uint64_t old_snapshot_bytes = recovered.snapshot ? recovered.snapshot->file_bytes : 0;
  uint64_t needed_bytes =
      old_snapshot_bytes + recovered.applied_during_recovery.bytes + kSpareBytes;
  for (const raft::EntryRef& entry : recovered.log) {
    if (entry->position.index > recovered.applied_index()) needed_bytes += raft::DiskBytes(*entry);
  }
  const uint64_t free_bytes = files.FreeBytes(node_dir);
  if (free_bytes >= needed_bytes) return absl::OkStatus();
  return absl::ResourceExhaustedError(Concat(
      "no new cluster was forced: its first snapshot may need ", needed_bytes, " bytes in ",
      node_dir, ", and ", free_bytes, " are free. Make room there, then start the node again"));
}

absl::Status FinishForce(uint64_t now_us, storage::NodeStorage* storage) {
  server::RecoveredState& recovered = storage->recovered;
  TM_ASSERT(HasUnfinishedForce(recovered));
  const raft::EntryRef force_entry = recovered.log.back();
  if (recovered.machine == nullptr) recovered.machine = std::make_shared<kv::StateMachine>();
  raft::LogPosition last_position = recovered.log_base;
  for (const raft::EntryRef& entry : recovered.log) {
    if (entry == force_entry) break;
    if (entry->position.index > recovered.applied_index()) {
      server::ApplyEntry(*entry, last_position.term, recovered.machine.get());
    }
    last_position = entry->position;
  }
  return InstallFirstSnapshot(
      {last_position, force_entry->position.term, *ConfigurationIn(*force_entry), now_us},
      recovered.machine.get(), storage->snapshots.get());
}

}  // namespace tidemark::backup
