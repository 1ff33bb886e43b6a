#include "node/kv/writers/outcome_eviction.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/base/described.h"

namespace tidemark::kv {
namespace {

// The sequence number of the empty transaction that frees a client's stored results when memory is
// short. It is higher than any that a client can send, because a collision with a client's write
// would fail with seq_reused.
constexpr uint64_t kEvictionSeq = kMaxCount + 1;

}  // namespace

std::vector<protocol::WriteId> ChooseEvictionWriteIds(const WriterSet& clients, size_t count) {
  std::vector<std::pair<protocol::LogIndex, const Writer*>> candidates;
  clients.ForEach([&](protocol::LogIndex index, const Writer& writer) {
    if (writer.evictable_outcomes() > 0) candidates.emplace_back(index, &writer);
  });
  std::ranges::stable_sort(candidates, [](const auto& a, const auto& b) {
    return a.second->evictable_outcomes() > b.second->evictable_outcomes();
  });
  std::vector<protocol::WriteId> ids;
  for (const auto& [index, writer] : candidates) {
    if (count == 0) break;
    const size_t drop_count = std::min(count, writer->evictable_outcomes());
    count -= drop_count;
    ids.push_back({.writer = index,
                   .seq = kEvictionSeq,
                   .first_unanswered = writer->outcomes.LowestSeqAfterDropping(drop_count),
                   .secret = writer->registration.secret});
  }
  return ids;
}

}  // namespace tidemark::kv
