// What a reply says about its request.
#ifndef TIDEMARK_CLIENT_REPLY_H_
#define TIDEMARK_CLIENT_REPLY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/json/json.h"
#include "protocol/requests.h"

namespace tidemark::client {

// Returns nullopt if the line is no message with a body.
std::optional<json::Json> BodyOfMessage(std::string_view line);
// For messages that may be no reply to a call. A member of the wrong type counts as absent.
std::optional<uint64_t> UintOf(const json::Json& body, std::string_view member);
std::string StringOf(const json::Json& body, std::string_view member);

// Returns null if the reply is no error.
const protocol::Error* ErrorIn(const protocol::Reply& reply);
inline bool IsError(const protocol::Reply& reply) { return ErrorIn(reply) != nullptr; }
// Empty if the reply is no error.
std::string ErrorTextIn(const protocol::Reply& reply);
// Returns where the write took effect that the reply is about; 0 if there is none.
uint64_t CommitIndexIn(const protocol::Reply& reply);
// Returns the mark of an answer that has relied on stale_if_error_ms.
std::optional<protocol::Staleness> StalenessIn(const protocol::Reply& reply);

// Returns true if the node refuses the session because it does not belong to the node's history.
bool IsVerdict(const protocol::Reply& reply);
// Returns true if the node evaluated the request against its state, even if it only found that a
// key or a precondition was missing. Only then may the reply's session be adopted.
bool HasSeenTheState(const protocol::Reply& reply);

// What the reply to a write says about whether the write takes effect.
enum class Certainty {
  kDecided,   // it did, or it did not and never will; all nodes agree
  kRefused,   // this node refuses it. Another one may have taken it, and may still carry it out
  kNoEffect,  // this attempt had no effect; another one may have one
  kUnknown,   // it may have taken effect, or may still do so
};
Certainty CertaintyOf(const protocol::Reply& reply);
// Returns true if this node lacks what a read needs, while another one may have it.
bool IsLackOfOneNode(const protocol::Reply& reply);
// Returns true if this node cannot serve now, so that the next call had better go to another one.
bool IsFailureOfNode(const protocol::Reply& reply);
// Returns true if the cluster has forgotten the outcome: no node can tell what became of the write.
bool IsForgotten(const protocol::Reply& reply);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_REPLY_H_
