// The clients' connections of one I/O thread, and the limits on what they cost together.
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
#include "node/net/clients/client_connection.h"
#include "node/net/clients/client_options.h"
#include "node/net/clients/handshake_queue.h"
#include "node/net/clients/read_turns.h"
#include "node/net/clients/request_counts.h"
#include "node/net/clients/request_times.h"
#include "node/net/mailbox.h"
#include "node/server/io.h"
#include "protocol/requests.h"

namespace tidemark::net {

// Counts for all I/O threads.
struct ClientCounts {
  // In this order, because a connection lingers before it stops being open.
  size_t sockets() const {
    const size_t open = connections;
    return open + lingering;
  }
  // What a process that ends waits for.
  bool all_closed() const { return spare == 0 && sockets() == 0; }

  std::atomic<size_t> connections = 0;      // open now
  std::atomic<size_t> spare = 0;            // beyond the limit, open or lingering
  std::atomic<size_t> lingering = 0;        // closed, but their last answers are on their way
  std::atomic<size_t> idle_pollers = 0;     // of HTTP, as of the last CheckTimeouts
  std::atomic<size_t> buffered_bytes = 0;   // see ServedConnection::buffered_bytes
  std::atomic<uint64_t> refused_lines = 0;  // malformed, misdirected
  std::atomic<uint64_t> disconnected = 0;   // clients that were too slow
};

// The order in which a falling limit closes connections.
enum class EvictionRank { kIdleHttp, kWatcher, kIdle, kBetweenRequests, kOpenRequest };

struct ThreadNumber {
  size_t index = 0;
  size_t count = 1;  // of I/O threads
};

// For its thread only.
class ClientConnections {
 public:
  // All pointers must outlive this object.
  ClientConnections(const IoContext& io, ThreadNumber thread, const ClientOptions& options,
                    const SharedLimits* limits, Mailbox* core, ClientCounts* counts);

  // Takes ownership of `fd`, a new connection.
  void Add(int fd, std::unique_ptr<Transport> transport, const Protocol& protocol = LineProtocol());
  // The same for a connection beyond the limit. If its port is full, a pending spare gives way. All
  // spares must belong to the thread that accepts connections.
  void AddSpare(int fd, std::unique_ptr<Transport> transport, const Protocol& protocol);
  // Any thread may call this. Returns whether CloseIdlest will probably succeed once more.
  bool ClaimIdle() { return idle_.fetch_sub(1, std::memory_order_relaxed) > 0; }
  // Closes the HTTP connection that has been idle longest, and is no watcher. Returns false if
  // there is none.
  bool CloseIdlest();
  // Closes connections up to the rank `last`, while the node has more than the `limit` that its
  // memory sets.
  void CloseSurplus(size_t limit, EvictionRank last);
  // Disconnects the clients whose buffers no longer fit into the memory.
  void FitBuffersIntoMemory();
  // Sends each reply to the connection that the request came from. If that is closed, the reply is
  // dropped.
  void SendReplies(std::vector<protocol::Reply> replies);
  // To be called when the mailbox was full and has been emptied.
  void ResumeReading();
  // To be called once a second.
  void CheckTimeouts();
  // To be called when tokens or certificates were reloaded.
  void RecheckAccess();
  // From now on refuses new requests and closes each connection whose requests have been answered.
  void Finish();
  // The same, without waiting for requests that have no answer yet.
  void Abandon();

  // Returns the index of the thread, of `threads`, that has the connection of `client`.
  static size_t ThreadOf(const protocol::ClientRef& client, size_t threads);

  // The rest is for the connections.

