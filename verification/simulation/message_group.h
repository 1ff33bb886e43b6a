// Groups the messages between nodes by purpose. Directed faults choose among these groups.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_MESSAGE_GROUP_H_
#define TIDEMARK_VERIFICATION_SIMULATION_MESSAGE_GROUP_H_

#include <cstdint>

#include "node/server/peer_messages.h"

namespace tidemark::simulation {

// The values are bits.
enum MessageGroup : uint32_t {
  kAppends = 1u << 0,        // AppendEntries, CommitNotice, TimeoutNow, Ping
  kAppendAnswers = 1u << 1,  // AppendReply, NewerTerm, Pong
  kChunks = 1u << 2,         // InstallSnapshot
  kChunkAnswers = 1u << 3,   // InstallReply
  kCandidacies = 1u << 4,    // RequestVote, RequestBootstrap
  kVotes = 1u << 5,
  kQuestions = 1u << 6,  // on behalf of clients
  kAnswers = 1u << 7,    // to those questions
  kHashes = 1u << 8,     // of states
  kRest = 1u << 9,
};
constexpr uint32_t kAllMessages = (1u << 10) - 1;

MessageGroup GroupOf(const server::PeerMessage& message);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MESSAGE_GROUP_H_
