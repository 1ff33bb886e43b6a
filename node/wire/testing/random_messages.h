// Random messages between nodes.
#ifndef TIDEMARK_NODE_WIRE_TESTING_RANDOM_MESSAGES_H_
#define TIDEMARK_NODE_WIRE_TESTING_RANDOM_MESSAGES_H_

#include "common/base/random.h"
#include "node/server/peer_messages.h"

namespace tidemark::wire {

// Returns a valid message of any kind.
server::PeerMessage RandomPeerMessage(Random* random);

// Compares two messages. Compares entries, not the pointers to them.
bool AreMessagesEqual(const server::PeerMessage& a, const server::PeerMessage& b);

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_TESTING_RANDOM_MESSAGES_H_
