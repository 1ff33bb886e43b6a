// Raft's output: what the caller must persist, send and serve after each step.
#ifndef TIDEMARK_NODE_RAFT_READY_H_
#define TIDEMARK_NODE_RAFT_READY_H_

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "node/raft/events.h"
#include "node/raft/log_cursor.h"
#include "node/raft/messages.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"

namespace tidemark::raft {

struct ConfirmedRead {
  uint64_t id = 0;
  Index read_index;  // a committed index; the read can be served once it is applied
};

// What the caller must do after a step.
struct Ready {
  // Defined out of line, because inline definitions add half a second to each compilation.
  Ready();
  Ready(const Ready&);
  Ready(Ready&&) noexcept;
  Ready& operator=(const Ready&);
  Ready& operator=(Ready&&) noexcept;
  ~Ready();

  // Records that must be on disk before `durable_messages` is sent. In order: a new incarnation,
  // the hard state, then entries and log bases.
  std::vector<std::variant<HardState, EntryRef, LogBase, NewIncarnation>> records;
  std::vector<Message> immediate_messages;
  std::vector<Message> durable_messages;
  std::vector<ConfirmedRead> confirmed_reads;
  std::vector<uint64_t> failed_reads;  // reads still unconfirmed when the leadership ended
  // Chunks of the snapshot that this node is receiving, to be written to its file in order. The
  // caller answers each chunk with OnChunkWritten, and the last chunk also with OnSnapshotInstalled
  // or OnSnapshotRefused.
  std::vector<SnapshotChunk> snapshot_chunks;
  // Reads from snapshot files. The caller answers each with OnSnapshotChunkRead.
  std::vector<SnapshotRead> snapshot_reads;
  // Reads from the log on disk. The caller answers each with OnEntriesRead.
  std::vector<LogRead> log_reads;
  // The snapshots that are being sent to peers that make progress; set only when the list changes.
  // Their files must be kept, even if there are newer snapshots.
  std::optional<std::vector<Snapshot>> retained_snapshots;
  // Set if a leader's log conflicts with an entry that this node has committed. The logs differ
  // at or before this index. Only the first conflict is reported.
  std::optional<Index> contradicted_index;
  std::vector<Event> events;  // events to report to the operator

  bool empty() const;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_READY_H_
