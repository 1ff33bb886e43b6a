// TLS 1.3 with OpenSSL. Only openssl.h includes OpenSSL's headers.
#ifndef TIDEMARK_COMMON_TLS_TLS_H_
#define TIDEMARK_COMMON_TLS_TLS_H_

#include <compare>
#include <ctime>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/net/transport.h"
#include "common/tls/watched_files.h"

namespace tidemark::net {

// Whether the other side must show a certificate.
enum class Certificates {
  kNone,      // it is not asked for one
  kOptional,  // if it shows one, that must be valid
  kRequired,
};

// Paths of files, in PEM but for the last.
struct TlsFiles {
  // The own certificate, followed by those between it and its CA. Clients need none.
  std::string certificate;
  std::string key;
  // The CAs of the other side's certificates, and their revocation lists if they have any.
  std::string ca;
  std::string key_password;  // its first line decrypts the key; empty if that is not encrypted
};

// What one side of TLS does with connections. Those that do both are peers, and have the same CA.
enum class Side { kConnects, kAccepts, kBoth };

struct TlsUse {
  Side side = Side::kConnects;
  Certificates asks = Certificates::kRequired;  // `ca` is not needed with kNone
  std::string refusal;                          // is sent to a client that does not use TLS
  // Returns an error if a certificate with these URIs must not be this side's own. May be null.
  std::function<absl::Status(const std::vector<std::string>& uris)> check;
};

// When a certificate is valid. The one that expires first is the smallest.
struct Validity {
  std::time_t end = std::numeric_limits<std::time_t>::max();
  std::time_t begin = 0;
  auto operator<=>(const Validity&) const = default;
};

// Whether a certificate has at most 30 days left, and at most a quarter of its lifetime.
bool NeedsRenewal(std::time_t remaining, std::time_t lifetime);

class Tls {
 public:
  // Reads the files. Returns InvalidArgument if one is unusable, and the errors of `use.check`; the
  // message says why and what to do.
  static absl::StatusOr<std::unique_ptr<Tls>> Load(const TlsFiles& files, TlsUse use = {});
  ~Tls();
  Tls(const Tls&) = delete;
  Tls& operator=(const Tls&) = delete;

  // The following functions may be called by any thread.

  // Reads the files again that have changed, or all if `always`. The CA's file is taken even if the
  // own certificate is not, because it may revoke something. Besides the errors of Load, a
  // certificate is not taken if the other side would refuse it and accept the former one. A side
  // that only connects does this by itself before each connection.
  Reloaded Reload(bool always);
  // Returns what the operator should mend at the time `now`, such as what needs renewal.
  std::vector<std::string> Warnings(std::time_t now) const;
  // Of the certificates and CAs that this side depends on, in the order of their expiry.
  std::vector<Validity> Validities(std::time_t now) const;
  // REQUIRES: there is a certificate or a CA.
  Validity FirstToExpire(std::time_t now) const { return Validities(now).front(); }
  // Whether Load would fail because the own certificate has expired, or peers would refuse that
  // certificate because its CA has expired.
  bool ExpiryBlocksStart(std::time_t now) const;
  // These are like NewPlainTransport. The transports may outlive this object.
  // A `refusal` takes the place of the one in TlsUse, and must outlive the transport.
  std::unique_ptr<Transport> Accept(int fd, const std::string* refusal = nullptr) const;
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
