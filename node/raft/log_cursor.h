// The entries that a leader has read back from its disk for one peer, because they are no longer in
// memory (docs/internals/consensus.md, a log that has left memory).
#ifndef TIDEMARK_NODE_RAFT_LOG_CURSOR_H_
#define TIDEMARK_NODE_RAFT_LOG_CURSOR_H_

#include <optional>
#include <vector>

#include "node/raft/types.h"

namespace tidemark::raft {

// A request to read some committed entries from this node's disk.
struct LogRead {
  LogPosition prev;  // read the entries after this one
  bool operator==(const LogRead&) const = default;
};

struct LogCursor {
  // Returns the entry at `index`, or null if it is not in `entries`.
  const EntryRef* Find(Index index) const {
    if (entries.empty() || index < entries.front()->position.index ||
        index > entries.back()->position.index) {
      return nullptr;
    }
    return &entries[index.value() - entries.front()->position.index.value()];
  }

  std::vector<EntryRef> entries;  // consecutive entries
  std::optional<LogRead> pending_read;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_LOG_CURSOR_H_
