// TLS 1.3 with OpenSSL. Only openssl.h includes OpenSSL's headers.
#ifndef TIDEMARK_COMMON_TLS_TLS_H_
#define TIDEMARK_COMMON_TLS_TLS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/net/transport.h"

namespace tidemark::net {

// Whether the other side must show a certificate.
enum class Certificates {
  kNone,      // it is not asked for one
  kOptional,  // if it shows one, that must be valid
  kRequired,
};

// Paths of PEM files.
struct TlsFiles {
  // The own certificate, followed by those between it and its CA. Clients need none.
  std::string certificate;
  std::string key;
  std::string
      ca;  // the CA of the other side's certificates, and its revocation lists if it has any
};

// REQUIRES: the process ignores SIGPIPE, because OpenSSL writes to closed connections.
class Tls {
 public:
  // Returns an error if a certificate with these URIs must not be this side's own.
  using CheckUris = std::function<absl::Status(const std::vector<std::string>& uris)>;

  // Reads the files. `ca` is not needed with kNone. A client that does not use TLS is sent
  // `refusal`. Returns InvalidArgument if a file is unusable, and the errors of `check`; the
  // message says why and what to do. REQUIRES: there is an own certificate if there is a `check`.
  static absl::StatusOr<std::unique_ptr<Tls>> Load(const TlsFiles& files, Certificates asks,
                                                   std::string refusal, CheckUris check = nullptr);
  ~Tls();
  Tls(const Tls&) = delete;
  Tls& operator=(const Tls&) = delete;

  // The following functions may be called by any thread.

  // Reads the files again. Returns the same errors as Load; then the old contents stay in use.
  absl::Status Reload();
  // These are like NewPlainTransport. The transports may outlive this object.
  std::unique_ptr<Transport> Accept(int fd) const;
  // If `host` is not empty, the other side's certificate must name this host or address.
  std::unique_ptr<Transport> Connect(int fd, const std::string& host = "") const;

 private:
  struct Shared;  // is shared with the transports
  class Connection;
  explicit Tls(std::shared_ptr<Shared> shared);

  const std::shared_ptr<Shared> shared_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TLS_TLS_H_
