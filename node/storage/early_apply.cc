#include "node/storage/early_apply.h"

#include <optional>
#include <utility>

#include "node/server/apply.h"
#include "node/server/reads/change_history.h"
#include "node/storage/node_directory.h"

namespace tidemark::storage {

EarlyApply::EarlyApply(const LoadedSnapshot* newest, uint64_t kept_bytes, uint64_t change_bytes)
    : newest_(*newest),
      kept_bytes_(kept_bytes),
      change_bytes_(change_bytes),
      machine_(newest->machine) {
  if (newest_.snapshot) last_ = newest_.snapshot->last_included;
}

// A log of another history is not applied, so that the start can say what is wrong with it.
bool EarlyApply::MayApply(const RecordReplay& replay) const {
  const std::optional<RecordReplay::Stamped> shared = replay.Continues(newest_.snapshot);
  return shared && (!newest_.snapshot || Contains(newest_, *shared));
}

void EarlyApply::Advance(RecordReplay* replay) {
  if (kept_bytes_ == 0) return;
  const Index end = MayApply(*replay) ? replay->last().index : last_.index;
  for (const raft::EntryRef& entry : replay->Release(end, kept_bytes_)) {
    if (entry->at.index <= last_.index) continue;
    Apply(*entry);
    last_ = entry->at;
    applied_.bytes += entry->SizeBytes();
    if (const auto* body = ConfigurationIn(*entry)) applied_.configuration = body->configuration;
  }
}

void EarlyApply::Apply(const raft::Entry& entry) {
  if (machine_ == nullptr) machine_ = std::make_shared<kv::StateMachine>();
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

void EarlyApply::Finish(server::Recovered* recovered) {
  recovered->machine = std::move(machine_);
  recovered->applied_early = std::move(applied_);
}

}  // namespace tidemark::storage
