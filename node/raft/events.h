// What the operator of a node may have to know about its part in consensus. Only facts:
// node/log_messages puts them into words. Fields named `leader`, `from` or `peer` are other nodes.
#ifndef TIDEMARK_NODE_RAFT_EVENTS_H_
#define TIDEMARK_NODE_RAFT_EVENTS_H_

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// --- Who leads. Each change is reported once, as it stands after a step --------------------------

struct BecameLeader {
  Term term;
  Index index;  // of the term's first entry
  bool operator==(const BecameLeader&) const = default;
};

struct SteppedDown {
  enum class Why {
    kNewerTerm,          // a newer term has begun
    kNoMajority,         // no majority has answered for an election timeout (CheckQuorum)
    kDiskHangs,          // DiskHangs says more
    kRolledBack,         // DiskRolledBack says more
    kStateDiffers,       // its state is not that of a majority
    kContradictsCommit,  // SnapshotContradictsLog says more
    kNoVoter,            // it has no vote any more
  };
  Term term;  // in which it led
  Why why = Why::kNewerTerm;
  bool operator==(const SteppedDown&) const = default;
};

struct FollowsLeader {
  NodeId leader;
  Term term;
  bool operator==(const FollowsLeader&) const = default;
};

// The leader that this node follows was elected once more.
struct LeaderReelected {
  NodeId leader;
  Term term;
  bool operator==(const LeaderReelected&) const = default;
};

struct LostLeader {
  NodeId leader;
  std::optional<Term>
      newer_term;  // that has begun; absent: nothing came from the leader for too long
  bool operator==(const LostLeader&) const = default;
};

// This leader hands its leadership over to `to`, and proposes nothing meanwhile.
struct TransfersLeadership {
  NodeId to;
  Term term;
  bool operator==(const TransfersLeadership&) const = default;
};

// `to` has not taken the leadership over within an election timeout.
struct TransferFailed {
  NodeId to;
  Term term;
  bool operator==(const TransferFailed&) const = default;
};

// --- How a cluster begins ------------------------------------------------------------------------

struct BootstrapsCluster {
  ClusterId cluster;
  std::vector<NodeId> node_ids;
  bool operator==(const BootstrapsCluster&) const = default;
};

// Somebody needs a leader, and the cluster cannot be bootstrapped without these.
struct AwaitsBootstrap {
  std::vector<NodeId> node_ids;
  std::vector<NodeId> silent;    // have not answered
  std::vector<NodeId> refusing;  // have said no
  NodeId founder;                // waits for others, where nobody stands above
  bool operator==(const AwaitsBootstrap&) const = default;
};

// `from` asked for a bootstrap, and this node has a log already.
struct EmptiedFounder {
  NodeId from;
  bool operator==(const EmptiedFounder&) const = default;
};

// `from` was started for another set of nodes than this one.
struct NodeIdsDiffer {
  NodeId from;
  std::vector<NodeId> theirs;
  std::vector<NodeId> ours;
  bool operator==(const NodeIdsDiffer&) const = default;
};

// --- Messages that are not believed --------------------------------------------------------------

struct RefusedOtherCluster {
  NodeId from;
  ClusterId theirs;
  ClusterId ours;
  bool operator==(const RefusedOtherCluster&) const = default;
};

struct RefusedByOtherCluster {
  NodeId from;
  bool operator==(const RefusedByOtherCluster&) const = default;
};

struct RefusedTerm {
  enum class Why {
    kTooHigh,  // beyond the highest term there is
    kTooFar,   // no cluster gets there from this node's term
  };
  NodeId from;
  Term theirs;
  Term ours;
  Why why = Why::kTooHigh;
  bool operator==(const RefusedTerm&) const = default;
};

// `from` says that it leads in a term in which this node was elected.
struct RefusedSecondLeader {
  NodeId from;
  Term term;
  bool operator==(const RefusedSecondLeader&) const = default;
};

// `from` sent another entry than the one that this node has at that position.
struct RefusedOtherEntry {
  NodeId from;
  LogPosition at;
  bool operator==(const RefusedOtherEntry&) const = default;
};

// A snapshot ends with an entry of a later term than the one in which it was sent.
struct RefusedSnapshot {
  Term last_included;
  Term sent_in;
  bool operator==(const RefusedSnapshot&) const = default;
};

// --- Nodes that the configuration does not name --------------------------------------------------

// This node is unlisted: the cluster knows another incarnation of it, or none.
struct IsUnlisted {
  ClusterId cluster;
  Incarnation incarnation;
  bool operator==(const IsUnlisted&) const = default;
};

