#include "node/storage/early_apply.h"

#include <optional>
#include <utility>

#include "node/server/apply.h"
#include "node/storage/node_directory.h"

namespace tidemark::storage {

EarlyApply::EarlyApply(const LoadedSnapshot* newest, uint64_t kept_bytes)
    : newest_(*newest), kept_bytes_(kept_bytes), machine_(newest->machine) {
  if (newest_.snapshot) last_ = newest_.snapshot->last_included;
}

// A log of another history is not applied, so that the start can say what is wrong with it.
bool EarlyApply::MayApply(const RecordReplay& replay) const {
  const std::optional<RecordReplay::Stamped> shared = replay.Continues(newest_.snapshot);
  return shared && (!newest_.snapshot || Contains(newest_, *shared));
}

void EarlyApply::Advance(RecordReplay* replay) {
  if (kept_bytes_ == 0) return;
  const raft::Index end = MayApply(*replay) ? replay->last().index : last_.index;
  for (const raft::EntryRef& entry : replay->Release(end, kept_bytes_)) {
    if (entry->at.index <= last_.index) continue;
    if (machine_ == nullptr) machine_ = std::make_shared<kv::StateMachine>();
    server::ApplyEntry(*entry, last_.term, machine_.get());
    last_ = entry->at;
    applied_.bytes += entry->SizeBytes();
    if (const auto* body = ConfigurationIn(*entry)) applied_.configuration = body->configuration;
  }
}

void EarlyApply::Finish(server::Recovered* recovered) {
  recovered->machine = std::move(machine_);
  recovered->applied_early = std::move(applied_);
}

}  // namespace tidemark::storage
