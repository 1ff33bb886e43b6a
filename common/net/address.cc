#include "common/net/address.h"

#include <arpa/inet.h>

#include <optional>
#include <system_error>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/text/one_line.h"

namespace tidemark::net {
namespace {

constexpr size_t kMaxHostBytes = 253;  // the maximum length of a DNS name

absl::Status Expected(std::string_view text, std::string_view what) {
  return absl::InvalidArgumentError(Concat("\"", OneLine(text, 100), "\" is no address: ", what));
}

}  // namespace

absl::StatusOr<Address> ParseAddress(std::string_view text, uint16_t default_port) {
  if (const size_t scheme = text.find("://"); scheme != std::string_view::npos) {
    return Expected(text, Concat("write HOST:PORT without ", OneLine(text.substr(0, scheme), 20),
                                 "://. Nodes speak a protocol of their own, with TLS if "
                                 "certificates are named"));
  }
  std::string_view host = text;
  std::string_view rest;
  if (text.starts_with('[')) {
    const size_t end = text.find(']');
    if (end == std::string_view::npos) return Expected(text, "there must be a ] after the number");
    host = text.substr(1, end - 1);
    rest = text.substr(end + 1);
  } else if (const size_t colon = text.find(':'); colon != std::string_view::npos) {
    if (text.find(':', colon + 1) != std::string_view::npos) {
      return Expected(text, "an IPv6 address must be in brackets, as in [::1]:7411");
    }
    host = text.substr(0, colon);
    rest = text.substr(colon);
  }
  if (host.empty()) return Expected(text, "expected HOST:PORT, as in 127.0.0.1:7411");
  if (host.size() > kMaxHostBytes || OneLine(host) != host) {
    return Expected(text, Concat("a host has at most ", kMaxHostBytes,
                                 " bytes, and no control characters or invalid UTF-8"));
  }
  if (rest.empty()) return Address{std::string(host), default_port};
  const std::optional<uint16_t> port =
      rest.starts_with(':') ? ParseNumber<uint16_t>(rest.substr(1)) : std::nullopt;
  if (!port) return Expected(text, "the port must be a number from 0 to 65535, after a colon");
  return Address{std::string(host), *port};
}

std::string ToString(const Address& address) {
  const bool bare_number = address.host.contains(':');
  return bare_number ? Concat("[", address.host, "]:", address.port)
                     : Concat(address.host, ":", address.port);
}

bool IsWildcard(const std::string& host) {
  in_addr four = {};
  if (inet_aton(host.c_str(), &four) != 0) return four.s_addr == 0;
  in6_addr six = {};
  if (inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), &six) != 1) return false;
  return IN6_IS_ADDR_UNSPECIFIED(&six) || (IN6_IS_ADDR_V4MAPPED(&six) && six.s6_addr32[3] == 0);
}

std::string ProblemWithMemberAddress(const std::string& text) {
  const absl::StatusOr<Address> address = ParseAddress(text, 0);
  if (text.contains("://")) return std::string(address.status().message());
  if (!IsWildcard(address.ok() ? address->host : text)) return "";
  return Concat("\"", OneLine(text, 100),
                "\" means every machine's own addresses: name one at which others reach the node");
}

Address ReachableAddress(const Address& listening, const std::string& host) {
  return {IsWildcard(listening.host) ? host : listening.host, listening.port};
}

}  // namespace tidemark::net
