// Frames (node/wire/peer/frame.h) whose bytes were changed on purpose.
#ifndef TIDEMARK_NODE_WIRE_TESTING_SEALED_FRAME_H_
#define TIDEMARK_NODE_WIRE_TESTING_SEALED_FRAME_H_

#include <cstddef>
#include <string>

namespace tidemark::wire {

// The number of bytes before the body.
inline constexpr size_t kFrameHeaderBytes = 14;

// Returns `frame` with the length and the checksum that its other bytes require. Computes them as
// the header says, and not with the code under test.
std::string WithValidChecksum(std::string frame);

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_TESTING_SEALED_FRAME_H_
