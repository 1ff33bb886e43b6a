// A tag is a keyed hash of a write's id. It keeps a client that knows one id from guessing others
// (docs/internals/sessions.md, Secrets).
#ifndef TIDEMARK_PROTOCOL_TAG_H_
#define TIDEMARK_PROTOCOL_TAG_H_

#include <cstdint>

#include "common/base/siphash.h"
#include "protocol/session.h"

namespace tidemark::protocol {

// Returns the tag (a keyed hash) for write number `seq` of the writer with the id `writer` and this
// `secret`.
inline uint64_t ComputeWriteTag(uint64_t secret, LogIndex writer, uint64_t seq) {
  return SipHash24({secret, writer}, seq);
}

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_TAG_H_
