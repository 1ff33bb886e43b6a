#include "node/net/memory/memory_reserve.h"

#include <algorithm>

namespace tidemark::net {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;
// With less memory than this, the share reserved for buffers and queues is too small for a busy
// process.
constexpr uint64_t kLeastSafeMemory = 256 * kMiB;
// How many copies of a large message to budget for. Each buffer that the message passes through may
// hold one, even above that buffer's limit.
constexpr uint64_t kCopiesOfMessage = 7;

}  // namespace

// Returns the memory reserved for everything but the data. It grows sublinearly: 112 of 256 MiB,
// 176 of 512, and 272 of 2,048.
uint64_t ReserveOf(uint64_t memory) {
  return std::min({memory / 16 * 7, 48 * kMiB + memory / 4, 144 * kMiB + memory / 16, 1024 * kMiB});
}

uint64_t MemoryForData(uint64_t memory, uint64_t extra_message_bytes) {
  const uint64_t rest = memory - ReserveOf(memory);
  return rest - std::min(kCopiesOfMessage * extra_message_bytes, rest / 2);
}

uint64_t LeastSafeMemory(uint64_t extra_message_bytes) {
  uint64_t memory = kLeastSafeMemory;
  while (MemoryForData(memory, 0) / 2 < kCopiesOfMessage * extra_message_bytes)
    memory += kLeastSafeMemory;
  return memory;
}

// The byte bounds add up to well below the reserve, because requests and entries have uncounted
// overhead, and the change history and disk buffers need memory too.
ReserveBounds ReserveBoundsOf(uint64_t memory) {
  constexpr uint64_t kFixedBytes = uint64_t{48} << 20;  // a node's memory without clients
  const uint64_t reserve = ReserveOf(std::max(memory, kLeastSafeMemory));
  return {.mailbox_bytes = reserve / 64,
          .open_bytes = reserve / 12,
          .open_requests = reserve / (8 << 10),
          .client_buffer_bytes = reserve / 4,
          .feed_bytes = reserve / 8,  // part of client_buffer_bytes
          .tls_connections = (reserve - kFixedBytes) / 3 * 2 / kBusyTlsConnectionBytes,
          .peer_buffer_bytes = reserve / 8,
          .log_bytes = reserve / 24};
}

}  // namespace tidemark::net
