#include "common/net/endpoint.h"

#include <arpa/inet.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>

#include "absl/status/status.h"
#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::net {
namespace {

void Set(int fd, int level, int option, int value) {
  // What the system does not know of these makes a connection worse, and none impossible.
  (void)setsockopt(fd, level, option, &value, sizeof value);
}

// All zero if `fd` is no socket for TCP.
tcp_info InfoOf(int fd) {
  tcp_info info = {};
  socklen_t size = sizeof info;
  (void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size);
  return info;
}

struct FreeAddresses {
  void operator()(addrinfo* found) const { freeaddrinfo(found); }
};
using Addresses = std::unique_ptr<addrinfo, FreeAddresses>;

absl::StatusOr<Addresses> FindOwn(const Address& address) {
  addrinfo hints = {};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(address.host.c_str(), Concat(address.port).c_str(), &hints, &found);
  if (error == 0 && found != nullptr) return Addresses(found);
  return absl::UnavailableError(Concat("cannot listen on ", ToString(address), ": \"", address.host,
                                       "\" is not a known host (", gai_strerror(error),
                                       "). Name an address of this machine"));
}

std::string WhatToDo(int error) {
  if (error == EADDRINUSE) return "another process has this port: stop that one, or name another";
  if (error == EADDRNOTAVAIL)
    return "this machine does not have that address: name one that it has";
  if (error == EACCES) return "only root may use ports below 1024: name a higher one";
  return std::strerror(error);
}

}  // namespace

Endpoint::Endpoint(const sockaddr* address, size_t size) : size_(static_cast<socklen_t>(size)) {
  TM_ASSERT(size <= sizeof storage_);
  std::memcpy(&storage_, address, size);
}

bool Endpoint::IsLoopback() const {
  if (storage_.ss_family == AF_INET) {
    const auto* four = reinterpret_cast<const sockaddr_in*>(&storage_);
    return ntohl(four->sin_addr.s_addr) >> 24 == 127;
  }
  const auto* six = reinterpret_cast<const sockaddr_in6*>(&storage_);
  return storage_.ss_family == AF_INET6 && IN6_IS_ADDR_LOOPBACK(&six->sin6_addr);
}

uint16_t Endpoint::port() const {
  return storage_.ss_family == AF_INET6
             ? ntohs(reinterpret_cast<const sockaddr_in6*>(&storage_)->sin6_port)
             : ntohs(reinterpret_cast<const sockaddr_in*>(&storage_)->sin_port);
}

std::string Endpoint::ToString() const {
  char host[NI_MAXHOST];
  if (size_ == 0 ||
      getnameinfo(address(), size_, host, sizeof host, nullptr, 0, NI_NUMERICHOST) != 0) {
    return "an unknown address";
  }
  return net::ToString(Address{host, port()});
}

Endpoint RemoteEndpoint(int fd) {
  sockaddr_storage storage = {};
  socklen_t size = sizeof storage;
  if (getpeername(fd, reinterpret_cast<sockaddr*>(&storage), &size) != 0) return Endpoint();
  return Endpoint(reinterpret_cast<const sockaddr*>(&storage), size);
}

absl::StatusOr<ListeningSocket> Listen(const Address& address) {
  absl::StatusOr<Addresses> found = FindOwn(address);
  if (!found.ok()) return found.status();
  const addrinfo& first = **found;
  const int fd = socket(first.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  // Connections of the process before this one may linger on the port.
  if (fd >= 0) Set(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  sockaddr_storage bound = {};
  socklen_t size = sizeof bound;
  if (fd < 0 || bind(fd, first.ai_addr, first.ai_addrlen) != 0 || listen(fd, SOMAXCONN) != 0 ||
      getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size) != 0) {
    const int error = errno;
    if (fd >= 0) close(fd);
    return absl::UnavailableError(
        Concat("cannot listen on ", ToString(address), ": ", WhatToDo(error)));
  }
  return ListeningSocket{fd, Endpoint(reinterpret_cast<const sockaddr*>(&bound), size)};
}

void ConfigureSocket(int fd, const Liveness& liveness) {
  constexpr int kProbes = 3;
  const auto seconds = [](Duration span) {
    return static_cast<int>(std::max<int64_t>(1, span.ToMillis() / 1'000));
  };
  Set(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  Set(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  Set(fd, IPPROTO_TCP, TCP_KEEPIDLE, seconds(liveness.idle));
  Set(fd, IPPROTO_TCP, TCP_KEEPINTVL, std::max(1, seconds(liveness.idle) / kProbes));
  Set(fd, IPPROTO_TCP, TCP_KEEPCNT, kProbes);
  Set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(liveness.unacknowledged.ToMillis()));
}

void AllowForRoundTrips(int fd, Duration least) {
  const tcp_info info = InfoOf(fd);
  if (info.tcpi_rtt == 0) return;  // nothing was measured yet
  const int64_t resends_after_us = int64_t{info.tcpi_rtt} + 4 * int64_t{info.tcpi_rttvar};
  const Duration limit{least.us + 2 * resends_after_us};
  Set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(limit.ToMillis()));
}

void LimitSendRate(int fd, uint64_t bytes_per_s) {
  TM_ASSERT(bytes_per_s > 0);
  (void)setsockopt(fd, SOL_SOCKET, SO_MAX_PACING_RATE, &bytes_per_s, sizeof bytes_per_s);
}

void LimitUnsentBytes(int fd, size_t bytes) {
  Set(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, static_cast<int>(bytes));
}

bool IsWritable(int fd) {
  pollfd one{fd, POLLOUT, 0};
  return poll(&one, 1, 0) != 0;
}

size_t UndeliveredBytes(int fd) {
  int bytes = 0;
  if (InfoOf(fd).tcpi_state == TCP_CLOSE || ioctl(fd, SIOCOUTQ, &bytes) != 0) return 0;
  return static_cast<size_t>(bytes);
}

// With MSG_TRUNC, TCP copies nothing, and one call takes all that has arrived.
bool DiscardInput(int fd) {
  constexpr size_t kAll = size_t{1} << 30;
  const ssize_t got = recv(fd, nullptr, kAll, MSG_TRUNC | MSG_DONTWAIT);
  return got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR));
}

absl::StatusOr<int> StartConnecting(const Endpoint& to) {
  TM_ASSERT(to.size() > 0);
  const int fd = socket(to.address()->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return absl::ErrnoToStatus(errno, "no socket");
  if (connect(fd, to.address(), to.size()) == 0 || errno == EINPROGRESS) return fd;
  const int error = errno;
  close(fd);
  return absl::ErrnoToStatus(error, to.ToString());
}

absl::StatusOr<bool> IsConnected(int fd) {
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  if (error != 0) return absl::UnavailableError(std::strerror(error));
  return RemoteEndpoint(fd).size() > 0;
}

}  // namespace tidemark::net
