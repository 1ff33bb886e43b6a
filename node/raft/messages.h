// The messages between nodes that concern consensus. No field's meaning depends on another field.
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

// Every message between nodes has one. `to.incarnation` is zero if the sender does not know it yet.
// `cluster` is zero if the sender has no log.
struct Header {
  Member from;
  Member to;
  ClusterId cluster;
  bool operator==(const Header&) const = default;
};

// What a vote is for.
enum class Ballot {
  kPreVote,    // "would you vote for me?" Changes nothing at either node (dissertation §9.6)
  kElection,   // an election as in the paper (§5.2)
  kBootstrap,  // the first election of a cluster, which needs the votes of all nodes
  // An election that the leader has asked for. Also those vote that hear the leader (dissertation
  // §4.2.3).
  kTransfer,
};

struct RequestVote {
  Ballot ballot = Ballot::kElection;   // not kBootstrap
  Term term;                           // in which the candidate stands, or would stand
  LogPosition last;                    // the candidate's last entry
  std::optional<RecentTerms> history;  // up to there
  bool operator==(const RequestVote&) const = default;
};

struct RequestBootstrap {
  Term term;
  std::vector<NodeId> node_ids;  // sorted: all nodes of the cluster, as the sender was told
  bool operator==(const RequestBootstrap&) const = default;
};

struct Vote {
  Term term;  // the voter's, after it has handled the request
  Ballot ballot = Ballot::kElection;
  Term asked_term;  // that of the request
  bool granted = false;
  bool operator==(const Vote&) const = default;
};

// Most messages contain one entry, for which this needs no memory of its own.
using SentEntries = absl::InlinedVector<EntryRef, 1>;

// Rounds count the leader's messages in this term. The answer repeats the round, so that the leader
// knows when the follower still followed it (dissertation §6.4). Each term begins with round 1, and
// a node whose disk was rolled back may lead in the same term again. So a round is identified by
// three fields: term, boot_id and round.
struct AppendEntries {
  Term term;
  LogPosition prev;
  SentEntries entries;
  Index commit_index;
  uint64_t round = 0;
  BootId boot_id;
  HistoryHash prev_hash;
};

// What an answer repeats of the message that it answers. The answer counts only if boot id and term
// are the leader's own when it arrives (docs/internals/consensus.md, rounds).
struct RoundEcho {
  BootId boot_id;
  Term term;
  uint64_t round = 0;
  bool operator==(const RoundEcho&) const = default;
};

// A follower's state at the moment when it sent a question. With it, the leader may be able to
// confirm a read without a round (docs/internals/consensus.md, a read index without a round).
struct FollowerState {
  Term term;
  BootId leader_boot_id;
  LogPosition last;
  HistoryHash last_hash;
  bool operator==(const FollowerState&) const = default;
};

struct Appended {
  Index match_index;  // up to here the follower has the leader's log on disk
  bool operator==(const Appended&) const = default;
};

// `sent`: an AppendEntries or a Rollback.
template <typename Sent>
RoundEcho EchoOf(const Sent& sent) {
  return {sent.boot_id, sent.term, sent.round};
}

// The follower has no entry at `prev`, or one of another term. `term` and `first_index` let the
// leader skip a whole term (§5.3, end). If it has that term from another history, it answers as if
// its log ended before the term.
struct Conflict {
  Index prev_index;   // that of the request, so that the leader recognizes a late answer
  Term term;          // the follower's at prev_index; zero if its log ends before that
  Index first_index;  // the first one of that term; if the log ends before, the first free index
  bool operator==(const Conflict&) const = default;
};

struct AppendReply {
  Term term;  // the follower's
  RoundEcho echo;
  std::variant<Appended, Conflict> result;
  bool operator==(const AppendReply&) const = default;
};

// A part of the leader's snapshot, for a peer that needs entries which the leader's log no longer
// has (§7). Without bytes it is a probe, which asks how much the peer has; `offset` has no meaning
// then. These messages may wait behind each other for long, so they are no heartbeats and belong to
// no round: the peer is sent AppendEntries, too.
struct InstallSnapshot {
  Term term;
  uint64_t probe = 0;  // the number of the last probe that was sent before, or of this one
  SnapshotPiece piece;
  BootId boot_id;
  std::optional<RecentTerms> history;  // up to the snapshot's last entry
  bool operator==(const InstallSnapshot&) const = default;
};

