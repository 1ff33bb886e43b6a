#include "node/server/reads/watchers.h"

#include "common/base/assert.h"

namespace tidemark::server {

Watchers::Watchers(const StoreView* node) : node_(*node) {}
Watchers::~Watchers() = default;

void Watchers::Add(Watcher&& watcher, Time wake_at) {
  TM_ASSERT(wake_at > node_.now());
  text_bytes_ += watcher.TextBytes();
  const protocol::Watch& watch = *watcher.listing->watch;
  // The position is the leader's, and this node has applied more since.
  if (watch.since->index < node_.applied().value()) return woken_.push_back(std::move(watcher));
  const uint64_t number = next_number_++;
  by_key_.Add(watch, number);
  by_time_.emplace(wake_at, number);
  waiting_.emplace(number, Waiting{std::move(watcher), wake_at});
}

void Watchers::Changed(std::string_view key) {
  std::vector<uint64_t> numbers;
  by_key_.Find(key, &numbers);
  for (const uint64_t number : numbers) {
    const protocol::Session& since = *waiting_.at(number).watcher.listing->watch->since;
    if (since.index < node_.applied().value()) Wake(number, node_.applied().Prev());
  }
}

void Watchers::WakeAll() {
  while (!waiting_.empty()) Wake(waiting_.begin()->first, node_.applied());
}

void Watchers::PassDeadlines() {
  while (deadline() <= node_.now()) Wake(by_time_.begin()->second, node_.applied());
}

// The position moves past what did not concern the watcher, which the history may have forgotten.
// One that the leader gave and that turns out to be of another history stays, and is refused.
void Watchers::Wake(uint64_t number, Index quiet) {
  auto [watcher, wake_at] = std::move(waiting_.extract(number).mapped());
  protocol::Watch& watch = *watcher.listing->watch;
  by_key_.Remove(watch, number);
  by_time_.erase({wake_at, number});
  if (watch.since->index < quiet.value() &&
      VerdictOn(node_, watch.since) == protocol::Verdict::kHolds) {
    watch.since = node_.keyspace().history().At(quiet.value());
  }
  woken_.push_back(std::move(watcher));
}

Watcher Watchers::TakeWoken() {
  Watcher watcher = std::move(woken_.front());
  woken_.pop_front();
  text_bytes_ -= watcher.TextBytes();
  return watcher;
}

}  // namespace tidemark::server
