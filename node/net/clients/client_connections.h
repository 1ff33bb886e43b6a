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
#include "node/net/clients/admission.h"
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
struct ClientCounts {
  // Returns the number of open and lingering sockets. Reads `connections` first: a closing socket
  // is added to `lingering` before it leaves `connections`, so it is not missed.
  size_t sockets() const {
    const size_t open = connections;
    return open + lingering;
  }
  // Returns whether all client sockets are closed. Shutdown waits for this.
  bool all_closed() const { return spare == 0 && sockets() == 0; }

  std::atomic<size_t> connections = 0;      // open connections within the limit
  std::atomic<size_t> spare = 0;            // connections beyond the limit, open or lingering
  std::atomic<size_t> lingering = 0;        // closed, but still delivering their last replies
  std::atomic<size_t> idle_pollers = 0;     // HTTP clients between two long polls
  std::atomic<size_t> buffered_bytes = 0;   // total size of all connections' buffers
  std::atomic<uint64_t> refused_lines = 0;  // requests refused as malformed, unauthorized, etc.
  std::atomic<uint64_t> disconnected = 0;   // clients dropped, e.g. for being too slow
};

// The order in which connections are closed when the connection limit drops.
enum class EvictionRank { kIdleHttp, kWatcher, kIdle, kBetweenRequests, kOpenRequest };

struct ThreadNumber {
  size_t index = 0;
  size_t count = 1;  // the number of I/O threads
};

// One I/O thread's client connections. Unless a method says otherwise, use it only from that
// thread, or from the log's thread while it stands in for that one (StepScheduler::StepInPlaceOf).
class ClientConnections {
 public:
  // All pointers must outlive this object.
  ClientConnections(const IoContext& io, ThreadNumber thread, const ClientOptions& options,
                    const SharedLimits* limits, Mailbox* core, ClientCounts* counts);

  // Takes ownership of `fd`, a new connection.
  void Add(int fd, std::unique_ptr<Transport> transport, const Protocol& protocol = LineProtocol());
  // Like Add(), for a connection beyond the connection limit. If there are too many of those, first
  // closes one that is not being served yet. Call it only in the thread that accepts connections.
  void AddSpare(int fd, std::unique_ptr<Transport> transport, const Protocol& protocol);
  // Thread-safe. Reserves one idle connection for CloseIdlest(). Returns false if there is probably
  // none left.
  bool ClaimIdle() { return idle_.fetch_sub(1, std::memory_order_relaxed) > 0; }
  // Closes the longest-idle HTTP connection that is not a watcher. Returns false if there is none.
  bool CloseIdlest();
  // Closes connections whose EvictionRank is at most `last`, until the node has no more than
  // `limit` connections, the number that fits into its memory.
  void CloseSurplus(size_t limit, EvictionRank last);
  // Disconnects the clients whose buffers no longer fit into the memory.
  void FitBuffersIntoMemory();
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
  void Finish();
  // Like Finish(), but does not wait for unanswered requests.
  void Abandon();

  // Returns the index of the I/O thread that owns `client`'s connection, given `threads` threads.
  static size_t ThreadOf(const protocol::ClientRef& client, size_t threads);

  // The remaining methods are called by the connections.

