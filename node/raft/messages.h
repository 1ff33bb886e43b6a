// The consensus messages that nodes exchange.
#ifndef TIDEMARK_NODE_RAFT_MESSAGES_H_
#define TIDEMARK_NODE_RAFT_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "common/base/time.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// The header of every message between nodes. `to.incarnation` is zero if the sender does not know
// it yet. `cluster` is zero if the sender has no log.
struct Header {
  Member from;
  Member to;
  ClusterId cluster;
  bool operator==(const Header&) const = default;
};

// The kind of election that a vote belongs to.
enum class ElectionKind {
  kPreVote,    // "would you vote for me?" Changes no term or vote (dissertation §9.6)
  kElection,   // an election as in the paper (§5.2)
  kBootstrap,  // the first election of a cluster, which needs the votes of all nodes
  // An election that the leader has requested. Even nodes that hear from the leader may vote in it
  // (dissertation §4.2.3).
  kTransfer,
};

struct RequestVote {
  ElectionKind election_kind = ElectionKind::kElection;  // never kBootstrap
  Term term;                                             // the election's term, also in a pre-vote
  LogPosition last_entry;                                // the candidate's last entry
  std::optional<RecentTerms> recent_terms;               // the term hashes up to `last_entry`
  bool operator==(const RequestVote&) const = default;
};

struct RequestBootstrap {
  Term term;
  std::vector<NodeId> node_ids;  // all nodes in the sender's startup list, sorted
  bool operator==(const RequestBootstrap&) const = default;
};

struct Vote {
  Term term;  // the voter's term, after it has handled the request
  ElectionKind election_kind = ElectionKind::kElection;
  Term request_term;  // the term of the request
  bool granted = false;
  bool operator==(const Vote&) const = default;
};

// Most messages contain one entry, which this vector stores without allocating.
using EntryBatch = absl::InlinedVector<EntryRef, 1>;

// `round` counts the leader's heartbeat rounds in this term. The reply echoes it, so that the
// leader knows when the follower still followed it (dissertation §6.4). Each term begins with round
// 1, and a node whose disk was rolled back may lead in the same term again. So a round is
// identified by three fields: term, boot_id and round.
struct AppendEntries {
  Term term;
  LogPosition prev;
  EntryBatch entries;
  Index commit_index;
  uint64_t round = 0;
  BootId boot_id;
  HistoryHash prev_hash;
};

// The fields that a reply echoes from the leader's message. The reply counts only if boot id and
// term are still the leader's own when it arrives (docs/internals/consensus.md, rounds).
struct RoundEcho {
  BootId boot_id;
  Term term;
  uint64_t round = 0;
  bool operator==(const RoundEcho&) const = default;
};

// A follower's state at the moment when it sent a read request. With it, the leader may be able to
// confirm the read without a heartbeat round (docs/internals/consensus.md, a read index without a
// round).
struct FollowerState {
  Term term;
  BootId leader_boot_id;
  LogPosition last_entry;
  HistoryHash last_hash;
  bool operator==(const FollowerState&) const = default;
};

struct AppendAccepted {
  Index match_index;  // up to here the follower has the leader's log on disk
  bool operator==(const AppendAccepted&) const = default;
};

// Returns the fields that the reply to `sent`, an AppendEntries or a RollbackNotice, must echo.
template <typename LeaderMessage>
RoundEcho EchoOf(const LeaderMessage& sent) {
  return {sent.boot_id, sent.term, sent.round};
}

// Rejects an AppendEntries: the follower has no entry at `prev`, or one of another term. `term` and
// `first_index` let the leader skip a whole term (§5.3, end). If the term matches but the history
// hash does not, the follower replies as if its log ended before that term.
struct AppendConflict {
  Index prev_index;   // copied from the request, so that the leader recognizes a late reply
  Term term;          // the follower's term at prev_index; zero if its log ends before that
  Index first_index;  // the first index of `term`; if the log is too short, its last index + 1
  bool operator==(const AppendConflict&) const = default;
};

struct AppendReply {
  Term term;  // the follower's term
  RoundEcho echo;
  std::variant<AppendAccepted, AppendConflict> result;
  bool operator==(const AppendReply&) const = default;
};

// A chunk of the leader's snapshot, for a peer that needs entries which the leader's log no longer
// has (§7). A message without bytes is a probe, which asks how much the peer has; its `offset` is
// unused then. These messages may be queued for a long time, so they do not count as heartbeats:
// the peer is also sent AppendEntries.
struct InstallSnapshot {
  Term term;
  uint64_t probe_number = 0;  // this probe's number; for a chunk, that of the last probe sent
  SnapshotChunk chunk;
  BootId boot_id;
  std::optional<RecentTerms> recent_terms;  // the term hashes up to the snapshot's last entry
  bool operator==(const InstallSnapshot&) const = default;
};

