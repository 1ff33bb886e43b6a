// Reads clients' requests from JSON, and writes them. request_fields.h describes their fields.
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

// A client's token for node/net/clients/tokens.h.
struct AuthRequest {
  ClientRef from;
  std::string token;
};

// What the node's front end does itself.
using ConnectionRequest = std::variant<InitRequest, AdvanceRequest, AuthRequest>;

// Where requests come from.
enum class Source {
  kStdin,
  kStdinWithVirtualClock,  // `advance` is a request there
  kClient,  // a client's own connection, where `auth` is a request, and `init` and `advance` are
            // not
};

struct RequestType;

// Returns the type with this name, or null if no such request may come from there.
const RequestType* FindRequest(std::string_view name, Source source);
// Returns whether requests of this type are for the server, and not for the front end.
bool IsForServer(const RequestType& type);

// Each of these reads the body of a request of this type. If that reports an error in the body, the
// result is invalid.
ClientRequest DecodeClientRequest(const RequestType& type, const json::Checked& body,
                                  std::string_view client, int64_t msg_id);
// The request's session has seen `index` too, beyond what its token proves. Zero is no index.
void AddSeenIndex(uint64_t index, ClientRequest* request);
ConnectionRequest DecodeConnectionRequest(const RequestType& type, const json::Checked& body,
                                          ClientRef from);

// Returns the names of the requests that may come from there: "init, echo, …".
std::string KnownRequests(Source source);

// Returns the body of a message with this request, without `msg_id` and `session`.
std::string RequestText(const RequestBody& request);
// Appends the value of a `once`.
void AppendOnce(const WriteId& id, std::string* out);
// Returns a whole message: {"src": "c1", "dest": "n1", "body": {"msg_id": 1, …}}.
std::string RequestLine(const NodeId& node, const ClientRequest& request);

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REQUEST_CODEC_H_
