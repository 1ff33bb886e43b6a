// The writes that this node's clients wait for. Each gets an id of this node's writer and is
// forwarded to the leader until its outcome is known. It is executed at most once (dissertation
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
#include "node/server/members/waiting_changes.h"
#include "node/server/node_view.h"
#include "node/server/outstanding.h"
#include "node/server/ports.h"
#include "node/server/watches/poll.h"
#include "node/server/writes/forward_window.h"
#include "node/server/writes/opening_bits.h"
#include "node/server/writes/own_writer.h"
#include "node/server/writes/tail_ids.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server {

class PendingWrites {
 public:
  // `writer_number` is the highest number under which this incarnation has opened a writer.
  PendingWrites(const NodeView* node, ReplyPort* clients, PeerPort* peers, LogPort* log,
                StoragePort* storage, EventPort* events, OpeningBits* bits,
                LaterWrites* later_writes, const WriterNumber& writer_number);

  // Adds a write. `token` is what its client has seen. A write that comes with an id of its client
  // keeps that id.
  // The write expires at `latest`, if that is before its usual time.
  void Add(protocol::ClientRef&& from, protocol::WriteRequest&& request, const Token& token,
           Time latest);

  // Call this when a command was applied, also if it was a repetition. May find that this node's
  // disk was rolled back.
  void Applied(const AppliedCommand& done);
  // Call this when a snapshot of another node has replaced the state. It may contain the opening of
  // this node's writer, or show that this node's disk was rolled back.
  void Replaced();
  // The leader answers question `number` with the outcome of the write.
  void Answered(uint64_t number, const protocol::ApplyResult& applied);
  // The leader answers question `number`: it cannot append the write.
  void CannotAppend(uint64_t number, Obstacle obstacle);
  // If this node leads, appends what it could not append before: there is more room, its term has
  // begun, or a transfer of its leadership has failed. Refuses it if the disk is full by now.
  void RetryAppending();
  // This node's state can no longer be trusted. Answers the pending writes without telling their
  // outcome.
  void Suspend();
  // The leader or the term has changed, or there is no leader any more.
  void LeaderChanged();
  // Entries were applied, so that the members may be others.
  void Advanced() { changes_.Advanced(); }
  // Forwards the writes whose turn has come, because the leader has dealt with earlier ones.
  void ForwardNext();
  // All records up to those of step `sequence` are on disk.
  void Persisted(uint64_t sequence);
  void PassDeadlines();
  // Answers the writes whose time ends up to `until`.
  void Expire(Time until);
  // Opens a writer before any write needs one, if a leader is known.
  void OpenAhead();
  // Whether this node knows that a write with this id of a client may still be executed.
  bool MayBeInALog(const protocol::WriteId& id);

  bool has_writer() const { return writer_.usable(); }
  Time deadline() const {
    return std::min({pending_.deadline(), writer_.deadline(), changes_.deadline()});
  }
  size_t size() const { return pending_.size(); }
  // How many changes of the members are recorded, and wait until they are carried out.
  size_t waiting_changes() const { return changes_.size(); }
  // Returns the number of the first write without an outcome; the highest number if there is none.
  uint64_t first_open() const { return pending_.first_number(); }
  size_t bytes() const { return bytes_ + changes_.bytes(); }

 private:
  struct Pending : OutstandingRequest {
    protocol::ClientRef from;
    std::unique_ptr<protocol::Command> draft;  // the command while it waits for an id
    protocol::WriteName name;                  // of the command, once it has an id
    raft::Payload payload;                     // the encoded command, once it has an id
    size_t bytes = 0;                          // the memory that the request takes
    // Of a change of the members: its client waits until these have changed.
    std::vector<NodeId> awaited;
    // This node has proposed or forwarded it, or another command with the same id, or has seen that
    // id in its own log. The outcome is open until the entry is applied. Copies that other nodes
    // hold are not known here.
    bool may_be_in_a_log = false;
    // An installed snapshot had an outcome under its id, so this node never applies the first copy.
    bool is_in_a_snapshot = false;
    size_t bytes_in_window = 0;  // of window_
    bool has_waited = false;     // for room in window_

    bool has_id() const { return !payload.empty(); }
  };

  // Puts a write into the table. It is proposed as soon as it has an id.
  void Enter(protocol::ClientRef&& from, protocol::Command&& draft, std::vector<NodeId> awaited,
             Time latest = Time::Never());
  // Removes the write and returns it.
  std::unique_ptr<Pending> Remove(Pending* write);
  // Proposes the write as `command`, which gets an id unless it has one of its client.
  void GiveIdAndPropose(Pending* write, protocol::Command* command);
  void ForgetId(const Pending& write);
  // Whether no further request with this id of a client is accepted for now.
  bool HasManyOpen(const protocol::WriteId& id) const;
  // Gives ids to the writes that waited for the writer, if it is usable now.
  void GiveIdsToWaiting();
  void ProposeOpening();

  void ProposeOrForward(Pending* write);
  void Retry(Pending* write);
  void ProposeOwn(Pending* write);
  void SetMayBeInALog(Pending* write);
  std::optional<Obstacle> KnownObstacle() const;
  static bool MayRefuse(const Pending& write, Obstacle obstacle);
  // Refuses a write that was never proposed.
  void Refuse(Pending* write, Obstacle obstacle);
  // The leader has refused change `number` of the members, since too few voters would answer.
  void RefusedByLeader(uint64_t number);
  // Refuses all writes that still wait for the writer.
  void RefuseWithoutId(Obstacle obstacle);

  // Answers the client with the outcome of `command`, which is the decoded write.
  void Finish(Pending* pending, const protocol::Command& command,
              const protocol::ApplyResult& applied);
  // The write with this id, which this node's writer gave, has had this result.
  void Release(const protocol::WriteId& id, const protocol::Result& result);
  // Answers and removes a write about which this node will learn nothing more: with an open outcome
  // if it was proposed, otherwise with `error`. An `error` that says itself that the outcome is
  // open is always given.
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
  size_t bytes_ = 0;               // of pending_
  std::set<uint64_t> without_id_;  // writes that wait for the writer
  // Writes that this node, as the leader, cannot append yet: they wait for room, for this term's
  // first entry to be committed, or for the end of a transfer of the leadership.
  std::set<uint64_t> waiting_for_room_;
  // The numbers of the writes with each id, in ascending order. A client may send the same id
  // several times, with the same command or with another one.
  absl::flat_hash_map<protocol::WriteName, absl::InlinedVector<uint64_t, 1>> by_id_;
  // The leader has just said that it has no room. Until this time it is not asked again.
  Time no_room_until_;
  Obstacle reported_obstacle_ = Obstacle::kDisk;
  // Clients' ids that were proposed here and have no known outcome. Together with the ids in the
  // log they say which writes may still be executed, whatever becomes of a repeated request.
  std::set<protocol::WriteName> open_ids_;
  TailIds tail_ids_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_PENDING_WRITES_H_
