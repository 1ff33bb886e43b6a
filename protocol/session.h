// A session says what its holder has seen, in a form that any node can check
// (docs/internals/sessions.md, Sessions). It is not the client session of the dissertation's §6.3,
// which makes a command execute once: that is a writer (writers.h).
#ifndef TIDEMARK_PROTOCOL_SESSION_H_
#define TIDEMARK_PROTOCOL_SESSION_H_

#include <cstdint>

namespace tidemark::protocol {

// A position in the log, counted from 1. It is Index for code that must not depend on Raft.
using LogIndex = uint64_t;

// Claims: "In the history of `cluster` the entry at `index` is committed and belongs to `term`,
// whose first entry carries `stamp`." By the Log Matching Property (paper §5.3) this identifies the
// whole log up to `index`.
struct Session {
  uint32_t cluster = 0;
  LogIndex index = 0;
  uint64_t term = 0;
  uint32_t stamp = 0;
  bool operator==(const Session&) const = default;
};

// The result of checking a session. Except for kHolds, verdicts are final: no later entry makes the
// session valid.
enum class Verdict {
  kHolds,
  kOtherCluster,
  kLostHistory,  // a different entry has its index
  kFromFuture,   // no entry has its index
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_SESSION_H_
