#include "common/tls/problems.h"

#include <cstring>
#include <string_view>

#include "common/base/concat.h"
#include "common/tls/openssl.h"

namespace tidemark::net {
namespace {

// Maps an OpenSSL error reason that indicates a misconfiguration to a plain message.
struct Meaning {
  int reason;
  std::string_view text;
};
constexpr Meaning kMeanings[] = {
    {SSL_R_WRONG_VERSION_NUMBER, "it does not speak TLS"},
    {SSL_R_PACKET_LENGTH_TOO_LONG, "it does not speak TLS"},
    // OpenSSL 3.5 reports this reason if the other side does not speak TLS.
    {SSL_R_DATA_LENGTH_TOO_LONG, "it does not speak TLS"},
    {SSL_R_UNSUPPORTED_PROTOCOL, "it does not speak TLS 1.3"},
    {SSL_R_NO_SHARED_CIPHER, "it speaks no cipher of TLS 1.3"},
    {SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE, "it has shown no certificate"},
    {SSL_R_TLSV1_ALERT_PROTOCOL_VERSION, "the other side does not speak TLS 1.3"},
    {SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED, "the other side asks for a certificate"},
    {SSL_R_TLSV1_ALERT_UNKNOWN_CA, "the other side does not know who signed this certificate"},
    {SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED, "the other side finds this certificate expired"},
    {SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED, "the other side has this certificate revoked"},
    {SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE,
     "the other side refuses this certificate, which is for another purpose"},
    {SSL_R_SSLV3_ALERT_BAD_CERTIFICATE,
     "the other side refuses this certificate; its log says why"},
    {SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN,
     "the other side refuses this certificate; its log says why"},
};

}  // namespace

std::string DescribeCertificateError(long error, const std::string& ca, const std::string& host) {
  switch (error) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return Concat("its certificate was not signed by the CA in ", ca);
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return "its certificate has expired";
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return "its certificate is not valid yet: compare the clocks of the two machines";
    case X509_V_ERR_CERT_REVOKED:
      return "its certificate is revoked, or that of a CA above it";
    case X509_V_ERR_INVALID_PURPOSE:
      return "its certificate is for another purpose";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return Concat("its certificate does not name the host ", host);
    default:
      return Concat("its certificate is not good: ", X509_verify_cert_error_string(error));
  }
}

std::string TakeProblem() {
  const unsigned long error = ERR_peek_error();
  const char* const reason = ERR_reason_error_string(error);
  std::string text = reason != nullptr ? reason : "the connection broke";
  if (ERR_SYSTEM_ERROR(error)) text = std::strerror(ERR_GET_REASON(error));
  for (const Meaning& meaning : kMeanings) {
    if (ERR_GET_LIB(error) == ERR_LIB_SSL && ERR_GET_REASON(error) == meaning.reason) {
      text = meaning.text;
    }
  }
  ERR_clear_error();
  return text;
}

}  // namespace tidemark::net
