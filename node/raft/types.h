// The types of consensus. Most names are those of the Raft paper (Ongaro and Ousterhout 2014) and
// of Ongaro's dissertation. Incarnations, cluster ids and stamps are our additions.
#ifndef TIDEMARK_NODE_RAFT_TYPES_H_
#define TIDEMARK_NODE_RAFT_TYPES_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/shared_bytes.h"
#include "common/base/shared_value.h"
#include "common/base/strong.h"
#include "protocol/ids.h"
#include "protocol/limits.h"
#include "protocol/membership.h"

namespace tidemark::raft {

// 64 random bits that identify one start of a node, with data or without.
using BootId = Strong<struct BootIdTag>;

// 32 random bits in the first entry of each term. They distinguish two histories that have reached
// the same term.
using Stamp = Strong<struct StampTag, uint32_t>;

// A running hash of the first index, the number and the stamp of every term up to some entry. After
// a rollback a term can happen twice, so only logs with equal hashes are equal up to there
// (docs/internals/consensus.md, two histories). Zero: not known, as in messages of version 1.
using HistoryHash = Strong<struct HistoryHashTag>;

// The hash that all entries of one term have, from index `first` on.
struct TermHash {
  Index first;
  HistoryHash hash;
  bool operator==(const TermHash&) const = default;
};

// The last terms of a log, in order. With them a node that is behind can find out whether this log
// contains what it has committed.
struct RecentTerms {
  std::vector<TermHash> terms;
  bool operator==(const RecentTerms&) const = default;
};
inline constexpr size_t kMaxRecentTerms = 64;

// A member as its configuration describes it. A member alone is a voter without addresses.
struct ConfiguredMember {
  ConfiguredMember() = default;
  ConfiguredMember(Member the_node, MemberRole its_role = MemberRole::kVoter)
      : node(std::move(the_node)), role(its_role) {}

  Member node;
  MemberRole role = MemberRole::kVoter;
  // Where the other members and the clients reach it: HOST:PORT. Empty where nodes have no
  // addresses, as under Maelstrom.
  std::string peer_address;
  std::string client_address;

  bool votes() const { return role == MemberRole::kVoter; }
  bool operator==(const ConfiguredMember&) const = default;
};

// What the members of a cluster can do. An entry or a command of a newer kind is appended only if
// the configuration has the level of that kind (docs/internals/consensus.md, levels).
using Level = Strong<struct LevelTag, uint32_t>;
inline constexpr Level kFirstLevel(1);
// The highest level that this program knows.
inline constexpr Level kNewestLevel(4);

// What a node says of itself when somebody connects to it.
struct PeerInfo {
  Member node;
  std::string peer_address;
  std::string client_address;
  Level newest_level;  // the highest that its program knows
  bool operator==(const PeerInfo&) const = default;
};

// The members before a change of the voters, sorted by id.
struct FormerMembers {
  std::vector<ConfiguredMember> members;
  bool operator==(const FormerMembers&) const = default;
};

// Incarnations that have left a cluster, the latest last. They never become members again.
struct RemovedMembers {
  std::vector<Member> members;
  bool operator==(const RemovedMembers&) const = default;
};
// How many of them a configuration remembers.
inline constexpr size_t kMaxRemoved = 64;

// The members of a cluster, sorted by id, each id once. A configuration is in force for votes and
// commitment once it is appended; its limits apply once it is applied.
struct Configuration {
  ClusterId cluster;
  std::vector<ConfiguredMember> members;
  Limits limits;
  Level level = kFirstLevel;
  // Only while the voters are being changed (joint consensus, dissertation §4.3): a majority is one
  // of these and one of `members`.
  std::optional<FormerMembers> former;
  std::optional<RemovedMembers> removed;  // absent if there are none

  // The member with this id, of whichever incarnation; null if there is none. A former member is
  // returned only if there is no other.
  const ConfiguredMember* Find(const NodeId& id) const;
  // Whether this very incarnation is a member, as a voter or a learner, perhaps a former one.
  bool Names(const Member& member) const;
  bool HasRemoved(const Member& member) const;
  bool operator==(const Configuration&) const = default;
};

// The position of an entry. Positions are ordered by term first, which is the paper's "more
// up-to-date" (§5.4.1).
struct LogPosition {
  Term term;
  Index index;
  auto operator<=>(const LogPosition&) const = default;
};

// A command for the state machine, as the state machine's owner has encoded it. Consensus does not
// look into these bytes.
using Payload = SharedBytes;

// The entry with which a leader begins its term (§8; dissertation §6.4).
struct NoOp {
  Stamp stamp;
  bool operator==(const NoOp&) const = default;
};

// The cluster that a forced one replaces, and the last of its entries that the survivor had.
struct Predecessor {
  ClusterId cluster;
  LogPosition last;
  bool operator==(const Predecessor&) const = default;
};

// A configuration. That of a bootstrap is also the first entry of its term, so it has a stamp.
struct ConfigurationEntry {
  Configuration configuration;
  Stamp stamp;
  std::optional<Predecessor> predecessor;  // only if the cluster was forced
  bool operator==(const ConfigurationEntry&) const = default;
};

struct Entry {
  LogPosition at;
  std::variant<NoOp, SharedValue<ConfigurationEntry>, Payload> body;

  // The approximate size in a message, in bytes.
  size_t SizeBytes() const;
  bool operator==(const Entry&) const = default;
};
// Entries are immutable. The log, messages and the disk share them.
using EntryRef = std::shared_ptr<const Entry>;

// Returns the configuration in `entry`, or null if the entry is of another kind.
const ConfigurationEntry* ConfigurationIn(const Entry& entry);

// Returns an upper bound for the bytes that `entry` takes on disk, including its frame.
uint64_t RoomFor(const Entry& entry);

// A record: from here on the node is this incarnation. It has promised nothing, so its hard state
// is empty.
struct NewIncarnation {
  Incarnation incarnation;
  bool operator==(const NewIncarnation&) const = default;
};

// What must be on disk before a node answers (figure 2).
struct HardState {
  Term term;
  Member voted_for;  // in this term; the id is empty if there was no vote
  bool operator==(const HardState&) const = default;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TYPES_H_
