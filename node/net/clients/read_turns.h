// When the clients' buffers fill up, the connections of an I/O thread take turns to finish their
// long requests. If all read on, the buffers would grow with the number of clients. If none did, no
// request would ever end and free its memory.
#ifndef TIDEMARK_NODE_NET_CLIENTS_READ_TURNS_H_
#define TIDEMARK_NODE_NET_CLIENTS_READ_TURNS_H_

#include <cstddef>
#include <deque>
#include <vector>

namespace tidemark::net {

class ServedConnection;

class ReadTurns {
 public:
  // Returns whether `connection` has a turn. If `max_turns` others have one, the connection waits,
  // and is resumed when it gets its own.
  bool Take(ServedConnection* connection, size_t max_turns);
  // Passes on the turn of `connection`, if it has one.
  void End(ServedConnection* connection);
  void Remove(ServedConnection* connection);
  // To be called once a second. Passes on the turns that were already held at the last call, so
  // that a slow or hanging client does not block the others.
  void EndOldTurns();
  // Resumes all that wait, because there is room again.
  void ResumeAll();

 private:
  struct Turn {
    ServedConnection* connection;
    bool is_old = false;
  };

  std::vector<Turn> turns_;
  std::deque<ServedConnection*> waiting_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_READ_TURNS_H_
