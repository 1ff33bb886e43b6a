// Converts a write's stored result into the reply to a `fate` request, which asks whether the write
// took effect.
#ifndef TIDEMARK_NODE_KV_WRITERS_WRITE_FATE_H_
#define TIDEMARK_NODE_KV_WRITERS_WRITE_FATE_H_

#include "protocol/command.h"

namespace tidemark::kv {

// Returns whether the write with this `outcome` took effect. REQUIRES: `outcome` is not
// WriterClosed, OutcomeForgotten, SeqReused or RegistrationOutdated, which are never stored.
protocol::WriteFate FateFromOutcome(const protocol::Outcome& outcome);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_WRITE_FATE_H_
