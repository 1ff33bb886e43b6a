#include "node/net/clients/read_turns.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "node/net/clients/served_connection.h"

namespace tidemark::net {
namespace {

constexpr int64_t kMaxTurnSeconds = 2;

}  // namespace

bool ReadTurns::TryTakeTurn(ServedConnection* connection, size_t max_turns) {
  if (std::ranges::contains(active_turns_, connection, &Turn::connection)) {
    return true;
  }
  if (active_turns_.size() >= max_turns + (extra_turn_holder_ != nullptr ? 1 : 0)) {
    const bool is_new = !slow_connections_.contains(connection);
    if (!is_new || !IsExtraTurnFree()) {
      waiters_.push_back({connection, is_new ? elapsed_seconds_ + kMaxTurnSeconds : 0});
      connection->AwaitReadTurn();
      return false;
    }
    extra_turn_holder_ = connection;
  }
  active_turns_.push_back({connection});
  return true;
}

void ReadTurns::EndTurn(ServedConnection* connection) {
  if (!slow_connections_.empty()) slow_connections_.erase(connection);
  PassTurnOn(connection);
}

void ReadTurns::PassTurnOn(ServedConnection* connection) {
  const auto turn = std::ranges::find(active_turns_, connection, &Turn::connection);
  if (turn == active_turns_.end()) return;
  active_turns_.erase(turn);
  if (connection == extra_turn_holder_) {
    extra_turn_holder_ = nullptr;
  } else if (!waiters_.empty()) {
    GiveTurn(waiters_.begin());
  }
  GiveExtraTurn();
}

void ReadTurns::GiveExtraTurn() {
  if (!IsExtraTurnFree()) return;
  const auto newest = std::ranges::find_if(
      std::views::reverse(waiters_),
      [this](const Waiter& waiter) { return elapsed_seconds_ <= waiter.counts_as_new_until; });
  if (newest == waiters_.rend()) return;
  extra_turn_holder_ = newest->connection;
  GiveTurn(std::prev(newest.base()));
}

void ReadTurns::GiveTurn(const std::deque<Waiter>::iterator& waiter) {
  active_turns_.push_back({waiter->connection});
  waiters_.erase(waiter);
  active_turns_.back().connection->StopAwaitingReadTurn();
}

void ReadTurns::Remove(ServedConnection* connection) {
  if (connection->is_awaiting_read_turn()) {
    std::erase_if(waiters_, [&](const Waiter& waiter) { return waiter.connection == connection; });
  }
  EndTurn(connection);
}

bool ReadTurns::EndExpiredTurns() {
  ++elapsed_seconds_;
  bool made_others_wait = false;
  while (!active_turns_.empty() && active_turns_.front().has_expired) {
    made_others_wait |= !waiters_.empty();
    extra_turn_until_ = elapsed_seconds_ + kMaxTurnSeconds;
    slow_connections_.insert(active_turns_.front().connection);
    PassTurnOn(active_turns_.front().connection);
  }
  for (Turn& turn : active_turns_) turn.has_expired = true;
  return made_others_wait;
}

void ReadTurns::ResumeAll() {
  for (const Waiter& waiter : std::exchange(waiters_, {})) {
    waiter.connection->StopAwaitingReadTurn();
  }
}

}  // namespace tidemark::net
