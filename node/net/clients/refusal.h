// What somebody is told whose connection is refused before any request could be read.
#ifndef TIDEMARK_NODE_NET_CLIENTS_REFUSAL_H_
#define TIDEMARK_NODE_NET_CLIENTS_REFUSAL_H_

#include <string>
#include <string_view>

namespace tidemark::net {

// Returns an error message of the clients' protocol, with its newline. A person can read it
// whatever program has connected, and a TLS client reports that the other side does not speak TLS.
std::string RefusalLine(std::string text);

// Somebody who has connected to the port for clients and is none.
struct WrongProtocol {
  std::string text;         // what is wrong; empty if the connection may be that of a client
  std::string_view header;  // must be sent before the error message
};
// `bytes` are the first ones of a connection, without those of TLS. `node` is this node's name.
//
// HTTP must end the connection, and not only its lines that are no JSON. Otherwise: somebody on
// this machine opens a malicious web page. It lets the browser send a POST request to a node on the
// loopback interface, and the lines of its body are writes.
WrongProtocol DetectWrongProtocol(std::string_view bytes, std::string_view node);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REFUSAL_H_
