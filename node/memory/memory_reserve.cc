#include "node/memory/memory_reserve.h"

#include <algorithm>

namespace tidemark::net {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;
// With less memory than this, the share reserved for buffers and queues is too small for a busy
// process.
constexpr uint64_t kMinSafeMemoryBytes = 256 * kMiB;
// How many copies of a large message to budget for. Each buffer that the message passes through may
// hold one, even above that buffer's limit.
constexpr uint64_t kCopiesPerMessage = 7;

}  // namespace

// Returns the memory reserved for everything but the data. It grows sublinearly: 112 of 256 MiB,
// 176 of 512, and 272 of 2,048.
uint64_t MemoryReserveBytes(uint64_t memory) {
  return std::min({memory / 16 * 7, 48 * kMiB + memory / 4, 144 * kMiB + memory / 16, 1024 * kMiB});
}

uint64_t MemoryForData(uint64_t memory, uint64_t extra_message_bytes) {
  const uint64_t unreserved_bytes = memory - MemoryReserveBytes(memory);
  return unreserved_bytes - std::min(kCopiesPerMessage * extra_message_bytes, unreserved_bytes / 2);
}

uint64_t MinSafeMemory(uint64_t extra_message_bytes) {
  uint64_t memory = kMinSafeMemoryBytes;
  while (MemoryForData(memory, 0) / 2 < kCopiesPerMessage * extra_message_bytes) {
    memory += kMinSafeMemoryBytes;
  }
  return memory;
}

// The byte bounds add up to well below the reserve, because requests and entries have uncounted
// overhead, and the change history and disk buffers need memory too.
BufferLimits BufferLimitsFor(uint64_t memory) {
  constexpr uint64_t kFixedBytes = uint64_t{48} << 20;  // a node's memory without clients
  const uint64_t reserve_bytes = MemoryReserveBytes(std::max(memory, kMinSafeMemoryBytes));
  return {.mailbox_bytes = reserve_bytes / 64,
          .pending_request_bytes = reserve_bytes / 12,
          .pending_requests = reserve_bytes / (8 << 10),
          .client_buffer_bytes = reserve_bytes / 4,
          .feed_bytes = reserve_bytes / 8,  // part of client_buffer_bytes
          .tls_connections = (reserve_bytes - kFixedBytes) / 3 * 2 / kBusyTlsConnectionBytes,
          .peer_buffer_bytes = reserve_bytes / 8,
          .log_bytes = reserve_bytes / 24};
}

}  // namespace tidemark::net