  const IoContext& io() const { return io_; }
  const ClientOptions& options() const { return options_; }
  const SharedLimits& limits() const { return *limits_; }
  const wire::GatewayOptions& gateway_options();
  protocol::Error TooManyConnections() const;
  bool core_is_busy() const { return core_->full(); }
  bool finishing() const { return finishing_; }
  // Most of the free memory stays for the answers that clients have asked for already.
  bool MayBufferAhead(bool uses_reserve) const {
    return !BuffersExceed(uses_reserve ? options_.buffered_bytes_for_turns : 0, 30);
  }
  // Decides whether a request that has arrived is served, or gets TooManyConnections.
  bool Admit(ServedConnection* connection, AdmissionClass request);
  void QueueHandshake(ServedConnection* connection) { handshakes_.Add(connection); }
  // How much `connection` may read at once. Zero means that it now waits for its turn.
  size_t BytesToRead(ServedConnection* connection);
  // AddRequest collects requests, and SubmitRequests gives them to the core. `number` is the
  // request's in the connection's RequestTable, and `bytes` the length of its line.
  void AddRequest(ServedConnection* connection, size_t number, size_t bytes,
                  protocol::ClientRequest&& request);
  void SubmitRequests();
  // Tells the core, if the connection has ever waited for changes. See server::ClientLeft.
  void ClientLeft(uint64_t connection, bool may_read);
  // To be called by AddReply, for a request that was read at `read_at`.
  void CountReply(RequestType type, const protocol::ReplyBody& reply, Time read_at) {
    answered_.Add(type, reply);
    times_.Add(type, replied_at_ - read_at);
  }
  // Any thread may read these two.
  const RequestCounts& answered() const { return answered_; }
  const RequestTimes& times() const { return times_; }
  void CountRefusedLine() { ++counts_->refused_lines; }
  void CountDisconnected() { ++counts_->disconnected; }
  void Log(logging::Level level, std::string text, std::string kind);
  // To be called when connection->buffered_bytes() may have changed. If the connections of all
  // threads buffer too much together, and those of this thread more than its share, closes one of
  // the latter, maybe this one.
  void UpdateBufferedBytes(ServedConnection* connection);
  // Takes ownership of `fd`, and closes it when the client has got what was written to it.
  // Returns false, and does not take `fd`, if too many spare sockets linger already.
  [[nodiscard]] bool Linger(int fd, bool is_spare, bool still_writes);
  void Remove(ServedConnection* connection);

 private:
  void Start(NewConnection accepted, const Protocol& protocol);
  // Returns a copy, because a call to a connection may remove it.
  std::vector<std::shared_ptr<ServedConnection>> AllConnections() const;
  void CountBufferedBytes(ServedConnection* connection, size_t now);
  // Whether the connections of all threads buffer more than `bytes` and a part of the free memory,
  // and those of this thread more than its share.
  bool BuffersExceed(size_t bytes, size_t percent_of_free = 100) const;
  bool buffers_fill_up() const { return BuffersExceed(options_.buffered_bytes_for_turns); }
  void ShrinkIfNeeded(ServedConnection* connection) const;
  size_t connection_limit() const { return options_.ConnectionLimit(limits_->free_memory()); }
  bool IsIdle(ServedConnection* connection) const;
  bool IsIdleHttp(ServedConnection* connection) const;
  EvictionRank RankOf(ServedConnection* connection) const;
  void CloseIdle(ServedConnection* connection);
  std::vector<std::shared_ptr<ServedConnection>> Spares(ClientPortKind port, Slot slot) const;
  // Each of these returns false if no such slot is to be had.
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
  absl::flat_hash_map<uint64_t, std::shared_ptr<ServedConnection>> connections_;  // by number
  std::vector<std::shared_ptr<ServedConnection>> spare_;  // those of them, the oldest first
  absl::flat_hash_set<uint64_t> watching_;                // those that have waited for changes
  uint64_t next_number_;
  size_t buffered_bytes_ = 0;  // of this thread's connections
  ReadTurns turns_;
  HandshakeQueue handshakes_{io_.loop};
  int64_t second_ = 0;  // counts the calls of CheckTimeouts
  std::atomic<int64_t> idle_ =
      0;                     // how many connections gave way at the last call, less the claims
  size_t idle_pollers_ = 0;  // this thread's part of ClientCounts::idle_pollers
  // For how many seconds long reads have been refused without a break. Zero if they are served.
  int seconds_of_refusals_ = 0;
  Random random_{1};
  bool finishing_ = false;
  std::vector<server::Input> requests_;  // not submitted yet
  size_t request_bytes_ = 0;
  RequestCounts answered_;
  RequestTimes times_;
  Time replied_at_;  // the clock is read once for a batch of replies
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_CLIENT_CONNECTIONS_H_
