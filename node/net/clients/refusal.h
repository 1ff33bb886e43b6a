// Error responses for connections that are refused before any request is read.
#ifndef TIDEMARK_NODE_NET_CLIENTS_REFUSAL_H_
#define TIDEMARK_NODE_NET_CLIENTS_REFUSAL_H_

#include <optional>
#include <string>
#include <string_view>

#include "node/net/clients/own_ports.h"

namespace tidemark::net {

// Returns a newline-terminated error in the line protocol. It is plain text, so it also helps users
// of other protocols: a TLS client reports that the server does not speak TLS.
std::string RefusalLine(std::string text);

// The error for a caller that speaks another port's protocol.
struct WrongProtocol {
  std::string text;      // what is wrong, and which port is the right one
  std::string response;  // `text` in the caller's protocol, so that its program shows it
};

// These functions check a connection's first bytes (after TLS decryption) for a protocol that
// belongs to another port. They return nullopt if they detect none.
//
// A connection that sends HTTP to the client port must be closed. Otherwise a malicious web page
// could POST to a node on loopback, and the lines of the body would run as writes.
std::optional<WrongProtocol> DetectWrongProtocolAtClientPort(std::string_view bytes,
                                                             std::string_view node,
                                                             const OwnPorts& ports);
std::optional<WrongProtocol> DetectWrongProtocolAtHttpPort(std::string_view bytes,
                                                           const OwnPorts& ports);
std::optional<WrongProtocol> DetectWrongProtocolAtPeerPort(std::string_view bytes,
                                                           const OwnPorts& ports);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REFUSAL_H_
