// The kinds of messages between nodes, as finely divided as observers of a run need.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_MESSAGE_KIND_H_
#define TIDEMARK_VERIFICATION_SIMULATION_MESSAGE_KIND_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <variant>

#include "node/server/peer_messages.h"

namespace tidemark::simulation {

enum class MessageKind : uint8_t {
  kPreVote,
  kRequestVote,
  kRequestBootstrap,
  kVoteGranted,
  kVoteRefused,
  kHeartbeat,      // AppendEntries without entries
  kAppendEntries,  // with entries
  kAppended,
  kConflict,
  kCommitNotice,
  kBootstrapWanted,
  kWrongIncarnation,
  kWrongCluster,
  kSnapshotProbe,  // InstallSnapshot without bytes
  kSnapshotChunk,
  kInstallReply,
  kNewerTerm,
  kUnlisted,
  kRollback,
  kTimeoutNow,
  kRemoved,
  kPing,
  kPong,
  kForwardWrite,
  kForwardRead,
  kReadIndexRequest,
  kCatchUpRequest,
  kForwardTransfer,
  kApplied,
  kReadServed,
  kReadRefused,
  kReadIndexReply,
  kCatchUpReply,
  kNotLeader,
  kNoRoom,
  kTransferRefused,
  kStateHash,
};
constexpr size_t kMessageKindCount = static_cast<size_t>(MessageKind::kStateHash) + 1;

MessageKind KindOf(const server::PeerMessage& message);
const char* NameOf(MessageKind kind);

// Returns the message's term; nullopt if it has none.
std::optional<Term> TermOf(const server::PeerMessage& message);

// Returns the body if it is of this type; otherwise null.
template <typename Body>
const Body* RaftBodyOrNull(const server::PeerMessage& message) {
  const auto* body = std::get_if<raft::Body>(&message.body);
  return body == nullptr ? nullptr : std::get_if<Body>(body);
}

// The types of bodies, numbered: first those of raft::Body, then those of PeerMessage::body.
using AnyBody = decltype(server::PeerMessage::body);
constexpr size_t kBodyTypeCount = std::variant_size_v<raft::Body> + std::variant_size_v<AnyBody>;

// Returns the position of `Body` among the alternatives, or their number if it is none of them.
template <typename Body, typename... Alternatives>
constexpr size_t VariantIndexOf(const std::variant<Alternatives...>* /*type*/) {
  size_t position = 0;
  (void)((std::is_same_v<Body, Alternatives> || (++position, false)) || ...);
  return position;
}
template <typename Body>
constexpr size_t kRaftBodyIndex = VariantIndexOf<Body>(static_cast<const raft::Body*>(nullptr));
template <typename Body>
constexpr size_t kBodyTypeIndex =
    kRaftBodyIndex<Body> < std::variant_size_v<raft::Body>
        ? kRaftBodyIndex<Body>
        : std::variant_size_v<raft::Body> +
              VariantIndexOf<Body>(static_cast<const AnyBody*>(nullptr));

inline size_t BodyTypeIndexOf(const server::PeerMessage& message) {
  const auto* body = std::get_if<raft::Body>(&message.body);
  return body != nullptr ? body->index() : std::variant_size_v<raft::Body> + message.body.index();
}

// REQUIRES: the message has such a body.
template <typename Body>
const Body& GetBody(const server::PeerMessage& message) {
  if constexpr (kBodyTypeIndex<Body> < std::variant_size_v<raft::Body>) {
    return std::get<Body>(std::get<raft::Body>(message.body));
  } else {
    return std::get<Body>(message.body);
  }
}

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MESSAGE_KIND_H_
