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

// 32 random bits in the first entry of each term. They distinguish two different logs that use the
// same term number.
using TermStamp = Strong<struct StampTag, uint32_t>;

// A running hash of the first index, the number and the stamp (random id) of every term up to some
// entry. After a disk rollback a term number can be used twice, so two logs match only if their
// hashes do (docs/internals/consensus.md, two histories). Zero means unknown, as in messages of
// version 1.
using HistoryHash = Strong<struct HistoryHashTag>;

// The history hash that all entries of one term share. `first_index` is the term's first index.
struct TermHash {
  Index first_index;
  HistoryHash hash;
  bool operator==(const TermHash&) const = default;
};

// The hashes of a log's last terms, in order. With them, a node that is behind can check whether
// that log contains its committed entries.
struct RecentTerms {
  std::vector<TermHash> terms;
  bool operator==(const RecentTerms&) const = default;
};
inline constexpr size_t kMaxRecentTerms = 64;

// A member as listed in a configuration. A plain Member converts to a voter without addresses.
struct ConfiguredMember {
  ConfiguredMember() = default;
  ConfiguredMember(Member member, MemberRole member_role = MemberRole::kVoter)
      : node(std::move(member)), role(member_role) {}

  Member node;
  MemberRole role = MemberRole::kVoter;
  // The HOST:PORT at which peers and clients reach the member. Empty where nodes have no addresses,
  // as under Maelstrom.
  std::string peer_address;
  std::string client_address;

  bool is_voter() const { return role == MemberRole::kVoter; }
  bool operator==(const ConfiguredMember&) const = default;
};

// A cluster's feature version. An entry or a command of a newer kind is appended only if the
// configuration has reached the level of that kind (docs/internals/consensus.md, levels).
using FeatureLevel = Strong<struct LevelTag, uint32_t>;
inline constexpr FeatureLevel kFirstLevel(1);
// The highest feature level that this program supports.
inline constexpr FeatureLevel kNewestLevel(5);

// A node's description of itself, which it sends when a connection opens.
struct PeerInfo {
  Member node;
  std::string peer_address;
  std::string client_address;
  FeatureLevel newest_level;  // the highest feature level that the node supports
  bool operator==(const PeerInfo&) const = default;
};

// The members before a change of the voters, sorted by id.
struct FormerMembers {
  std::vector<ConfiguredMember> members;
  bool operator==(const FormerMembers&) const = default;
};

// The incarnations that were removed from a cluster, oldest first. While they are listed here, they
// cannot become members again.
struct RemovedMembers {
  std::vector<Member> members;
  bool operator==(const RemovedMembers&) const = default;
};
// The maximum number of removed incarnations that a configuration remembers.
inline constexpr size_t kMaxRemovedMembers = 64;

// The members of a cluster, sorted by id, each id once. A configuration is in force for votes and
// commitment once it is appended; its limits apply once it is applied.
struct Configuration {
  ClusterId cluster;
  std::vector<ConfiguredMember> members;
  Limits limits;
  FeatureLevel level = kFirstLevel;
  // The old members, set only while the voters are being changed (joint consensus, dissertation
  // §4.3). A quorum then needs a majority of both `former` and `members`.
  std::optional<FormerMembers> former;
  std::optional<RemovedMembers> removed;  // absent if there are none

  // Returns the member with this id, of any incarnation, or null. Searches `former` only if
  // `members` has no such id.
  const ConfiguredMember* Find(const NodeId& id) const;
  // Returns whether this exact incarnation is in `members` or `former`, as a voter or a learner.
  bool Contains(const Member& member) const;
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
  TermStamp stamp;
  bool operator==(const NoOp&) const = default;
};

// After --force-new-cluster: the replaced cluster, and the last of its entries that the surviving
// node had.
struct PredecessorCluster {
  ClusterId cluster;
  LogPosition last_entry;
  bool operator==(const PredecessorCluster&) const = default;
};

// A configuration as a log entry. If it founds a cluster, it is also the first entry of its term,
// and so carries the term's random `stamp`.
struct ConfigurationEntry {
  Configuration configuration;
  TermStamp stamp;
  std::optional<PredecessorCluster> predecessor;  // set only for a forced new cluster
  bool operator==(const ConfigurationEntry&) const = default;
};

struct Entry {
  LogPosition position;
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
uint64_t DiskBytes(const Entry& entry);

// A log record that gives the node a new incarnation (identity). The new incarnation has cast no
// vote, so its hard state is empty.
struct NewIncarnation {
  Incarnation incarnation;
  bool operator==(const NewIncarnation&) const = default;
};

// Raft's persistent state, which must be on disk before the node replies (figure 2).
struct HardState {
  Term term;
  Member voted_for;  // in this term; the id is empty if there was no vote
  bool operator==(const HardState&) const = default;
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TYPES_H_
