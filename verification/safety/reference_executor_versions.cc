// What the reference executor has from level 2 on: versions, conditions, the order of keys, and
// expiry.
#include <algorithm>
#include <tuple>

#include "verification/safety/reference_executor.h"

namespace tidemark::safety {

using check::KeyRange;
using check::SortKeyOf;

uint64_t ReferenceExecutor::ModIndexOf(const Version& version) const {
  return version.value ? std::max(version.since_index, versions_start_index_) : 0;
}

bool ReferenceExecutor::ConditionHolds(const protocol::Condition& condition,
                                       const Version& version) const {
  const uint64_t mod_index = ModIndexOf(version);
  if (condition.index && *condition.index != mod_index) return false;
  if (mod_index == 0) return !condition.must_exist;
  return !condition.stamp || *condition.stamp == term_history_.SessionAt(mod_index).stamp;
}

protocol::KeyMeta ReferenceExecutor::MetaAt(const Version& version, uint64_t index) const {
  protocol::KeyMeta meta{
      ModIndexOf(version), term_history_.SessionAt(ModIndexOf(version)).stamp, {}};
  if (version.ttl_ms == 0) return meta;
  meta.ttl_ms = version.ttl_ms;
  if (version.ttl_start_index == 0 || index < version.ttl_start_index) return meta;
  const uint64_t elapsed_ms = at(index).clock_ms - at(version.ttl_start_index).clock_ms;
  meta.ttl_ms = elapsed_ms < version.ttl_ms ? version.ttl_ms - elapsed_ms : 1;
  return meta;
}

std::vector<std::string> ReferenceExecutor::KeysAt(const KeyRange& range, uint64_t index) const {
  std::vector<std::string> keys;
  auto next = keys_by_sort_key_.lower_bound(range.begin_sort_key());
  for (; next != keys_by_sort_key_.end() && range.ContainsSortKey(next->first); ++next) {
    if (ValueAt(next->second, index)) keys.push_back(next->second);
  }
  return keys;
}

// No run has so many keys that a tick's own limit of a thousand matters. The limit of answers does,
// since the changes of one entry are never split.
void ReferenceExecutor::ApplyTick(const protocol::Tick& tick) {
  constexpr uint64_t kChangeOverheadBytes = 160;
  const uint64_t clock_ms = entries_.back().clock_ms += tick.elapsed_ms;
  // Each is a deadline, a sort key and a key.
  std::vector<std::tuple<uint64_t, std::string, std::string>> expired_keys;
  for (const std::string& key : expiring_keys_) {
    Version& version = versions_by_key_[key].back();
    if (version.ttl_start_index == 0) version.ttl_start_index = last_index();
    const uint64_t deadline_ms = at(version.ttl_start_index).clock_ms + version.ttl_ms;
    if (deadline_ms < clock_ms) expired_keys.emplace_back(deadline_ms, SortKeyOf(key), key);
  }
  std::ranges::sort(expired_keys);
  uint64_t change_bytes = 0;
  for (const auto& [deadline_ms, sort_key, key] : expired_keys) {
    const bool is_first = change_bytes == 0;
    change_bytes += key.size() + kChangeOverheadBytes;
    if (!is_first && change_bytes > size_limits_.answer_bytes) return;
    Put(key, std::nullopt);
    entries_.back().changes.back().kind = protocol::Change::Kind::kExpire;
  }
}

}  // namespace tidemark::safety
