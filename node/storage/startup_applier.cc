#include "node/storage/startup_applier.h"

#include <optional>
#include <utility>

#include "common/base/concat.h"
#include "node/server/apply.h"
#include "node/server/watches/change_history.h"
#include "node/storage/node_directory.h"
#include "node/storage/snapshot/background.h"

namespace tidemark::storage {
namespace {

constexpr uint64_t kMinBytesForThread = uint64_t{1} << 20;

}  // namespace

StartupApplier::StartupApplier(const LoadedSnapshot* newest_snapshot, uint64_t resident_bytes,
                               uint64_t change_history_bytes)
    : newest_snapshot_(*newest_snapshot),
      resident_bytes_(resident_bytes),
      change_history_bytes_(change_history_bytes),
      machine_(newest_snapshot->machine) {
  if (newest_snapshot_.snapshot) last_applied_ = newest_snapshot_.snapshot->last_included;
}

// Whether the log continues the snapshot, so that its entries may be applied. A mismatch is left
// for the startup checks to report.
bool StartupApplier::MayApply(const RecordReplay& replay) const {
  const std::optional<RecordReplay::StampedPosition> common_entry =
      replay.MatchSnapshot(newest_snapshot_.snapshot);
  return common_entry &&
         (!newest_snapshot_.snapshot || SnapshotAgreesWith(newest_snapshot_, *common_entry));
}

void StartupApplier::OnSegmentRead(RecordReplay* replay) {
  if (resident_bytes_ == 0 || !replay->MayRelease(resident_bytes_)) return;
  WaitForApplyTask();
  const Index last_index = MayApply(*replay) ? replay->last_position().index : last_applied_.index;
  std::vector<raft::EntryRef> entries = replay->ReleaseCommitted(last_index, resident_bytes_);
  uint64_t bytes = 0;
  for (const raft::EntryRef& entry : entries) bytes += entry->SizeBytes();
  if (bytes < kMinBytesForThread) return ApplyEntries(entries);
  // Swap, so that this thread frees the previous batch of entries while the background thread
  // applies the new one.
  background_batch_.swap(entries);
  apply_task_ = RunInBackground([this] { ApplyEntries(background_batch_); });
}

void StartupApplier::WaitForApplyTask() {
  if (apply_task_.valid()) apply_task_.get();
}

void StartupApplier::ApplyEntries(const std::vector<raft::EntryRef>& entries) {
  for (size_t i = 0; i < entries.size(); ++i) {
    if (i % server::kPrefetchBatchSize == 0 && machine_ != nullptr) {
      server::PrefetchKeys(*machine_, entries.size() - i,
                           [&](size_t offset) { return entries[i + offset].get(); });
    }
    const raft::EntryRef& entry = entries[i];
    if (entry->position.index <= last_applied_.index) continue;
    if (entry->position.index != last_applied_.index.Next()) return;  // CheckNoGap reports the gap
    ApplyEntry(*entry);
    last_applied_ = entry->position;
    summary_.bytes += entry->SizeBytes();
    if (const auto* body = ConfigurationIn(*entry)) summary_.configuration = body->configuration;
  }
}

void StartupApplier::ApplyEntry(const raft::Entry& entry) {
  if (machine_ == nullptr) {
    machine_ = std::make_shared<kv::StateMachine>();
    machine_->BeginLoad();
  }
  if (summary_.changes == nullptr) {
    summary_.changes = std::make_shared<server::ChangeHistory>(change_history_bytes_);
    summary_.changes->ResetAfter(last_applied_.index.value());
  }
  std::optional<server::AppliedCommand> applied =
      server::ApplyEntry(entry, last_applied_.term, machine_.get());
  if (!applied) return;
  server::ChangeHistory& changes = *summary_.changes;
  if (machine_->level() < kv::kKeyVersionsLevel) {
    return changes.ResetAfter(entry.position.index.value());
  }
  changes.Add(std::move(applied->command.operation), *machine_);
  changes.Trim();
}

absl::Status StartupApplier::CheckNoGap(const std::string& node_dir,
                                        const server::RecoveredState& recovered) const {
  if (last_applied_.index == recovered.applied_index()) return absl::OkStatus();
  return absl::DataLossError(
      Concat("the log in ", node_dir, " was applied up to entry ", last_applied_.index.value(),
             ", but continues after entry ", recovered.applied_index().value(),
             ". The node does not start with such a gap, and has changed nothing"));
}

void StartupApplier::Finish(server::RecoveredState* recovered) {
  WaitForApplyTask();
  if (machine_ != nullptr) SortKeys(machine_.get());
  recovered->machine = std::move(machine_);
  recovered->applied_during_recovery = std::move(summary_);
}

}  // namespace tidemark::storage
