// Sockets of the operating system: resolved addresses, and the options that our connections need.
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
  socklen_t size() const { return size_; }  // 0: no address
  // Whether only this machine can reach it.
  bool IsLoopback() const;
  uint16_t port() const;
  int family() const { return storage_.ss_family; }
  std::string ToString() const;  // "127.0.0.1:7411"
  Endpoint WithPort(uint16_t port) const;
  // The order means nothing, but it is the same after each look-up.
  bool operator<(const Endpoint& other) const { return bytes() < other.bytes(); }
  bool operator==(const Endpoint& other) const { return bytes() == other.bytes(); }

 private:
  std::string_view bytes() const { return {reinterpret_cast<const char*>(&storage_), size_}; }

  sockaddr_storage storage_ = {};
  socklen_t size_ = 0;
};

// Returns the different addresses of a name, at least one, in the order that the system prefers.
// Blocks for as long as the name server takes. Returns NotFound if there is no such name, and
// Unavailable if that is not known. With `only_number`, nobody is asked.
absl::StatusOr<std::vector<Endpoint>> LookUp(const Address& address, bool only_number = false);

// Returns the address at the other end of a connected socket. The result has size 0 if the socket
// is not connected.
Endpoint RemoteEndpoint(int fd);

// A socket that accepts connections.
struct ListeningSocket {
  int fd = -1;  // non-blocking, close-on-exec; the caller must close it
  Endpoint endpoint;
};
// Listens at all those `endpoints` of `address` that this machine has, at least one. Port 0 lets
// the system choose one port for all. Returns Unavailable if this is impossible; the message says
// why and what to do.
absl::StatusOr<std::vector<ListeningSocket>> ListenAtAll(
    const Address& address, const absl::StatusOr<std::vector<Endpoint>>& endpoints);
// The same for one address. REQUIRES: its host is a number.
absl::StatusOr<ListeningSocket> Listen(const Address& address);

// How soon a dead connection is noticed.
struct Liveness {
  Duration idle;            // the time without any data before the system sends keepalive probes
  Duration unacknowledged;  // the connection fails if sent data is not acknowledged for this long
};
// Sets the options of a connected socket. Small messages are sent without delay.
void ConfigureSocket(int fd, const Liveness& liveness);
// Returns Liveness::unacknowledged; zero if there is no limit.
Duration UnacknowledgedLimit(int fd);
// Sets it. The system also applies it to a receiver that answers, but has no room.
void LimitUnacknowledged(int fd, Duration limit);
// Sets it to `min` and Delivery::allowance.
void AllowForRoundTrips(int fd, Duration min);

// What the system knows about the bytes that it is to deliver.
struct Delivery {
  // It has sent data, or asked a receiver without room for some, and heard nothing since.
  bool awaits_answer = false;
  // That was one question for room. Receivers ignore some, and the next may be due only much later.
  bool asked_once = false;
  Duration since_answer;
  // Twice the time after which it sends a packet again, as far as that follows from the round trips
  // that it has measured. Add this to a timeout, so that one lost packet does not end a slow
  // connection.
  Duration allowance;
};
Delivery DeliveryOf(int fd);
// Ends the connection, and drops what was not delivered. The descriptor stays open.
void Abort(int fd);
// Makes the system send no more than this. What it has accepted meanwhile waits in its buffer, and
// when that is full, the socket is not writable.
void LimitSendRate(int fd, uint64_t bytes_per_s);
// Makes the system accept no more than about `bytes` that it cannot send yet.
void LimitUnsentBytes(int fd, size_t bytes);

// Whether a write would be accepted, or would fail, without waiting.
bool IsWritable(int fd);
// Returns how much of what was written the other side has not acknowledged, and still may.
size_t UndeliveredBytes(int fd);
// Reads and throws away what has arrived. Returns whether more may come.
bool DiscardInput(int fd);

// Starts to connect to `to` and returns the socket, which is non-blocking and becomes writable when
// the attempt has ended. Returns the system's error if there is no such attempt.
absl::StatusOr<int> StartConnecting(const Endpoint& to);
// Whether that socket is connected by now. Returns an error if the attempt has failed.
absl::StatusOr<bool> IsConnected(int fd);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_ENDPOINT_H_
