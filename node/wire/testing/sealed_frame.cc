#include "node/wire/testing/sealed_frame.h"

#include <cstdint>

#include "common/base/assert.h"
#include "xxhash.h"

namespace tidemark::wire {
namespace {

void PutLittleEndian(uint64_t number, size_t size, size_t offset, std::string* frame) {
  for (size_t i = 0; i < size; ++i) (*frame)[offset + i] = static_cast<char>(number >> (8 * i));
}

}  // namespace

std::string WithValidChecksum(std::string frame) {
  TM_ASSERT(frame.size() >= kFrameHeaderBytes);
  PutLittleEndian(frame.size(), 4, 0, &frame);
  uint64_t seed = 0;
  for (size_t i = 6; i > 0; --i) seed = seed << 8 | static_cast<uint8_t>(frame[i - 1]);
  const char* const body = frame.data() + kFrameHeaderBytes;
  PutLittleEndian(XXH3_64bits_withSeed(body, frame.size() - kFrameHeaderBytes, seed), 8, 6, &frame);
  return frame;
}

}  // namespace tidemark::wire
