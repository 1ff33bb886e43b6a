// The memory that a node or a read replica sets aside for everything but its data, and how that
// reserve is divided.
#ifndef TIDEMARK_NODE_MEMORY_MEMORY_RESERVE_H_
#define TIDEMARK_NODE_MEMORY_MEMORY_RESERVE_H_

#include <cstddef>
#include <cstdint>

namespace tidemark::net {

// The memory of a busy TLS connection: OpenSSL's state and one record in each direction. An idle
// connection uses half.
inline constexpr uint64_t kBusyTlsConnectionBytes = uint64_t{64} << 10;

uint64_t MemoryReserveBytes(uint64_t memory);

// Returns the memory left for the data after the reserve. `extra_message_bytes` is how far the
// cluster's largest request and reply exceed the defaults; such messages reduce the result by at
// most half.
uint64_t MemoryForData(uint64_t memory, uint64_t extra_message_bytes);
// Returns the least memory that is safe if messages may exceed the default sizes by
// `extra_message_bytes`.
uint64_t MinSafeMemory(uint64_t extra_message_bytes);

// Upper bounds for buffers and queues, derived from the memory reserve.
struct BufferLimits {
  size_t mailbox_bytes;
  size_t pending_request_bytes;
  size_t pending_requests;
  size_t client_buffer_bytes;
  uint64_t feed_bytes;
  size_t tls_connections;
  size_t peer_buffer_bytes;
  uint64_t log_bytes;
};

BufferLimits BufferLimitsFor(uint64_t memory);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_MEMORY_MEMORY_RESERVE_H_
