// This node's writer: gives each write of its clients an id, under which the write is executed only
// once (dissertation §6.3). An entry of the log opens it.
#ifndef TIDEMARK_NODE_SERVER_WRITES_OWN_WRITER_H_
#define TIDEMARK_NODE_SERVER_WRITES_OWN_WRITER_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "common/base/time.h"
#include "node/server/node_view.h"
#include "node/server/peer_messages.h"
#include "node/server/ports.h"
#include "node/server/writes/opening_bits.h"
#include "protocol/command.h"

namespace tidemark::server {

class OwnWriter {
 public:
  // `on_disk` is the highest number under which this incarnation has opened a writer.
  OwnWriter(const NodeView* node, PeerPort* peers, LogPort* log, StoragePort* storage,
            EventPort* events, OpeningBits* bits, const WriterNumber& on_disk);

  // Whether its opening is applied and the state still knows the writer, so that it can give ids.
  bool usable() const;
  // Whether Open was called and the writer is not usable yet.
  bool opening() const { return opening_; }

  // --- Opening ----------------------------------------------------------------------------------

  // REQUIRES: neither usable() nor opening().
  void Open();
  // All records up to those of step `sequence` are on disk. Returns true if the caller must call
  // Propose now, because the opening was waiting for that.
  bool Persisted(uint64_t sequence);
  // Forwards the opening to the leader, or appends it if this node leads. It may be there already.
  // Returns why this node, as the leader, cannot append it. REQUIRES: opening().
  std::optional<Obstacle> Propose();
  // An opening of this node or of another one was applied. May find that this node's disk was
  // rolled back.
  void Applied(const protocol::OpenWriter& opening, const protocol::Outcome& outcome);
  // Looks for this node's opening in a state that has just replaced the former one. May find that
  // this node's disk was rolled back.
  void FindOpeningInState();
  // Whether `number` is the question with which the opening was forwarded.
  bool asked_as(uint64_t number) const { return opening_ && number == question_; }
  // When Propose must be called again.
  Time deadline() const { return opening_ ? retry_at_ : Time::Never(); }

  // --- Ids --------------------------------------------------------------------------------------

  // REQUIRES: usable().
  protocol::WriteId NewId();
  // Whether `command` has an id of this writer.
  bool Issued(const protocol::Command& command) const;
  // The outcome of this write, whose id this writer gave, will never be asked for again.
  void Release(const protocol::WriteId& id) { Release(id.seq); }
  // Releases the id after Options::open_outcome_kept.
  void ReleaseLater(const protocol::WriteId& id);
  // Stops using this writer, if there is one: the state machine has closed or forgotten it.
  void Abandon();

 private:
  void Release(uint64_t seq);
  bool IsOwn(const protocol::OpenWriter& opening) const;
  bool Remembers(const protocol::OpenWriter& opening) const;
  void RolledBack(const protocol::OpenWriter& opening);
  void Use(protocol::LogIndex writer);
  // Releases the open outcomes that have been kept for long enough.
  void ReleaseOld();

  const NodeView& node_;
  PeerPort& peers_;
  LogPort& log_;
  StoragePort& storage_;
  EventPort& events_;
  OpeningBits& random_bits_;

  uint64_t number_;       // of the last opening
  uint64_t bits_ = 0;     // of that opening; they are the key of this writer's ids
  bool opening_ = false;  // that opening has not been applied yet
  // A leader sends its entries before its own disk has them. An opening must wait for the disk:
  // otherwise a node that crashes could use its number again, and would take the writer that was
  // opened before the crash for the new one.
  bool number_durable_ = false;
  WriterNumber on_disk_;
  uint64_t number_sequence_ = 0;
  uint64_t question_ = 0;  // the number of the question to the leader
  Term appended_in_;       // the term in which this node, as the leader, appended it
  Time retry_at_ = Time::Never();

  protocol::LogIndex writer_ = 0;  // zero if there is none
  uint64_t next_seq_ = 1;
  // The sequence numbers of writes that are not answered yet, and of those that were recently
  // answered with an open outcome, sorted. The state machine keeps outcomes from the lowest one on.
  std::deque<uint64_t> open_seqs_;
  // Those with an open outcome, and when each is released.
  std::deque<std::pair<Time, uint64_t>> open_until_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_OWN_WRITER_H_
