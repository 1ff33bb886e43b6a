// What the reference executor has from level 2 on: versions, conditions, the order of keys, and
// expiry.
#include <algorithm>
#include <tuple>

#include "verification/safety/reference_executor.h"

namespace tidemark::safety {

using check::KeyRange;
using check::RankOf;

uint64_t ReferenceExecutor::ModIndexOf(const Version& version) const {
  return version.value ? std::max(version.since, versions_from_) : 0;
}

bool ReferenceExecutor::Holds(const protocol::Condition& condition, const Version& version) const {
  const uint64_t mod_index = ModIndexOf(version);
  if (condition.index && *condition.index != mod_index) return false;
  if (mod_index == 0) return !condition.exists;
  return !condition.stamp || *condition.stamp == past_.At(mod_index).stamp;
}

protocol::KeyMeta ReferenceExecutor::MetaAt(const Version& version, uint64_t index) const {
  protocol::KeyMeta meta{ModIndexOf(version), past_.At(ModIndexOf(version)).stamp, {}};
  if (version.ttl_ms == 0) return meta;
  meta.ttl_ms = version.ttl_ms;
  if (version.fixed_at == 0 || index < version.fixed_at) return meta;
  const uint64_t passed_ms = at(index).clock_ms - at(version.fixed_at).clock_ms;
  meta.ttl_ms = passed_ms < version.ttl_ms ? version.ttl_ms - passed_ms : 1;
  return meta;
}

std::vector<std::string> ReferenceExecutor::KeysAt(const KeyRange& range, uint64_t index) const {
  std::vector<std::string> keys;
  auto next = by_rank_.lower_bound(range.low());
  for (; next != by_rank_.end() && range.HasRank(next->first); ++next) {
    if (ValueAt(next->second, index)) keys.push_back(next->second);
  }
  return keys;
}

// No run has so many keys that a tick's own limit of a thousand matters. The limit of answers does,
// since the changes of one entry are never split.
void ReferenceExecutor::Pass(const protocol::Tick& tick) {
  constexpr uint64_t kAroundChange = 160;
  const uint64_t clock_ms = entries_.back().clock_ms += tick.elapsed_ms;
  std::vector<std::tuple<uint64_t, std::string, std::string>> due;  // deadline, rank, key
  for (const std::string& key : expiring_) {
    Version& version = versions_[key].back();
    if (version.fixed_at == 0) version.fixed_at = last_index();
    const uint64_t deadline_ms = at(version.fixed_at).clock_ms + version.ttl_ms;
    if (deadline_ms < clock_ms) due.emplace_back(deadline_ms, RankOf(key), key);
  }
  std::sort(due.begin(), due.end());
  uint64_t bytes = 0;
  for (const auto& [deadline_ms, rank, key] : due) {
    const bool first = bytes == 0;
    bytes += key.size() + kAroundChange;
    if (!first && bytes > sizes_.answer) return;
    Put(key, std::nullopt);
    entries_.back().changes.back().kind = protocol::Change::Kind::kExpire;
  }
}

}  // namespace tidemark::safety
