// The state of the snapshot that this node is receiving. It survives a change of leader, because
// the next leader may have the same file.
#ifndef TIDEMARK_NODE_RAFT_INCOMING_SNAPSHOT_H_
#define TIDEMARK_NODE_RAFT_INCOMING_SNAPSHOT_H_

#include <cstdint>

#include "node/raft/messages.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// The data needed to reply to a leader's message later. The reply is sent only while this node
// still follows that leader in the message's term.
struct ReplyContext {
  Member leader;
  ProbeEcho echo;
};

struct IncomingSnapshot {
  Snapshot snapshot;
  ReplyContext reply_context;   // the last message about this snapshot
  uint64_t received_bytes = 0;  // all bytes before this offset were passed to the disk
  uint64_t written_bytes = 0;   // everything before this offset is in the file
  uint64_t unwritten_chunk_count = 0;
  // True if the disk had no space for a chunk. The transfer restarts once the disk has also
  // reported on the later chunks.
  bool has_write_failed = false;

  void Restart() {
    received_bytes = written_bytes = unwritten_chunk_count = 0;
    has_write_failed = false;
  }
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_INCOMING_SNAPSHOT_H_
