// Estimates the memory that requests and replies take, so that it can be limited.
#ifndef TIDEMARK_NODE_SERVER_SIZES_H_
#define TIDEMARK_NODE_SERVER_SIZES_H_

#include <cstddef>

#include "node/server/peer_messages.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server {

// When writes fill the limits on pending requests, other requests may still use
// 1/kReservedShareDivisor of each limit in addition.
inline constexpr size_t kReservedShareDivisor = 8;

// Returns the memory, in bytes, that a request's strings and lists occupy while it is pending.
size_t MemoryBytes(const protocol::ClientRequest& request);
size_t MemoryBytes(const protocol::Operation& operation);
size_t MemoryBytes(const protocol::KeySelection& selection);

// Returns the bytes that a reply to a client or a peer occupies until it is sent.
size_t ReplyBytes(const protocol::ReplyBody& body);
size_t ReplyBytes(const protocol::ApplyResult& result);
size_t ReplyBytes(const ReadAnswer& result);
size_t ReplyBytes(const ReadRefusal& result);
size_t ReplyBytes(const ReadIndexReply& result);
size_t ReplyBytes(const CatchUpReply& result);
size_t ReplyBytes(const NotLeader& result);
size_t ReplyBytes(const CannotAppend& result);
size_t ReplyBytes(const TransferRefused& result);

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_SIZES_H_
