// The connection of a client that speaks HTTP.
#ifndef TIDEMARK_NODE_NET_CLIENTS_HTTP_CONNECTION_H_
#define TIDEMARK_NODE_NET_CLIENTS_HTTP_CONNECTION_H_

#include "node/net/clients/served_connection.h"
#include "node/net/http/routes.h"

namespace tidemark::http {

// Returns the HTTP protocol for ClientPort::ListenOn. `http_config` must outlive the connections.
net::Protocol MakeProtocol(const HttpConfig* http_config,
                           net::ClientPortKind port = net::ClientPortKind::kHttp);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_CLIENTS_HTTP_CONNECTION_H_
