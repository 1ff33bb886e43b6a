#include "node/kv/data/expiry_queues.h"

#include <algorithm>
#include <string_view>
#include <vector>

namespace tidemark::kv {
namespace {

using QueuePositions = std::span<ExpiryQueues::QueuePosition>;

// Sorts `positions` by key. They must all have the same `rank`. The function first copies a few
// bytes of each key into an array, so that most comparisons do not have to read the items.
void SortByKeys(QueuePositions positions) {
  if (positions.size() < 2) return;
  for (const ExpiryQueues::QueuePosition& position : positions) {
    for (const int offset : {0, 63}) {
      __builtin_prefetch(reinterpret_cast<const char*>(position.item) + offset);
    }
  }
  const std::string_view first_key = positions.front().item->key();
  std::string_view prefix = CommonPrefix(first_key, first_key);
  for (const ExpiryQueues::QueuePosition& position : positions) {
    prefix = prefix.substr(0, CommonPrefix(first_key, position.item->key()).size());
  }
  struct SortEntry {
    SortKey sort_key;
    const Item* item;
  };
  std::vector<SortEntry> entries;
  entries.reserve(positions.size());
  for (const ExpiryQueues::QueuePosition& position : positions) {
    entries.push_back({SortKey::FromKeySuffix(prefix, position.item->key(), 0), position.item});
  }
  std::ranges::sort(entries, [](const SortEntry& a, const SortEntry& b) {
    return a.sort_key.CanOrderAgainst(b.sort_key) ? a.sort_key.BytesLess(b.sort_key)
                                                  : StrictKeyLess(a.item->key(), b.item->key());
  });
  for (size_t i = 0; i < positions.size(); ++i) positions[i].item = entries[i].item;
}

// Moves the positions for which `goes_first` holds to the front, removes them from `*positions`,
// and returns them. The loop is branchless, because a branch on `goes_first` would be mispredicted
// half of the time.
template <typename Predicate>
QueuePositions PartitionOffFront(QueuePositions* positions, const Predicate& goes_first) {
  size_t front_count = 0;
  for (ExpiryQueues::QueuePosition& position : *positions) {
    const ExpiryQueues::QueuePosition moved = position;
    position = (*positions)[front_count];
    (*positions)[front_count] = moved;
    front_count += goes_first(moved.rank) ? 1 : 0;
  }
  const QueuePositions front_positions = positions->first(front_count);
  *positions = positions->subspan(front_count);
  return front_positions;
}

// A parallel quicksort. After `remaining_depth` levels of recursion it falls back to std::sort,
// which has no quadratic worst case.
void SortPositions(QueuePositions positions, int remaining_depth, RunBoth run_both) {
  constexpr size_t kMinSizeToPartition = 32;
  constexpr size_t kMinSizeForThread = 16'384;
  if (positions.size() < kMinSizeToPartition || remaining_depth == 0) {
    std::ranges::sort(positions, std::less());
    return;
  }
  const RunBoth run_halves = positions.size() >= kMinSizeForThread ? run_both : RunSequentially;
  const auto [low, high] = std::minmax(positions.front().rank, positions.back().rank);
  const uint64_t pivot = std::clamp(positions[positions.size() / 2].rank, low, high);
  const QueuePositions below_pivot =
      PartitionOffFront(&positions, [pivot](uint64_t rank) { return rank < pivot; });
  SortByKeys(PartitionOffFront(&positions, [pivot](uint64_t rank) { return rank == pivot; }));
  run_halves([&] { SortPositions(below_pivot, remaining_depth - 1, run_halves); },
             [&] { SortPositions(positions, remaining_depth - 1, run_halves); });
}

}  // namespace

// Add and Remove avoid a search in the common cases: a new item usually belongs at the end of its
// queue, and expiry removes the first item.
void ExpiryQueues::Add(const Item& item) {
  Queue& queue = QueueOf(item);
  queue.insert(queue.end(), PositionOf(item));
}

void ExpiryQueues::Remove(const Item& item) {
  Queue& queue = QueueOf(item);
  if (!queue.empty() && queue.begin()->item == &item) {
    queue.erase(queue.begin());
  } else {
    queue.erase(PositionOf(item));
  }
}

const Item** ExpiryQueues::FindItemSlot(const Item& item) {
  Queue& queue = QueueOf(item);
  const auto it = queue.find(PositionOf(item));
  return it == queue.end() ? nullptr : &it->item;
}

void ExpiryQueues::Assign(ExpiryQueue queue_id, std::span<QueuePosition> positions,
                          RunBoth run_both) {
  constexpr int kMaxRecursionDepth = 64;
  SortPositions(positions, kMaxRecursionDepth, run_both);
  Queue& queue = *queues_[static_cast<size_t>(queue_id)];
  queue.clear();
  for (const QueuePosition& position : positions) queue.insert(queue.end(), position);
}

}  // namespace tidemark::kv
