#include "node/net/clients/read_turns.h"

#include <algorithm>
#include <utility>

#include "node/net/clients/served_connection.h"

namespace tidemark::net {

bool ReadTurns::Take(ServedConnection* connection, size_t max_turns) {
  if (std::ranges::find(turns_, connection, &Turn::connection) != turns_.end()) return true;
  if (turns_.size() < max_turns) {
    turns_.push_back({connection});
    return true;
  }
  waiting_.push_back(connection);
  connection->AwaitTurn();
  return false;
}

void ReadTurns::End(ServedConnection* connection) {
  const auto turn = std::ranges::find(turns_, connection, &Turn::connection);
  if (turn == turns_.end()) return;
  turns_.erase(turn);
  if (waiting_.empty()) return;
  turns_.push_back({waiting_.front()});
  waiting_.pop_front();
  turns_.back().connection->StopAwaitingTurn();
}

void ReadTurns::Remove(ServedConnection* connection) {
  if (connection->awaits_turn()) std::erase(waiting_, connection);
  End(connection);
}

void ReadTurns::EndOldTurns() {
  while (!turns_.empty() && turns_.front().is_old) End(turns_.front().connection);
  for (Turn& turn : turns_) turn.is_old = true;
}

void ReadTurns::ResumeAll() {
  for (ServedConnection* connection : std::exchange(waiting_, {})) connection->StopAwaitingTurn();
}

}  // namespace tidemark::net
