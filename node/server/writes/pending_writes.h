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
  // `writer_number` is this node's latest writer registration, as recovered from its disk.
  PendingWrites(const NodeView* node, ReplyPort* clients, PeerPort* peers, LogPort* log,
                StoragePort* storage, EventPort* events, OpeningBits* bits,
                LaterWrites* later_writes, const WriterNumber& writer_number);

  // Adds a write. `token` is the client's session token. A write with a client-chosen id keeps that
  // id. The write expires at `latest`, if that is before its usual timeout.
  void Add(protocol::ClientRef&& from, protocol::WriteRequest&& request, const Token& token,
           Time latest);

  // Call this when a command was applied, even if it was a duplicate. May detect that this node's
  // disk was rolled back.
  void Applied(const AppliedCommand& done);
  // Call this when another node's snapshot has replaced the state. The snapshot may contain this
  // node's writer registration, or show that this node's disk was rolled back.
  void Replaced();
  // The leader has replied to request `number` with the outcome of the write.
  void Answered(uint64_t number, const protocol::ApplyResult& applied);
  // The leader has replied to request `number` that it cannot append the write.
  void CannotAppend(uint64_t number, RefusalReason refusal_reason);
  // If this node leads, retries the writes that it could not append, and may refuse them. Call it
  // when the free space or the backpressure has changed, the term's first entry was committed, or a
  // leadership transfer failed.
  void RetryAppending();
  // Fails all pending writes, because this node's state can no longer be trusted. Proposed writes
  // are reported as having an unknown outcome.
  void Suspend();
  // The leader or the term has changed, or there is no leader any more.
  void LeaderChanged();
  // Call this after entries were applied, because a membership change may be complete, and writes
  // may have waited for these entries.
  void Advanced() {
    changes_.Advanced();
    RetryQueued();
  }
  // Forwards the queued writes that now fit under the limit on forwarded bytes.
  void ForwardNext();
  // All records up to those of step `sequence` are on disk.
  void Persisted(uint64_t sequence);
  void PassDeadlines();
  // Fails the writes that expire at or before `until`.
  void Expire(Time until);
  // Registers this node as a writer before any write needs that, if a leader is known.
  void OpenAhead();
  // Returns whether this node knows that a write with the client-chosen `id` may be in a log.
  bool MayBeInALog(const protocol::WriteId& id);

  bool has_writer() const { return writer_.usable(); }
  Time deadline() const {
    return std::min({pending_.deadline(), writer_.deadline(), changes_.deadline()});
  }
  size_t size() const { return pending_.size(); }
  // Returns how many applied membership changes have clients that wait for their completion.
  size_t waiting_changes() const { return changes_.size(); }
  // Returns the number of the first write without an outcome, or the maximum uint64_t if there is
  // none.
  uint64_t first_open() const { return pending_.first_number(); }
  size_t bytes() const { return bytes_ + changes_.bytes(); }

 private:
  struct Pending : OutstandingRequest {
    protocol::ClientRef from;
    std::unique_ptr<protocol::Command> draft;  // the command while it waits for an id
    protocol::WriteName name;                  // the command's write id, once it has one
    raft::Payload payload;                     // the encoded command, once it has an id
    size_t bytes = 0;                          // the memory that the request takes
    // Only for membership changes: the roles that the nodes must have before the client gets
    // its reply.
    std::vector<RequestedRole> awaited;
    // True if this node has proposed or forwarded a command with this id, or has seen the id in its
    // own log. The outcome is then unknown until the entry is applied. Copies held by other nodes
    // are not tracked.
    bool may_be_in_a_log = false;
    // True if an installed snapshot had an outcome for this id, so that this node never applies the
    // entry that executed the write.
    bool is_in_a_snapshot = false;
    size_t bytes_in_window = 0;  // the bytes that it counts against the forwarding limit
    bool has_waited = false;     // true if the forwarding limit has held the write back

    bool has_id() const { return !payload.empty(); }
  };

  // Puts a write into the table. It is proposed as soon as it has an id.
  void Enter(protocol::ClientRef&& from, protocol::Command&& draft,
             std::vector<RequestedRole> awaited, Time latest = Time::Never());
  // Removes the write and returns it.
  std::unique_ptr<Pending> Remove(Pending* write);
  // Proposes the write as `command`, after assigning an id unless the client chose one.
  void GiveIdAndPropose(Pending* write, protocol::Command* command);
  void ForgetId(const Pending& write);
  // Returns whether the limit on open requests with this client-chosen id is reached.
  bool HasManyOpen(const protocol::WriteId& id) const;
  // Assigns ids to the writes that waited for this node's writer registration, if that is complete.
  void GiveIdsToWaiting();
  void ProposeOpening();

  void ProposeOrForward(Pending* write);
  void Retry(Pending* write);
  void ProposeOwn(Pending* write);
  // On stdin, the only voter appends writes in the order of their arrival. Elsewhere a short write
  // may overtake a long one that waits for log space.
  bool KeepsOrder() const { return node_.options().reads_in_order && node_.raft().alone(); }
  // Returns true, and queues `write`, if an earlier write must be appended first.
  bool QueueBehindEarlier(const Pending& write);
  // Retries the writes that QueueBehindEarlier has queued. Call this when an earlier write may have
  // been appended, or may have failed.
  void RetryQueued() {
    if (has_queued_) RetryAppending();
  }
  void SetMayBeInALog(Pending* write);
  std::optional<RefusalReason> KnownRefusal() const;
  static bool MayRefuse(const Pending& write, RefusalReason refusal_reason);
  // Refuses a write that was never proposed.
  void Refuse(Pending* write, RefusalReason refusal_reason);
  // The leader has refused the membership change `number`, because too few voters would be
  // reachable.
  void RefusedByLeader(uint64_t number);
  // Refuses all writes that still wait for this node's writer registration.
  void RefuseWithoutId(RefusalReason refusal_reason);

  // Answers the client with the outcome of `command`, which is the decoded write.
  void Finish(Pending* pending, const protocol::Command& command,
              const protocol::ApplyResult& applied);
  // Releases an id that this node's writer issued, now that the write has this result.
  void Release(const protocol::WriteId& id, const protocol::Result& result);
  // Fails and removes a write about which this node will learn nothing more. The reply is `error`
  // if the write was never proposed, or if `error` itself says that the outcome is unknown.
  // Otherwise it is a timeout with an unknown outcome.
  void GiveUp(Pending* pending, protocol::Error error);

  const NodeView& node_;
  ReplyPort& clients_;
  PeerPort& peers_;
  LogPort& log_;
  EventPort& events_;
  OpeningBits& random_bits_;
  LaterWrites& later_writes_;

  WaitingChanges changes_;
  ForwardWindow window_;
  OwnWriter writer_;
  Outstanding<Pending> pending_;
  size_t bytes_ = 0;               // the memory of the writes in pending_
  std::set<uint64_t> without_id_;  // writes that wait for this node's writer registration
  // Writes that this leader cannot append yet. They wait, for example, for log space, for this
  // term's first entry to be committed, or for a leadership transfer to end.
  std::set<uint64_t> waiting_for_space_;
  bool has_queued_ = false;  // true if one of these writes may wait just for an earlier write
  // The numbers of the writes with each id, in ascending order. A client may send the same id
  // several times, with the same command or with another one.
  absl::flat_hash_map<protocol::WriteName, absl::InlinedVector<uint64_t, 1>> by_id_;
  // The leader has reported that it cannot append. Until this time, new writes are refused without
  // being forwarded.
  Time no_space_until_;
  RefusalReason reported_refusal_ = RefusalReason::kDisk;
  // Client-chosen ids that this node proposed or forwarded, and whose outcome is unknown. With the
  // ids in the log, they show which writes may still be executed, even if a retry is refused.
  std::set<protocol::WriteName> open_ids_;
  TailIds tail_ids_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_PENDING_WRITES_H_
