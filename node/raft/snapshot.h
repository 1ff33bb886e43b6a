// Snapshots: a file with the state of the state machine, which replaces the log up to that state
// (§7).
#ifndef TIDEMARK_NODE_RAFT_SNAPSHOT_H_
#define TIDEMARK_NODE_RAFT_SNAPSHOT_H_

#include <cstdint>
#include <string>

#include "node/raft/types.h"

namespace tidemark::raft {

// Identifies a snapshot and its file, since two nodes may have different files for the same state.
// `file_bytes` and `checksum` are zero until the file is written.
struct Snapshot {
  LogPosition last_included;    // the last entry that has been applied to the state
  Configuration configuration;  // the latest configuration up to `last_included`
  uint64_t file_bytes = 0;
  uint64_t checksum = 0;  // the checksum of the whole file
  bool operator==(const Snapshot&) const = default;
};

// A request to read a part of a snapshot from this node's disk.
struct SnapshotRead {
  Snapshot snapshot;
  uint64_t offset = 0;  // the offset in the file
  uint64_t bytes = 0;
  bool operator==(const SnapshotRead&) const = default;
};

// A part of a snapshot's file. The file is complete with the chunk that ends at
// snapshot.file_bytes.
struct SnapshotChunk {
  Snapshot snapshot;
  uint64_t offset = 0;
  std::string bytes;
  uint64_t end_offset() const { return offset + bytes.size(); }
  bool operator==(const SnapshotChunk&) const = default;
};

// A record that deletes the log, which then continues after `position`. A snapshot on disk replaces
// the log up to there. `cluster` is the snapshot's cluster id.
struct LogBase {
  LogPosition position;
  ClusterId cluster;
  bool operator==(const LogBase&) const = default;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_SNAPSHOT_H_
