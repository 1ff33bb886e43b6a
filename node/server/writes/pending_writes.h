// The unanswered writes of this node's clients. Each gets a unique id, and is forwarded to the
// leader until its outcome is known. The id ensures that it is executed at most once (dissertation
// §6.3).
#ifndef TIDEMARK_NODE_SERVER_WRITES_PENDING_WRITES_H_
#define TIDEMARK_NODE_SERVER_WRITES_PENDING_WRITES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "common/base/time.h"
#include "node/server/apply.h"
#include "node/server/members/pending_member_changes.h"
#include "node/server/node_view.h"
#include "node/server/pending_request_table.h"
#include "node/server/ports.h"
#include "node/server/watches/poll.h"
#include "node/server/writes/forward_window.h"
#include "node/server/writes/unapplied_write_ids.h"
#include "node/server/writes/write_id_allocator.h"
#include "node/server/writes/writer_secret_generator.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server {

class PendingWrites {
 public:
  // `registration` is this node's latest writer registration, as recovered from its disk.
  PendingWrites(const NodeView* node, ReplyPort* reply_port, PeerPort* peer_port, LogPort* log_port,
                StoragePort* storage_port, EventPort* event_port,
                WriterSecretGenerator* secret_generator, WritesAfterPolls* writes_after_polls,
                const WriterRegistrationRecord& registration);

  // Adds a write. `token` is the client's session token. A write with a client-chosen id keeps that
  // id. The write expires at `max_expiry`, if that is before its usual timeout.
  void Add(protocol::ClientRef&& from, protocol::WriteRequest&& request, const Token& token,
           Time max_expiry);

  // Call this when a command was applied, even if it was a duplicate. May detect that this node's
  // disk was rolled back.
  void OnCommandApplied(const AppliedCommand& applied);
  // Call this when another node's snapshot has replaced the state. The snapshot may contain this
  // node's writer registration, or show that this node's disk was rolled back.
  void OnSnapshotInstalled();
  // The leader has replied to request `request_number` with the outcome of the write.
  void OnLeaderReply(uint64_t request_number, const protocol::ApplyResult& apply_result);
  // The leader has replied to request `request_number` that it cannot append the write.
  void OnLeaderRefusal(uint64_t request_number, RefusalReason refusal_reason);
  // If this node leads, retries the writes that it could not append, and may refuse them. Call it
  // when the free space or the backpressure has changed, the term's first entry was committed, or a
  // leadership transfer failed.
  void RetryAppending();
  // Fails all pending writes, because this node's state can no longer be trusted. Proposed writes
  // are reported as having an unknown outcome.
  void FailAll();
  // The leader or the term has changed, or there is no leader any more.
  void OnLeaderChanged();
  // Call this after entries were applied, because a membership change may be complete, and writes
  // may have waited for these entries.
  void OnAppliedIndexAdvanced() {
    member_changes_.OnAppliedIndexAdvanced();
    RetryOrderedWrites();
  }
  // Forwards the queued writes that now fit under the limit on forwarded bytes.
  void ForwardQueuedWrites();
  // All records up to those of batch `batch_number` are on disk.
  void OnPersisted(uint64_t batch_number);
  void ProcessTimeouts();
  // Fails the writes that expire at or before `until`.
  void FailExpired(Time until);
  // Registers this node as a writer before any write needs that, if a leader is known.
  void RegisterWriterEarly();
  // Returns whether this node knows that a write with the client-chosen `id` may be in a log.
  bool MayBeLogged(const protocol::WriteId& id);

  bool is_writer_registered() const { return id_allocator_.is_registered(); }
  Time deadline() const {
    return std::min(
        {pending_writes_.deadline(), id_allocator_.deadline(), member_changes_.deadline()});
  }
  size_t size() const { return pending_writes_.size(); }
  // Returns how many applied membership changes have clients that wait for their completion.
  size_t pending_member_changes() const { return member_changes_.size(); }
  // Returns the number of the first write without an outcome, or the maximum uint64_t if there is
  // none.
  uint64_t first_pending_number() const { return pending_writes_.first_number(); }
  size_t bytes() const { return pending_bytes_ + member_changes_.bytes(); }

 private:
  struct PendingWrite : TrackedRequest {
    protocol::ClientRef from;
    std::unique_ptr<protocol::Command> command_without_id;
    protocol::WriteName id;  // the command's write id, once it has one
    raft::Payload payload;   // the encoded command, once it has an id
    size_t memory_bytes = 0;
    // Only for membership changes: the roles that the nodes must have before the client gets
    // its reply.
    std::vector<RequestedRole> awaited_roles;
    // True if this node has proposed or forwarded a command with this id, or has seen the id in its
    // own log. The outcome is then unknown until the entry is applied. Copies held by other nodes
    // are not tracked.
    bool may_be_logged = false;
    // True if an installed snapshot had an outcome for this id, so that this node never applies the
    // entry that executed the write.
    bool is_in_snapshot = false;
    size_t bytes_in_window = 0;  // the bytes that it counts against the ForwardWindow
    bool was_throttled = false;  // true if the ForwardWindow has queued the write

