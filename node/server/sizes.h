// Estimates the memory that requests and replies take, so that it can be limited.
#ifndef TIDEMARK_NODE_SERVER_SIZES_H_
#define TIDEMARK_NODE_SERVER_SIZES_H_

#include <cstddef>

#include "node/server/peer_messages.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server {

// When writes fill the limits on open requests, other requests may still use 1/kOpenPerReserved of
// each limit in addition.
inline constexpr size_t kOpenPerReserved = 8;

// Returns the memory, in bytes, that a request's strings and lists occupy while it is open.
size_t HeldBytes(const protocol::ClientRequest& request);
size_t HeldBytes(const protocol::Operation& operation);
size_t HeldBytes(const protocol::Selection& selection);

// Returns the bytes that a reply to a client or a peer occupies until it is sent.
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
