// Gives a cluster something to keep.
#ifndef TIDEMARK_TESTS_NETWORK_FILL_H_
#define TIDEMARK_TESTS_NETWORK_FILL_H_

#include <cstddef>
#include <cstdint>

namespace tidemark::network {

// Writes `key_count` keys at the node with this port for clients. Each gets a random value of the
// given length, which compresses badly. Aborts if a write fails.
void FillWithKeys(uint16_t port, uint64_t key_count, size_t value_bytes);

}  // namespace tidemark::network

#endif  // TIDEMARK_TESTS_NETWORK_FILL_H_
