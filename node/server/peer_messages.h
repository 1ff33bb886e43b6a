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

// Asks the leader to append this command, encoded by kv::EncodeCommand. If the sender has
// acknowledged the entry when the leader applies it, the sender normally gets only a CommitNotice,
// and learns the outcome by applying the entry. Otherwise the reply carries the outcome.
struct ForwardWrite {
  raft::Payload command;
  bool operator==(const ForwardWrite&) const = default;
};
// Asks the leader to serve a read-your-writes read. `min_index` is the lowest log index that the
// read must see, and `session` is the client's token, if it has one.
struct ForwardRead {
  std::string key;
  Index min_index;
  std::optional<protocol::Session> session;
  // The following fields are sent only in a cluster of feature level 2 or higher.
  bool meta = false;
  // The staleness bound, counted back from this request's arrival.
  std::optional<Duration> max_staleness;
  // Either of these may be set instead of `key`. For a `watch`, the leader replies without waiting
  // for a change.
  std::optional<protocol::KeySelection> scan;
  std::optional<protocol::Watch> watch;
  std::optional<raft::FollowerState> follower_state;  // the sender's Raft state; set by PeerPort

  bool needs_query_level() const { return meta || max_staleness || scan || watch; }
  bool operator==(const ForwardRead&) const = default;
};
// Asks the leader to confirm that it leads, and for its commit index (ReadIndex, dissertation
// §6.4).
struct ReadIndexRequest {
  std::optional<raft::FollowerState> follower_state;  // the sender's Raft state; set by PeerPort
  bool operator==(const ReadIndexRequest&) const = default;
};
// Asks the leader to send missing entries. `min_index` is the highest index that a read waits for.
struct CatchUpRequest {
  Index min_index;
  bool operator==(const CatchUpRequest&) const = default;
};

// Asks the leader to transfer its leadership to `to`, or to any other voter if `to` is empty. A
// leader that accepts sends no reply.
struct ForwardTransfer {
  NodeId to;
  bool operator==(const ForwardTransfer&) const = default;
};

// A request from one node to another. `boot_id` identifies the sender's process run, and `number`
// the request within that run. The PeerReply repeats both, so that a restarted node ignores replies
// to its earlier requests.
struct PeerRequest {
  uint64_t boot_id = 0;
  uint64_t number = 0;
  std::variant<ForwardWrite, ForwardRead, ReadIndexRequest, CatchUpRequest, ForwardTransfer> body;
  bool operator==(const PeerRequest&) const = default;
};

struct ReadAnswer {
  std::optional<std::string> value;  // nullopt for a missing key, a scan or a watch
  // The token of the state read; nullopt if nothing is applied.
  std::optional<protocol::Session> session;
  // The following fields are set only if the request asked for them.
  std::optional<protocol::KeyMeta> meta;
  std::optional<protocol::Page> page;
  std::optional<protocol::ChangePage> changes;
  // Set instead of `changes` if those are no longer kept: only changes after this index are.
  std::optional<Index> compacted_index;

  bool operator==(const ReadAnswer&) const = default;
};
struct ReadIndexReply {
  Index read_index;
  raft::HistoryHash read_hash;  // the history hash of the entry at `read_index`
  bool operator==(const ReadIndexReply&) const = default;
};
// The leader refuses a read, because its session token or index does not belong to the cluster's
// history. `commit_index` is the leader's commit index or applied index; for kFromFuture the read
// needs more than that. `verdict` is never kValid.
struct ReadRefusal {
  protocol::Verdict verdict = protocol::Verdict::kFromFuture;
  Index commit_index;
  bool operator==(const ReadRefusal&) const = default;
};
// Answers a CatchUpRequest. If `is_confirmed`, a quorum confirmed the leadership after the request
// arrived, so no entry after `commit_index` was committed when the request was sent. Otherwise
// `commit_index` is at least the requested index.
struct CatchUpReply {
  Index commit_index;
  ClusterId cluster;  // the leader's cluster id
  bool is_confirmed = false;
  bool operator==(const CatchUpReply&) const = default;
};
// The node has not served the request, usually because it does not lead. `leader` is empty if the
// node knows no leader, or does not trust its own state.
struct NotLeader {
  NodeId leader;
  bool operator==(const NotLeader&) const = default;
};

// Why a leader cannot append a command at the moment.
enum class RefusalReason {
  kDiskFull,            // the leader's disk is full
  kTooManyUncommitted,  // the leader has too many uncommitted entries or waiting writes
  kLevelTooLow,         // a member runs an older release that lacks this command
  kWouldLoseQuorum,     // after this membership change, too few voters would be reachable
};
// The leader cannot append the command and has done nothing. The request may be retried.
struct CannotAppend {
  RefusalReason refusal_reason = RefusalReason::kDiskFull;
  bool operator==(const CannotAppend&) const = default;
};

// The leader cannot hand over to the node that a ForwardTransfer names.
struct TransferRefused {
  bool operator==(const TransferRefused&) const = default;
};

struct PeerReply {
  uint64_t boot_id = 0;
  uint64_t number = 0;
  std::variant<protocol::ApplyResult, ReadAnswer, ReadRefusal, ReadIndexReply, CatchUpReply,
               NotLeader, CannotAppend, TransferRefused>
      result;
  bool operator==(const PeerReply&) const = default;
};

// The hash of the sender's state after the entry at `index`.
struct StateHash {
  Index index;
  uint64_t hash = 0;
  bool operator==(const StateHash&) const = default;
};

using PeerBody = std::variant<raft::Body, PeerRequest, PeerReply, StateHash>;

struct PeerMessage {
  // Defined out of line, because inline they add half a second to each file's compile time.
  PeerMessage();
  PeerMessage(raft::Header message_header, PeerBody&& message_body);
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
