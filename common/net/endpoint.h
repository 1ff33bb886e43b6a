// Wrappers for the socket API: resolved addresses, and the socket options that Tidemark needs.
#ifndef TIDEMARK_COMMON_NET_ENDPOINT_H_
#define TIDEMARK_COMMON_NET_ENDPOINT_H_

#include <sys/socket.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/time.h"
#include "common/net/address.h"

namespace tidemark::net {

// A resolved address.
class Endpoint {
 public:
  Endpoint() = default;  // no address
  // REQUIRES: `size` is the size of `address`, and at most that of a sockaddr_storage.
  Endpoint(const sockaddr* address, size_t size);

  const sockaddr* address() const { return reinterpret_cast<const sockaddr*>(&storage_); }
  socklen_t size() const { return size_; }  // 0 if there is no address
  // Whether this is a loopback address, which only this machine can reach.
  bool IsLoopback() const;
  uint16_t port() const;
  int family() const { return storage_.ss_family; }
  std::string ToString() const;  // for example, "127.0.0.1:7411"
  Endpoint WithPort(uint16_t port) const;
  // Orders addresses arbitrarily, but in the same way for every DNS look-up.
  bool operator<(const Endpoint& other) const { return bytes() < other.bytes(); }
  bool operator==(const Endpoint& other) const { return bytes() == other.bytes(); }

 private:
  std::string_view bytes() const { return {reinterpret_cast<const char*>(&storage_), size_}; }

  sockaddr_storage storage_ = {};
  socklen_t size_ = 0;
};

// Resolves a host to its distinct addresses (at least one), in the system's order of preference.
// Blocks until the name server answers. Returns NotFound if the name does not exist, and
// Unavailable for other failures. With `only_number`, accepts only an IP address and makes no DNS
// query.
absl::StatusOr<std::vector<Endpoint>> LookUp(const Address& address, bool only_number = false);

// Returns the address at the other end of a connected socket. The result has size 0 if the socket
// is not connected.
Endpoint RemoteEndpoint(int fd);

// A socket that accepts connections.
struct ListeningSocket {
  int fd = -1;  // non-blocking, close-on-exec; the caller must close it
  Endpoint endpoint;
};
// Listens on those `endpoints` (the resolved `address`) that belong to this machine. With port 0,
// the system chooses one port for all. Returns Unavailable, with the cause and advice, if none
// belongs to this machine or listening fails.
absl::StatusOr<std::vector<ListeningSocket>> ListenAtAll(
    const Address& address, const absl::StatusOr<std::vector<Endpoint>>& endpoints);
// Like ListenAtAll, for one address. REQUIRES: its host is an IP address.
absl::StatusOr<ListeningSocket> Listen(const Address& address);

// How soon a dead connection is noticed.
struct Liveness {
  Duration idle;            // the time without any data before the system sends keepalive probes
  Duration unacknowledged;  // the connection fails if sent data is not acknowledged for this long
};
// Sets the options of a connected socket. Small messages are sent without delay.
void ConfigureSocket(int fd, const Liveness& liveness);
// Returns the socket's TCP_USER_TIMEOUT; zero if there is no limit.
Duration UnacknowledgedLimit(int fd);
// Sets TCP_USER_TIMEOUT. The kernel also applies it to a live receiver whose window is full.
void LimitUnacknowledged(int fd, Duration limit);
// Sets TCP_USER_TIMEOUT to `min` plus a margin based on the measured round-trip time
// (Delivery::allowance).
void AllowForRoundTrips(int fd, Duration min);

// The kernel's view of whether a TCP connection's data is being delivered.
struct Delivery {
  // Whether the kernel has sent data or a zero-window probe, and has received nothing since.
  bool awaits_answer = false;
  // True if the only unanswered packet is one zero-window probe. That does not prove the peer dead,
  // because receivers ignore some probes, and the next may be sent much later.
  bool asked_once = false;
  Duration since_answer;
  // Twice the retransmission timeout, as estimated from the measured round trips. Add this to a
  // timeout, so that one lost packet does not end a slow connection.
  Duration allowance;
};
Delivery DeliveryOf(int fd);
// Ends the connection, and drops what was not delivered. The descriptor stays open.
void Abort(int fd);
// Limits the socket's send rate. Excess data waits in the kernel's buffer; when that is full, the
// socket is not writable.
void LimitSendRate(int fd, uint64_t bytes_per_s);
// Limits the unsent data in the kernel's buffer to about `bytes`.
void LimitUnsentBytes(int fd, size_t bytes);

// Whether a write would be accepted, or would fail, without waiting.
bool IsWritable(int fd);
// Returns how many written bytes the peer has not acknowledged yet, or 0 if the connection is
// closed.
size_t UndeliveredBytes(int fd);
// Reads and throws away what has arrived. Returns whether more may come.
bool DiscardInput(int fd);

// Starts a non-blocking connect to `to`. Returns the socket, which becomes writable when the
// attempt ends, or the system's error if it fails at once.
absl::StatusOr<int> StartConnecting(const Endpoint& to);
// Returns whether a socket from StartConnecting is connected yet, or an error if the attempt has
// failed.
absl::StatusOr<bool> IsConnected(int fd);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_ENDPOINT_H_
