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

#include "absl/status/status.h"
#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::net {
namespace {

void Set(int fd, int level, int option, int value) {
  // Ignore errors: a connection still works without these options, only less well.
  (void)setsockopt(fd, level, option, &value, sizeof value);
}

// Returns the socket's TCP_INFO, or all zeros if `fd` is not a TCP socket.
tcp_info InfoOf(int fd) {
  tcp_info info = {};
  socklen_t size = sizeof info;
  (void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size);
  return info;
}

// Adds a socket that listens on `at` to `sockets`. Returns an errno value, or 0 on success.
int ListenAt(const Endpoint& at, std::vector<ListeningSocket>* sockets) {
  const int fd = socket(at.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  // Allow binding while connections of a previous process still linger on the port.
  Set(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  sockaddr_storage bound = {};
  socklen_t size = sizeof bound;
  if (bind(fd, at.address(), at.size()) != 0 || listen(fd, SOMAXCONN) != 0 ||
      getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size) != 0) {
    const int error = errno;
    close(fd);
    return error;
  }
  sockets->push_back({fd, Endpoint(reinterpret_cast<const sockaddr*>(&bound), size)});
  return 0;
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

Endpoint Endpoint::WithPort(uint16_t port) const {
  Endpoint other = *this;
  (family() == AF_INET6 ? reinterpret_cast<sockaddr_in6*>(&other.storage_)->sin6_port
                        : reinterpret_cast<sockaddr_in*>(&other.storage_)->sin_port) = htons(port);
  return other;
}

absl::StatusOr<std::vector<Endpoint>> LookUp(const Address& address, bool only_number) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = only_number ? AI_NUMERICHOST : 0;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(address.host.c_str(), Concat(address.port).c_str(), &hints, &found);
  // Fall back to 127.0.0.1 for "localhost", because a minimal system or container may have no
  // /etc/hosts (RFC 6761, 6.3).
  if (error != 0 && !only_number && (address.host == "localhost" || address.host == "localhost.")) {
    return LookUp({"127.0.0.1", address.port}, /*only_number=*/true);
  }
  if (error != 0) {
    const bool is_sure = error == EAI_NONAME || error == EAI_NODATA;
    return absl::Status(
        is_sure ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable,
        Concat("\"", address.host, "\" is not a known host: ", gai_strerror(error)));
  }
  std::vector<Endpoint> all;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    const Endpoint endpoint(one->ai_addr, one->ai_addrlen);
    if (!std::ranges::contains(all, endpoint)) all.push_back(endpoint);
  }
  freeaddrinfo(found);
  return all;
}

Endpoint RemoteEndpoint(int fd) {
  sockaddr_storage storage = {};
  socklen_t size = sizeof storage;
  if (getpeername(fd, reinterpret_cast<sockaddr*>(&storage), &size) != 0) return Endpoint();
  return Endpoint(reinterpret_cast<const sockaddr*>(&storage), size);
}

absl::StatusOr<std::vector<ListeningSocket>> ListenAtAll(
    const Address& address, const absl::StatusOr<std::vector<Endpoint>>& endpoints) {
  const auto cannot = [&address](const auto&... why) {
    return absl::UnavailableError(Concat("cannot listen on ", ToString(address), why...));
  };
  if (!endpoints.ok()) {
    return cannot(": ", std::string(endpoints.status().message()),
                  ". Name an address of this machine");
  }
  std::vector<ListeningSocket> sockets;
  for (const Endpoint& one : *endpoints) {
    const Endpoint at = sockets.empty() ? one : one.WithPort(sockets.front().endpoint.port());
    const int error = ListenAt(at, &sockets);
    // Skip unusable addresses. The name may also resolve to other machines, to IPv6 where that is
    // disabled, or to a link-local address that lacks its interface name.
    if (error == 0 || error == EADDRNOTAVAIL || error == EAFNOSUPPORT || error == EINVAL) continue;
    for (const ListeningSocket& opened : sockets) close(opened.fd);
    return cannot(endpoints->size() > 1 ? Concat(" at ", at.ToString()) : "", ": ",
                  WhatToDo(error));
  }
  if (sockets.empty()) return cannot(": ", WhatToDo(EADDRNOTAVAIL));
  return sockets;
}

absl::StatusOr<ListeningSocket> Listen(const Address& address) {
  const auto sockets = ListenAtAll(address, LookUp(address, /*only_number=*/true));
  if (!sockets.ok()) return sockets.status();
  return sockets->front();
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
  LimitUnacknowledged(fd, liveness.unacknowledged);
}

Duration UnacknowledgedLimit(int fd) {
  int ms = 0;
  socklen_t size = sizeof ms;
  (void)getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, &size);
  return Duration::Millis(ms);
}

void LimitUnacknowledged(int fd, Duration limit) {
  Set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(limit.ToMillis()));
}

void AllowForRoundTrips(int fd, Duration min) {
  LimitUnacknowledged(fd, Duration{min.us + DeliveryOf(fd).allowance.us});
}

// Unacknowledged data counts as unanswered only if it was retransmitted or sent after the last ACK.
// A live receiver with a full window may reply to data without acknowledging it.
Delivery DeliveryOf(int fd) {
  const tcp_info info = InfoOf(fd);
  const bool sent_last = info.tcpi_last_data_sent < info.tcpi_last_ack_recv;
  const bool sent = info.tcpi_unacked > 0 && (sent_last || info.tcpi_retransmits > 0);
  const int64_t resends_after_us = int64_t{info.tcpi_rtt} + 4 * int64_t{info.tcpi_rttvar};
  return {.awaits_answer = sent || info.tcpi_probes > 0,
          .asked_once = !sent && info.tcpi_probes == 1,
          .since_answer = Duration::Millis(info.tcpi_last_ack_recv),
          .allowance = Duration{info.tcpi_rtt == 0 ? 0 : 2 * resends_after_us}};
}

void Abort(int fd) {
  sockaddr nowhere = {};
  nowhere.sa_family = AF_UNSPEC;
  (void)connect(fd, &nowhere, sizeof nowhere);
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

// With MSG_TRUNC, TCP discards the data without copying it, so one call drops all pending input.
bool DiscardInput(int fd) {
  constexpr size_t kAll = size_t{1} << 30;
  const ssize_t got = recv(fd, nullptr, kAll, MSG_TRUNC | MSG_DONTWAIT);
  return got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR));
}

absl::StatusOr<int> StartConnecting(const Endpoint& to) {
  TM_ASSERT(to.size() > 0);
  const int fd = socket(to.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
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
