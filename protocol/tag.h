// The tag of a write's name. It prevents a client that was told one name from guessing others
// (docs/internals/sessions.md, Ids of clients).
#ifndef TIDEMARK_PROTOCOL_TAG_H_
#define TIDEMARK_PROTOCOL_TAG_H_

#include <cstdint>

#include "common/base/siphash.h"
#include "protocol/session.h"

namespace tidemark::protocol {

// The tag of write `seq` of the writer that was opened at `writer` with these `bits`.
inline uint64_t TagOf(uint64_t bits, LogIndex writer, uint64_t seq) {
  return SipHash24({bits, writer}, seq);
}

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_TAG_H_
