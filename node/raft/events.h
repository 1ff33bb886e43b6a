// Raft events to report to a node's operator. They hold only data; node/log_messages turns them
// into text. Fields named `leader`, `from` or `peer` are other nodes.
#ifndef TIDEMARK_NODE_RAFT_EVENTS_H_
#define TIDEMARK_NODE_RAFT_EVENTS_H_

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// --- Leadership. Each change is reported once, at the end of a step ------------------------------

struct BecameLeader {
  Term term;
  Index index;  // the index of the term's first entry
  bool operator==(const BecameLeader&) const = default;
};

struct SteppedDown {
  enum class Reason {
    kNewerTerm,          // a newer term has begun
    kNoMajority,         // no majority has answered for an election timeout (CheckQuorum)
    kDiskHangs,          // this node's disk does not acknowledge writes
    kRolledBack,         // this node's disk was replaced by an older copy
    kStateDiffers,       // this node's state differs from the majority's
    kContradictsCommit,  // a received snapshot conflicts with this node's log
    kNoLongerVoter,      // this node is no longer a voter
  };
  Term term;  // the term in which this node led
  Reason reason = Reason::kNewerTerm;
  bool operator==(const SteppedDown&) const = default;
};

struct StartedFollowing {
  NodeId leader;
  Term term;
  bool operator==(const StartedFollowing&) const = default;
};

// The leader that this node follows was elected once more.
struct LeaderReelected {
  NodeId leader;
  Term term;
  bool operator==(const LeaderReelected&) const = default;
};

struct LostLeader {
  NodeId leader;
  std::optional<Term> newer_term;  // absent if the term has not changed, as after a timeout
  bool operator==(const LostLeader&) const = default;
};

// This leader hands its leadership over to `to`, and proposes nothing meanwhile.
struct TransferStarted {
  NodeId to;
  Term term;
  bool operator==(const TransferStarted&) const = default;
};

// `to` has not taken the leadership over within an election timeout.
struct TransferFailed {
  NodeId to;
  Term term;
  bool operator==(const TransferFailed&) const = default;
};

// --- How a cluster begins ------------------------------------------------------------------------

struct BootstrappingCluster {
  ClusterId cluster;
  std::vector<NodeId> node_ids;
  bool operator==(const BootstrappingCluster&) const = default;
};

// A request needs a leader, but the cluster cannot be bootstrapped without the nodes in
// `silent_nodes` and `refusing_nodes`.
struct WaitingForBootstrap {
  std::vector<NodeId> node_ids;
  std::vector<NodeId> silent_nodes;  // nodes that have not answered
  std::vector<NodeId> refusing_nodes;
  NodeId founder;  // the node that runs the bootstrap
  bool operator==(const WaitingForBootstrap&) const = default;
};

// `from` asked to bootstrap a new cluster, but this node already has a log. So `from` has probably
// lost its data.
struct BootstrapRequestRefused {
  NodeId from;
  bool operator==(const BootstrapRequestRefused&) const = default;
};

// `from` was started with a different list of nodes than this node.
struct NodeIdsDiffer {
  NodeId from;
  std::vector<NodeId> their_ids;
  std::vector<NodeId> our_ids;
  bool operator==(const NodeIdsDiffer&) const = default;
};

// --- Refused messages ----------------------------------------------------------------------------

struct RefusedOtherCluster {
  NodeId from;
  ClusterId their_cluster;
  ClusterId our_cluster;
  bool operator==(const RefusedOtherCluster&) const = default;
};

struct RefusedByOtherCluster {
  NodeId from;
  bool operator==(const RefusedByOtherCluster&) const = default;
};

struct RefusedTerm {
  enum class Reason {
    kTooHigh,      // the term is above kMaxTerm
    kTooFarAhead,  // the term is implausibly far above this node's
  };
  NodeId from;
  Term their_term;
  Term our_term;
  Reason reason = Reason::kTooHigh;
  bool operator==(const RefusedTerm&) const = default;
};

// `from` claims to lead in a term in which this node was elected.
struct RefusedSecondLeader {
  NodeId from;
  Term term;
  bool operator==(const RefusedSecondLeader&) const = default;
};

// `from` sent an entry that differs from this node's entry with the same index and term.
struct RefusedConflictingEntry {
  NodeId from;
  LogPosition position;
  bool operator==(const RefusedConflictingEntry&) const = default;
};

// This node refused a snapshot whose last entry has a later term than the message that carried it.
struct RefusedSnapshot {
  Term last_included_term;
  Term message_term;
  bool operator==(const RefusedSnapshot&) const = default;
};

// --- Nodes that the configuration does not name --------------------------------------------------

// This node is not a member: the configuration lists its name with another incarnation (id of a
// node's data), or not at all.
struct SelfIsUnlisted {
  ClusterId cluster;
  Incarnation incarnation;
  bool operator==(const SelfIsUnlisted&) const = default;
};

struct PeerIsUnlisted {
  NodeId peer;
  bool operator==(const PeerIsUnlisted&) const = default;
};

