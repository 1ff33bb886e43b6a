#include "verification/fuzz_peers/peers_log.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "node/server/apply.h"
#include "node/wire/disk/state_codec.h"

namespace tidemark::fuzz_peers {

Term PeersLog::TermAt(Index index) const {
  if (index == base_.index) return base_.term;
  if (index < base_.index || index > last().index) return {};
  return entries_[index.value() - base_.index.value() - 1]->position.term;
}

raft::EntryBatch PeersLog::EntriesAfter(Index prev, size_t count) const {
  TM_ASSERT(prev >= base_.index && prev <= last().index);
  const size_t from = prev.value() - base_.index.value();
  const size_t to = std::min(entries_.size(), from + count);
  return {entries_.begin() + static_cast<ptrdiff_t>(from),
          entries_.begin() + static_cast<ptrdiff_t>(to)};
}

bool PeersLog::Append(const raft::EntryRef& entry) {
  const Index index = entry->position.index;
  if (index <= base_.index || index > last().index.Next()) return false;
  if (TermAt(index) == entry->position.term) return true;
  if (index <= commit_index_ || entry->position.term < TermAt(index.Prev())) return false;
  entries_.resize(index.value() - base_.index.value() - 1);
  entries_.push_back(entry);
  return true;
}

std::vector<PeersLog::CommittedEntry> PeersLog::Commit(Index index) {
  std::vector<CommittedEntry> newly_committed;
  const Index end = std::min(index, last().index);
  while (commit_index_ < end) {
    commit_index_ = commit_index_.Next();
    const raft::Entry& entry = *entries_[commit_index_.value() - base_.index.value() - 1];
    std::optional<server::AppliedCommand> command =
        server::ApplyEntry(entry, last_applied_.term, machine_.get());
    newly_committed.push_back({commit_index_, std::nullopt});
    if (command.has_value()) newly_committed.back().apply_result = std::move(command->apply_result);
    if (const raft::ConfigurationEntry* configuration_entry = ConfigurationIn(entry)) {
      configuration_ = configuration_entry->configuration;
    }
    last_applied_ = entry.position;
  }
  return newly_committed;
}

void PeersLog::Trim(size_t keep_count) {
  while (base_.index < commit_index_ && commit_index_.value() - base_.index.value() > keep_count) {
    base_ = entries_.front()->position;
    entries_.pop_front();
  }
}

PeersLog::SnapshotFile PeersLog::MakeSnapshot() const {
  TM_ASSERT(commit_index_ != Index());
  SnapshotFile file;
  machine_->BeginSnapshot();
  std::vector<kv::StatePart> parts;
  bool has_more_parts = true;
  while (has_more_parts) {
    has_more_parts = machine_->NextSnapshotParts(size_t{64} << 10, &parts);
    for (const kv::StatePart& part : parts) wire::AppendStatePart(part, &file.bytes);
  }
  file.snapshot = {last_applied_, configuration_, file.bytes.size(), machine_->Hash()};
  return file;
}

}  // namespace tidemark::fuzz_peers
