// A short name for the last key of a page, if that key is too long for a URL. The next request may
// go to any node, so a node remembers nothing: it searches the keys that begin alike for the hash.
#ifndef TIDEMARK_NODE_NET_HTTP_CURSOR_H_
#define TIDEMARK_NODE_NET_HTTP_CURSOR_H_

#include <optional>
#include <string>
#include <string_view>

#include "node/net/http/exchange.h"
#include "protocol/requests.h"

namespace tidemark::http {

// `key` is a canonical text, and `prefix` the scan's, without quotes. Returns nullopt if the key is
// about as short as its cursor.
std::optional<std::string> CursorFor(std::string_view key, std::string_view prefix);

// Asks for the page of the scan `request` that follows `cursor`. If the cursor's key was deleted,
// the page begins with the keys that begin like it: these may come twice, but none is skipped.
void AskAfterCursor(std::string_view cursor, protocol::ClientRequest request,
                    Exchange::OnReply then, Exchange* exchange);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_CURSOR_H_
