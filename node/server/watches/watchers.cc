#include "node/server/watches/watchers.h"

#include "node/server/sizes.h"

namespace tidemark::server {

Watchers::Watchers(const StoreView* node)
    : node_(*node), by_time_(&all_), by_client_(&all_), evictable_(&all_), woken_(&all_) {}
Watchers::~Watchers() = default;

std::unique_ptr<Watcher> Watchers::TakeWoken() {
  return all_.Remove(woken_.TakeUpTo(next_number_));
}

void Watchers::Add(Watcher&& incoming, Time wake_at) {
  TM_ASSERT(wake_at > node_.now());
  incoming.number = next_number_++;
  const size_t bytes = HeldBytes(incoming.request);
  Watcher* const watcher = all_.Add(std::move(incoming), bytes);
  // Wake the long poll at once if its `since`, which came from the leader, is below this node's
  // applied index. A change may already have been applied in between.
  if (watcher->watch().since->index < node_.applied().value()) return Wake(watcher, Index());
  all_.AwaitChange(watcher, &watcher->watch());
  by_time_.Set(watcher, wake_at);
  const std::string& client = watcher->request.from.client;
  by_client_.Set(watcher, client);
  if (const auto left = left_.find(client); left != left_.end()) Abandon(watcher, left->second);
}

void Watchers::ClientLeft(const std::string& client, bool may_read) {
  constexpr size_t kMaxRemembered = 16'384;
  if (left_.insert_or_assign(client, may_read).second) left_in_order_.push_back(client);
  if (left_.size() > kMaxRemembered) {
    left_.erase(left_in_order_.front());
    left_in_order_.pop_front();
  }
  for (Watcher* const watcher : by_client_.Between(client, client)) Abandon(watcher, may_read);
}

void Watchers::Abandon(Watcher* watcher, bool may_read) {
  if (may_read) return evictable_.Set(watcher, watcher->number);
  watcher->poll->wait_for_change_ends = node_.now();
  Wake(watcher, node_.applied());
}

bool Watchers::Evict(size_t text_bytes) {
  for (size_t freed = 0; Watcher* const watcher = evictable_.TakeUpTo(next_number_);) {
    freed += HeldBytes(watcher->request);
    Abandon(watcher, /*may_read=*/false);
    if (freed >= text_bytes) return true;
  }
  return false;
}

void Watchers::Changed(std::string_view key) {
  for (const uint64_t number : all_.Watching(key)) {
    Watcher* const watcher = all_.Find(number);
    if (watcher->watch().since->index < node_.applied().value())
      Wake(watcher, node_.applied().Prev());
  }
}

void Watchers::WakeAll() {
  for (Watcher* const watcher : all_.All()) {
    if (!woken_.Has(watcher)) Wake(watcher, node_.applied());
  }
}

void Watchers::PassDeadlines() {
  while (Watcher* const watcher = by_time_.TakeUpTo(node_.now())) Wake(watcher, node_.applied());
}

// Wakes a long poll. Its keys are unchanged up to index `quiet`, so its `since` advances to there
// and stays valid when older changes are dropped. A `since` from another log history is left
// unchanged, so that the poll is refused.
void Watchers::Wake(Watcher* watcher, Index quiet) {
  all_.LeaveQueues(watcher);
  protocol::Watch& watch = watcher->watch();
  if (watch.since->index < quiet.value() && HasApplied(node_, watch.since))
    watch.since = node_.keyspace().history().At(quiet.value());
  woken_.Set(watcher, next_number_++);
}

void Watchers::CheckInvariants() const {
  all_.CheckInvariants();
  for (const Watcher* const one : all_.All())
    TM_ASSERT(woken_.Has(one) != (all_.AwaitsChange(one) && by_time_.Has(one)));
}

}  // namespace tidemark::server
