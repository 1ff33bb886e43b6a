// Checks a server's invariants after each step, also in release builds.
#ifndef TIDEMARK_NODE_SERVER_INVARIANTS_H_
#define TIDEMARK_NODE_SERVER_INVARIANTS_H_

#include <cstdint>

#include "common/base/time.h"
#include "node/raft/types.h"
#include "node/server/io.h"

namespace tidemark::server {

class Server;

// The values from one invariant check that the next check compares against.
struct InvariantBaseline {
  Index applied_index;
  uint64_t batch_number = 0;
  uint64_t reply_count = 0;  // the number of client requests answered since the start
};

// Asserts that the state of `server` is consistent, and that the step at `now` with the output
// `out` may follow `previous`. `received_count` is how many requests clients have made since the
// start. Returns the values for the next check.
InvariantBaseline CheckInvariants(const Server& server, Time now, const Output& out,
                                  uint64_t received_count, const InvariantBaseline& previous);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_INVARIANTS_H_
