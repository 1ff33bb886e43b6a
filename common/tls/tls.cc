#include "common/tls/tls.h"

#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <mutex>
#include <new>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/tls/openssl.h"

namespace tidemark::net {
namespace {

template <auto& Free>
struct Freed {
  void operator()(auto* object) const { Free(object); }
};
using Certificate = std::unique_ptr<X509, Freed<X509_free>>;
using Verification = std::unique_ptr<X509_STORE_CTX, Freed<X509_STORE_CTX_free>>;
using Names = std::unique_ptr<GENERAL_NAMES, Freed<GENERAL_NAMES_free>>;

// Plain words for the reasons of OpenSSL that are caused by wrong settings.
struct Meaning {
  int reason;
  std::string_view text;
};
constexpr Meaning kMeanings[] = {
    {SSL_R_WRONG_VERSION_NUMBER, "it does not speak TLS"},
    {SSL_R_PACKET_LENGTH_TOO_LONG, "it does not speak TLS"},
    {SSL_R_DATA_LENGTH_TOO_LONG, "it does not speak TLS"},  // what OpenSSL 3.5 says instead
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

// Says what is wrong with the other side's certificate. `host` is the one that it must name.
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
      return "its certificate is revoked";
    case X509_V_ERR_INVALID_PURPOSE:
      return "its certificate is for another purpose";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return Concat("its certificate does not name the host ", host);
    default:
      return Concat("its certificate is not good: ", X509_verify_cert_error_string(error));
  }
}

// Describes the first error in this thread's queue, and clears the queue.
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

std::vector<std::string> UrisOf(const X509* certificate) {
  std::vector<std::string> uris;
  const Names names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    const ASN1_IA5STRING* const uri = name->d.uniformResourceIdentifier;
    uris.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(uri)),
                      static_cast<size_t>(ASN1_STRING_length(uri)));
  }
  return uris;
}

absl::Status Wrong(std::string_view what, std::string_view file, std::string_view todo) {
  return absl::InvalidArgumentError(
      Concat("cannot use the ", what, " in ", file, ": ", TakeProblem(), ". ", todo));
}

// Loads the CA's certificate, and its revocation lists if they are in the same file.
absl::Status TrustIn(const std::string& file, SSL_CTX* context) {
  X509_STORE* const store = SSL_CTX_get_cert_store(context);
  X509_LOOKUP* const lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
  const int loaded =
      lookup == nullptr ? 0 : X509_load_cert_crl_file(lookup, file.c_str(), X509_FILETYPE_PEM);
  if (loaded <= 0) return Wrong("CA", file, "It has to have the CA's certificate, in PEM");
  ERR_clear_error();
  const STACK_OF(X509_OBJECT)* const objects = X509_STORE_get0_objects(store);
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    if (X509_OBJECT_get_type(sk_X509_OBJECT_value(objects, i)) != X509_LU_CRL) continue;
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
  }
  return absl::OkStatus();
}

// Idle connections need no buffers, and sessions are never resumed. Only the certificates in the
// own file are sent: otherwise OpenSSL would add the CA's, which the other side would keep.
void SaveMemory(SSL_CTX* context) {
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_read_ahead(context, 1);
}

absl::Status LoadOwn(const TlsFiles& files, SSL_CTX* context) {
  // OpenSSL would ask for the password of an encrypted key on the terminal.
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });
  if (SSL_CTX_use_certificate_chain_file(context, files.certificate.c_str()) != 1) {
    return Wrong("certificate", files.certificate, "It has to be in PEM, and readable");
  }
  if (SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context) != 1) {
    return Wrong(
        "key", files.key,
        Concat("It has to be that of ", files.certificate, ", in PEM, without a password"));
  }
  const X509* const own = SSL_CTX_get0_certificate(context);
  if (X509_cmp_current_time(X509_get0_notAfter(own)) < 0) {
    return absl::InvalidArgumentError(
        Concat("the certificate in ", files.certificate, " has expired: renew it"));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<SSL_CTX>> NewContext(const TlsFiles& files, Certificates asks) {
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_method()), Freed<SSL_CTX_free>());
  if (context == nullptr) throw std::bad_alloc();
  SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION);
  SSL_CTX_set_options(context.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  SaveMemory(context.get());
  if (!files.certificate.empty()) {
    if (absl::Status loaded = LoadOwn(files, context.get()); !loaded.ok()) return loaded;
  }
  if (asks == Certificates::kNone) return context;
  if (absl::Status trusted = TrustIn(files.ca, context.get()); !trusted.ok()) return trusted;
  const int mode = asks == Certificates::kRequired
                       ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT
                       : SSL_VERIFY_PEER;
  SSL_CTX_set_verify(context.get(), mode, nullptr);
  return context;
}

}  // namespace

