// Finds this machine's listening TCP sockets without connecting to them.
#ifndef TIDEMARK_COMMON_POSIX_LISTENING_SOCKETS_H_
#define TIDEMARK_COMMON_POSIX_LISTENING_SOCKETS_H_

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace tidemark {

// Returns the inodes of the sockets that listen on `port`, at `ip` or at a wildcard address. `ip`
// has one word for IPv4 and four for IPv6, in network byte order.
std::vector<std::string> ListeningSocketInodes(std::span<const uint32_t> ip, uint16_t port);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_POSIX_LISTENING_SOCKETS_H_
