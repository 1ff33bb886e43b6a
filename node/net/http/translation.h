// Helpers for the store's routes: they convert HTTP requests to protocol requests, and replies to
// HTTP headers.
#ifndef TIDEMARK_NODE_NET_HTTP_TRANSLATION_H_
#define TIDEMARK_NODE_NET_HTTP_TRANSLATION_H_

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/json/scan.h"
#include "common/json/view.h"
#include "node/net/http/exchange.h"
#include "protocol/requests.h"

namespace tidemark::http {

using Field = std::pair<std::string_view, json::JsonView>;

// Returns a JSON string view of `text`, which must be UTF-8 and outlive the view.
inline json::JsonView JsonStringView(std::string_view text) {
  return json::JsonView::String(text, json::JsonView::Spelling::kWithEscapes);
}

// On an error, TranslateRequest() and ParseJsonOrFail() refuse the request and return nullopt.

// Builds a protocol request of this `type` from `fields`, the query parameters and the Tidemark-
// headers. A field overrides the parameter of the same name. The line protocol's decoder validates
// them, so both protocols accept the same requests.
std::optional<protocol::ClientRequest> TranslateRequest(Exchange* exchange, std::string_view type,
                                                        std::initializer_list<Field> fields = {});
// Parses `text` as JSON. `source_name` names it in the error message. The result points into
// `text`.
std::optional<json::JsonScan> ParseJsonOrFail(Exchange* exchange, std::string_view source_name,
                                              std::string_view text);

bool IsPrintable(std::string_view text);

// Adds the headers Tidemark-Session and Tidemark-Index, if their values are known. `index` defaults
// to the session token's index.
void SetSessionHeader(const protocol::Reply& reply, Exchange* exchange,
                      std::optional<protocol::LogIndex> index = std::nullopt);
void SetServedHeaders(const protocol::ServedByNode& served, Exchange* exchange);
void SetStaleHeader(const protocol::ReadBounds& bounds, Exchange* exchange);
const NodeId& ServingNodeOf(const protocol::ServedByNode& served);
// If the reply is an error, responds with it and returns true.
bool RespondIfError(protocol::Reply* reply, Exchange* exchange);
// Responds with `json`, plus a trailing newline for terminals.
void RespondWithJson(std::string json, Exchange* exchange);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_TRANSLATION_H_
