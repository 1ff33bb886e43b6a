#include "node/server/watches/watchers.h"

#include "node/server/sizes.h"

namespace tidemark::server {

Watchers::Watchers(const StoreView* store)
    : store_(*store),
      by_wake_time_(&table_),
      by_client_(&table_),
      evictable_(&table_),
      woken_(&table_) {}
Watchers::~Watchers() = default;

std::unique_ptr<Watcher> Watchers::TakeWoken() {
  return table_.Remove(woken_.TakeUpTo(next_number_));
}

void Watchers::Add(Watcher&& new_watcher, Time wake_at) {
  TM_ASSERT(wake_at > store_.now());
  new_watcher.number = next_number_++;
  const size_t bytes = MemoryBytes(new_watcher.request);
  Watcher* const watcher = table_.Add(std::move(new_watcher), bytes);
  // Wake the long poll at once if its `since`, which came from the leader, is below this node's
  // applied index. A change may already have been applied in between.
  if (watcher->watch().since->index < store_.applied_index().value()) return Wake(watcher, Index());
  table_.AwaitChange(watcher, &watcher->watch());
  by_wake_time_.InsertOrUpdate(watcher, wake_at);
  const std::string& client = watcher->request.from.client;
  by_client_.InsertOrUpdate(watcher, client);
  if (const auto departed = departed_clients_.find(client); departed != departed_clients_.end()) {
    Abandon(watcher, departed->second);
  }
}

void Watchers::OnClientLeft(const std::string& client, bool can_read_replies) {
  constexpr size_t kMaxDepartedClients = 16'384;
  if (departed_clients_.insert_or_assign(client, can_read_replies).second) {
    departure_order_.push_back(client);
  }
  if (departed_clients_.size() > kMaxDepartedClients) {
    departed_clients_.erase(departure_order_.front());
    departure_order_.pop_front();
  }
  for (Watcher* const watcher : by_client_.InRange(client, client)) {
    Abandon(watcher, can_read_replies);
  }
}

void Watchers::Abandon(Watcher* watcher, bool can_read_replies) {
  if (can_read_replies) return evictable_.InsertOrUpdate(watcher, watcher->number);
  watcher->poll->wait_deadline = store_.now();
  Wake(watcher, store_.applied_index());
}

bool Watchers::EvictAbandoned(size_t bytes_to_free) {
  for (size_t freed_bytes = 0; Watcher* const watcher = evictable_.TakeUpTo(next_number_);) {
    freed_bytes += MemoryBytes(watcher->request);
    Abandon(watcher, /*can_read_replies=*/false);
    if (freed_bytes >= bytes_to_free) return true;
  }
  return false;
}

void Watchers::OnKeyChanged(std::string_view key) {
  for (const uint64_t number : table_.WatchersOf(key)) {
    Watcher* const watcher = table_.Find(number);
    if (watcher->watch().since->index < store_.applied_index().value()) {
      Wake(watcher, store_.applied_index().Prev());
    }
  }
}

void Watchers::WakeAll() {
  for (Watcher* const watcher : table_.All()) {
    if (!woken_.Contains(watcher)) Wake(watcher, store_.applied_index());
  }
}

void Watchers::ProcessTimeouts() {
  while (Watcher* const watcher = by_wake_time_.TakeUpTo(store_.now())) {
    Wake(watcher, store_.applied_index());
  }
}

// Wakes a long poll. Its keys are unchanged up to index `unchanged_through`, so its `since`
// advances to there and stays valid when older changes are dropped. A `since` from another log
// history is left unchanged, so that the poll is refused.
void Watchers::Wake(Watcher* watcher, Index unchanged_through) {
  table_.RemoveFromQueues(watcher);
  protocol::Watch& watch = watcher->watch();
  if (watch.since->index < unchanged_through.value() && IsTokenApplied(store_, watch.since)) {
    watch.since = store_.keyspace().history().TokenAt(unchanged_through.value());
  }
  woken_.InsertOrUpdate(watcher, next_number_++);
}

void Watchers::CheckInvariants() const {
  table_.CheckInvariants();
  for (const Watcher* const watcher : table_.All()) {
    TM_ASSERT(woken_.Contains(watcher) !=
              (table_.AwaitsChange(watcher) && by_wake_time_.Contains(watcher)));
  }
}

}  // namespace tidemark::server
