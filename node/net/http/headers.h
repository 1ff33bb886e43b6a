// Reads the headers of a request that shape its response.
#ifndef TIDEMARK_NODE_NET_HTTP_HEADERS_H_
#define TIDEMARK_NODE_NET_HTTP_HEADERS_H_

#include <string>

#include "node/net/http/request.h"

namespace tidemark::http {

// Whether Accept names server-sent events, with a weight above zero and not below that of JSON.
bool WantsEvents(const Request& request);

// Returns the path under which a proxy serves the node (X-Forwarded-Prefix), without a slash at its
// end. It is safe in a header and in JSON. Returns an empty text if the header has no such path.
std::string ProxyPrefix(const Request& request);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_HEADERS_H_
