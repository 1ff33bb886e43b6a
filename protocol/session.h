// A Session is a token that records what a client has seen, in a form that any node can check
// (docs/internals/sessions.md, Sessions). It is not the client session of the Raft dissertation
// (§6.3), which deduplicates commands; that is called a writer here (writer_registry.h).
#ifndef TIDEMARK_PROTOCOL_SESSION_H_
#define TIDEMARK_PROTOCOL_SESSION_H_

#include <cstdint>

namespace tidemark::protocol {

// A position in the log, counted from 1. Used instead of Index by code that must not depend on
// Raft.
using LogIndex = uint64_t;

// A session token. It states that the entry at `index` is committed in `cluster`, and has the term
// `term`. `stamp` is a random id in that term's first entry. By the Log Matching Property (paper
// §5.3), this identifies the whole log up to `index`.
struct Session {
  uint32_t cluster = 0;
  LogIndex index = 0;
  uint64_t term = 0;
  uint32_t stamp = 0;
  bool operator==(const Session&) const = default;
};

// The result of checking a session token against a node's log. kFromFuture need not be final: a
// node that merely lags may accept the token once it has applied more entries.
enum class Verdict {
  kValid,
  kOtherCluster,
  kLostHistory,  // the log has another entry at the token's index, or a restore skipped that index
  kFromFuture,   // the token's index is beyond the applied entries
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_SESSION_H_
