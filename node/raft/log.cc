#include "node/raft/log.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::raft {

Log::Log(std::vector<EntryRef> entries, LogPosition base,
         std::optional<Configuration> configuration, TermHashes hashes)
    : base_(base),
      last_position_(base),
      base_configuration_(std::move(configuration)),
      term_hashes_(std::move(hashes)) {
  term_hashes_.TruncateAfter(base.index);
  for (EntryRef& entry : entries) Append(std::move(entry));
}

Term Log::TermAt(Index index) const {
  if (index == base_.index) return base_.term;
  TM_ASSERT(index > base_.index);
  TM_ASSERT(index <= last_position_.index);
  return entries_[OffsetOf(index)].term;
}

const EntryRef& Log::At(Index index) const {
  TM_ASSERT(index > base_.index);
  TM_ASSERT(index <= last_position_.index);
  return entries_[OffsetOf(index)].entry;
}

bool Log::Matches(LogPosition position) const {
  if (!position.index) return !position.term;
  return position.index >= base_.index && position.index <= last_index() &&
         TermAt(position.index) == position.term;
}

Index Log::FirstIndexOfTermAt(Index index) const {
  if (index == base_.index) return index;
  const Term term = TermAt(index);
  auto first = std::ranges::partition_point(
      entries_, [&](const StoredEntry& stored) { return stored.term < term; });
  return first->entry->position.index;
}

Index Log::LastIndexUpToTerm(Term term) const {
  if (base_.term > term) return Index();
  auto it = std::ranges::partition_point(
      entries_, [&](const StoredEntry& stored) { return stored.term <= term; });
  return base_.index.Plus(static_cast<uint64_t>(it - entries_.begin()));
}

void Log::Append(EntryRef entry) {
  TM_ASSERT(entry->position.index == last_index().Next());
  TM_ASSERT(entry->position.term >= last_position_.term);
  if (const ConfigurationEntry* configuration = ConfigurationIn(*entry)) {
    configuration_indexes_.push_back(entry->position.index);
    latest_configuration_ = configuration;
  }
  const uint64_t cumulative_bytes = CumulativeBytesAt(last_position_.index) + entry->SizeBytes();
  if (entry->position.term != last_position_.term) term_hashes_.Append(last_position_.term, *entry);
  last_position_ = entry->position;
  entries_.push_back({std::move(entry), last_position_.term, cumulative_bytes});
}

void Log::TruncateFrom(Index index) {
  TM_ASSERT(index > base_.index);
  TM_ASSERT(index <= last_index());
  entries_.erase(entries_.begin() + static_cast<std::ptrdiff_t>(OffsetOf(index)), entries_.end());
  last_position_ = entries_.empty() ? base_ : entries_.back().entry->position;
  term_hashes_.TruncateAfter(last_position_.index);
  while (!configuration_indexes_.empty() && configuration_indexes_.back() >= index) {
    configuration_indexes_.pop_back();
  }
  UpdateLatestConfiguration();
}

void Log::CompactTo(Index index) {
  const LogPosition base{TermAt(index), index};
  const auto first_kept = std::ranges::upper_bound(configuration_indexes_, index);
  if (first_kept != configuration_indexes_.begin()) {
    base_configuration_ = *ConfigurationAt(index);
    configuration_indexes_.erase(configuration_indexes_.begin(), first_kept);
  }
  base_cumulative_bytes_ = CumulativeBytesAt(index);
  for (Index i = base_.index; i < index; i = i.Next()) entries_.pop_front();
  base_ = base;
  UpdateLatestConfiguration();
}

void Log::ResetTo(LogPosition base, Configuration configuration, TermHashes hashes) {
  entries_.clear();
  configuration_indexes_.clear();
  latest_configuration_ = nullptr;
  base_ = last_position_ = base;
  base_cumulative_bytes_ = 0;
  base_configuration_ = std::move(configuration);
  term_hashes_ = std::move(hashes);
  term_hashes_.TruncateAfter(base.index);
}

void Log::UpdateLatestConfiguration() {
  latest_configuration_ = configuration_indexes_.empty()
                              ? nullptr
                              : ConfigurationIn(EntryAt(configuration_indexes_.back()));
  TM_ASSERT(configuration_indexes_.empty() || latest_configuration_ != nullptr);
}

LogPosition Log::configuration_position() const {
  return configuration_indexes_.empty() ? base_ : EntryAt(configuration_indexes_.back()).position;
}

const Configuration* Log::ConfigurationAt(Index index) const {
  if (index >= configuration_index()) return configuration();
  auto it = configuration_indexes_.end();
  while (it != configuration_indexes_.begin() && *std::prev(it) > index) --it;
  if (it == configuration_indexes_.begin()) {
    return base_configuration_ ? &*base_configuration_ : nullptr;
  }
  const ConfigurationEntry* entry = ConfigurationIn(EntryAt(*std::prev(it)));
  TM_ASSERT(entry != nullptr);
  return &entry->configuration;
}

Index Log::LastIndexWithBytesAfter(uint64_t bytes) const {
  const uint64_t total_bytes = CumulativeBytesAt(last_index());
  // Fast path: usually nothing has changed since the last compaction, and the result is the base.
  if (entries_.empty() || total_bytes - entries_.front().cumulative_bytes < bytes) {
    return base_.index;
  }
  auto it = std::ranges::partition_point(entries_, [&](const StoredEntry& stored) {
    return total_bytes - stored.cumulative_bytes >= bytes;
  });
  return base_.index.Plus(static_cast<uint64_t>(it - entries_.begin()));
}

uint64_t Log::CumulativeBytesAt(Index index) const {
  TM_ASSERT(index >= base_.index);
  return index == base_.index ? base_cumulative_bytes_ : entries_[OffsetOf(index)].cumulative_bytes;
}

}  // namespace tidemark::raft
