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
  return entries_[index.value() - base_.index.value() - 1]->at.term;
}

raft::SentEntries PeersLog::Behind(Index prev, size_t count) const {
  TM_ASSERT(prev >= base_.index && prev <= last().index);
  const size_t from = prev.value() - base_.index.value();
  const size_t to = std::min(entries_.size(), from + count);
  return {entries_.begin() + static_cast<ptrdiff_t>(from),
          entries_.begin() + static_cast<ptrdiff_t>(to)};
}

bool PeersLog::Append(const raft::EntryRef& entry) {
  const Index index = entry->at.index;
  if (index <= base_.index || index > last().index.Next()) return false;
  if (TermAt(index) == entry->at.term) return true;
  if (index <= committed_ || entry->at.term < TermAt(index.Prev())) return false;
  entries_.resize(index.value() - base_.index.value() - 1);
  entries_.push_back(entry);
  return true;
}

std::vector<PeersLog::Done> PeersLog::Commit(Index index) {
  std::vector<Done> done;
  const Index end = std::min(index, last().index);
  while (committed_ < end) {
    committed_ = committed_.Next();
    const raft::Entry& entry = *entries_[committed_.value() - base_.index.value() - 1];
    std::optional<server::AppliedCommand> command =
        server::ApplyEntry(entry, applied_.term, machine_.get());
    done.push_back({committed_, std::nullopt});
    if (command.has_value()) done.back().applied = std::move(command->applied);
    if (const raft::ConfigurationEntry* one = ConfigurationIn(entry)) {
      configuration_ = one->configuration;
    }
    applied_ = entry.at;
  }
  return done;
}

void PeersLog::Trim(size_t keep) {
  while (base_.index < committed_ && committed_.value() - base_.index.value() > keep) {
    base_ = entries_.front()->at;
    entries_.pop_front();
  }
}

PeersLog::File PeersLog::Snapshot() const {
  TM_ASSERT(committed_ != Index());
  File file;
  machine_->BeginCopy();
  std::vector<kv::StatePart> parts;
  bool more = true;
  while (more) {
    more = machine_->NextParts(size_t{64} << 10, &parts);
    for (const kv::StatePart& part : parts) wire::AppendStatePart(part, &file.bytes);
  }
  file.snapshot = {applied_, configuration_, file.bytes.size(), machine_->Hash()};
  return file;
}

}  // namespace tidemark::fuzz_peers