  const IoContext& io() const { return io_; }
  const ClientOptions& options() const { return options_; }
  const SharedLimits& limits() const { return *limits_; }
  const wire::GatewayOptions& gateway_options();
  protocol::Error TooManyConnections() const;
  bool core_is_busy() const { return core_->full(); }
  bool finishing() const { return finishing_; }
  // Returns whether more data may be buffered for a slow client. Such data may use 30 % of the free
  // memory, plus `buffered_bytes_for_turns` if `uses_reserve`. The rest is left for replies that
  // were already requested.
  bool MayBufferAhead(bool uses_reserve) const {
    return !BuffersExceed(uses_reserve ? options_.buffered_bytes_for_turns : 0, 30);
  }
  // Returns whether to serve a request on `connection`. If not, the caller sends
  // TooManyConnections().
  bool Admit(ServedConnection* connection, AdmissionClass request);
  void QueueHandshake(ServedConnection* connection) { handshakes_.Add(connection); }
  // Returns how many bytes `connection` may read now. Zero means that the buffers are too full, and
  // the connection must wait for its turn (see ReadTurns).
  size_t BytesToRead(ServedConnection* connection);
  // AddRequest() batches requests, and SubmitRequests() passes the batch to the server. `number` is
  // the request's number in the connection's RequestTable, and `bytes` is the length of its line.
  void AddRequest(ServedConnection* connection, size_t number, size_t bytes,
                  protocol::ClientRequest&& request);
  void SubmitRequests();
  // Sends server::ClientLeft to the server, if the connection has ever made a long poll.
  void ClientLeft(uint64_t connection, bool may_read);
  // Updates the metrics for a reply to a request that was read at `read_at`. Called by AddReply().
  void CountReply(RequestType type, const protocol::ReplyBody& reply, Time read_at) {
    answered_.Add(type, reply);
    times_.Add(type, replied_at_ - read_at);
  }
  // answered() and times() may be read from any thread.
  const RequestCounts& answered() const { return answered_; }
  const RequestTimes& times() const { return times_; }
  void CountRefusedLine() { ++counts_->refused_lines; }
  void CountDisconnected() { ++counts_->disconnected; }
  void Log(logging::Level level, std::string text, std::string kind);
  // Call when connection->buffered_bytes() may have changed. If the buffers exceed both the total
  // limit and this thread's share, closes this thread's connection with the largest buffers, which
  // may be `connection`.
  void UpdateBufferedBytes(ServedConnection* connection);
  // Takes ownership of `fd`, and closes it once the client has received all written data. Returns
  // false, without taking `fd`, if `is_spare` (beyond the connection limit) and too many such
  // sockets are waiting to close.
  [[nodiscard]] bool Linger(int fd, bool is_spare, bool still_writes);
  void Remove(ServedConnection* connection);

 private:
  void Start(NewConnection accepted, const Protocol& protocol);
  // Returns a copy of the list of connections, because a connection may remove itself while the
  // caller iterates.
  std::vector<std::shared_ptr<ServedConnection>> AllConnections() const;
  void CountBufferedBytes(ServedConnection* connection, size_t now);
  // Returns whether the client buffers exceed a limit, both in total and for this thread's share.
  // The limit is `bytes` plus `percent_of_free` percent of the free memory.
  bool BuffersExceed(size_t bytes, size_t percent_of_free = 100) const;
  bool buffers_fill_up() const { return BuffersExceed(options_.buffered_bytes_for_turns); }
  void ShrinkIfNeeded(ServedConnection* connection) const;
  size_t connection_limit() const { return options_.ConnectionLimit(limits_->free_memory()); }
  bool IsIdle(ServedConnection* connection) const;
  bool IsIdleHttp(ServedConnection* connection) const;
  EvictionRank RankOf(ServedConnection* connection) const;
  void CloseIdle(ServedConnection* connection);
  std::vector<std::shared_ptr<ServedConnection>> Spares(ClientPortKind port, Slot slot) const;
  // These two functions find a slot for a connection that was accepted beyond the limit: one within
  // the limit, or one of a few extra slots. They return false if none is available.
  bool TakeRegularSlot(ServedConnection* connection);
  bool TakeSpareSlot(ServedConnection* connection);
  void RefuseIfLongRead(protocol::Reply* reply);
  void DisconnectTheLargest();

  const IoContext io_;
  const ThreadNumber thread_;
  const ClientOptions options_;
  const SharedLimits* const limits_;
  Mailbox* const core_;
  ClientCounts* const counts_;
  wire::GatewayOptions gateway_options_;
  // Keyed by connection number.
  absl::flat_hash_map<uint64_t, std::shared_ptr<ServedConnection>> connections_;
  // Connections beyond the limit, oldest first.
  std::vector<std::shared_ptr<ServedConnection>> spare_;
  absl::flat_hash_set<uint64_t> watching_;  // numbers of the connections that have made a long poll
  uint64_t next_number_;
  size_t buffered_bytes_ = 0;  // total for this thread's connections
  ReadTurns turns_;
  HandshakeQueue handshakes_{io_.loop};
  int64_t second_ = 0;  // a clock in seconds: counts the calls of CheckTimeouts()
  std::atomic<int64_t> idle_ =
      0;  // idle HTTP connections at the last CheckTimeouts(), minus ClaimIdle() calls
  size_t idle_pollers_ = 0;  // this thread's part of ClientCounts::idle_pollers
  // For how many consecutive seconds reads with large replies have been refused. Zero while they
  // are served.
  int seconds_of_refusals_ = 0;
  Random random_{1};
  bool finishing_ = false;
  std::vector<server::Input> requests_;  // requests not yet passed to the server
  size_t request_bytes_ = 0;
  RequestCounts answered_;
  RequestTimes times_;
  Time replied_at_;  // when the current batch of replies arrived
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_CLIENT_CONNECTIONS_H_
