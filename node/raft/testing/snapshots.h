// Small snapshots for tests of consensus. The bytes of their files have no meaning.
#ifndef TIDEMARK_NODE_RAFT_TESTING_SNAPSHOTS_H_
#define TIDEMARK_NODE_RAFT_TESTING_SNAPSHOTS_H_

#include <cstdint>
#include <string>

#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {

// A snapshot of 100 bytes, with the state at index 5 of term 1.
inline Snapshot MakeSnapshot(uint64_t term = 1, uint64_t index = 5, uint64_t checksum = 7) {
  return {At(term, index), {kCluster, {kN1, kN2, kN3}}, 100, checksum};
}

inline SnapshotChunk ChunkOf(const Snapshot& snapshot, uint64_t offset, uint64_t bytes = 10) {
  return {snapshot, offset, std::string(bytes, 'x')};
}

// Options with chunks of 10 bytes, and a log that keeps nothing after a snapshot.
inline Options SmallChunkOptions() {
  Options options;
  options.snapshot_chunk_bytes = 10;
  options.keep_log_bytes = 0;
  return options;
}

inline InstallReply MakeInstallReply(uint64_t term, uint64_t probe_number, const Snapshot& snapshot,
                                     uint64_t next_offset, uint64_t written_bytes) {
  return {Term(term),
          {kBootId, Term(term), probe_number},
          snapshot.last_included,
          snapshot.file_bytes,
          snapshot.checksum,
          next_offset,
          written_bytes};
}

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TESTING_SNAPSHOTS_H_
