// What the routes of the store share: HTTP becomes a request of the protocol, and a reply becomes
// headers.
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

// Refers to `text`, which must be UTF-8.
inline json::JsonView TextView(std::string_view text) {
  return json::JsonView::String(text, json::JsonView::Spelling::kWithEscapes);
}

// These two return nullopt after they have refused the request.

// Returns the request of this `type` that has `fields`, and what the parameters and our headers
// say. A field takes the place of the parameter with its name. The line protocol's decoder checks
// them, so both accept the same.
std::optional<protocol::ClientRequest> Translate(Exchange* exchange, std::string_view type,
                                                 std::initializer_list<Field> fields = {});
// `what` names the text in the error. The result refers to `text`.
std::optional<json::JsonScan> ReadJson(Exchange* exchange, std::string_view what,
                                       std::string_view text);

bool IsPrintable(std::string_view text);

// Adds the headers that tell the session and the index; by default that is the session's.
void SetSessionHeader(const protocol::Reply& reply, Exchange* exchange,
                      std::optional<protocol::LogIndex> index = std::nullopt);
void SetServedHeaders(const protocol::Served& served, Exchange* exchange);
void SetStaleHeader(const protocol::ReadBounds& bounds, Exchange* exchange);
const NodeId& NodeOf(const protocol::Served& served);
// If the reply is an error, responds with it and returns true.
bool RespondIfError(protocol::Reply* reply, Exchange* exchange);
// Adds a newline, for the terminal.
void RespondWithJson(std::string json, Exchange* exchange);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_TRANSLATION_H_
