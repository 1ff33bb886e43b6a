#include "node/net/http/headers.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>

#include "absl/strings/ascii.h"
#include "node/net/http/header_values.h"

namespace tidemark::http {
namespace {

// Returns the q value of exactly the media range `type` in an Accept header, or nullopt if it is
// not listed.
std::optional<double> AcceptWeight(std::string_view type, std::string_view accept) {
  while (!accept.empty()) {
    std::string_view range = TakeUntil(',', &accept);
    if (!EqualsIgnoreCase(TrimSpaces(TakeUntil(';', &range)), type)) continue;
    double weight = 1;
    while (!range.empty()) {
      std::string_view value = TrimSpaces(TakeUntil(';', &range));
      if (EqualsIgnoreCase(TakeUntil('=', &value), "q")) {
        std::from_chars(value.data(), value.data() + value.size(), weight);
      }
    }
    return weight;
  }
  return std::nullopt;
}

// Returns whether `path` is an absolute path of safe characters. A leading "//" is rejected,
// because such a link would lead to another host.
bool IsSafePath(std::string_view path) {
  constexpr std::string_view kAllowedSymbols = "/-._~%!$&'()*+=:@";
  return path.starts_with('/') && !path.starts_with("//") &&
         std::ranges::all_of(path, [kAllowedSymbols](char c) {
           return absl::ascii_isalnum(static_cast<unsigned char>(c)) || kAllowedSymbols.contains(c);
         });
}

}  // namespace

bool WantsEvents(const Request& request) {
  const std::string_view accept = request.FindHeader(Header::kAccept).value_or("");
  const double events_weight = AcceptWeight("text/event-stream", accept).value_or(0);
  if (events_weight <= 0) return false;
  // The most specific range counts (RFC 9110, section 12.5.1).
  for (const std::string_view range : {"application/json", "application/*", "*/*"}) {
    if (const std::optional<double> json_weight = AcceptWeight(range, accept)) {
      return events_weight >= *json_weight;
    }
  }
  return true;
}

std::string ProxyPrefix(const Request& request) {
  std::string prefix;
  // The header is a list, because each proxy in a chain may add its own prefix.
  for (std::string_view list = request.FindHeader(Header::kForwardedPrefix).value_or("");
       !list.empty();) {
    const std::string_view path = TrimSpaces(TakeUntil(',', &list));
    if (!IsSafePath(path)) return "";
    prefix.append(path.substr(0, path.find_last_not_of('/') + 1));
  }
  return prefix;
}

}  // namespace tidemark::http
