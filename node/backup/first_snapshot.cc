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

constexpr size_t kStateBytesAtOnce = size_t{1} << 20;
// A later time, from the year 2103 on, is ignored. The cluster's backups could soon not be
// restored.
constexpr uint64_t kLatestClockUs = kHighestIndex - kHighestIndex / 16;

// The clock puts the index above those of other clusters that have continued the same data before.
Index FirstIndex(const Founding& founding) {
  const uint64_t clock = founding.now_us <= kLatestClockUs ? founding.now_us : 0;
  return Index(std::max(founding.parent_last.index.value() + kv::kSkippedByRestore, clock) + 1);
}

// Applies clock ticks at skipped indexes. One tick handles only a limited number of keys.
void LetTimePass(uint64_t elapsed_ms, protocol::LogIndex index, kv::StateMachine* state) {
  const auto tick = [&](uint64_t ms) { state->Apply(++index, {.operation = protocol::Tick{ms}}); };
  while (state->first_without_deadline() != 0) tick(0);
  while (elapsed_ms > 0) {
    const uint64_t step = std::min(elapsed_ms, protocol::kMaxTtlMs);
    tick(step);
    elapsed_ms -= step;
  }
  while (state->ms_until_due() == 0) tick(0);
}

absl::Status Write(kv::StateMachine* state, const raft::Snapshot& snapshot,
                   storage::SnapshotStore* snapshots) {
  absl::Status status = snapshots->Begin(snapshot);
  std::vector<kv::StatePart> parts;
  std::string bytes;
  state->BeginCopy();
  while (state->copying() && status.ok()) {
    state->NextParts(kStateBytesAtOnce, &parts);
    bytes.clear();
    for (const kv::StatePart& part : parts) wire::AppendStatePart(part, &bytes);
    status = snapshots->Add(bytes);
  }
  return status.ok() ? snapshots->Finish().status() : status;
}

}  // namespace

absl::Status InstallFirstSnapshot(Founding founding, kv::StateMachine* state,
                                  storage::SnapshotStore* snapshots) {
  const protocol::LogIndex last = founding.parent_last.index.value();
  const raft::LogPosition at{founding.term, FirstIndex(founding)};
  const raft::Snapshot snapshot{at, founding.entry.configuration};
  state->BecomeParent(last);
  if (founding.elapsed_ms > 0) LetTimePass(founding.elapsed_ms, last, state);
  server::ApplyEntry({at, std::move(founding.entry)}, founding.parent_last.term, state);
  return Write(state, snapshot, snapshots);
}

bool HasUnfinishedForce(const server::Recovered& recovered) {
  if (recovered.log.empty() || recovered.log.back()->at.index <= recovered.committed) return false;
  const raft::ConfigurationEntry* const last = ConfigurationIn(*recovered.log.back());
  return last != nullptr && storage::IsForcedHere(*last, recovered.new_incarnation);
}

absl::Status CheckRoomToFinishForce(const storage::FileSystem& files, const std::string& node_dir,
                                    const server::Recovered& recovered) {
  constexpr uint64_t kSpareBytes = uint64_t{64} << 10;
  const uint64_t old_bytes = recovered.snapshot ? recovered.snapshot->bytes : 0;
  uint64_t needed = old_bytes + recovered.applied_early.bytes + kSpareBytes;
  for (const raft::EntryRef& entry : recovered.log) {
    if (entry->at.index > recovered.applied()) needed += raft::DiskBytes(*entry);
  }
  const uint64_t free = files.FreeBytes(node_dir);
  if (free >= needed) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      Concat("no new cluster was forced: its first snapshot may need ", needed, " bytes in ",
             node_dir, ", and ", free, " are free. Make room there, then start the node again"));
}

absl::Status FinishForce(uint64_t now_us, storage::NodeStorage* storage) {
  server::Recovered& recovered = storage->recovered;
  TM_ASSERT(HasUnfinishedForce(recovered));
  const raft::EntryRef forced = recovered.log.back();
  if (recovered.machine == nullptr) recovered.machine = std::make_shared<kv::StateMachine>();
  raft::LogPosition last = recovered.log_base;
  for (const raft::EntryRef& entry : recovered.log) {
    if (entry == forced) break;
    if (entry->at.index > recovered.applied()) {
      server::ApplyEntry(*entry, last.term, recovered.machine.get());
    }
    last = entry->at;
  }
  return InstallFirstSnapshot({last, forced->at.term, *ConfigurationIn(*forced), now_us},
                              recovered.machine.get(), storage->snapshots.get());
}

}  // namespace tidemark::backup
