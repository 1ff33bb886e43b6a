// The contents of the PEM files of one side of TLS, and what can be said about them.
#ifndef TIDEMARK_COMMON_TLS_CERTIFICATES_H_
#define TIDEMARK_COMMON_TLS_CERTIFICATES_H_

#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/tls/openssl.h"
#include "common/tls/tls.h"

namespace tidemark::net {

// The CAs of the other side's certificates, and their revocation lists.
class Trust {
 public:
  static absl::StatusOr<std::shared_ptr<const Trust>> Read(const std::string& file);

  X509_STORE* store() const { return store_.get(); }
  // Verifies a certificate and its chain, as X509_verify_cert does, and checks the lists.
  bool Verify(X509_STORE_CTX* verification) const;
  // Ignores the certificates' dates if there is no `now`.
  bool Accepts(X509* certificate, STACK_OF(X509) * chain, std::optional<std::time_t> now) const;
  const std::vector<X509*>& cas() const { return cas_; }  // at least one
  // Appends the parts of the file that are unusable, and the lists that are outdated.
  void Warn(std::time_t now, std::vector<std::string>* warnings) const;

 private:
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
  EVP_PKEY* key() const { return SSL_CTX_get0_privatekey(holder_.get()); }
  // Returns why the other side would refuse it, whichever CA that trusts; empty if it would not.
  std::string Flaw(Side side) const;
  // Of the certificate itself, without its chain.
  bool HasExpired(std::time_t now) const;

 private:
  std::string file_;
  std::shared_ptr<SSL_CTX> holder_;
};

Validity ValidityOf(const X509* certificate);
std::string DateOf(std::time_t time);  // "2030-01-31 12:00:00 UTC"

// Returns the names in a certificate as URIs. A host's name is "dns:NAME" (RFC 4501).
std::vector<std::string> UrisOf(const X509* certificate);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TLS_CERTIFICATES_H_
