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
  by_client_.emplace(watcher.from.client, number);
  const auto left = left_.find(watcher.from.client);
  waiting_.emplace(number, Waiting{std::move(watcher), wake_at});
  if (left != left_.end()) Abandon(number, left->second);
}

void Watchers::ClientLeft(const std::string& client, bool may_read) {
  constexpr size_t kMaxRemembered = 16'384;
  if (left_.insert_or_assign(client, may_read).second) left_in_order_.push_back(client);
  if (left_.size() > kMaxRemembered) {
    left_.erase(left_in_order_.front());
    left_in_order_.pop_front();
  }
  auto at = by_client_.lower_bound({client, 0});
  while (at != by_client_.end() && at->first == client) Abandon(at++->second, may_read);
}

void Watchers::Abandon(uint64_t number, bool may_read) {
  if (!may_read) return End(number);
  evictable_.insert(number);
}

bool Watchers::Evict(size_t text_bytes) {
  for (size_t freed = 0; !evictable_.empty();) {
    freed += waiting_.at(*evictable_.begin()).watcher.TextBytes();
    End(*evictable_.begin());
    if (freed >= text_bytes) return true;
  }
  return false;
}

void Watchers::End(uint64_t number) {
  waiting_.at(number).watcher.listing->until = node_.now();
  Wake(number, node_.applied());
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
  by_client_.erase({watcher.from.client, number});
  evictable_.erase(number);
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
