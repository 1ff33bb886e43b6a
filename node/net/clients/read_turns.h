// When the clients' buffers fill up, the connections of an I/O thread take turns to finish their
// long requests. If all read on, the buffers would grow with the number of clients. If none did, no
// request would ever end and free its memory.
//
// Turns are given in the order of arrival. But each client that hangs wastes a whole turn, and such
// clients come in crowds, as when their machine loses its network. So while turns expire, one extra
// turn is kept for new requests, the newest first.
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
  // Returns whether `connection` has a turn. If `max_turns` others have one, the connection waits,
  // and is resumed when it gets its own.
  bool Take(ServedConnection* connection, size_t max_turns);
  // To be called when a request of `connection` ends. Passes on the connection's turn, if any.
  void End(ServedConnection* connection);
  void Remove(ServedConnection* connection);
  // To be called once a second. Passes on the turns that were already held at the last call, so
  // that a slow or hanging client does not block the others. Returns whether such a client has made
  // others wait.
  bool EndOldTurns();
  // Resumes all that wait, because there is room again.
  void ResumeAll();

 private:
  struct Turn {
    ServedConnection* connection;
    bool is_old = false;
  };
  struct Waiter {
    ServedConnection* connection;
    int64_t new_until;
  };

  bool ExtraTurnIsFree() const { return extra_ == nullptr && second_ <= has_extra_until_; }
  void PassOn(ServedConnection* connection);
  void GiveExtraTurn();
  void GiveTurn(const std::deque<Waiter>::iterator& waiter);

  std::vector<Turn> turns_;
  ServedConnection* extra_ = nullptr;  // the one among `turns_` that has the extra turn
  std::deque<Waiter> waiting_;
  std::set<const ServedConnection*> slow_;  // their present requests have outlasted a turn
  int64_t second_ = 1;
  int64_t has_extra_until_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_READ_TURNS_H_
