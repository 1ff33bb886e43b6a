// Queues the clients' TLS handshakes of one I/O thread. A handshake takes milliseconds, so the
// thread serves its other connections between handshakes. Otherwise a burst of reconnecting clients
// would starve the peer connections.
#ifndef TIDEMARK_NODE_NET_CLIENTS_HANDSHAKE_QUEUE_H_
#define TIDEMARK_NODE_NET_CLIENTS_HANDSHAKE_QUEUE_H_

#include <array>
#include <cstddef>
#include <deque>

#include "common/net/event_loop.h"
#include "node/net/clients/served_connection.h"

namespace tidemark::net {

class HandshakeQueue {
 public:
  // `loop` must be stopped before this object is destroyed.
  explicit HandshakeQueue(EventLoop* loop) : loop_(loop) {}

  // Calls connection->Start later, unless the connection is removed first.
  void Add(ServedConnection* connection);
  void Remove(ServedConnection* connection);

 private:
  void ScheduleNextHandshake();
  void StartNextHandshake();

  EventLoop* const loop_;
  // One queue per kind of port, oldest first.
  std::array<std::deque<ServedConnection*>, kNumClientPortKinds> queues_by_port_;
  size_t last_port_index_ = 0;
  bool is_scheduled_ = false;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_HANDSHAKE_QUEUE_H_
