// Network addresses, as flags spell them: a host and a port.
#ifndef TIDEMARK_COMMON_NET_ADDRESS_H_
#define TIDEMARK_COMMON_NET_ADDRESS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace tidemark::net {

// Where nodes listen for clients and for each other, unless they are told otherwise.
inline constexpr uint16_t kClientPort = 7411;
inline constexpr uint16_t kPeerPort = 7412;

struct Address {
  std::string host;  // a name or a number; an IPv6 number has no brackets here
  uint16_t port = 0;
  bool operator==(const Address&) const = default;
};

// Parses HOST:PORT. If the port is left out, it is `default_port`. An IPv6 number must be in
// brackets: [::1]:7411. Returns InvalidArgument if `text` is not an address; the message says what
// was expected.
absl::StatusOr<Address> ParseAddress(std::string_view text, uint16_t default_port);

// Returns the text that ParseAddress accepts.
std::string ToString(const Address& address);

// Whether `host` is 0.0.0.0 or ::, in any spelling. To a listener that means all addresses of its
// machine. Whoever calls it reaches their own machine.
bool IsWildcard(const std::string& host);

// Returns why `text` must not be stored as the address of a member, or an empty string.
std::string ProblemWithMemberAddress(const std::string& text);

// Returns where others reach what listens at `listening`. If that means all addresses of this
// machine, it is at `host`.
Address ReachableAddress(const Address& listening, const std::string& host);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_ADDRESS_H_