struct PeerIsUnlisted {
  NodeId peer;
  bool operator==(const PeerIsUnlisted&) const = default;
};

// This node had no log, and its cluster did not take it as it was, because of its term or because
// it had been removed: it is another incarnation now.
struct IncarnationReset {
  Term former_term;
  Incarnation incarnation;
  bool operator==(const IncarnationReset&) const = default;
};

// `peer` has everything up to this node's snapshot at `index`. `sent_bytes` of the file's
// `file_bytes` were sent; it is more if some were lost on the way.
struct SnapshotSent {
  NodeId peer;
  Index index;
  uint64_t file_bytes = 0;
  uint64_t sent_bytes = 0;
  bool operator==(const SnapshotSent&) const = default;
};

// --- Levels --------------------------------------------------------------------------------------

// All members know `level`, so this leader raises the cluster to it.
struct RaisesLevel {
  Level level;
  bool operator==(const RaisesLevel&) const = default;
};

// --- Membership ----------------------------------------------------------------------------------

// This leader changes the members. `joins`: the nodes that become members, or another incarnation
// of a member; `leaves`: those that will be no members any more; `votes`: the voters after the
// change.
struct ChangesMembers {
  Index index;  // of the configuration
  std::vector<NodeId> joins;
  std::vector<NodeId> leaves;
  std::vector<NodeId> votes;
  bool operator==(const ChangesMembers&) const = default;
};

// This node is no member any more, as the configuration at `index` says, which is committed.
struct WasRemoved {
  ClusterId cluster;
  Index index;
  bool operator==(const WasRemoved&) const = default;
};

// --- Disks and histories -------------------------------------------------------------------------

// This leader's disk has not acknowledged an entry that a majority without it has on disk.
struct DiskHangs {
  Index waits_for;
  bool operator==(const DiskHangs&) const = default;
};

// This node lacks `lost`, which it had acknowledged to `leader`. Its log ends with `last`.
struct DiskRolledBack {
  NodeId leader;
  Term leader_term;
  LogPosition lost;
  LogPosition last;
  bool operator==(const DiskRolledBack&) const = default;
};

// `peer` had acknowledged `lost`, and lacks the entry at `lacks` now.
struct PeerRolledBack {
  NodeId peer;
  LogPosition lost;
  Index lacks;
  bool operator==(const PeerRolledBack&) const = default;
};

// `leader` says that this node lacks `lost`; it has that entry.
struct RollbackRefuted {
  NodeId leader;
  LogPosition lost;
  bool operator==(const RollbackRefuted&) const = default;
};

// `leader` has another entry at `index` than this node, where that one is committed.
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

// No term comes after this one, so this node stands for no election.
struct TermsExhausted {
  Term term;
  bool operator==(const TermsExhausted&) const = default;
};

// `candidate` has no entry at `index`, or another one than this node has committed there.
struct RefusedOtherHistory {
  NodeId candidate;
  Index index;
  bool operator==(const RefusedOtherHistory&) const = default;
};

// --- Timeouts -----------------------------------------------------------------------------------

// The timeouts are longer than the options say, because of what this node has measured. An
// election is given from `min` to `max`.
struct TimeoutsLengthened {
  Duration round_trip;
  Duration sync;
  uint32_t failed_elections = 0;
  Duration min;
  Duration max;
  bool operator==(const TimeoutsLengthened&) const = default;
};

// They are those of the options again.
struct TimeoutsRestored {
  bool operator==(const TimeoutsRestored&) const = default;
};

using Event =
    std::variant<BecameLeader, SteppedDown, FollowsLeader, LeaderReelected, LostLeader,
                 TransfersLeadership, TransferFailed, BootstrapsCluster, AwaitsBootstrap,
                 EmptiedFounder, NodeIdsDiffer, RefusedOtherCluster, RefusedByOtherCluster,
                 RefusedTerm, RefusedSecondLeader, RefusedOtherEntry, RefusedSnapshot, IsUnlisted,
                 PeerIsUnlisted, IncarnationReset, SnapshotSent, DiskHangs, DiskRolledBack,
                 PeerRolledBack, RollbackRefuted, CommittedEntryContradicted,
                 SnapshotContradictsLog, TermsExhausted, RaisesLevel, ChangesMembers, WasRemoved,
                 RefusedOtherHistory, TimeoutsLengthened, TimeoutsRestored>;

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_EVENTS_H_