struct Tls::Shared {
  using Context = std::shared_ptr<SSL_CTX>;

  TlsFiles files;
  Certificates asks = Certificates::kNone;
  std::string refusal;
  CheckUris check;  // may be null

  Context Get() const {
    const std::lock_guard lock(mutex);
    return context;
  }
  void Set(Context now) {
    const std::lock_guard lock(mutex);
    context.swap(now);
  }

 private:
  mutable std::mutex mutex;
  Context context;
};

class Tls::Connection final : public Transport {
 public:
  Connection(std::shared_ptr<const Shared> tls, int fd, bool accepts)
      : tls_(std::move(tls)), fd_(fd), ssl_(SSL_new(tls_->Get().get()), SSL_free) {
    if (ssl_ == nullptr || SSL_set_fd(ssl_.get(), fd) != 1) throw std::bad_alloc();
    accepts ? SSL_set_accept_state(ssl_.get()) : SSL_set_connect_state(ssl_.get());
  }

  // The handshake fails if the other side's certificate does not name this host or address.
  void RequireHost(const std::string& host) {
    host_ = host;
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_.get()), host.c_str()) == 1) return;
    ERR_clear_error();
    // What SSL_set_tlsext_host_name is defined as, without its cast.
    const long named = SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                                const_cast<char*>(host.c_str()));
    if (named != 1 || SSL_set1_host(ssl_.get(), host.c_str()) != 1) throw std::bad_alloc();
  }

  IoResult Handshake() override {
    if (SSL_is_server(ssl_.get()) != 0 && !first_byte_checked_) {
      const IoResult checked = CheckFirstByte();
      if (checked.state != State::kDone) return checked;
    }
    const IoResult result = ResultOf(SSL_do_handshake(ssl_.get()), 0);
    if (result.state == State::kDone && !AcceptedByNewFiles()) return {State::kFailed};
    if (result.state == State::kEndOfInput) {
      problem_ = "the handshake was not finished when the connection was closed";
    }
    if (result.state != State::kFailed) return result;
    const long verified = SSL_get_verify_result(ssl_.get());
    if (verified != X509_V_OK) {
      problem_ = DescribeCertificateError(verified, tls_->files.ca, host_);
    }
    return result;
  }

  // Reads several records at once, because they are short.
  IoResult Read(absl::Span<char> into) override {
    TM_ASSERT(!into.empty());
    size_t bytes = 0;
    IoResult last;
    while (bytes < into.size()) {
      size_t got = 0;
      const int read = SSL_read_ex(ssl_.get(), into.data() + bytes, into.size() - bytes, &got);
      last = ResultOf(read, got);
      if (last.state != State::kDone) break;
      bytes += got;
    }
    needs_input_ = last.state == State::kAwaitsReadable;
    return bytes > 0 ? IoResult{State::kDone, bytes} : last;
  }

  IoResult Write(std::string_view bytes) override {
    TM_ASSERT(!bytes.empty());
    size_t sent = 0;
    const int written = SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &sent);
    const IoResult result = ResultOf(written, sent);
    if (result.state == State::kFailed) ReadReason();
    return result;
  }

  // OpenSSL may hold a part of a record, which is not enough for a Read.
  bool HasBufferedInput() const override {
    return !needs_input_ && SSL_has_pending(ssl_.get()) != 0;
  }

  void CloseOutput() override {
    (void)SSL_shutdown(ssl_.get());
    ERR_clear_error();
    (void)shutdown(fd_, SHUT_WR);
  }

  std::string problem() const override { return problem_; }

  std::vector<std::string> CertificateUris() const override {
    const Certificate certificate(SSL_get1_peer_certificate(ssl_.get()));
    return certificate == nullptr ? std::vector<std::string>() : UrisOf(certificate.get());
  }

  bool CertificateStillValid() const override {
    const Certificate certificate(SSL_get1_peer_certificate(ssl_.get()));
    if (certificate == nullptr) return true;
    const std::shared_ptr<SSL_CTX> now = tls_->Get();
    const Verification verification(X509_STORE_CTX_new());
    const bool trusted =
        verification != nullptr &&
        X509_STORE_CTX_init(verification.get(), SSL_CTX_get_cert_store(now.get()),
                            certificate.get(), SSL_get_peer_cert_chain(ssl_.get())) == 1 &&
        X509_verify_cert(verification.get()) == 1;
    ERR_clear_error();
    return trusted;
  }

 private:
  using State = IoResult::State;

  // The handshake uses the files that were valid when the connection was made. What was revoked
  // since then must not be accepted.
  bool AcceptedByNewFiles() {
    if (SSL_get_SSL_CTX(ssl_.get()) == tls_->Get().get() || CertificateStillValid()) return true;
    problem_ = "its certificate is not accepted any more";
    return false;
  }

  // If the other side refuses a certificate, it says so and closes the connection. This side may
  // notice the latter first, because it is allowed to write before it has read the former.
  void ReadReason() {
    char byte = 0;
    size_t got = 0;
    const int read = SSL_read_ex(ssl_.get(), &byte, 1, &got);
    if (read != 1 && SSL_get_error(ssl_.get(), read) == SSL_ERROR_SSL) problem_ = TakeProblem();
    ERR_clear_error();
  }

  // A TLS connection begins with the byte 0x16. A client that does not use TLS could not read what
  // OpenSSL answers. OpenSSL must read nothing before this is done: the client's next record begins
  // with another byte.
  IoResult CheckFirstByte() {
    char first = 0;
    const ssize_t got = recv(fd_, &first, 1, MSG_PEEK);
    if (got < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)) {
      return {State::kAwaitsReadable};
    }
    first_byte_checked_ = true;
    if (got == 0) return {State::kEndOfInput};  // somebody has only checked whether we listen
    if (got != 1 || first == '\x16') return {State::kDone};  // OpenSSL reports errors
    const std::string& refusal = tls_->refusal;
    if (!refusal.empty()) (void)send(fd_, refusal.data(), refusal.size(), MSG_NOSIGNAL);
    problem_ = "it does not speak TLS";
    return {State::kFailed};
  }

  IoResult ResultOf(int done, size_t bytes) {
    if (done == 1) return {State::kDone, bytes};
    const int system_error = errno;
    switch (SSL_get_error(ssl_.get(), done)) {
      case SSL_ERROR_WANT_READ:
        return {State::kAwaitsReadable};
      case SSL_ERROR_WANT_WRITE:
        return {State::kAwaitsWritable};
      case SSL_ERROR_ZERO_RETURN:
        return {State::kEndOfInput};
      case SSL_ERROR_SYSCALL:
        problem_ = system_error == 0 ? "the connection broke" : std::strerror(system_error);
        ERR_clear_error();
        return {State::kFailed};
      default:
        problem_ = TakeProblem();
        return {State::kFailed};
    }
  }

  const std::shared_ptr<const Shared> tls_;
  const int fd_;
  const std::unique_ptr<SSL, void (*)(SSL*)> ssl_;
  bool first_byte_checked_ = false;
  bool needs_input_ = false;  // the last Read has returned everything that was complete
  std::string host_;          // that the other side's certificate must name; empty if any will do
  std::string problem_;
};

