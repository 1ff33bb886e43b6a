// The server's interface to its clients. Requests reach the server through a Mailbox, and the
// server sends replies through this class.
#ifndef TIDEMARK_NODE_NET_CLIENTS_CLIENT_PORT_H_
#define TIDEMARK_NODE_NET_CLIENTS_CLIENT_PORT_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "common/net/io_thread.h"
#include "common/net/listener.h"
#include "common/net/transport.h"
#include "node/net/clients/client_connections.h"
#include "node/net/clients/client_options.h"
#include "node/net/mailbox.h"
#include "protocol/requests.h"

namespace tidemark::net {

// Creates the transport for a connection. Called from several threads.
using TransportFactory = std::function<std::unique_ptr<Transport>(int fd)>;

class ClientPort {
 public:
  // Takes ownership of `listening_fd` and accepts connections from now on. All pointers must
  // outlive this object, and the threads must be stopped before it is destroyed.
  ClientPort(std::vector<IoThread*> threads, int listening_fd, const ClientOptions& options,
             const SharedLimits* limits, TransportFactory new_transport, Mailbox* core_mailbox);

  // Accepts line-protocol connections on an additional socket.
  void ListenOn(int listening_fd);
  // Accepts connections of another protocol on `listening_fd`. They share all limits with the other
  // connections.
  void ListenOn(int listening_fd, TransportFactory new_transport, Protocol protocol);

  // Send collects replies, and HandOverReplies gives them to the I/O threads.
  void Send(protocol::Reply&& reply);
  void HandOverReplies();
  // Returns whether the I/O threads have too many replies left to encode. AwaitEncoding() blocks
  // until they catch up; it does not wait for clients to read.
  bool has_encoding_backlog() const;
  void AwaitEncoding() const;
  void Flush() {
    HandOverReplies();
    AwaitEncoding();
  }

  // Call after the full request mailbox has been drained.
  void ResumeReading();
  // Closes connections that no longer fit into memory. Call it when SharedLimits::free_memory has
  // shrunk.
  void EnforceMemoryLimit();
  // To be called when tokens or certificates were reloaded.
  void RecheckAccess();
  // Runs `task` in an I/O thread after `delay`, for a request that must not wait for ever.
  void RunAfter(Duration delay, std::function<void()> task) const;
  void StopListening();
  // These two functions shut the connections down; see ClientConnections::BeginShutdown() and
  // AbandonRequests().
  void BeginShutdown();
  void AbandonRequests();
  const ClientCounters& counters() const { return counters_; }
  uint64_t AnsweredCount(RequestType type, RequestOutcome outcome) const;
  uint64_t DataFullRefusals() const;
  RequestTimes::Histogram LatencyHistogram(RequestType type) const;
  const Tokens* tokens() const { return options_.tokens; }  // may be null
  size_t connection_limit() const { return options_.ConnectionLimit(limits_->free_memory()); }

 private:
  struct Outbox {
    std::vector<protocol::Reply> replies;
    size_t bytes = 0;
  };
  struct Acceptor {
    TransportFactory new_transport;
    Protocol protocol;
  };

  void Accept(int fd, const std::shared_ptr<const Acceptor>& acceptor);
  // Closes an idle HTTP connection to make space for `fd`. Returns false if there is none, or if
  // too many sockets are open.
  bool ReplaceIdleConnection(int fd, const std::shared_ptr<const Acceptor>& acceptor);
  void AcceptBeyondLimit(int fd, const Acceptor& acceptor);
  void CloseOverLimit(size_t limit, EvictionRank rank = EvictionRank::kIdleHttp);
  // Runs `task` in each I/O thread, passing that thread's connections.
  void RunInEachThread(const std::function<void(ClientConnections*)>& task);

  const std::vector<IoThread*> threads_;
  const ClientOptions options_;
  const SharedLimits* const limits_;
  const TransportFactory new_transport_;
  Mailbox* const core_mailbox_;
  ClientCounters counters_;
  std::vector<std::unique_ptr<ClientConnections>> connections_by_thread_;  // one per I/O thread
  std::vector<Outbox> outboxes_;                                           // one per I/O thread
  std::atomic<size_t> unencoded_bytes_ = 0;           // replies handed over but not yet encoded
  std::vector<std::shared_ptr<Listener>> listeners_;  // run in the first I/O thread
  size_t next_thread_ = 0;  // round-robin counter; used by the first thread only
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_CLIENT_PORT_H_
