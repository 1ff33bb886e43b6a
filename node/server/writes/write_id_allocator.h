// Gives each client write an id, under which the write is executed at most once (dissertation
// §6.3). This node must first be registered as a writer by a log entry.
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

class WriteIdAllocator {
 public:
  // `durable_registration` is this node's latest writer registration, as recovered from its disk.
  WriteIdAllocator(const NodeView* node, PeerPort* peer_port, LogPort* log_port,
                   StoragePort* storage_port, EventPort* event_port,
                   WriterSecretGenerator* secret_generator,
                   const WriterRegistrationRecord& durable_registration);

  // Returns whether the writer can issue ids: its registration is applied, and the state machine
  // still has it.
  bool is_registered() const;
  // Returns whether this node's registration as a writer has begun (BeginRegistration), but is not
  // complete.
  bool is_registering() const { return is_registering_; }

  // --- Registration as a writer -----------------------------------------------------------------

  // Begins to register this node as a writer.
  // REQUIRES: neither is_registered() nor is_registering().
  void BeginRegistration();
  // Reports that all records up to batch `batch_number` are on disk. Returns true if the writer's
  // registration was waiting for that, so that the caller must now call ProposeRegistration.
  bool OnPersisted(uint64_t batch_number);
  // Forwards the writer's registration to the leader, or appends it if this node leads. Does
  // nothing until the registration's number is on disk. May be called repeatedly. Returns the
  // reason if this node leads and cannot append it. REQUIRES: is_registering().
  std::optional<RefusalReason> ProposeRegistration();
  // Call this when any node's writer registration was applied. May detect that this node's disk was
  // rolled back.
  void OnRegistrationApplied(const protocol::RegisterWriter& registration,
                             const protocol::Outcome& outcome);
  // Looks for this node's writer registration in the state, where a snapshot may have put it. May
  // detect that this node's disk was rolled back.
  void FindRegistrationInState();
  // Returns whether `request_number` is the request that forwarded the pending writer registration.
  bool IsRegistrationRequest(uint64_t request_number) const {
    return is_registering_ && request_number == forward_request_number_;
  }
  // When ProposeRegistration must be called again.
  Time deadline() const { return is_registering_ ? retry_at_ : Time::Never(); }

  // --- Write ids --------------------------------------------------------------------------------

  // Returns a new write id. REQUIRES: is_registered().
  protocol::WriteId NewId();
  // Whether `command` has an id of this writer.
  bool HasIssued(const protocol::Command& command) const;
  // Releases an id that this writer issued, because the write's outcome will never be requested
  // again.
  void Release(const protocol::WriteId& id) { Release(id.seq); }
  // Releases the id after Options::unknown_outcome_retention.
  void ReleaseLater(const protocol::WriteId& id);
  // Stops using the current writer registration, if any, because the state machine has closed or
  // dropped it.
  void AbandonWriter();

 private:
  void Release(uint64_t seq);
  bool IsOwnRegistration(const protocol::RegisterWriter& registration) const;
  bool IsRecordedOnDisk(const protocol::RegisterWriter& registration) const;
  void ReportDiskRollback(const protocol::RegisterWriter& registration);
  void CompleteRegistration(protocol::LogIndex writer_id);
  // Releases the ids of writes with unknown outcomes, once they have been kept for long enough.
  void ReleaseExpiredIds();

  const NodeView& node_;
  PeerPort& peer_port_;
  LogPort& log_port_;
  StoragePort& storage_port_;
  EventPort& event_port_;
  WriterSecretGenerator& secret_generator_;

  uint64_t registration_number_;  // the number of the last registration
  uint64_t secret_bits_ = 0;      // the last registration's secret, which each write id contains
  bool is_registering_ = false;   // the last registration has not been applied yet
  // Whether `registration_number_` is on disk. The registration is not proposed before that,
  // because a leader sends entries before its own disk has them. Otherwise a node could reuse the
  // number after a crash, and mistake the old writer for the new one.
  bool is_number_durable_ = false;
  WriterRegistrationRecord durable_registration_;
  uint64_t registration_batch_number_ = 0;
  uint64_t forward_request_number_ = 0;  // the number of the request that forwards the registration
  Term appended_in_term_;                // the term in which this leader appended the registration
  Time retry_at_ = Time::Never();

  protocol::LogIndex writer_id_ = 0;  // the index of the writer's registration; zero if none
  uint64_t next_seq_ = 1;
  // The sorted sequence numbers of the writes that are unanswered, or were recently answered with
  // an unknown outcome. The state machine keeps outcomes from the lowest of them on.
  std::deque<uint64_t> unreleased_seqs_;
  // The release time and the sequence number of each write that was answered with an unknown
  // outcome.
  std::deque<std::pair<Time, uint64_t>> delayed_releases_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_WRITE_ID_ALLOCATOR_H_
