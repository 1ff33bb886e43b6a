// The OpenAPI description of the routes. A rule in BUILD generates its definition from
// openapi.json.
#ifndef TIDEMARK_NODE_NET_HTTP_OPENAPI_H_
#define TIDEMARK_NODE_NET_HTTP_OPENAPI_H_

#include <string_view>

namespace tidemark::http {

extern const std::string_view kOpenApiJson;

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_OPENAPI_H_
