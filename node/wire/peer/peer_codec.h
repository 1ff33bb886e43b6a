// Messages between nodes as JSON.
#ifndef TIDEMARK_NODE_WIRE_PEER_PEER_CODEC_H_
#define TIDEMARK_NODE_WIRE_PEER_PEER_CODEC_H_

#include <string>
#include <string_view>

#include "common/json/checked.h"
#include "node/raft/types.h"
#include "node/server/peer_messages.h"

namespace tidemark::wire {

bool IsPeerMessageType(std::string_view type);

// Decodes a peer message. If `body` reports an error afterwards, the result is invalid. REQUIRES:
// IsPeerMessageType(type).
server::PeerMessage DecodePeerMessage(std::string_view type, const json::Checked& body,
                                      std::string src, std::string dest);
// Appends the message as one line, without a newline.
void AppendPeerMessage(const server::PeerMessage& message, std::string* out);

// Appends a log entry as JSON, in the form that peer messages use.
void AppendEntry(const raft::Entry& entry, std::string* out);

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_PEER_PEER_CODEC_H_
