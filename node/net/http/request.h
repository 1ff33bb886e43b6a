// A parsed HTTP request.
#ifndef TIDEMARK_NODE_NET_HTTP_REQUEST_H_
#define TIDEMARK_NODE_NET_HTTP_REQUEST_H_

#include <array>
#include <bitset>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace tidemark::http {

// The headers that a node uses. The parser drops the others, but refuses unknown Tidemark- headers.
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
  // The headers from here on are lists, which may be split over several lines.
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

// A parsed request. A connection reuses one object, to avoid reallocating its strings.
struct Request {
  std::optional<std::string_view> FindHeader(Header header) const {
    const auto index = static_cast<size_t>(header);
    return has_header[index] ? std::optional<std::string_view>(headers[index]) : std::nullopt;
  }

  std::string method;
  std::string target;  // the path and query, still percent-encoded
  bool is_http_1_0 = false;
  bool keep_alive = false;
  std::bitset<kHeaderNames.size()> has_header;
  std::array<std::string, kHeaderNames.size()> headers;
  std::string body;
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_REQUEST_H_
