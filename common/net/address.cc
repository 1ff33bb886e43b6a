#include "common/net/address.h"

#include <charconv>
#include <optional>
#include <system_error>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::net {
namespace {

constexpr size_t kMaxHostBytes = 253;  // as in DNS

std::optional<uint16_t> PortOf(std::string_view digits) {
  uint16_t port = 0;
  const char* const end = digits.data() + digits.size();
  const auto [read, error] = std::from_chars(digits.data(), end, port);
  if (read != end || error != std::errc()) return std::nullopt;
  return port;
}

absl::Status Expected(std::string_view text, std::string_view what) {
  return absl::InvalidArgumentError(Concat("\"", OneLine(text, 100), "\" is no address: ", what));
}

}  // namespace

absl::StatusOr<Address> ParseAddress(std::string_view text, uint16_t default_port) {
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
      rest.starts_with(':') ? PortOf(rest.substr(1)) : std::nullopt;
  if (!port) return Expected(text, "the port must be a number from 0 to 65535, after a colon");
  return Address{std::string(host), *port};
}

std::string ToString(const Address& address) {
  const bool bare_number = address.host.find(':') != std::string::npos;
  return bare_number ? Concat("[", address.host, "]:", address.port)
                     : Concat(address.host, ":", address.port);
}

Address ReachableAddress(const Address& listening, const std::string& host) {
  const bool everywhere = listening.host == "0.0.0.0" || listening.host == "::";
  return {everywhere ? host : listening.host, listening.port};
}

}  // namespace tidemark::net
