// When the clients' buffers fill up, the connections of an I/O thread take turns reading their
// large requests. If all kept reading, the buffers would grow with the number of clients. If none
// did, no request would finish and free its memory.
//
// Turns are given in arrival order. Many clients can hang at once, and each wastes a whole turn. So
// while turns are timing out, one extra turn goes to the newest request.
#ifndef TIDEMARK_NODE_NET_CLIENTS_READ_TURNS_H_
#define TIDEMARK_NODE_NET_CLIENTS_READ_TURNS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <vector>

namespace tidemark::net {

class ServedConnection;

class ReadTurns {
 public:
  // Returns whether `connection` may read now. If `max_turns` other connections have a turn and it
  // cannot get the extra one, queues it, and resumes it when its turn comes.
  bool TryTakeTurn(ServedConnection* connection, size_t max_turns);
  // Call when a request of `connection` ends. If the connection has a read turn, passes it to the
  // next one.
  void EndTurn(ServedConnection* connection);
  void Remove(ServedConnection* connection);
  // To be called once a second. Ends the read turns that began before the previous call, so that a
  // slow or hanging client does not block the others. Returns whether such a client has made others
  // wait.
  bool EndExpiredTurns();
  // Resumes all queued connections. Call it when the buffers have space again.
  void ResumeAll();

 private:
  struct Turn {
    ServedConnection* connection;
    bool has_expired = false;
  };
  struct Waiter {
    ServedConnection* connection;
    int64_t counts_as_new_until;
  };

  bool IsExtraTurnFree() const {
    return extra_turn_holder_ == nullptr && elapsed_seconds_ <= extra_turn_until_;
  }
  void PassTurnOn(ServedConnection* connection);
  void GiveExtraTurn();
  void GiveTurn(const std::deque<Waiter>::iterator& waiter);

  std::vector<Turn> active_turns_;
  // The holder of the turn reserved for new requests.
  ServedConnection* extra_turn_holder_ = nullptr;
  std::deque<Waiter> waiters_;
  // Connections whose current request outlasted a turn.
  std::set<const ServedConnection*> slow_connections_;
  int64_t elapsed_seconds_ = 1;
  int64_t extra_turn_until_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_READ_TURNS_H_
