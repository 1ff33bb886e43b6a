// Generates the secrets in the log entries that register a node or a client as a writer
// (docs/internals/sessions.md, Secrets).
#ifndef TIDEMARK_NODE_SERVER_WRITES_WRITER_SECRET_GENERATOR_H_
#define TIDEMARK_NODE_SERVER_WRITES_WRITER_SECRET_GENERATOR_H_

#include <cstdint>

#include "common/base/siphash.h"

namespace tidemark::server {

// Each secret is different, and cannot be predicted from the others.
class WriterSecretGenerator {
 public:
  // `secret` must be kept secret; `boot_id` must be new at each start.
  WriterSecretGenerator(uint64_t secret, uint64_t boot_id) : key_{secret, boot_id} {}

  uint64_t Generate() { return SipHash24(key_, counter_++); }

 private:
  const SipKey key_;
  uint64_t counter_ = 1;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_WRITER_SECRET_GENERATOR_H_
