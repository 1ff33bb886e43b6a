// The certificates for tests of connections with TLS.
#ifndef TIDEMARK_COMMON_TESTING_CERTIFICATES_FIXTURE_H_
#define TIDEMARK_COMMON_TESTING_CERTIFICATES_FIXTURE_H_

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/tls/tls.h"
#include "gtest/gtest.h"

namespace tidemark::net {

// The directory that certificates.sh has filled.
inline const std::string& CertificateDir() {
  static const std::string* const dir = [] {
    auto* path = new std::string(Concat(std::getenv("TEST_TMPDIR"), "/certificates"));
    std::filesystem::remove_all(*path);
    const char* const command =
        R"(common/testing/certificates.sh tools/certs "$TEST_TMPDIR/certificates")";
    EXPECT_EQ(std::system(command), 0);
    return path;
  }();
  return *dir;
}

inline std::string PathOf(const std::string& file) { return Concat(CertificateDir(), "/", file); }

inline TlsFiles TlsFilesOf(const std::string& name, const std::string& ca) {
  return {PathOf(name + ".pem"), PathOf(name + ".key"), ca.empty() ? "" : PathOf(ca + ".pem")};
}

// The client's side of TLS. An empty name means that it has no certificate.
inline std::unique_ptr<Tls> LoadClientTls(const std::string& name,
                                          const std::string& ca = "client-ca") {
  TlsFiles files = TlsFilesOf(name, ca);
  if (name.empty()) files.certificate = files.key = "";
  absl::StatusOr<std::unique_ptr<Tls>> tls = Tls::Load(files);
  EXPECT_TRUE(tls.ok()) << tls.status();
  return *std::move(tls);
}

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TESTING_CERTIFICATES_FIXTURE_H_
