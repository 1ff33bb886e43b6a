// Events that the operator of a node may have to know. They contain facts only; node/log_messages
// puts them into words.
#ifndef TIDEMARK_NODE_SERVER_EVENTS_H_
#define TIDEMARK_NODE_SERVER_EVENTS_H_

#include <cstdint>
#include <string>
#include <variant>

#include "node/raft/events.h"
#include "node/raft/types.h"

namespace tidemark::server {

// --- The disk ------------------------------------------------------------------------------------

// This node's disk has no more room for entries, or has room again.
struct DiskIsFull {
  bool operator==(const DiskIsFull&) const = default;
};
struct DiskHasRoom {
  bool operator==(const DiskHasRoom&) const = default;
};

// There was no room for a snapshot of this node's state.
struct SnapshotNotWritten {
  bool operator==(const SnapshotNotWritten&) const = default;
};

// A snapshot that the leader sent is not what it should be.
struct SnapshotDamaged {
  Index last_included;
  std::string problem;
  bool operator==(const SnapshotDamaged&) const = default;
};

// This node drops its keys before it loads a snapshot, because the old and the new state do not
// both fit in memory.
struct LoadsInPlace {
  Index last_included;
  bool operator==(const LoadsInPlace&) const = default;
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
  Index first;
  std::string problem;
  bool operator==(const OwnLogUnreadable&) const = default;
};

// This node has opened a writer that its disk does not remember: its disk was rolled back.
struct OpeningForgotten {
  uint64_t opened = 0;      // the writer's number
  uint64_t remembered = 0;  // the last one on disk; the same number: it was opened with other bits
  bool operator==(const OpeningForgotten&) const = default;
};

// --- States that differ --------------------------------------------------------------------------

// A majority, this node among it, has another state than `peer` at `index`.
struct PeerStateDiffers {
  NodeId peer;
  Index index;
  bool operator==(const PeerStateDiffers&) const = default;
};

// A majority has another state than this node at `index`: it quarantines itself.
struct StateDiffers {
  Index index;
  bool operator==(const StateDiffers&) const = default;
};

// States differ at `index`, and no majority agrees on one: no node serves anything.
struct NoMajorityOfStates {
  Index index;
  bool operator==(const NoMajorityOfStates&) const = default;
};

// A majority has this node's state at `index`, after NoMajorityOfStates.
struct MajorityOfStates {
  Index index;
  bool operator==(const MajorityOfStates&) const = default;
};

// --- Peers ---------------------------------------------------------------------------------------

// A peer has sent an outcome that a write of this kind cannot have.
struct ImpossibleOutcome {
  bool operator==(const ImpossibleOutcome&) const = default;
};

// A name among the preferred leaders is not that of a voter.
struct PreferredLeaderIsNoVoter {
  NodeId name;
  bool operator==(const PreferredLeaderIsNoVoter&) const = default;
};

using Event =
    std::variant<raft::Event, DiskIsFull, DiskHasRoom, SnapshotNotWritten, SnapshotDamaged,
                 OpeningForgotten, PeerStateDiffers, StateDiffers, NoMajorityOfStates,
                 MajorityOfStates, ImpossibleOutcome, OwnSnapshotDamaged, OwnLogUnreadable,
                 PreferredLeaderIsNoVoter, LoadsInPlace, LoadInPlaceFailed>;

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_EVENTS_H_
