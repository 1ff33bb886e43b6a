// Groups the messages between nodes by purpose. Directed faults choose among these groups.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_MESSAGE_GROUP_H_
#define TIDEMARK_VERIFICATION_SIMULATION_MESSAGE_GROUP_H_

#include <cstdint>

#include "node/server/peer_messages.h"

namespace tidemark::simulation {

// The values are bits.
enum MessageGroup : uint32_t {
  kAppends = 1u << 0,          // AppendEntries, CommitNotice, TimeoutNow, Ping
  kAppendReplies = 1u << 1,    // AppendReply, NewerTerm, Pong
  kSnapshotChunks = 1u << 2,   // InstallSnapshot
  kSnapshotReplies = 1u << 3,  // InstallReply
  kVoteRequests = 1u << 4,     // RequestVote, RequestBootstrap
  kVotes = 1u << 5,
  kPeerRequests = 1u << 6,  // on behalf of clients
  kPeerReplies = 1u << 7,   // to those requests
  kStateHashes = 1u << 8,
  kOtherMessages = 1u << 9,
};
constexpr uint32_t kAllMessages = (1u << 10) - 1;

MessageGroup GroupOf(const server::PeerMessage& message);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MESSAGE_GROUP_H_
