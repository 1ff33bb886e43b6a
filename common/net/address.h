// Network addresses as given in flags: a host and a port.
#ifndef TIDEMARK_COMMON_NET_ADDRESS_H_
#define TIDEMARK_COMMON_NET_ADDRESS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace tidemark::net {

// The default ports on which nodes listen for clients and for peers.
inline constexpr uint16_t kClientPort = 7411;
inline constexpr uint16_t kPeerPort = 7412;

struct Address {
  std::string host;  // a name or an IP address; an IPv6 address has no brackets here
  uint16_t port = 0;
  bool operator==(const Address&) const = default;
};

// Parses HOST:PORT. If the port is left out, it is `default_port`. An IPv6 address must be in
// brackets: [::1]:7411. Returns InvalidArgument if `text` is not an address; the message says what
// was expected.
absl::StatusOr<Address> ParseAddress(std::string_view text, uint16_t default_port);

// Formats `address` as HOST:PORT, which ParseAddress accepts.
std::string ToString(const Address& address);

// Returns whether `host` is 0.0.0.0 or ::, in any spelling. For a listener, that means all local
// addresses. Connecting to it reaches the caller's own machine.
bool IsWildcard(const std::string& host);

// Returns an error message if the member address `text` has a URL scheme or a wildcard host;
// otherwise an empty string.
std::string ProblemWithMemberAddress(const std::string& text);

// Returns the address at which others can reach a listener: `listening`, with a wildcard host
// replaced by `host`.
Address ReachableAddress(const Address& listening, const std::string& host);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_ADDRESS_H_
