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
// msg_id, and is not a reply. On stdin it must also have a `src`, and not be a peer message.
// `log_text` is the text for stderr. For a client's own connection, it shows no value.
struct LineRefusal {
  std::optional<protocol::ClientRef> from;
  protocol::Error error;
  std::string log_text;
};

struct DecodedLine {
  std::string dest;  // empty if it was not readable
  // The `id` beside `body`, with which Maelstrom numbers its messages.
  std::optional<uint64_t> id;
  std::variant<protocol::InitRequest, protocol::AdvanceRequest, protocol::AuthRequest,
               protocol::ClientRequest, server::PeerMessage, LineRefusal>
      message;
  bool is_bare_body = false;  // the line is a body without an envelope
};

struct GatewayOptions {
  size_t max_line_bytes = size_t{1} << 20;
  bool virtual_clock = false;  // whether `advance` is a valid request
  // Whether the lines come from a client's own connection; see DecodeClientLine.
  bool is_client_connection = false;
};

// Decodes one line, given without its newline. If `is_truncated`, `line` is only the beginning of a
// line longer than max_line_bytes, and is refused for that reason.
DecodedLine DecodeLine(std::string_view line, bool is_truncated, const GatewayOptions& options);

// Returns whether the line has nothing but white space.
bool IsBlank(std::string_view line);

// Returns the `type` in the body of a line that starts with `line_prefix`. Returns an empty string
// if the type is unreadable, or is not complete in `line_prefix`.
std::string PeekMessageType(std::string_view line_prefix);

// Returns `text` with asterisks in place of anything that may be an access token. Use this before
// logging bytes from a client, and before shortening them.
std::string MaskSecrets(std::string_view text);

// A line from a client's own connection. It may lack `src` and `dest`, or be a bare body. Messages
// between nodes, `init` and `advance` are refused there.
struct ClientLine {
  std::string dest;  // empty if the line has none
  // In a request, from.client is the line's `src`, which may be empty.
  std::variant<protocol::AuthRequest, protocol::ClientRequest, LineRefusal> message;
  bool is_bare_body = false;  // no envelope: `type` or `msg_id` is at the top level
};
// Like DecodeLine(), for a line from a client's own connection.
// REQUIRES: options.is_client_connection.
ClientLine DecodeClientLine(std::string_view line, bool is_truncated,
                            const GatewayOptions& options);

// Returns the error text for a message that is addressed to `dest` but arrived at `node`.
std::string WrongDestinationText(std::string_view node, std::string_view dest);

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_GATEWAY_H_
