#include "node/raft/log.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::raft {

Log::Log(std::vector<EntryRef> entries, LogPosition base,
         std::optional<Configuration> configuration, TermHashes hashes)
    : base_(base),
      last_(base),
      base_configuration_(std::move(configuration)),
      hashes_(std::move(hashes)) {
  hashes_.KeepUpTo(base.index);
  for (EntryRef& entry : entries) Append(std::move(entry));
}

Term Log::TermAt(Index index) const {
  if (index == base_.index) return base_.term;
  TM_ASSERT(index > base_.index);
  TM_ASSERT(index <= last_.index);
  return entries_[Slot(index)].term;
}

const EntryRef& Log::At(Index index) const {
  TM_ASSERT(index > base_.index);
  TM_ASSERT(index <= last_.index);
  return entries_[Slot(index)].entry;
}

bool Log::Matches(LogPosition position) const {
  if (!position.index) return !position.term;
  return position.index >= base_.index && position.index <= last_index() &&
         TermAt(position.index) == position.term;
}

Index Log::FirstOfTermAt(Index index) const {
  if (index == base_.index) return index;
  const Term term = TermAt(index);
  auto first = std::partition_point(entries_.begin(), entries_.end(),
                                    [&](const Stored& h) { return h.term < term; });
  return first->entry->at.index;
}

Index Log::LastAtMost(Term term) const {
  if (base_.term > term) return Index();
  auto beyond = std::partition_point(entries_.begin(), entries_.end(),
                                     [&](const Stored& h) { return h.term <= term; });
  return base_.index.Plus(static_cast<uint64_t>(beyond - entries_.begin()));
}

void Log::Append(EntryRef entry) {
  TM_ASSERT(entry->at.index == last_index().Next());
  TM_ASSERT(entry->at.term >= last_.term);
  if (const ConfigurationEntry* configuration = ConfigurationIn(*entry)) {
    configurations_.push_back(entry->at.index);
    latest_ = configuration;
  }
  const uint64_t end = EndAt(last_.index) + entry->SizeBytes();
  if (entry->at.term != last_.term) hashes_.Append(last_.term, *entry);
  last_ = entry->at;
  entries_.push_back({std::move(entry), last_.term, end});
}

void Log::TruncateFrom(Index index) {
  TM_ASSERT(index > base_.index);
  TM_ASSERT(index <= last_index());
  entries_.erase(entries_.begin() + static_cast<std::ptrdiff_t>(Slot(index)), entries_.end());
  last_ = entries_.empty() ? base_ : entries_.back().entry->at;
  hashes_.KeepUpTo(last_.index);
  while (!configurations_.empty() && configurations_.back() >= index) configurations_.pop_back();
  FindLatestConfiguration();
}

void Log::CompactTo(Index index) {
  const LogPosition base{TermAt(index), index};
  const auto beyond = std::upper_bound(configurations_.begin(), configurations_.end(), index);
  if (beyond != configurations_.begin()) {
    base_configuration_ = *ConfigurationAt(index);
    configurations_.erase(configurations_.begin(), beyond);
  }
  base_end_bytes_ = EndAt(index);
  for (Index i = base_.index; i < index; i = i.Next()) entries_.pop_front();
  base_ = base;
  FindLatestConfiguration();
}

void Log::ResetTo(LogPosition base, Configuration configuration, TermHashes hashes) {
  entries_.clear();
  configurations_.clear();
  latest_ = nullptr;
  base_ = last_ = base;
  base_end_bytes_ = 0;
  base_configuration_ = std::move(configuration);
  hashes_ = std::move(hashes);
  hashes_.KeepUpTo(base.index);
}

void Log::FindLatestConfiguration() {
  latest_ = configurations_.empty() ? nullptr : ConfigurationIn(Get(configurations_.back()));
  TM_ASSERT(configurations_.empty() || latest_ != nullptr);
}

LogPosition Log::configured_at() const {
  return configurations_.empty() ? base_ : Get(configurations_.back()).at;
}

const Configuration* Log::ConfigurationAt(Index index) const {
  if (index >= configuration_index()) return configuration();
  auto beyond = configurations_.end();
  while (beyond != configurations_.begin() && *std::prev(beyond) > index) --beyond;
  if (beyond == configurations_.begin()) {
    return base_configuration_ ? &*base_configuration_ : nullptr;
  }
  const ConfigurationEntry* entry = ConfigurationIn(Get(*std::prev(beyond)));
  TM_ASSERT(entry != nullptr);
  return &entry->configuration;
}

Index Log::LastWithBytesAfter(uint64_t bytes) const {
  const uint64_t end = EndAt(last_index());
  // Fast path: usually nothing has changed since the last compaction, and the result is the base.
  if (entries_.empty() || end - entries_.front().end_bytes < bytes) return base_.index;
  auto beyond = std::partition_point(entries_.begin(), entries_.end(),
                                     [&](const Stored& h) { return end - h.end_bytes >= bytes; });
  return base_.index.Plus(static_cast<uint64_t>(beyond - entries_.begin()));
}

uint64_t Log::EndAt(Index index) const {
  TM_ASSERT(index >= base_.index);
  return index == base_.index ? base_end_bytes_ : entries_[Slot(index)].end_bytes;
}

}  // namespace tidemark::raft
