// The client connections of one I/O thread, and the limits on their total resource use.
#ifndef TIDEMARK_NODE_NET_CLIENTS_CLIENT_CONNECTIONS_H_
#define TIDEMARK_NODE_NET_CLIENTS_CLIENT_CONNECTIONS_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "common/base/random.h"
#include "common/net/connection.h"
#include "node/net/access/admission.h"
#include "node/net/clients/client_options.h"
#include "node/net/clients/handshake_queue.h"
#include "node/net/clients/line_connection.h"
#include "node/net/clients/read_turns.h"
#include "node/net/clients/request_counts.h"
#include "node/net/clients/request_times.h"
#include "node/net/mailbox.h"
#include "node/server/io.h"
#include "protocol/requests.h"

namespace tidemark::net {

// Counters shared by all I/O threads.
struct ClientCounters {
  // Returns the number of open and lingering sockets. Reads `connections` first: a closing socket
  // is added to `lingering_sockets` before it leaves `connections`, so it is not missed.
  size_t socket_count() const {
    const size_t open_count = connections;
    return open_count + lingering_sockets;
  }
  // Returns whether all client sockets are closed. Shutdown waits for this.
  bool all_closed() const { return spare_connections == 0 && socket_count() == 0; }

  std::atomic<size_t> connections = 0;            // open connections within the limit
  std::atomic<size_t> spare_connections = 0;      // connections beyond the limit, open or lingering
  std::atomic<size_t> lingering_sockets = 0;      // closed, but still delivering their last replies
  std::atomic<size_t> clients_between_polls = 0;  // HTTP clients between two long polls
  std::atomic<size_t> buffered_bytes = 0;         // total size of all connections' buffers
  std::atomic<uint64_t> refused_requests = 0;  // requests refused as malformed, unauthorized, etc.
  std::atomic<uint64_t> disconnected_clients = 0;  // clients dropped, e.g. for being too slow
};

// The order in which connections are closed when the connection limit drops.
enum class EvictionRank { kIdleHttp, kWatcher, kIdle, kBetweenRequests, kPendingRequest };

struct IoThreadIndex {
  size_t index = 0;
  size_t count = 1;  // the number of I/O threads
};

// One I/O thread's client connections. Unless a method says otherwise, use it only from that
// thread, or from the log's thread while it stands in for that one (StepScheduler::StepInPlaceOf).
class ClientConnections {
 public:
  // All pointers must outlive this object.
  ClientConnections(const IoContext& io, IoThreadIndex thread, const ClientOptions& options,
                    const SharedLimits* limits, Mailbox* core_mailbox, ClientCounters* counters);

  // Takes ownership of `fd`, a new connection.
  void Add(int fd, std::unique_ptr<Transport> transport, const Protocol& protocol = LineProtocol());
  // Like Add(), for a connection beyond the connection limit. If there are too many of those, first
  // closes one that is not being served yet. Call it only in the thread that accepts connections.
  void AddSpare(int fd, std::unique_ptr<Transport> transport, const Protocol& protocol);
  // Thread-safe. Reserves one idle connection for CloseLongestIdle(). Returns false if there is
  // probably none left.
  bool ClaimIdleConnection() {
    return unclaimed_idle_count_.fetch_sub(1, std::memory_order_relaxed) > 0;
  }
  // Closes the longest-idle HTTP connection that is not a watcher. Returns false if there is none.
  bool CloseLongestIdle();
  // Closes connections whose EvictionRank is at most `max_rank`, until the node has no more than
  // `limit` connections, the number that fits into its memory.
  void CloseOverLimit(size_t limit, EvictionRank max_rank);
  // Disconnects the clients whose buffers no longer fit into the memory.
  void DisconnectOverMemoryLimit();
  // Sends each reply to the connection that the request came from. If that is closed, the reply is
  // dropped.
  void SendReplies(std::vector<protocol::Reply> replies);
  // Call after the full request mailbox has been drained.
  void ResumeReading();
  // To be called once a second.
  void CheckTimeouts();
  // To be called when tokens or certificates were reloaded.
  void RecheckAccess();
  // From now on refuses new requests and closes each connection whose requests have been answered.
  void BeginShutdown();
  // Like BeginShutdown(), but does not wait for unanswered requests.
  void AbandonRequests();

  // Returns the index of the I/O thread that owns `client`'s connection, given `thread_count`
  // threads.
  static size_t ThreadIndexOf(const protocol::ClientRef& client, size_t thread_count);

  // The remaining methods are called by the connections.