// What an answer about a snapshot repeats, as RoundEcho. `probe` is the highest number that has
// arrived with this file.
struct ProbeEcho {
  BootId boot_id;
  Term term;
  uint64_t probe = 0;
  bool operator==(const ProbeEcho&) const = default;
};

// How much of a snapshot a peer has. After it has installed the snapshot, it sends an AppendReply
// of round 0 instead. last_included, bytes and checksum identify the file.
struct InstallReply {
  Term term;  // the follower's
  ProbeEcho echo;
  LogPosition last_included;
  uint64_t bytes = 0;
  uint64_t checksum = 0;
  uint64_t offset = 0;   // where the next piece must begin
  uint64_t written = 0;  // everything before this offset is in the file
  bool operator==(const InstallReply&) const = default;
};

// The leader's entry at `committed`, and everything before it, is committed. There is no answer,
// and it proves no round. If it is lost, the next AppendEntries makes up for it.
struct CommitNotice {
  Term term;
  LogPosition committed;
  HistoryHash committed_hash;
  bool operator==(const CommitNotice&) const = default;
};

// Tells the leader of an older term that a newer one has begun (figure 2: "Reply false if term <
// currentTerm"). It repeats no round and does not say what became of the leader's message.
struct NewerTerm {
  Term term;
  bool operator==(const NewerTerm&) const = default;
};

// A leader's answer to a node that has no log and is in a later term. The configuration does not
// name that incarnation, so the leader does not adopt its term.
struct Unlisted {
  Term term;  // the leader's
  bool operator==(const Unlisted&) const = default;
};

// Tells a peer that its disk was rolled back: it had acknowledged the entry `lost`, and its answer
// to a later round shows that it lacks it. The peer is sent nothing else. If it has the entry after
// all, it answers with an AppendReply.
struct Rollback {
  Term term;
  uint64_t round = 0;  // see AppendEntries
  LogPosition lost;
  BootId boot_id;
  HistoryHash lost_hash;
  bool operator==(const Rollback&) const = default;
};

// The leader hands its leadership over: the receiver is to start an election at once (dissertation
// §3.10). There is no answer except to a leader of an older term.
struct TimeoutNow {
  Term term;
  LogPosition last;  // the leader's last entry, which the receiver has acknowledged
  bool operator==(const TimeoutNow&) const = default;
};

// Asks the first node to bootstrap the cluster, because somebody needs a leader.
struct BootstrapWanted {
  std::vector<NodeId> node_ids;
  bool operator==(const BootstrapWanted&) const = default;
};

// The message was for another incarnation of this node. The header contains the present one.
struct WrongIncarnation {
  bool operator==(const WrongIncarnation&) const = default;
};

// The message was from another cluster. The header contains the one to which this node belongs.
struct WrongCluster {
  bool operator==(const WrongCluster&) const = default;
};

// Answers any message of an incarnation that is no member any more. The configuration at `index`,
// which is committed, says so.
struct Removed {
  Index index;
  std::optional<RecentTerms> history;  // up to there
  bool operator==(const Removed&) const = default;
};

// A leader's ping for a peer whose answers are late. Neither it nor the Pong waits for
// entries or for a disk (docs/internals/consensus.md, slow is not dead).
struct Ping {
  Term term;
  BootId boot_id;
  Time sent_at;         // on the leader's clock
  Duration round_trip;  // the longest that the leader has measured lately
  bool operator==(const Ping&) const = default;
};

// Repeats the first three fields of a Ping. It keeps the leader from stepping down, but confirms no
// read.
struct Pong {
  Term term;
  BootId boot_id;
  Time sent_at;
  Duration sync;  // the longest that the sender's disk has taken lately
  bool operator==(const Pong&) const = default;
};

using Body =
    std::variant<RequestVote, RequestBootstrap, Vote, AppendEntries, AppendReply, BootstrapWanted,
                 WrongIncarnation, WrongCluster, InstallSnapshot, InstallReply, NewerTerm, Unlisted,
                 CommitNotice, Rollback, TimeoutNow, Removed, Ping, Pong>;

// Returns whether a message must not wait behind entries or snapshots. These messages are short,
// and need no order among the others.
bool IsUrgent(const Body& body);

struct Message {
  // Defined in one source: where they are inline, the compiler needs half a second for them.
  Message(Header its_header, Body&& its_body);
  Message(const Member& from, const Member& to, ClusterId cluster, Body&& its_body);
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
