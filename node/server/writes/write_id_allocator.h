// This node's "writer": gives each client write an id, under which the write is executed at most
// once (dissertation §6.3). The writer must first be registered by a log entry, called its
// "opening".
#ifndef TIDEMARK_NODE_SERVER_WRITES_WRITE_ID_ALLOCATOR_H_
#define TIDEMARK_NODE_SERVER_WRITES_WRITE_ID_ALLOCATOR_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "common/base/time.h"
#include "node/server/node_view.h"
#include "node/server/peer_messages.h"
#include "node/server/ports.h"
#include "node/server/writes/writer_secret_generator.h"
#include "protocol/command.h"

namespace tidemark::server {

class OwnWriter {
 public:
  // `on_disk` is this node's latest writer registration, as recovered from its disk.
  OwnWriter(const NodeView* node, PeerPort* peers, LogPort* log, StoragePort* storage,
            EventPort* events, OpeningBits* bits, const WriterNumber& on_disk);

  // Returns whether the writer can issue ids: its registration is applied, and the state machine
  // still has it.
  bool usable() const;
  // Returns whether this node's registration as a writer has begun (Open), but is not complete.
  bool opening() const { return opening_; }

  // --- Registration as a writer -----------------------------------------------------------------

  // Begins to register this node as a writer. REQUIRES: neither usable() nor opening().
  void Open();
  // Reports that all records up to step `sequence` are on disk. Returns true if the writer's
  // registration was waiting for that, so that the caller must now call Propose.
  bool Persisted(uint64_t sequence);
  // Forwards the writer's registration to the leader, or appends it if this node leads. Does
  // nothing until the registration's number is on disk. May be called repeatedly. Returns the
  // obstacle if this node leads and cannot append it.
  // REQUIRES: opening().
  std::optional<RefusalReason> Propose();
  // Call this when any node's writer registration was applied. May detect that this node's disk was
  // rolled back.
  void Applied(const protocol::OpenWriter& opening, const protocol::Outcome& outcome);
  // Looks for this node's writer registration in the state, where a snapshot may have put it. May
  // detect that this node's disk was rolled back.
  void FindOpeningInState();
  // Returns whether `number` is the request that forwarded the pending writer registration.
  bool asked_as(uint64_t number) const { return opening_ && number == question_; }
  // When Propose must be called again.
  Time deadline() const { return opening_ ? retry_at_ : Time::Never(); }

  // --- Write ids --------------------------------------------------------------------------------

  // Returns a new write id. REQUIRES: usable().
  protocol::WriteId NewId();
  // Whether `command` has an id of this writer.
  bool Issued(const protocol::Command& command) const;
  // Releases an id that this writer issued, because the write's outcome will never be requested
  // again.
  void Release(const protocol::WriteId& id) { Release(id.seq); }
  // Releases the id after Options::open_outcome_kept.
  void ReleaseLater(const protocol::WriteId& id);
  // Stops using the current writer registration, if any, because the state machine has closed or
  // dropped it.
  void Abandon();

 private:
  void Release(uint64_t seq);
  bool IsOwn(const protocol::OpenWriter& opening) const;
  bool Remembers(const protocol::OpenWriter& opening) const;
  void RolledBack(const protocol::OpenWriter& opening);
  void Use(protocol::LogIndex writer);
  // Releases the ids of writes with unknown outcomes, once they have been kept for long enough.
  void ReleaseOld();

  const NodeView& node_;
  PeerPort& peers_;
  LogPort& log_;
  StoragePort& storage_;
  EventPort& events_;
  OpeningBits& random_bits_;

  uint64_t number_;       // the number of the last registration
  uint64_t bits_ = 0;     // the last registration's random bits, which each write id contains
  bool opening_ = false;  // the last registration has not been applied yet
  // Whether the registration's `number_` is on disk. The registration is not proposed before that,
  // because a leader sends entries before its own disk has them. Otherwise a node could reuse the
  // number after a crash, and mistake the old writer for the new one.
  bool number_durable_ = false;
  WriterNumber on_disk_;
  uint64_t number_sequence_ = 0;
  uint64_t question_ = 0;  // the number of the request that forwards the registration
  Term appended_in_;       // the term in which this leader appended the registration
  Time retry_at_ = Time::Never();

  protocol::LogIndex writer_ = 0;  // the index of the writer's registration; zero if none
  uint64_t next_seq_ = 1;
  // The sorted sequence numbers of the writes that are unanswered, or were recently answered with
  // an unknown outcome. The state machine keeps outcomes from the lowest of them on.
  std::deque<uint64_t> open_seqs_;
  // The release time and the sequence number of each write that was answered with an unknown
  // outcome.
  std::deque<std::pair<Time, uint64_t>> open_until_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_WRITE_ID_ALLOCATOR_H_
