// The contents of the PEM files of one side of TLS, and what can be said about them.
#ifndef TIDEMARK_COMMON_TLS_CERTIFICATES_H_
#define TIDEMARK_COMMON_TLS_CERTIFICATES_H_

#include <ctime>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/tls/openssl.h"
#include "common/tls/tls.h"

namespace tidemark::net {

class Identity;

// The CAs of the other side's certificates, and their revocation lists.
class Trust {
 public:
  static absl::StatusOr<std::shared_ptr<const Trust>> Read(const std::string& file);

  X509_STORE* store() const { return store_.get(); }
  // Verifies a certificate and its chain, as X509_verify_cert does, and checks the lists.
  bool Verify(X509_STORE_CTX* verification) const;
  enum class Dates { kChecked, kIgnored };
  bool Accepts(X509* certificate, STACK_OF(X509) * chain, Dates dates) const;
  // Appends what has expired at `now`, or will soon. `own` may be null.
  void Warn(std::time_t now, const Identity* own, std::vector<std::string>* warnings) const;
  Validity FirstToExpire(std::time_t now, const Identity* own) const;

 private:
  // While a CA is replaced, the file has the old one too. The CA of `own` is not left over, however
  // long ago that CA has expired.
  bool IsInUse(X509* ca, std::time_t now, const Identity* own) const;
  bool IsRevoked(STACK_OF(X509) * chain) const;
  X509* IssuerOf(X509* certificate) const;

  std::string file_;
  std::shared_ptr<X509_STORE> store_;
  std::string skipped_;  // describes the first part of the file that is no PEM; may be empty
  std::shared_ptr<STACK_OF(X509_INFO)> parts_;
  std::vector<X509*> cas_;  // these two belong to the parts
  std::vector<X509_CRL*> lists_;
};

// The own certificate, those between it and its CA, and its key.
class Identity {
 public:
  // Returns an error also if the certificate has expired.
  static absl::StatusOr<std::shared_ptr<const Identity>> Read(const TlsFiles& files);

  X509* certificate() const { return SSL_CTX_get0_certificate(holder_.get()); }
  STACK_OF(X509) * chain() const;
  bool IsIssuedBy(X509* ca) const;  // directly, or through the chain
  EVP_PKEY* key() const { return SSL_CTX_get0_privatekey(holder_.get()); }
  // Returns why the other side would refuse it, whichever CA that trusts; empty if it would not.
  std::string Flaw(Side side) const;
  void Warn(std::time_t now, std::vector<std::string>* warnings) const;
  Validity FirstToExpire() const;
  // Of the certificate itself, without its chain.
  bool HasExpired(std::time_t now) const;

 private:
  std::string file_;
  std::shared_ptr<SSL_CTX> holder_;
};

// Returns the names in a certificate as URIs. A host's name is "dns:NAME" (RFC 4501).
std::vector<std::string> UrisOf(const X509* certificate);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TLS_CERTIFICATES_H_
