// The memory that a node or a read replica sets aside for everything but its data, and how that
// reserve is divided.
#ifndef TIDEMARK_NODE_NET_MEMORY_RESERVE_H_
#define TIDEMARK_NODE_NET_MEMORY_RESERVE_H_

#include <cstddef>
#include <cstdint>

namespace tidemark::net {

// OpenSSL's state, and a record in each direction. An idle connection takes half of that.
inline constexpr uint64_t kBusyTlsConnectionBytes = uint64_t{64} << 10;

uint64_t ReserveOf(uint64_t memory);

// Returns what the reserve leaves for the data, in a cluster whose longest request and answer
// exceed the defaults by `extra_message_bytes`. Such messages get at most half of that memory.
uint64_t MemoryForData(uint64_t memory, uint64_t extra_message_bytes);
// Returns the least memory that has room for such messages.
uint64_t LeastSafeMemory(uint64_t extra_message_bytes);

// What the reserve affords. Each bound lowers a default, and none raises one.
struct ReserveBounds {
  size_t mailbox_bytes;
  size_t open_bytes;
  size_t open_requests;
  size_t client_buffer_bytes;
  uint64_t feed_bytes;
  size_t tls_connections;
  size_t peer_buffer_bytes;
  uint64_t log_bytes;
};

ReserveBounds ReserveBoundsOf(uint64_t memory);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_MEMORY_RESERVE_H_
