#include "node/net/clients/read_turns.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/net/clients/served_connection.h"

namespace tidemark::net {
namespace {

constexpr int64_t kLongestTurnSeconds = 2;

}  // namespace

bool ReadTurns::Take(ServedConnection* connection, size_t max_turns) {
  if (std::ranges::find(turns_, connection, &Turn::connection) != turns_.end()) return true;
  if (turns_.size() >= max_turns + (extra_ != nullptr ? 1 : 0)) {
    const bool is_new = !slow_.contains(connection);
    if (!is_new || !ExtraTurnIsFree()) {
      waiting_.push_back({connection, is_new ? second_ + kLongestTurnSeconds : 0});
      connection->AwaitTurn();
      return false;
    }
    extra_ = connection;
  }
  turns_.push_back({connection});
  return true;
}

void ReadTurns::End(ServedConnection* connection) {
  if (!slow_.empty()) slow_.erase(connection);
  PassOn(connection);
}

void ReadTurns::PassOn(ServedConnection* connection) {
  const auto turn = std::ranges::find(turns_, connection, &Turn::connection);
  if (turn == turns_.end()) return;
  turns_.erase(turn);
  if (connection == extra_) {
    extra_ = nullptr;
  } else if (!waiting_.empty()) {
    GiveTurn(waiting_.begin());
  }
  GiveExtraTurn();
}

void ReadTurns::GiveExtraTurn() {
  if (!ExtraTurnIsFree()) return;
  const auto newest = std::find_if(waiting_.rbegin(), waiting_.rend(),
                                   [this](const Waiter& one) { return second_ <= one.new_until; });
  if (newest == waiting_.rend()) return;
  extra_ = newest->connection;
  GiveTurn(std::prev(newest.base()));
}

void ReadTurns::GiveTurn(const std::deque<Waiter>::iterator& waiter) {
  turns_.push_back({waiter->connection});
  waiting_.erase(waiter);
  turns_.back().connection->StopAwaitingTurn();
}

void ReadTurns::Remove(ServedConnection* connection) {
  if (connection->awaits_turn())
    std::erase_if(waiting_, [&](const Waiter& one) { return one.connection == connection; });
  End(connection);
}

bool ReadTurns::EndOldTurns() {
  ++second_;
  bool made_others_wait = false;
  while (!turns_.empty() && turns_.front().is_old) {
    made_others_wait |= !waiting_.empty();
    has_extra_until_ = second_ + kLongestTurnSeconds;
    slow_.insert(turns_.front().connection);
    PassOn(turns_.front().connection);
  }
  for (Turn& turn : turns_) turn.is_old = true;
  return made_others_wait;
}

void ReadTurns::ResumeAll() {
  for (const Waiter& waiter : std::exchange(waiting_, {})) waiter.connection->StopAwaitingTurn();
}

}  // namespace tidemark::net
