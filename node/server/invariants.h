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
struct CheckedValues {
  Index applied;
  uint64_t sequence = 0;
  uint64_t answered = 0;  // the number of client requests answered since the start
};

// Asserts that the state of `server` is consistent, and that the step at `now` with the output
// `out` may follow `before`. `taken` is how many requests clients have made since the start.
// Returns the values for the next check.
CheckedValues CheckInvariants(const Server& server, Time now, const Output& out, uint64_t taken,
                              const CheckedValues& before);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_INVARIANTS_H_
