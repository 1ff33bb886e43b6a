// The first message in each direction on a connection between nodes: who the sender is, and which
// versions of the following frames it supports.
//
// The format of a hello itself never changes, except that fields may be added at its end. Older
// versions ignore them.
#ifndef TIDEMARK_NODE_NET_HELLO_HELLO_H_
#define TIDEMARK_NODE_NET_HELLO_HELLO_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/server/clock_report.h"

namespace tidemark::net {

// The first bytes of every hello, the handshake message between nodes.
inline constexpr std::string_view kHelloMagic = "tidemark";

// The versions of frames (node/wire/peer/frame.h) that a node supports, from `oldest` to `newest`.
struct VersionRange {
  uint32_t oldest = 4;
  uint32_t newest = 4;
  bool operator==(const VersionRange&) const = default;
};

// The versions in the hello that precedes a force (old_cluster.h). No release supports them, so
// every node refuses that hello.
inline constexpr VersionRange kProbeVersions{0, 0};

// What a peer connection carries. Snapshots have their own connection, so that log entries do not
// wait behind their chunks. Urgent messages also have their own.
enum class ConnectionPurpose : uint8_t { kMessages = 1, kSnapshots = 2, kUrgent = 3 };

struct Hello {
  VersionRange versions;
  ConnectionPurpose purpose = ConnectionPurpose::kMessages;
  Member node;  // the sender
  raft::BootId boot_id;
  // The sender's cluster. If the sender has none yet: the cluster in its --join, or zero.
  ClusterId cluster;
  NodeId to;                     // the intended receiver; empty in a reply to a hello
  std::vector<NodeId> node_ids;  // the names in the sender's --cluster, sorted
  std::string peer_address;      // where other nodes reach the sender
  std::string client_address;    // where clients reach the sender
  bool may_bootstrap = false;    // the sender is willing to bootstrap a cluster
  // The feature level of the sender's cluster (zero if it has none), and the highest level that the
  // sender's release supports (docs/internals/consensus.md, levels).
  raft::FeatureLevel level;
  raft::FeatureLevel newest_level = raft::kNewestLevel;
  std::string refusal;  // in an answer: why the connection is refused; empty if it is accepted
  // The sender's --learners, sorted; sent only if its flags allow a bootstrap.
  std::vector<NodeId> learners;
  // The peer addresses of the other members of the sender's cluster, so that a node without data
  // can discover all members by contacting one.
  std::map<NodeId, std::string> member_addresses;
  // The checksum of the restored backup from which the sender would bootstrap a cluster, or zero.
  uint64_t backup_checksum = 0;
  // Whether the sender can load a snapshot without memory for a second copy of its data.
  bool loads_in_place = false;
  // The cluster that the sender's --force-new-cluster names, or zero. In an answer, it is the
  // dialing node's cluster if a force at the sender has ever replaced that one.
  ClusterId replaced_cluster;
  std::optional<server::ClockReport> clock_report;  // only in an answer
  // Set by ParseHello if the hello ends before `backup_checksum` and the later fields are complete.
  // Such a sender is too old.
  bool lacks_newer_fields = false;
  bool operator==(const Hello&) const = default;
};

// Returns what is wrong with the name of a node, as in "is empty", or an empty string.
std::string ProblemWithName(std::string_view name);

// Appends the encoded hello. Truncates a long refusal, and omits members beyond 16 KiB.
void AppendHello(const Hello& hello, std::string* out);

struct ParsedHello {
  Hello hello;
  size_t bytes = 0;  // the hello's encoded length
};
// Parses the hello at the beginning of `bytes`. Returns nullopt if it is not complete yet. Returns
// InvalidArgument if `bytes` do not begin with a hello; the message says what they look like.
absl::StatusOr<std::optional<ParsedHello>> ParseHello(std::string_view bytes);

// Returns why the node that sends `own_hello` must refuse a connection of the node that sends
// `peer_hello`, or an empty string. The text is for the logs of both nodes and says what to do.
std::string ReasonToRefuse(const Hello& own_hello, const Hello& peer_hello);

// Returns the highest version that both support. REQUIRES: there is one.
uint32_t CommonVersion(const VersionRange& a, const VersionRange& b);

// Returns the id as users see it, for example in --join.
std::string FormatClusterId(ClusterId cluster);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_HELLO_HELLO_H_
