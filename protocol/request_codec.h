// Parses and serializes clients' requests as JSON. request_fields.h defines their fields.
#ifndef TIDEMARK_PROTOCOL_REQUEST_CODEC_H_
#define TIDEMARK_PROTOCOL_REQUEST_CODEC_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/json/checked.h"
#include "protocol/ids.h"
#include "protocol/requests.h"

namespace tidemark::protocol {

struct InitRequest {
  ClientRef from;
  NodeId node_id;
  std::vector<NodeId> node_ids;  // sorted and distinct; contains node_id
};

// Lets `ms` milliseconds pass on the virtual clock.
struct AdvanceRequest {
  ClientRef from;
  int64_t ms = 0;
};

// Authenticates a connection with an access token (node/net/access/tokens.h).
struct AuthRequest {
  ClientRef from;
  std::string token;
};

// The requests that the node's I/O layer handles itself, without passing them to the server.
using ConnectionRequest = std::variant<InitRequest, AdvanceRequest, AuthRequest>;

// Where requests come from.
enum class RequestSource {
  kStdin,
  kStdinWithVirtualClock,  // also accepts `advance`
  kClientConnection,       // a client's own connection; accepts `auth`, but not `init` or `advance`
};

struct RequestType;

// Returns the request type with this name, or null if `source` does not accept such a request.
const RequestType* FindRequestType(std::string_view name, RequestSource source);
// Returns whether requests of this type go to the server, rather than being handled by the I/O
// layer.
bool IsForServer(const RequestType& type);

// The Decode functions parse the body of a request of this type. If they report an error through
// `body`, the result is invalid.
ClientRequest DecodeClientRequest(const RequestType& type, const json::Checked& body,
                                  std::string_view client, int64_t msg_id);
// Reports an error if a request that changes something has a field that its type does not take.
// That may be a misspelled condition or lifetime, without which the write would do harm.
void RejectUnknownFields(const RequestType& type, const json::Checked& body);
// Records that the request's session has seen `index`, which may exceed its token's index. Does
// nothing if `index` is zero.
void AddSeenIndex(uint64_t index, ClientRequest* request);
ConnectionRequest DecodeConnectionRequest(const RequestType& type, const json::Checked& body,
                                          ClientRef from);

// Returns the names of the requests that `source` accepts: "init, echo, …".
std::string AcceptedRequestNames(RequestSource source);

// Returns the body of a message with this request, without `msg_id` and `session`.
std::string FormatRequestBody(const RequestBody& request);
// Appends `id` as the JSON value of a request's `once` field.
void AppendClientWriteId(const WriteId& id, std::string* out);
// Returns a whole message: {"src": "c1", "dest": "n1", "body": {"msg_id": 1, …}}. Omits `src` and
// `dest` if `node` is empty.
std::string FormatRequestLine(const NodeId& node, const ClientRequest& request);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REQUEST_CODEC_H_
