// Reads from and writes to a non-blocking socket, directly or through TLS (tls.h).
#ifndef TIDEMARK_COMMON_NET_TRANSPORT_H_
#define TIDEMARK_COMMON_NET_TRANSPORT_H_

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace tidemark::net {

struct IoResult {
  enum class State {
    kDone,
    kAwaitsReadable,  // nothing was done; try again when the socket is readable
    kAwaitsWritable,  // nothing was done; try again when the socket is writable, even for a Read
    kEndOfInput,      // the peer has shut down its sending side
    kFailed,          // the connection cannot be used any more; problem() says why
  };
  State state = State::kDone;
  size_t bytes = 0;  // the bytes read or written; at least 1 if a Read or Write returns kDone
};

class Transport {
 public:
  virtual ~Transport() = default;

  // Must be repeated until it returns kDone, before Read or Write is called.
  virtual IoResult Handshake() = 0;
  // Whether the handshake takes milliseconds of processor time.
  virtual bool HasCostlyHandshake() const { return false; }
  virtual IoResult Read(std::span<char> into) = 0;
  virtual IoResult Write(std::string_view bytes) = 0;
  // Whether a Read may return bytes although the socket is not readable.
  virtual bool HasBufferedInput() const = 0;
  // Tells the other side that nothing more will be written.
  virtual void CloseOutput() = 0;
  // Returns a human-readable description of the last kFailed.
  virtual std::string problem() const = 0;

  // Returns the URIs in the other side's certificate, which has been verified. Returns nothing if
  // the other side has shown no certificate.
  virtual std::vector<std::string> CertificateUris() const = 0;
  // Whether the other side's certificate would be accepted now, after its CA and its revocation
  // list may have been reloaded.
  virtual bool CertificateStillValid() const = 0;
};

// The transport does not own `fd`, which must stay open as long as the transport is used.
std::unique_ptr<Transport> NewPlainTransport(int fd);

// Wraps the transport `then` for a socket from StartConnecting. Its Handshake waits for the
// connection, and then runs the handshake of `then`.
std::unique_ptr<Transport> NewConnectingTransport(int fd, std::unique_ptr<Transport> then);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_TRANSPORT_H_