Tls::Tls(std::shared_ptr<Shared> shared) : shared_(std::move(shared)) {}
Tls::~Tls() = default;

absl::StatusOr<std::unique_ptr<Tls>> Tls::Load(const TlsFiles& files, Certificates asks,
                                               std::string refusal, CheckUris check) {
  TM_ASSERT(check == nullptr || !files.certificate.empty());
  auto shared = std::make_shared<Shared>();
  shared->files = files;
  shared->asks = asks;
  shared->refusal = std::move(refusal);
  shared->check = std::move(check);
  std::unique_ptr<Tls> tls(new Tls(std::move(shared)));
  if (absl::Status loaded = tls->Reload(); !loaded.ok()) return loaded;
  return tls;
}

absl::Status Tls::Reload() {
  absl::StatusOr<std::shared_ptr<SSL_CTX>> context = NewContext(shared_->files, shared_->asks);
  if (!context.ok()) return context.status();
  if (shared_->check != nullptr) {
    absl::Status checked = shared_->check(UrisOf(SSL_CTX_get0_certificate(context->get())));
    if (!checked.ok()) return checked;
  }
  shared_->Set(*std::move(context));
  return absl::OkStatus();
}

std::unique_ptr<Transport> Tls::Accept(int fd) const {
  return std::make_unique<Connection>(shared_, fd, /*accepts=*/true);
}

std::unique_ptr<Transport> Tls::Connect(int fd, const std::string& host) const {
  auto connection = std::make_unique<Connection>(shared_, fd, /*accepts=*/false);
  if (!host.empty()) connection->RequireHost(host);
  return connection;
}

}  // namespace tidemark::net