    bool has_id() const { return !payload.empty(); }
  };

  // Puts a write into the table. It is proposed as soon as it has an id.
  void Insert(protocol::ClientRef&& from, protocol::Command&& command,
              std::vector<RequestedRole> awaited_roles, Time max_expiry = Time::Never());
  // Removes the write and returns it.
  std::unique_ptr<PendingWrite> Remove(PendingWrite* write);
  // Proposes the write as `command`, after assigning an id unless the client chose one.
  void AssignIdAndPropose(PendingWrite* write, protocol::Command* command);
  void RemoveFromIdIndex(const PendingWrite& write);
  // Returns whether the limit on pending requests with this client-chosen id is reached.
  bool HasTooManyWithId(const protocol::WriteId& id) const;
  // Assigns ids to the writes that waited for this node's writer registration, if that is complete.
  void AssignIdsToWaitingWrites();
  void ProposeRegistration();

  void ProposeOrForward(PendingWrite* write);
  void Retry(PendingWrite* write);
  void ProposeAsLeader(PendingWrite* write);
  // On stdin, the only voter appends writes in the order of their arrival. Elsewhere a short write
  // may overtake a long one that waits for log space.
  bool MustAppendInOrder() const {
    return node_.options().reads_in_order && node_.raft().is_sole_voter();
  }
  // Returns true, and queues `write`, if an earlier write must be appended first.
  bool QueueBehindEarlierWrite(const PendingWrite& write);
  // Retries the writes that QueueBehindEarlierWrite has queued. Call this when an earlier write may
  // have been appended, or may have failed.
  void RetryOrderedWrites() {
    if (has_queued_for_order_) RetryAppending();
  }
  void MarkMayBeLogged(PendingWrite* write);
  std::optional<RefusalReason> KnownRefusalReason() const;
  static bool MayRefuse(const PendingWrite& write, RefusalReason refusal_reason);
  // Refuses a write that was never proposed.
  void Refuse(PendingWrite* write, RefusalReason refusal_reason);
  // The leader has refused the membership change `request_number`, because too few voters would be
  // reachable.
  void FailRefusedMemberChange(uint64_t request_number);
  // Refuses all writes that still wait for this node's writer registration.
  void RefuseWritesWithoutId(RefusalReason refusal_reason);

  // Answers the client with the outcome of `command`, which is the decoded write.
  void ReplyWithOutcome(PendingWrite* pending_write, const protocol::Command& command,
                        const protocol::ApplyResult& apply_result);
  // Releases an id that this node's writer issued, now that the write has this result.
  void ReleaseId(const protocol::WriteId& id, const protocol::CommandResult& result);
  // Fails and removes a write about which this node will learn nothing more. The reply is `error`
  // if the write was never proposed, or if `error` itself says that the outcome is unknown.
  // Otherwise it is a timeout with an unknown outcome.
  void FailWrite(PendingWrite* pending_write, protocol::Error error);

  const NodeView& node_;
  ReplyPort& reply_port_;
  PeerPort& peer_port_;
  LogPort& log_port_;
  EventPort& event_port_;
  WriterSecretGenerator& secret_generator_;
  WritesAfterPolls& writes_after_polls_;

  PendingMemberChanges member_changes_;
  ForwardWindow forward_window_;
  WriteIdAllocator id_allocator_;
  PendingRequestTable<PendingWrite> pending_writes_;
  size_t pending_bytes_ = 0;           // the memory of the writes in pending_writes_
  std::set<uint64_t> waiting_for_id_;  // writes that wait for this node's writer registration
  // Writes that this leader cannot append yet. They wait, for example, for log space, for this
  // term's first entry to be committed, or for a leadership transfer to end.
  std::set<uint64_t> waiting_to_append_;
  bool has_queued_for_order_ = false;  // one of these writes may wait just for an earlier write
  // The numbers of the writes with each id, in ascending order. A client may send the same id
  // several times, with the same command or with another one.
  absl::flat_hash_map<protocol::WriteName, absl::InlinedVector<uint64_t, 1>> numbers_by_id_;
  // The leader has reported that it cannot append. Until this time, new writes are refused without
  // being forwarded.
  Time leader_refuses_until_;
  RefusalReason leader_refusal_reason_ = RefusalReason::kDiskFull;
  // Client-chosen ids that this node proposed or forwarded, and whose outcome is unknown. With the
  // ids in the log, they show which writes may still be executed, even if a retry is refused.
  std::set<protocol::WriteName> unresolved_client_ids_;
  UnappliedWriteIds unapplied_ids_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_PENDING_WRITES_H_
