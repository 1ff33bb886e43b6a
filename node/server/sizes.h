// Estimates the memory that requests and replies take, so that it can be limited.
#ifndef TIDEMARK_NODE_SERVER_SIZES_H_
#define TIDEMARK_NODE_SERVER_SIZES_H_

#include <cstddef>

#include "node/server/peer_messages.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server {

// When writes fill the limits on open requests, other requests may use this fraction of them again.
inline constexpr size_t kOpenPerReserved = 8;

// The bytes that a request takes while it is open: its texts and the structs around them.
size_t HeldBytes(const protocol::ClientRequest& request);
size_t HeldBytes(const protocol::Operation& operation);
size_t HeldBytes(const protocol::Selection& selection);

// The bytes that a reply or an answer takes until it is sent.
size_t AnswerBytes(const protocol::ReplyBody& body);
size_t AnswerBytes(const protocol::ApplyResult& result);
size_t AnswerBytes(const ReadServed& result);
size_t AnswerBytes(const ReadRefused& result);
size_t AnswerBytes(const ReadIndexReply& result);
size_t AnswerBytes(const CatchUpReply& result);
size_t AnswerBytes(const NotLeader& result);
size_t AnswerBytes(const CannotAppend& result);
size_t AnswerBytes(const TransferRefused& result);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SIZES_H_