// The fields that an InstallReply echoes, like RoundEcho. `probe_number` is the highest probe
// number received for this file.
struct ProbeEcho {
  BootId boot_id;
  Term term;
  uint64_t probe_number = 0;
  bool operator==(const ProbeEcho&) const = default;
};

// A peer's report of how much of a snapshot it has. last_included, file_bytes and checksum identify
// the file. After it has installed the snapshot, the peer sends an AppendReply of round 0 instead.
struct InstallReply {
  Term term;  // the follower's term
  ProbeEcho echo;
  LogPosition last_included;
  uint64_t file_bytes = 0;
  uint64_t checksum = 0;
  uint64_t next_offset = 0;    // where the next chunk must begin
  uint64_t written_bytes = 0;  // everything before this offset is in the file
  bool operator==(const InstallReply&) const = default;
};

// Tells a follower that the leader's log is committed up to `committed_entry`. It is not
// acknowledged, and confirms no heartbeat round. If it is lost, the next AppendEntries carries the
// commit index.
struct CommitNotice {
  Term term;
  LogPosition committed_entry;
  HistoryHash committed_hash;
  bool operator==(const CommitNotice&) const = default;
};

// Tells the leader of an older term that a newer one has begun (figure 2: "Reply false if term <
// currentTerm"). It echoes no round, and is not an acknowledgement or a conflict.
struct NewerTerm {
  Term term;
  bool operator==(const NewerTerm&) const = default;
};

// Tells a non-voter with an empty log that the leader ignores its higher term, because the
// configuration does not name that incarnation as a voter. The receiver resets its term and takes a
// new identity.
struct UnlistedNotice {
  Term term;  // the leader's term
  bool operator==(const UnlistedNotice&) const = default;
};

// Tells a peer that its disk was rolled back: it had acknowledged the entry `lost_entry`, but a
// later reply shows that it lacks that entry. The peer is sent nothing else. If it has the entry
// after all, it answers with an AppendReply.
struct RollbackNotice {
  Term term;
  uint64_t round = 0;  // the leader's heartbeat round, which a reply echoes
  LogPosition lost_entry;
  BootId boot_id;
  HistoryHash lost_hash;
  bool operator==(const RollbackNotice&) const = default;
};

// Tells the receiver to start an election at once, to take over the leadership (dissertation
// §3.10). The receiver replies only if `term` is outdated.
struct TimeoutNow {
  Term term;
  LogPosition last_entry;  // the leader's last entry, which the receiver has acknowledged
  bool operator==(const TimeoutNow&) const = default;
};

// Asks the founder (the node that starts a new cluster) to bootstrap the cluster, because a request
// needs a leader.
struct BootstrapWanted {
  std::vector<NodeId> node_ids;
  bool operator==(const BootstrapWanted&) const = default;
};

// Rejects a message that was addressed to another incarnation (id of a node's data) of this node.
// The header has the current incarnation.
struct WrongIncarnation {
  bool operator==(const WrongIncarnation&) const = default;
};

// Rejects a message from another cluster. The header has this node's cluster id.
struct WrongCluster {
  bool operator==(const WrongCluster&) const = default;
};

// The reply to a message from an incarnation that the cluster has removed. The removal is committed
// at or before `index`.
struct RemovalNotice {
  Index index;
  std::optional<RecentTerms> recent_terms;  // the term hashes up to `index`
  bool operator==(const RemovalNotice&) const = default;
};

// A leader's ping to a peer whose replies may be late. Neither the Ping nor the Pong queues behind
// entries or waits for a disk (docs/internals/consensus.md, slow is not dead).
struct Ping {
  Term term;
  BootId boot_id;
  Time sent_at;         // on the leader's clock
  Duration round_trip;  // the longest round trip that the leader has measured recently
  bool operator==(const Ping&) const = default;
};

// The reply to a Ping, whose first three fields it echoes. It keeps the leader from stepping down
// for a limited time, but confirms no read.
struct Pong {
  Term term;
  BootId boot_id;
  Time sent_at;
  Duration sync_latency;  // the sender's longest recent disk sync
  bool operator==(const Pong&) const = default;
};

using Body = std::variant<RequestVote, RequestBootstrap, Vote, AppendEntries, AppendReply,
                          BootstrapWanted, WrongIncarnation, WrongCluster, InstallSnapshot,
                          InstallReply, NewerTerm, UnlistedNotice, CommitNotice, RollbackNotice,
                          TimeoutNow, RemovalNotice, Ping, Pong>;

// Returns whether a message must not queue behind entries or snapshots. Such messages are short,
// and may overtake others.
bool IsUrgent(const Body& body);

struct Message {
  // Defined out of line, because inline they add half a second to each file's compile time.
  Message(Header message_header, Body&& message_body);
  Message(const Member& from, const Member& to, ClusterId cluster, Body&& message_body);
  Message(const Message&);
  Message(Message&&) noexcept;
  Message& operator=(const Message&);
  Message& operator=(Message&&) noexcept;
  ~Message();

  Header header;
  Body body;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_MESSAGES_H_
