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
  Index read_index;  // committed. The read can be served once this index is applied.
};

// What is to be done after a step.
struct Ready {
  // Defined in one source: where they are inline, the compiler needs half a second for them.
  Ready();
  Ready(const Ready&);
  Ready(Ready&&) noexcept;
  Ready& operator=(const Ready&);
  Ready& operator=(Ready&&) noexcept;
  ~Ready();

  // Must be on disk before `send_durable` is sent. In order: a new incarnation, the hard state,
  // then entries and log bases.
  std::vector<std::variant<HardState, EntryRef, LogBase, NewIncarnation>> records;
  std::vector<Message> send_now;
  std::vector<Message> send_durable;
  std::vector<ConfirmedRead> confirmed_reads;
  std::vector<uint64_t> lost_reads;  // the leadership ended before they were confirmed
  // Must be written, in order, to the file of the snapshot that this node is being sent. Each is
  // answered by PieceWritten, and the last one by SnapshotInstalled or SnapshotRefused as well.
  std::vector<SnapshotPiece> snapshot_pieces;
  // Each is answered by SnapshotBytes.
  std::vector<SnapshotRead> snapshot_reads;
  // Each is answered by EntriesRead.
  std::vector<LogRead> log_reads;
  // Set when it changes: the snapshots that are being sent. Their files must be kept, even if there
  // are newer ones.
  std::optional<std::vector<Snapshot>> kept_snapshots;
  // Set once: a leader of this cluster has another entry at this index, where this node has a
  // committed one.
  std::optional<Index> contradicted;
  std::vector<Event> events;  // for the operator

  bool empty() const;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_READY_H_
