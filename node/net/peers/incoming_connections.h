// The incoming peer connections of one I/O thread.
#ifndef TIDEMARK_NODE_NET_PEERS_INCOMING_CONNECTIONS_H_
#define TIDEMARK_NODE_NET_PEERS_INCOMING_CONNECTIONS_H_

#include <atomic>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/net/peers/incoming_connection.h"
#include "node/net/peers/peer_context.h"

namespace tidemark::net {

void LogTooManyIncoming(const PeerContext& context);

// One I/O thread's incoming peer connections. Except for loop(), use it only from that thread.
class IncomingConnections {
 public:
  // The pointers must outlive this object. `open_count` counts the connections of all threads.
  // `urgent` takes over the connections for urgent messages; it is null if this object has that
  // role.
  IncomingConnections(const IoContext& io, const PeerContext* context,
                      std::atomic<size_t>* open_count, IncomingConnections* urgent)
      : io_(io), context_(context), open_count_(open_count), urgent_connections_(urgent) {}

  // Any thread may call this.
  EventLoop* loop() const { return io_.loop; }

  // Takes ownership of `fd`, a new connection. At the limit, closes this thread's oldest connection
  // that has sent no handshake, so that silent connections cannot lock out peers. If there is none,
  // closes `fd`.
  void Add(int fd);
  // Call after the full mailbox has been drained.
  void ResumeReading();
  // To be called once a second.
  void CheckTimeouts();
  // To be called when certificates were reloaded.
  void RecheckCertificates();

  // The remaining methods are called by the connections.

  bool is_urgent_thread() const { return urgent_connections_ == nullptr; }
  // Moves the socket of `connection` to the thread for urgent messages.
  void MoveToUrgentThread(IncomingConnection* connection, Connection::Released socket,
                          std::string initial_bytes);
  void Remove(IncomingConnection* connection);

 private:
  void StartConnection(int fd, std::unique_ptr<Transport> transport, std::string initial_bytes);
  // Closes the oldest connection that has sent no hello. Returns false if there is none.
  bool CloseOldestWithoutHello();
  // Returns a copy of the list of connections, because a connection may remove itself while the
  // caller iterates.
  std::vector<std::shared_ptr<IncomingConnection>> AllConnections() const;

  const IoContext io_;
  const PeerContext* const context_;
  std::atomic<size_t>* const open_count_;
  IncomingConnections* const urgent_connections_;
  std::map<IncomingConnection*, std::shared_ptr<IncomingConnection>> connections_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_INCOMING_CONNECTIONS_H_
