// The connections of one I/O thread that peers have made.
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

// For its thread only.
class IncomingConnections {
 public:
  // The pointers must outlive this object. `open` counts the connections of all threads. `urgent`
  // are the connections of the thread for urgent messages; null if this is that thread.
  IncomingConnections(const IoContext& io, const PeerContext* context, std::atomic<size_t>* open,
                      IncomingConnections* urgent)
      : io_(io), context_(context), open_(open), urgent_(urgent) {}

  // Any thread may call this.
  EventLoop* loop() const { return io_.loop; }

  // Takes ownership of `fd`, a new connection. If all places are taken, it gets that of the one
  // here that has not said hello for the longest time, or is closed. Otherwise somebody who only
  // connects could keep all nodes away.
  void Add(int fd);
  // To be called when the mailbox was full and has been emptied.
  void ResumeReading();
  // To be called once a second.
  void CheckTimeouts();
  // To be called when certificates were reloaded.
  void RecheckCertificates();

  // The rest is for the connections.

  bool is_urgent() const { return urgent_ == nullptr; }
  // Lets the thread for urgent messages go on with the socket of `connection`.
  void HandOver(IncomingConnection* connection, Connection::Released socket, std::string received);
  void Remove(IncomingConnection* connection);

 private:
  void Start(int fd, std::unique_ptr<Transport> transport, std::string received);
  // Returns whether there was one.
  bool CloseOldestSilent();
  // Returns a copy, because a call to a connection may remove it.
  std::vector<std::shared_ptr<IncomingConnection>> AllConnections() const;

  const IoContext io_;
  const PeerContext* const context_;
  std::atomic<size_t>* const open_;
  IncomingConnections* const urgent_;
  std::map<IncomingConnection*, std::shared_ptr<IncomingConnection>> connections_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_INCOMING_CONNECTIONS_H_