// This node has chosen a new incarnation (id of its data). It had no log, and its cluster rejected
// the old incarnation, which had too high a term or had been removed.
struct IncarnationReset {
  Term former_term;
  Incarnation incarnation;
  bool operator==(const IncarnationReset&) const = default;
};

// `peer` has everything up to this node's snapshot at `index`. `sent_bytes` were sent for a file of
// `file_bytes`; lost chunks make `sent_bytes` larger.
struct SnapshotSent {
  NodeId peer;
  Index index;
  uint64_t file_bytes = 0;
  uint64_t sent_bytes = 0;
  bool operator==(const SnapshotSent&) const = default;
};

// --- Feature levels ------------------------------------------------------------------------------

// All members support feature level `level`, so this leader raises the cluster to it.
struct RaisingFeatureLevel {
  FeatureLevel level;
  bool operator==(const RaisingFeatureLevel&) const = default;
};

// --- Membership ----------------------------------------------------------------------------------

// This leader changes the members. `joining` lists the new members, including new incarnations of
// existing ones. `leaving` lists the departing members, and `voters` the voters after the change.
struct ChangingMembers {
  Index index;  // the index of the configuration entry
  std::vector<NodeId> joining;
  std::vector<NodeId> leaving;
  std::vector<NodeId> voters;
  bool operator==(const ChangingMembers&) const = default;
};

// This node was removed from the cluster, by a configuration that is committed at or before
// `index`.
struct RemovedFromCluster {
  ClusterId cluster;
  Index index;
  bool operator==(const RemovedFromCluster&) const = default;
};

// --- Disks and histories -------------------------------------------------------------------------

// The other nodes have an entry on a majority of disks, but this leader's own disk has not
// acknowledged it.
struct DiskHangDetected {
  Index awaited_index;
  bool operator==(const DiskHangDetected&) const = default;
};

// This node's disk was rolled back: it lacks the entry `lost_entry`, which it had acknowledged to
// `leader`. Its log ends at `last_entry`.
struct DiskRolledBack {
  NodeId leader;
  Term leader_term;
  LogPosition lost_entry;
  LogPosition last_entry;
  bool operator==(const DiskRolledBack&) const = default;
};

// The disk of `peer` was rolled back: it had acknowledged the entry `lost_entry`, but now lacks the
// entry at index `first_missing_index`.
struct PeerRolledBack {
  NodeId peer;
  LogPosition lost_entry;
  Index first_missing_index;
  bool operator==(const PeerRolledBack&) const = default;
};

// `leader` claims that this node has lost the entry `lost_entry`, but this node has it.
struct RollbackRefuted {
  NodeId leader;
  LogPosition lost_entry;
  bool operator==(const RollbackRefuted&) const = default;
};

// The log of `leader` differs from this node's committed entries, at or before `index`.
struct CommittedEntryContradicted {
  NodeId leader;
  Index index;
  bool operator==(const CommittedEntryContradicted&) const = default;
};

// This node leads, and was given a snapshot of committed entries that its log does not have.
struct SnapshotContradictsLog {
  Index index;
  bool operator==(const SnapshotContradictsLog&) const = default;
};

// The term has reached its maximum, so this node starts no more elections.
struct TermsExhausted {
  Term term;
  bool operator==(const TermsExhausted&) const = default;
};

// This node refused its vote, because `candidate` lacks the entry that this node has committed at
// `index`.
struct RefusedVoteForOtherHistory {
  NodeId candidate;
  Index index;
  bool operator==(const RefusedVoteForOtherHistory&) const = default;
};

// --- Timeouts -----------------------------------------------------------------------------------

// Measured delays have made the timeouts longer than configured. The timeout of an election is now
// between `min_timeout` and `max_timeout`.
struct TimeoutsLengthened {
  Duration round_trip;
  Duration sync_latency;
  uint32_t failed_elections = 0;
  Duration min_timeout;
  Duration max_timeout;
  bool operator==(const TimeoutsLengthened&) const = default;
};

// The timeouts are back at their configured values.
struct TimeoutsRestored {
  bool operator==(const TimeoutsRestored&) const = default;
};

using Event =
    std::variant<BecameLeader, SteppedDown, StartedFollowing, LeaderReelected, LostLeader,
                 TransferStarted, TransferFailed, BootstrappingCluster, WaitingForBootstrap,
                 BootstrapRequestRefused, NodeIdsDiffer, RefusedOtherCluster, RefusedByOtherCluster,
                 RefusedTerm, RefusedSecondLeader, RefusedConflictingEntry, RefusedSnapshot,
                 SelfIsUnlisted, PeerIsUnlisted, IncarnationReset, SnapshotSent, DiskHangDetected,
                 DiskRolledBack, PeerRolledBack, RollbackRefuted, CommittedEntryContradicted,
                 SnapshotContradictsLog, TermsExhausted, RaisingFeatureLevel, ChangingMembers,
                 RemovedFromCluster, RefusedVoteForOtherHistory, TimeoutsLengthened,
                 TimeoutsRestored>;

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_EVENTS_H_
