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

constexpr uint64_t kBytesWorthAThread = uint64_t{1} << 20;

}  // namespace

EarlyApply::EarlyApply(const LoadedSnapshot* newest, uint64_t kept_bytes, uint64_t change_bytes)
    : newest_(*newest),
      kept_bytes_(kept_bytes),
      change_bytes_(change_bytes),
      machine_(newest->machine) {
  if (newest_.snapshot) last_ = newest_.snapshot->last_included;
}

// Whether the log continues the snapshot, so that its entries may be applied. A mismatch is left
// for the startup checks to report.
bool EarlyApply::MayApply(const RecordReplay& replay) const {
  const std::optional<RecordReplay::Stamped> shared = replay.Continues(newest_.snapshot);
  return shared && (!newest_.snapshot || Contains(newest_, *shared));
}

void EarlyApply::Advance(RecordReplay* replay) {
  if (kept_bytes_ == 0 || !replay->MayRelease(kept_bytes_)) return;
  Wait();
  const Index end = MayApply(*replay) ? replay->last().index : last_.index;
  std::vector<raft::EntryRef> entries = replay->Release(end, kept_bytes_);
  uint64_t bytes = 0;
  for (const raft::EntryRef& entry : entries) bytes += entry->SizeBytes();
  if (bytes < kBytesWorthAThread) return ApplyAll(entries);
  // Swap, so that this thread frees the previous batch of entries while the background thread
  // applies the new one.
  entries_.swap(entries);
  applying_ = RunInBackground([this] { ApplyAll(entries_); });
}

void EarlyApply::Wait() {
  if (applying_.valid()) applying_.get();
}

void EarlyApply::ApplyAll(const std::vector<raft::EntryRef>& entries) {
  for (size_t i = 0; i < entries.size(); ++i) {
    if (i % server::kPrefetchedEntries == 0 && machine_ != nullptr) {
      server::PrefetchKeys(*machine_, entries.size() - i,
                           [&](size_t next) { return entries[i + next].get(); });
    }
    const raft::EntryRef& entry = entries[i];
    if (entry->at.index <= last_.index) continue;
    if (entry->at.index != last_.index.Next()) return;  // CheckComplete reports the gap
    Apply(*entry);
    last_ = entry->at;
    applied_.bytes += entry->SizeBytes();
    if (const auto* body = ConfigurationIn(*entry)) applied_.configuration = body->configuration;
  }
}

void EarlyApply::Apply(const raft::Entry& entry) {
  if (machine_ == nullptr) {
    machine_ = std::make_shared<kv::StateMachine>();
    machine_->BeginLoad();
  }
  if (applied_.changes == nullptr) {
    applied_.changes = std::make_shared<server::ChangeHistory>(change_bytes_);
    applied_.changes->BeginAfter(last_.index.value());
  }
  std::optional<server::AppliedCommand> done =
      server::ApplyEntry(entry, last_.term, machine_.get());
  if (!done) return;
  server::ChangeHistory& changes = *applied_.changes;
  if (machine_->level() < kv::kLevelOfVersions) return changes.BeginAfter(entry.at.index.value());
  changes.Add(std::move(done->command.operation), *machine_);
  changes.Trim();
}

absl::Status EarlyApply::CheckComplete(const std::string& node_dir,
                                       const server::Recovered& recovered) const {
  if (last_.index == recovered.applied()) return absl::OkStatus();
  return absl::DataLossError(
      Concat("the log in ", node_dir, " was applied up to entry ", last_.index.value(),
             ", but continues after entry ", recovered.applied().value(),
             ". The node does not start with such a gap, and has changed nothing"));
}

void EarlyApply::Finish(server::Recovered* recovered) {
  Wait();
  if (machine_ != nullptr) SortKeys(machine_.get());
  recovered->machine = std::move(machine_);
  recovered->applied_early = std::move(applied_);
}

}  // namespace tidemark::storage
