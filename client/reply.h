// Functions that inspect and classify replies.
#ifndef TIDEMARK_CLIENT_REPLY_H_
#define TIDEMARK_CLIENT_REPLY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/json/json.h"
#include "protocol/requests.h"

namespace tidemark::client {

// Parses a message and returns its `body` field, or nullopt if it is malformed or has none.
std::optional<json::Json> ParseMessageBody(std::string_view line);
// UintField and StringField read one field of an unvalidated body. A field of the wrong type counts
// as absent.
std::optional<uint64_t> UintField(const json::Json& body, std::string_view field);
std::string StringField(const json::Json& body, std::string_view field);

// Returns the reply's error, or null if the reply is a success.
const protocol::Error* FindError(const protocol::Reply& reply);
inline bool IsError(const protocol::Reply& reply) { return FindError(reply) != nullptr; }
// Returns the error's text, or an empty string if the reply is a success.
std::string ErrorTextOf(const protocol::Reply& reply);
// Returns the log index of the write that the reply reports, or 0 if there is none.
uint64_t CommitIndexOf(const protocol::Reply& reply);
// Returns how the read was served, or null if the reply does not say.
const protocol::ServedByNode* FindServingNode(const protocol::Reply& reply);
// If the reply contains stale data (which a request allows with stale_if_error_ms), returns how
// stale it is. Otherwise returns nullopt.
std::optional<protocol::Staleness> StalenessOf(const protocol::Reply& reply);

// Returns true if the node rejects the session token because the token is not part of the node's
// history.
bool IsTokenRejection(const protocol::Reply& reply);
// Returns true if the node evaluated the request against its state, even if the result is a missing
// key or a failed precondition. Only such a reply may update the client's session.
bool WasEvaluated(const protocol::Reply& reply);

// What the reply to a write says about whether the write takes effect.
enum class WriteCertainty {
  kDecided,   // the outcome is final, and the same at all nodes
  kRefused,   // this node refuses the write, but another node may still execute it
  kNoEffect,  // this attempt had no effect, but another attempt may have one
  kUnknown,   // the write may have taken effect, or may still do so
};
WriteCertainty CertaintyOf(const protocol::Reply& reply);
// Returns true if this node lacks the data for a read (it lags or has compacted it), but another
// node may have it.
bool IsDataMissingOnNode(const protocol::Reply& reply);
// Returns true if this node cannot serve requests now, so the next call should go to another node.
bool IsNodeFailure(const protocol::Reply& reply);
// Returns true if the cluster has forgotten the outcome: no node can tell what became of the write.
bool IsOutcomeForgotten(const protocol::Reply& reply);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_REPLY_H_
