// The leader's side of sending a snapshot to one peer: what to read, what to send and what was lost
// (§7). The peer says how much it has, so a new leader with the same file can continue.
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
  bool Concerns(const InstallReply& reply) const;
  // The peer has everything before this offset in its file.
  uint64_t written() const { return written_; }

  // A probe is a message without bytes, which the peer answers with the position that it has
  // reached. One is due at the beginning and with each heartbeat. Rounds that are begun for reads
  // need none.
  void AskForProbe() { probe_due_ = true; }
  bool probe_due() const { return probe_due_; }
  // The peer is sent a probe, and this is its number. Probes have numbers of their own, because
  // heartbeats reach the peer on another connection and may overtake the pieces.
  uint64_t Probe();
  uint64_t last_probe() const { return last_probe_; }
  // Requires Concerns(reply).
  void Answered(const InstallReply& reply);

  // Returns what to read next; nullopt if the window is closed. At most `window` pieces of
  // `piece_bytes` may be on their way from this disk to the peer's file. After a loss it is one
  // piece until the peer has written one, because its disk may be full.
  std::optional<SnapshotRead> NextRead(uint64_t piece_bytes, uint64_t window);
  // The disk has answered a read. Returns whether the piece is to be sent; false if nobody waits
  // for it any more.
  bool FinishRead(const SnapshotPiece& piece);
  // The number of bytes in all pieces that were to be sent.
  uint64_t sent_bytes() const { return sent_bytes_; }
  // The file could not be read. The transfer starts again with the next probe.
  void StartOver();

 private:
  friend struct StateView;  // raft.h

  void ContinueFrom(uint64_t offset);

  Snapshot snapshot_;
  bool probe_due_ = true;
  bool position_known_ = false;  // the peer has said what it has
  bool one_at_a_time_ = false;   // pieces were lost
  uint64_t next_ = 0;            // the offset of the next read
  uint64_t written_ = 0;
  std::vector<uint64_t> reads_;  // the offsets of unanswered reads
  // Used to detect lost pieces. Each element holds a probe's number, and how many bytes of the file
  // were sent before that probe. Many probes can be in flight at once, so this is a list, oldest
  // first. A probe is left out if no bytes were sent since the previous probe.
  std::vector<std::pair<uint64_t, uint64_t>> probed_;
  uint64_t last_probe_ = 0;
  uint64_t sent_bytes_ = 0;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_SNAPSHOT_TRANSFER_H_
