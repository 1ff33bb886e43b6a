// How much the clients' connections may cost a node.
#ifndef TIDEMARK_NODE_NET_CLIENTS_CLIENT_OPTIONS_H_
#define TIDEMARK_NODE_NET_CLIENTS_CLIENT_OPTIONS_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "common/base/time.h"
#include "node/net/clients/own_ports.h"
#include "node/net/clients/tokens.h"
#include "node/raft/types.h"
#include "protocol/limits.h"

namespace tidemark::net {

// How many spare connections a port holds beyond those that it may admit. See Slot.
inline constexpr size_t kPendingSpares = 16;
// The kernel would take 4 MiB for each client that stops reading. A container counts that memory,
// and the node could not take it back. So these bytes wait in the node's own buffers.
inline constexpr size_t kUnsentInKernel = size_t{128} << 10;
inline constexpr size_t kUnsentInPlaceOfKernel = size_t{4} << 20;

struct ClientOptions {
  NodeId node;  // this node's name
  OwnPorts ports;
  // How clients authenticate. If there are neither tokens nor certificates, every client may do
  // everything.
  const Tokens* tokens = nullptr;  // may be null
  bool certificates = false;       // clients may show certificates
  bool authenticates() const { return tokens != nullptr || certificates; }
  size_t max_connections = 10'000;
  // Each connection beyond the reserved ones needs this many bytes of SharedLimits::free_memory.
  size_t reserved_connections = 0;
  size_t bytes_per_connection = 0;
  size_t ConnectionLimit(uint64_t free_memory) const {
    if (bytes_per_connection == 0) return max_connections;
    return std::min(max_connections, reserved_connections + free_memory / bytes_per_connection);
  }
  // For each kind of port. The pools of our client libraries have 64 connections.
  size_t max_admitted_spares() const { return std::min<size_t>(max_connections / 2, 64); }
  // How far the sockets may exceed max_connections while idle connections give way.
  size_t max_replaced_sockets() const { return std::clamp<size_t>(max_connections / 2, 8, 128); }
  // Limits for one connection. While it has this many unanswered requests, or requests of this many
  // bytes, nothing more is read from it.
  size_t first_requests = 16;  // before the first answer
  size_t max_requests = 1'024;
  size_t max_request_bytes = size_t{4} << 20;
  // How many of its lines are handled before the thread serves others. The connections between
  // nodes have the same threads.
  size_t max_lines_per_turn = 1'024;
  // Limits for all connections together: unfinished lines, and answers that the clients have not
  // read. Beyond the first, long requests are read in turns. Beyond the second, reads with long
  // answers are refused. Beyond the last, the client that holds the most is disconnected. The free
  // memory that the connections leave raises all three.
  size_t buffered_bytes_for_turns = size_t{64} << 20;
  size_t buffered_bytes_for_refusals = size_t{160} << 20;
  size_t max_buffered_bytes = size_t{256} << 20;
  void LimitBuffers(size_t bytes) {
    max_buffered_bytes = std::min(max_buffered_bytes, bytes);
    buffered_bytes_for_turns = max_buffered_bytes / 4;
    buffered_bytes_for_refusals = max_buffered_bytes / 8 * 5;
  }
  Duration handshake_timeout = Duration::Millis(10'000);
  // How long a line may take from its first byte to its newline. Long lines get one second more per
  // 64 KiB.
  Duration line_timeout = Duration::Millis(30'000);
};

// The limits of the cluster and of the memory that the I/O threads need. The core sets them.
class SharedLimits {
 public:
  explicit SharedLimits(const Limits& limits) { Set(limits); }

  void Set(const Limits& limits) {
    max_line_bytes_ = limits.line;
    max_answer_bytes_ = std::max(limits.answer, limits.value);  // a read returns any value
    max_frame_bytes_ = MaxPeerLineBytes(limits);
  }
  uint64_t max_line_bytes() const { return max_line_bytes_.load(std::memory_order_relaxed); }
  // The longest message of a peer.
  uint64_t max_frame_bytes() const { return max_frame_bytes_.load(std::memory_order_relaxed); }
  // The most bytes of answers that a client may leave unread: two of the longest answers, and at
  // least 8 MiB, beside what the kernel would hold.
  uint64_t max_unread_bytes() const {
    return std::max(2 * max_answer_bytes_.load(std::memory_order_relaxed), uint64_t{8} << 20) +
           kUnsentInPlaceOfKernel;
  }
  // How much memory the clients may use beyond the reserve. It shrinks as the data grows.
  uint64_t free_memory() const { return free_memory_.load(std::memory_order_relaxed); }
  void set_free_memory(uint64_t bytes) { free_memory_ = bytes; }
  // How much longer than by default a line and an answer may be together.
  uint64_t extra_bytes() const {
    constexpr uint64_t kUsual = Limits().line + Limits().answer;
    return std::max(max_line_bytes() + max_answer_bytes_.load(std::memory_order_relaxed), kUsual) -
           kUsual;
  }

 private:
  std::atomic<uint64_t> max_line_bytes_;
  std::atomic<uint64_t> max_answer_bytes_;
  std::atomic<uint64_t> max_frame_bytes_;
  std::atomic<uint64_t> free_memory_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_CLIENT_OPTIONS_H_
