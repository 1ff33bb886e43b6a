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
constexpr uint64_t kSeqOfGuard = kMaxCount + 1;

}  // namespace

std::vector<protocol::WriteId> IdsThatDropSurplus(const WriterSet& clients, size_t count) {
  std::vector<std::pair<protocol::LogIndex, const Writer*>> largest;
  clients.ForEach([&](protocol::LogIndex index, const Writer& writer) {
    if (writer.surplus() > 0) largest.emplace_back(index, &writer);
  });
  std::stable_sort(largest.begin(), largest.end(), [](const auto& a, const auto& b) {
    return a.second->surplus() > b.second->surplus();
  });
  std::vector<protocol::WriteId> ids;
  for (const auto& [index, writer] : largest) {
    if (count == 0) break;
    const size_t dropped = std::min(count, writer->surplus());
    count -= dropped;
    ids.push_back({.writer = index,
                   .seq = kSeqOfGuard,
                   .first_unanswered = writer->outcomes.LowestSeqAfter(dropped),
                   .key = writer->opened_as.bits});
  }
  return ids;
}

}  // namespace tidemark::kv
