// A request of HTTP, as the parser has read it.
#ifndef TIDEMARK_NODE_NET_HTTP_REQUEST_H_
#define TIDEMARK_NODE_NET_HTTP_REQUEST_H_

#include <array>
#include <bitset>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace tidemark::http {

// The headers that mean something to a node. Others are dropped.
enum class Header {
  kHost,
  kSession,
  kOnce,
  kAuthorization,
  kContentType,
  kContentEncoding,
  kContentRange,
  kTransferEncoding,
  kExpect,
  kLastEventId,
  kSecFetchSite,
  // From here on they are lists, which may come in several lines.
  kAccept,
  kIfMatch,
  kIfNoneMatch,
  kForwardedPrefix,
};
inline constexpr std::array<std::string_view, 15> kHeaderNames = {
    "Host",         "Tidemark-Session", "Tidemark-Once",     "Authorization",
    "Content-Type", "Content-Encoding", "Content-Range",     "Transfer-Encoding",
    "Expect",       "Last-Event-ID",    "Sec-Fetch-Site",    "Accept",
    "If-Match",     "If-None-Match",    "X-Forwarded-Prefix"};

constexpr std::string_view NameOf(Header header) {
  return kHeaderNames[static_cast<size_t>(header)];
}

// One object serves all requests of a connection, so that its texts are allocated once.
struct Request {
  std::optional<std::string_view> Find(Header header) const {
    const auto index = static_cast<size_t>(header);
    return has[index] ? std::optional<std::string_view>(headers[index]) : std::nullopt;
  }

  std::string method;
  std::string target;  // the path and the query, with their escapes
  bool is_1_0 = false;
  bool keep_alive = false;
  std::bitset<kHeaderNames.size()> has;
  std::array<std::string, kHeaderNames.size()> headers;
  std::string body;
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_REQUEST_H_
