// What somebody is told whose connection is refused before any request could be read.
#ifndef TIDEMARK_NODE_NET_CLIENTS_REFUSAL_H_
#define TIDEMARK_NODE_NET_CLIENTS_REFUSAL_H_

#include <optional>
#include <string>
#include <string_view>

#include "node/net/clients/own_ports.h"

namespace tidemark::net {

// Returns an error message of the clients' protocol, with its newline. A person can read it
// whatever program has connected, and a TLS client reports that the other side does not speak TLS.
std::string RefusalLine(std::string text);

// Somebody who has connected to one port, and speaks the protocol of another.
struct WrongProtocol {
  std::string text;      // what is wrong, and which port is the right one
  std::string response;  // `text` in the caller's protocol, so that its program shows it
};

// One function for each port. `bytes` are the first ones of a connection, without those of TLS.
// Returns nullopt if they are for the port's own parser to judge.
//
// HTTP must end the connection, and not only its lines that are no JSON. Otherwise: somebody on
// this machine opens a malicious web page. It lets the browser send a POST request to a node on the
// loopback interface, and the lines of its body are writes.
std::optional<WrongProtocol> WrongAtClientPort(std::string_view bytes, std::string_view node,
                                               const OwnPorts& ports);
std::optional<WrongProtocol> WrongAtHttpPort(std::string_view bytes, const OwnPorts& ports);
std::optional<WrongProtocol> WrongAtPeerPort(std::string_view bytes, const OwnPorts& ports);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REFUSAL_H_
