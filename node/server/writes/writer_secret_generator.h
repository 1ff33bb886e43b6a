// Generates the random bits in the log entries ("openings") that register a node or a client as a
// writer (docs/internals/sessions.md, Secrets).
#ifndef TIDEMARK_NODE_SERVER_WRITES_WRITER_SECRET_GENERATOR_H_
#define TIDEMARK_NODE_SERVER_WRITES_WRITER_SECRET_GENERATOR_H_

#include <cstdint>

#include "common/base/siphash.h"

namespace tidemark::server {

// Each draw returns different bits, which cannot be predicted from other draws.
class OpeningBits {
 public:
  // `secret` must be kept secret; `boot_id` must be new at each start.
  OpeningBits(uint64_t secret, uint64_t boot_id) : key_{secret, boot_id} {}

  uint64_t Draw() { return SipHash24(key_, next_++); }

 private:
  const SipKey key_;
  uint64_t next_ = 1;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_WRITER_SECRET_GENERATOR_H_
