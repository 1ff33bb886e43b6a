// The messages between nodes that are not part of consensus: forwarded requests, their answers, and
// hashes of states.
#ifndef TIDEMARK_NODE_SERVER_PEER_MESSAGES_H_
#define TIDEMARK_NODE_SERVER_PEER_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "common/base/time.h"
#include "node/raft/messages.h"
#include "node/raft/types.h"
#include "protocol/command.h"
#include "protocol/query.h"

namespace tidemark::server {

// Asks the leader to append this command, encoded by kv::Encode. If the asking node has the entry
// when it is committed, it gets a CommitNotice, and learns the outcome by applying the entry.
// Otherwise it gets the outcome as an answer.
struct ForwardWrite {
  raft::Payload command;
  bool operator==(const ForwardWrite&) const = default;
};
// Asks the leader to serve a ryw_read. `need` is the index that the client has seen; `session` may
// prove it.
struct ForwardRead {
  std::string key;
  Index need;
  std::optional<protocol::Session> session;
  // The rest is sent only in a cluster of level 2.
  bool meta = false;
  std::optional<Duration> max_staleness;  // counts back from the question's arrival
  // One of these may stand in the place of the key. The leader does not wait for a change.
  std::optional<protocol::Selection> scan;
  std::optional<protocol::Watch> watch;
  std::optional<raft::FollowerState> follower;  // set by PeerPort

  bool needs_level_2() const { return meta || max_staleness || scan || watch; }
  bool operator==(const ForwardRead&) const = default;
};
// Asks the leader to confirm that it leads, and for its commit index (ReadIndex, dissertation
// §6.4).
struct ReadIndexRequest {
  std::optional<raft::FollowerState> follower;  // set by PeerPort
  bool operator==(const ReadIndexRequest&) const = default;
};
// Asks the leader to send missing entries, because reads wait for them; the highest index that they
// need is `need`.
struct CatchUpRequest {
  Index need;
  bool operator==(const CatchUpRequest&) const = default;
};

// Asks the leader to hand its leadership over to `to`, or, if that is empty, to any other voter. If
// it does, there is no answer.
struct ForwardTransfer {
  NodeId to;
  bool operator==(const ForwardTransfer&) const = default;
};

// `boot_id` identifies the start of the asking node, and `number` the question within it. The
// answer repeats both, so that a restarted node ignores answers to its earlier questions.
struct Question {
  uint64_t boot_id = 0;
  uint64_t number = 0;
  std::variant<ForwardWrite, ForwardRead, ReadIndexRequest, CatchUpRequest, ForwardTransfer> ask;
  bool operator==(const Question&) const = default;
};

struct ReadServed {
  std::optional<std::string> value;  // nullopt if the key is missing
  std::optional<protocol::Session>
      session;  // the state that was read; nullopt if nothing is applied yet
  // If the question has asked for them:
  std::optional<protocol::KeyMeta> meta;
  std::optional<protocol::Page> page;
  std::optional<protocol::ChangePage> changes;
  std::optional<Index> compacted;  // instead of `changes`: only those after it are known

  bool needs_level_2() const { return meta || page || changes || compacted; }
  bool operator==(const ReadServed&) const = default;
};
struct ReadIndexReply {
  Index read_index;
  raft::HistoryHash read_hash;  // of the entry there
  bool operator==(const ReadIndexReply&) const = default;
};
// The leader refuses the read, because its session or index does not belong to the cluster's
// history. `committed` is the leader's commit index; for kFromFuture the read needs more than that.
// The verdict is never kHolds.
struct ReadRefused {
  protocol::Verdict verdict = protocol::Verdict::kFromFuture;
  Index committed;
  bool operator==(const ReadRefused&) const = default;
};
// Answers a CatchUpRequest. If `confirmed`, a quorum has confirmed after the question that this
// node leads, so nothing beyond `committed` was committed when the question was asked. Otherwise
// `committed` has reached what was needed.
struct CatchUpReply {
  Index committed;
  ClusterId cluster;  // of the last committed configuration
  bool confirmed = false;
  bool operator==(const CatchUpReply&) const = default;
};
// The node does not lead, so it has done nothing. `leader` is empty if it is not known.
struct NotLeader {
  NodeId leader;
  bool operator==(const NotLeader&) const = default;
};

// Why a leader cannot append a command at the moment.
enum class Obstacle {
  kDisk,    // its disk is full
  kTail,    // it has appended as much as may be uncommitted at once
  kLevel,   // a member runs an older program, which does not know such commands
  kQuorum,  // after this change of the members too few voters would answer
};
// The leader cannot append the command and has done nothing. The question may be repeated.
struct CannotAppend {
  Obstacle obstacle = Obstacle::kDisk;
  bool operator==(const CannotAppend&) const = default;
};

// The leader cannot hand over to the node that a ForwardTransfer names.
struct TransferRefused {
  bool operator==(const TransferRefused&) const = default;
};

struct Answer {
  uint64_t boot_id = 0;
  uint64_t number = 0;
  std::variant<protocol::ApplyResult, ReadServed, ReadRefused, ReadIndexReply, CatchUpReply,
               NotLeader, CannotAppend, TransferRefused>
      result;
  bool operator==(const Answer&) const = default;
};

// The hash of the sender's state after the entry at `index`.
struct StateHash {
  Index index;
  uint64_t hash = 0;
  bool operator==(const StateHash&) const = default;
};

using PeerBody = std::variant<raft::Body, Question, Answer, StateHash>;

struct PeerMessage {
  // Defined in one source: where they are inline, the compiler needs half a second for them.
  PeerMessage();
  PeerMessage(raft::Header its_header, PeerBody&& its_body);
  explicit PeerMessage(raft::Message&& message);
  PeerMessage(const PeerMessage&);
  PeerMessage(PeerMessage&&) noexcept;
  PeerMessage& operator=(const PeerMessage&);
  PeerMessage& operator=(PeerMessage&&) noexcept;
  ~PeerMessage();

  raft::Header header;
  PeerBody body;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_PEER_MESSAGES_H_
