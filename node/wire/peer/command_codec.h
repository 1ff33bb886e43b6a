// Commands as JSON, for messages between nodes on stdin and stdout. Everywhere else commands are
// the bytes of their entries.
#ifndef TIDEMARK_NODE_WIRE_PEER_COMMAND_CODEC_H_
#define TIDEMARK_NODE_WIRE_PEER_COMMAND_CODEC_H_

#include <string>

#include "common/json/checked.h"
#include "node/raft/types.h"

namespace tidemark::wire {

raft::Payload DecodeCommand(const json::Checked& command);
void AppendCommand(const raft::Payload& payload, std::string* out);

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_PEER_COMMAND_CODEC_H_
