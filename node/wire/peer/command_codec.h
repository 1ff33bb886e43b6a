// Encodes commands as JSON, for peer messages on stdin and stdout, and for dumps. On disk and over
// TCP, commands keep the binary form of log entries.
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
