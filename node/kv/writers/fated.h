// Converts the kept outcome of a write into the answer to a Fate.
#ifndef TIDEMARK_NODE_KV_WRITERS_FATED_H_
#define TIDEMARK_NODE_KV_WRITERS_FATED_H_

#include "protocol/command.h"

namespace tidemark::kv {

// `outcome` must be one that writers keep, so never WriterClosed, OutcomeForgotten, SeqReused or
// OpeningVoid.
protocol::Fated FateOf(const protocol::Outcome& outcome);

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_WRITERS_FATED_H_
