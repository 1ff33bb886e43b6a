// The leader's side of sending a snapshot to one peer: what to read, what to send and what was lost
// (§7). The peer reports how much it has, so a new leader with the same file can resume the
// transfer.
#ifndef TIDEMARK_NODE_RAFT_SNAPSHOT_TRANSFER_H_
#define TIDEMARK_NODE_RAFT_SNAPSHOT_TRANSFER_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "node/raft/messages.h"
#include "node/raft/snapshot.h"

namespace tidemark::raft {

class SnapshotTransfer {
 public:
  explicit SnapshotTransfer(Snapshot snapshot) : snapshot_(std::move(snapshot)) {}

  const Snapshot& snapshot() const { return snapshot_; }
  bool IsSameFile(const InstallReply& reply) const;
  // Returns the offset up to which the peer has written the file.
  uint64_t written_bytes() const { return written_bytes_; }

  // A probe is a message without bytes, which the peer answers with the offset that it has reached.
  // One is due at the start and with each heartbeat, but not with the extra rounds for reads.
  void ScheduleProbe() { is_probe_due_ = true; }
  bool is_probe_due() const { return is_probe_due_; }
  // Records that a probe is being sent, and returns its number. Probes are numbered separately from
  // heartbeats, which use another connection and may overtake the chunks.
  uint64_t StartProbe();
  uint64_t last_probe_number() const { return last_probe_number_; }
  // Handles the peer's reply. Requires IsSameFile(reply).
  void OnReply(const InstallReply& reply);

  // Returns the next chunk to read from disk, or nullopt. At most `max_inflight_chunks` chunks may
  // be sent but not yet written by the peer. After a lost chunk, the limit is one until the peer
  // writes again, because its disk may be full.
  std::optional<SnapshotRead> NextRead(uint64_t chunk_bytes, uint64_t max_inflight_chunks);
  // The disk has completed a read. Returns whether to send the chunk; false if it is no longer
  // needed.
  bool FinishRead(const SnapshotChunk& chunk);
  // Returns the total size of the chunks sent so far, including repeated ones.
  uint64_t sent_bytes() const { return sent_bytes_; }
  // Restarts the transfer at the next probe, because the file could not be read.
  void Restart();

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  void ContinueFrom(uint64_t offset);

  Snapshot snapshot_;
  bool is_probe_due_ = true;
  bool is_peer_offset_known_ = false;  // the peer has reported its offset
  bool is_window_reduced_ = false;     // chunks were lost, so the window is one chunk
  uint64_t next_read_offset_ = 0;
  uint64_t written_bytes_ = 0;
  std::vector<uint64_t> pending_read_offsets_;
  // Used to detect lost chunks. Each element holds a probe's number, and how many bytes of the file
  // were sent before that probe. Many probes can be in flight at once, so this is a list, oldest
  // first. A probe is left out if no bytes were sent since the previous probe.
  std::vector<std::pair<uint64_t, uint64_t>> bytes_before_probes_;
  uint64_t last_probe_number_ = 0;
  uint64_t sent_bytes_ = 0;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_SNAPSHOT_TRANSFER_H_
