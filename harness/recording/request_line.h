// Writes a client's request as the client has sent it.
#ifndef TIDEMARK_HARNESS_RECORDING_REQUEST_LINE_H_
#define TIDEMARK_HARNESS_RECORDING_REQUEST_LINE_H_

#include <string>

#include "node/raft/types.h"
#include "protocol/requests.h"

namespace tidemark {

// Returns a line of a transcript: {"src": "c1", "dest": "n1", "body": {"msg_id": 1, …}}.
std::string RequestLine(const raft::NodeId& node, const server::ClientRequest& request);

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_RECORDING_REQUEST_LINE_H_
