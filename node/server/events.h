// Events to report to a node's operator. They hold only data; node/log_messages turns them into
// text.
#ifndef TIDEMARK_NODE_SERVER_EVENTS_H_
#define TIDEMARK_NODE_SERVER_EVENTS_H_

#include <cstdint>
#include <string>
#include <variant>

#include "common/base/time.h"
#include "node/raft/events.h"
#include "node/raft/types.h"

namespace tidemark::server {

// --- The disk ------------------------------------------------------------------------------------

// This node's disk has no space left for log entries, or for the snapshot that would shorten the
// log. DiskHasSpace reports the recovery.
struct DiskIsFull {
  bool operator==(const DiskIsFull&) const = default;
};
struct DiskHasSpace {
  bool operator==(const DiskHasSpace&) const = default;
};

// The disk had no space for a snapshot of this node's state.
struct SnapshotNotWritten {
  bool operator==(const SnapshotNotWritten&) const = default;
};

// A snapshot from the leader failed validation.
struct SnapshotDamaged {
  Index last_included;
  std::string problem;
  bool operator==(const SnapshotDamaged&) const = default;
};

// This node drops its keys before it loads a snapshot, because the old and the new state do not
// both fit in memory.
struct LoadingSnapshotInPlace {
  Index last_included;
  bool operator==(const LoadingSnapshotInPlace&) const = default;
};

// Loading the snapshot failed after the keys were dropped, so the node must restart from its disk.
struct LoadInPlaceFailed {
  Index last_included;
  std::string problem;
  bool operator==(const LoadInPlaceFailed&) const = default;
};

// This node's own snapshot was found to be damaged while it was sent.
struct OwnSnapshotDamaged {
  Index last_included;
  bool operator==(const OwnSnapshotDamaged&) const = default;
};

// A peer lacks entries that this node could not read from its disk.
struct OwnLogUnreadable {
  Index first_index;
  std::string problem;
  bool operator==(const OwnLogUnreadable&) const = default;
};

// The log shows that this node registered as a writer, but its disk has no record of that
// registration. So the disk was rolled back.
struct RegistrationNotOnDisk {
  uint64_t number_in_log = 0;  // the number of the registration in the log
  // The last registration number on disk. It can equal `number_in_log` if the two registrations
  // have different secrets.
  uint64_t number_on_disk = 0;
  bool operator==(const RegistrationNotOnDisk&) const = default;
};

// --- States that differ --------------------------------------------------------------------------

// At `index`, `peer`'s state differs from that of a majority that includes this node.
struct PeerStateDiffers {
  NodeId peer;
  Index index;
  bool operator==(const PeerStateDiffers&) const = default;
};

// At `index`, this node's state differs from the majority's, so this node stops serving requests.
struct StateDiffers {
  Index index;
  bool operator==(const StateDiffers&) const = default;
};

// The nodes' states differ at `index`, and this node has seen no majority agree on one, so it stops
// serving requests.
struct NoStateMajority {
  Index index;
  bool operator==(const NoStateMajority&) const = default;
};

// After NoStateMajority, a majority turned out to share this node's state at `index`.
struct StateMajorityFound {
  Index index;
  bool operator==(const StateMajorityFound&) const = default;
};

// --- Peers ---------------------------------------------------------------------------------------

// A peer has returned a result that is impossible for the type of the forwarded write.
struct ImpossibleWriteOutcome {
  bool operator==(const ImpossibleWriteOutcome&) const = default;
};

// A name among the preferred leaders is not that of a voter.
struct PreferredLeaderNotVoter {
  NodeId name;
  bool operator==(const PreferredLeaderNotVoter&) const = default;
};

// --- Expiry --------------------------------------------------------------------------------------

// This leader has deleted the keys whose lifetime ended in an outage.
struct KeysExpiredInOutage {
  Duration length;  // as counted against the lifetimes
  uint64_t key_count = 0;
  bool operator==(const KeysExpiredInOutage&) const = default;
};

using Event = std::variant<raft::Event, DiskIsFull, DiskHasSpace, SnapshotNotWritten,
                           SnapshotDamaged, RegistrationNotOnDisk, PeerStateDiffers, StateDiffers,
                           NoStateMajority, StateMajorityFound, ImpossibleWriteOutcome,
                           OwnSnapshotDamaged, OwnLogUnreadable, PreferredLeaderNotVoter,
                           LoadingSnapshotInPlace, LoadInPlaceFailed, KeysExpiredInOutage>;

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_EVENTS_H_
