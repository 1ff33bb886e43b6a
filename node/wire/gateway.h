// The gateway: turns all lines from outside into messages. Messages that it returns are valid.
// Others are refused with an error that names the field, what was expected and what was received.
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

// A refused message. `from` is set if it can be answered: `src` and an integer msg_id were
// readable, and it is not a reply. The error says what is wrong. `log` is the text for stderr.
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
  bool bare = false;  // see ClientLine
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

// Returns the `src` of a line that begins like this, or an empty string if it is not readable. It
// stands before the body, so no more than the first 4 KiB are read.
std::string SenderIn(std::string_view beginning);

// A line from a client's own connection. It may lack `src` and `dest`, or be a bare body. Messages
// between nodes, `init` and `advance` are refused there.
struct ClientLine {
  std::string dest;  // empty if the line has none
  // In a request, from.client is the line's `src`, which may be empty.
  std::variant<protocol::AuthRequest, protocol::ClientRequest, Refused> message;
  bool bare = false;  // it has no `body`, but the `type` or `msg_id` of one
};
// Does the same as Decode for such a line. REQUIRES: options.of_one_client.
ClientLine DecodeClientLine(std::string_view line, bool truncated, const GatewayOptions& options);

// The error about a message for `dest` that came to `node`.
std::string Misdirected(std::string_view node, std::string_view dest);

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_GATEWAY_H_