  const IoContext& io() const { return io_; }
  const ClientOptions& options() const { return options_; }
  const SharedLimits& limits() const { return *limits_; }
  const wire::GatewayOptions& gateway_options();
  protocol::Error TooManyConnectionsError() const;
  bool core_is_busy() const { return core_mailbox_->is_full(); }
  bool is_shutting_down() const { return is_shutting_down_; }
  // Returns whether more data may be buffered for a slow client. Such data may use 30 % of the free
  // memory, plus `read_turns_threshold_bytes` if `uses_reserve`. The rest is left for replies that
  // were already requested.
  bool CanBufferMoreOutput(bool uses_reserve) const {
    return !BuffersExceed(uses_reserve ? options_.read_turns_threshold_bytes : 0, 30);
  }
  // Returns whether to serve a request on `connection`. If not, the caller sends
  // TooManyConnectionsError().
  bool AdmitRequest(ServedConnection* connection, AdmissionClass admission_class);
  void QueueHandshake(ServedConnection* connection) { handshake_queue_.Add(connection); }
  // Returns how many bytes `connection` may read now. Zero means that the buffers are too full, and
  // the connection must wait for its turn (see ReadTurns).
  size_t BytesToRead(ServedConnection* connection);
  // AddRequest() batches requests, and SubmitRequests() passes the batch to the server.
  // `request_id` is the request's id in the connection's RequestTable, and `bytes` is the length of
  // its line.
  void AddRequest(ServedConnection* connection, size_t request_id, size_t bytes,
                  protocol::ClientRequest&& request);
  void SubmitRequests();
  // Sends server::ClientLeft to the server, if the connection has ever made a long poll.
  void NotifyClientLeft(uint64_t connection_id, bool can_read_replies);
  // Updates the metrics for a reply to a request that was read at `read_at`. Called by AddReply().
  void CountReply(RequestType type, const protocol::ReplyBody& reply, Time read_at) {
    request_counts_.Add(type, reply);
    request_times_.Add(type, replied_at_ - read_at);
  }
  // request_counts() and request_times() may be read from any thread.
  const RequestCounts& request_counts() const { return request_counts_; }
  const RequestTimes& request_times() const { return request_times_; }
  void CountRefusedRequest() { ++counters_->refused_requests; }
  void CountDisconnected() { ++counters_->disconnected_clients; }
  void Log(logging::Level level, std::string text, std::string kind);
  // Call when connection->buffered_bytes() may have changed. If the buffers exceed both the total
  // limit and this thread's share, closes this thread's connection with the largest buffers, which
  // may be `connection`.
  void UpdateBufferedBytes(ServedConnection* connection);
  // Takes ownership of `fd`, and closes it once the client has received all written data. Returns
  // false, without taking `fd`, if `is_spare` (beyond the connection limit) and too many such
  // sockets are waiting to close.
  [[nodiscard]] bool CloseAfterDelivery(int fd, bool is_spare, bool client_may_be_sending);
  void Remove(ServedConnection* connection);

 private:
  void StartConnection(NewConnection accepted, const Protocol& protocol);
  // Returns a copy of the list of connections, because a connection may remove itself while the
  // caller iterates.
  std::vector<std::shared_ptr<ServedConnection>> AllConnections() const;
  void SetCountedBytes(ServedConnection* connection, size_t new_bytes);
  // Returns whether the client buffers exceed a limit, both in total and for this thread's share.
  // The limit is `bytes` plus `percent_of_free` percent of the free memory.
  bool BuffersExceed(size_t bytes, size_t percent_of_free = 100) const;
  bool are_buffers_filling_up() const { return BuffersExceed(options_.read_turns_threshold_bytes); }
  void MaybeShrinkOutput(ServedConnection* connection) const;
  size_t connection_limit() const { return options_.ConnectionLimit(limits_->free_memory()); }
  bool IsIdle(ServedConnection* connection) const;
  bool IsIdleHttp(ServedConnection* connection) const;
  EvictionRank EvictionRankOf(ServedConnection* connection) const;
  void CloseIdle(ServedConnection* connection);
  std::vector<std::shared_ptr<ServedConnection>> SpareConnections(ClientPortKind port,
                                                                  ConnectionSlot slot) const;
  // These two functions find a slot for a connection that was accepted beyond the limit: one within
  // the limit, or one of a few extra slots. They return false if none is available.
  bool TryClaimRegularSlot(ServedConnection* connection);
  bool TryClaimSpareSlot(ServedConnection* connection);
  void RefuseIfLargeRead(protocol::Reply* reply);
  void DisconnectLargest();

  const IoContext io_;
  const IoThreadIndex thread_;
  const ClientOptions options_;
  const SharedLimits* const limits_;
  Mailbox* const core_mailbox_;
  ClientCounters* const counters_;
  wire::GatewayOptions gateway_options_;
  // Keyed by connection id.
  absl::flat_hash_map<uint64_t, std::shared_ptr<ServedConnection>> connections_;
  // Connections beyond the limit, oldest first.
  std::vector<std::shared_ptr<ServedConnection>> spare_connections_;
  // Ids of the connections that have made a long poll.
  absl::flat_hash_set<uint64_t> long_polling_ids_;
  uint64_t next_connection_id_;
  size_t buffered_bytes_ = 0;  // total for this thread's connections
  ReadTurns read_turns_;
  HandshakeQueue handshake_queue_{io_.loop};
  int64_t elapsed_seconds_ = 0;  // a clock in seconds: counts the calls of CheckTimeouts()
  // Idle HTTP connections at the last CheckTimeouts(), minus ClaimIdleConnection() calls.
  std::atomic<int64_t> unclaimed_idle_count_ = 0;
  size_t clients_between_polls_ = 0;  // this thread's part of ClientCounters::clients_between_polls
  // For how many consecutive seconds reads with large replies have been refused. Zero while they
  // are served.
  int seconds_of_refusals_ = 0;
  Random random_{1};
  bool is_shutting_down_ = false;
  std::vector<server::Input> unsubmitted_requests_;  // requests not yet passed to the server
  size_t unsubmitted_bytes_ = 0;
  RequestCounts request_counts_;
  RequestTimes request_times_;
  Time replied_at_;  // when the current batch of replies arrived
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_CLIENT_CONNECTIONS_H_
