// A cursor stands in for the last key of a scan page if that key is too long for a URL. It holds
// the key's beginning and hash, so any node can find the key again without stored state.
#ifndef TIDEMARK_NODE_NET_HTTP_CURSOR_H_
#define TIDEMARK_NODE_NET_HTTP_CURSOR_H_

#include <optional>
#include <string>
#include <string_view>

#include "node/net/http/exchange.h"
#include "protocol/requests.h"

namespace tidemark::http {

// Returns the cursor for `key` (canonical JSON), or nullopt if it would not be much shorter than
// the key. `prefix` is the scan's prefix, without quotes.
std::optional<std::string> MakeCursor(std::string_view key, std::string_view prefix);

// Requests the page of the scan `request` that follows `cursor`. If the cursor's key was deleted,
// the page starts at the first key with the same beginning, so keys may repeat but none is skipped.
void ScanAfterCursor(std::string_view cursor, protocol::ClientRequest request,
                     Exchange::ReplyCallback on_reply, Exchange* exchange);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_CURSOR_H_
