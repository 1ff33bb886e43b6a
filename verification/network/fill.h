// Gives a cluster something to keep.
#ifndef TIDEMARK_VERIFICATION_NETWORK_FILL_H_
#define TIDEMARK_VERIFICATION_NETWORK_FILL_H_

#include <cstddef>
#include <cstdint>

namespace tidemark::network {

// Writes `keys` keys at the node with this port for clients. Each gets a random value of the given
// length, which compresses badly. Aborts if a write fails.
void Fill(uint16_t port, uint64_t keys, size_t value_bytes);

}  // namespace tidemark::network

#endif  // TIDEMARK_VERIFICATION_NETWORK_FILL_H_
