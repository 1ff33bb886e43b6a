// The gateway parses and validates the lines from outside. It refuses an invalid line with an error
// that names the field, what was expected and what was received.
#ifndef TIDEMARK_NODE_WIRE_GATEWAY_H_
#define TIDEMARK_NODE_WIRE_GATEWAY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "node/server/peer_messages.h"
#include "protocol/request_codec.h"
#include "protocol/requests.h"

namespace tidemark::wire {

// A refused message. `from` is set if the sender can be answered: the message has an integer
// msg_id, and is not a reply. On stdin it must also have a `src`, and not be a peer message. `log`
// is the text for stderr. For a client's own connection, it shows no value.
struct Refused {
  std::optional<protocol::ClientRef> from;
  protocol::Error error;
  std::string log;
};

struct Incoming {
  std::string dest;  // empty if it was not readable
  // The `id` beside `body`, with which Maelstrom numbers its messages.
  std::optional<uint64_t> id;
  std::variant<protocol::InitRequest, protocol::AdvanceRequest, protocol::AuthRequest,
               protocol::ClientRequest, server::PeerMessage, Refused>
      message;
  bool bare = false;  // the line is a body without an envelope
};

struct GatewayOptions {
  size_t max_line_bytes = size_t{1} << 20;
  bool virtual_clock = false;  // whether `advance` is a valid request
  // Whether the lines come from a client's own connection; see DecodeClientLine.
  bool of_one_client = false;
};

// Decodes one line, given without its newline. If `truncated`, `line` is only the beginning of a
// line longer than max_line_bytes, and is refused for that reason.
Incoming Decode(std::string_view line, bool truncated, const GatewayOptions& options);

// Returns whether the line has nothing but white space.
bool IsBlank(std::string_view line);

// Returns the `type` in the body of a line that starts with `beginning`. Returns an empty string if
// the type is unreadable, or is not complete in `beginning`.
std::string TypeIn(std::string_view beginning);

// Returns `text` with asterisks in place of anything that may be an access token. Use this before
// logging bytes from a client, and before shortening them.
std::string WithoutSecrets(std::string_view text);

// A line from a client's own connection. It may lack `src` and `dest`, or be a bare body. Messages
// between nodes, `init` and `advance` are refused there.
struct ClientLine {
  std::string dest;  // empty if the line has none
  // In a request, from.client is the line's `src`, which may be empty.
  std::variant<protocol::AuthRequest, protocol::ClientRequest, Refused> message;
  bool bare = false;  // no envelope: `type` or `msg_id` is at the top level
};
// Like Decode(), for a line from a client's own connection. REQUIRES: options.of_one_client.
ClientLine DecodeClientLine(std::string_view line, bool truncated, const GatewayOptions& options);

// Returns the error text for a message that is addressed to `dest` but arrived at `node`.
std::string Misdirected(std::string_view node, std::string_view dest);

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_GATEWAY_H_
