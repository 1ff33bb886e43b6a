#include "node/kv/data/expiry_queues.h"

#include <algorithm>
#include <string_view>
#include <vector>

namespace tidemark::kv {
namespace {

using QueuePositions = std::span<Deadlines::QueuePosition>;

// Sorts `places` by key. All places must have the same `number`. The function first copies a few
// bytes of each key into an array, so that most comparisons do not have to read the items.
void SortByKeys(QueuePositions places) {
  if (places.size() < 2) return;
  for (const Deadlines::QueuePosition& place : places) {
    for (const int at : {0, 63}) __builtin_prefetch(reinterpret_cast<const char*>(place.item) + at);
  }
  const std::string_view first = places.front().item->key();
  std::string_view prefix = CommonPrefix(first, first);
  for (const Deadlines::QueuePosition& place : places) {
    prefix = prefix.substr(0, CommonPrefix(first, place.item->key()).size());
  }
  struct Entry {
    SortKey bytes;
    const Item* item;
  };
  std::vector<Entry> entries;
  entries.reserve(places.size());
  for (const Deadlines::QueuePosition& place : places) {
    entries.push_back({SortKey::After(prefix, place.item->key(), 0), place.item});
  }
  std::sort(entries.begin(), entries.end(), [](const Entry& a, const Entry& b) {
    return a.bytes.Decides(b.bytes) ? a.bytes.BytesBefore(b.bytes)
                                    : KeyBefore(a.item->key(), b.item->key());
  });
  for (size_t i = 0; i < places.size(); ++i) places[i].item = entries[i].item;
}

// Moves the places for which `is_first` holds to the front, removes them from `*places`, and
// returns them. The loop is branchless, because a branch on `is_first` would be mispredicted half
// of the time.
template <typename IsFirst>
QueuePositions TakeIf(QueuePositions* places, const IsFirst& is_first) {
  size_t count = 0;
  for (Deadlines::QueuePosition& place : *places) {
    const Deadlines::QueuePosition moved = place;
    place = (*places)[count];
    (*places)[count] = moved;
    count += is_first(moved.number) ? 1 : 0;
  }
  const QueuePositions taken = places->first(count);
  *places = places->subspan(count);
  return taken;
}

// A parallel quicksort. After `depth` levels of recursion it falls back to std::sort, which has no
// quadratic worst case.
void SortPlaces(QueuePositions places, int depth, RunBoth run_both) {
  constexpr size_t kWorthPartitioning = 32;
  constexpr size_t kPlacesWorthAThread = 16'384;
  if (places.size() < kWorthPartitioning || depth == 0) {
    return std::sort(places.begin(), places.end());
  }
  const RunBoth run = places.size() >= kPlacesWorthAThread ? run_both : RunInTurn;
  const auto [low, high] = std::minmax(places.front().number, places.back().number);
  const uint64_t pivot = std::clamp(places[places.size() / 2].number, low, high);
  const QueuePositions lower = TakeIf(&places, [pivot](uint64_t number) { return number < pivot; });
  SortByKeys(TakeIf(&places, [pivot](uint64_t number) { return number == pivot; }));
  run([&] { SortPlaces(lower, depth - 1, run); }, [&] { SortPlaces(places, depth - 1, run); });
}

}  // namespace

// Add and Remove avoid a search in the common cases: a new item usually belongs at the end of its
// queue, and expiry removes the first item.
void Deadlines::Add(const Item& item) {
  Queue& queue = QueueOf(item);
  queue.insert(queue.end(), PlaceOf(item));
}

void Deadlines::Remove(const Item& item) {
  Queue& queue = QueueOf(item);
  if (!queue.empty() && queue.begin()->item == &item) {
    queue.erase(queue.begin());
  } else {
    queue.erase(PlaceOf(item));
  }
}

const Item** Deadlines::AddressOf(const Item& item) {
  Queue& queue = QueueOf(item);
  const auto at = queue.find(PlaceOf(item));
  return at == queue.end() ? nullptr : &at->item;
}

void Deadlines::Assign(ExpiryQueue which, std::span<QueuePosition> places, RunBoth run_both) {
  constexpr int kMaxPartitions = 64;
  SortPlaces(places, kMaxPartitions, run_both);
  Queue& queue = *queues_[static_cast<size_t>(which)];
  queue.clear();
  for (const QueuePosition& place : places) queue.insert(queue.end(), place);
}

}  // namespace tidemark::kv
