#include "common/tls/tls.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <map>
#include <new>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/mutex.h"
#include "common/net/endpoint.h"
#include "common/tls/certificates.h"
#include "common/tls/expiry.h"
#include "common/tls/openssl.h"
#include "common/tls/piped_files.h"
#include "common/tls/problems.h"

namespace tidemark::net {

// The certificates and SSL context for new connections. A reload replaces the whole struct.
struct Credentials {
  std::shared_ptr<const Identity> own;  // this side's certificate and key; null if it has none
  std::shared_ptr<const Trust> trust;   // null if the other side needs no certificate
  std::shared_ptr<SSL_CTX> context;
};

namespace {

// Returns a BIO method that writes to the socket stored as the BIO's data. OpenSSL's own socket BIO
// would raise SIGPIPE if the other side has closed.
const BIO_METHOD* SocketWriter() {
  static const BIO_METHOD* const writer = [] {
    BIO_METHOD* const method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "send");
    if (method == nullptr) throw std::bad_alloc();
    BIO_meth_set_write(method, [](BIO* bio, const char* bytes, int size) {
      const int fd = *static_cast<const int*>(BIO_get_data(bio));
      const ssize_t sent = send(fd, bytes, static_cast<size_t>(size), MSG_NOSIGNAL);
      const bool again = sent < 0 && (errno == EAGAIN || errno == EINTR);
      BIO_clear_retry_flags(bio);
      if (again) BIO_set_retry_write(bio);
      return static_cast<int>(sent);
    });
    BIO_meth_set_ctrl(method, [](BIO*, int command, long, void*) -> long {
      return command == BIO_CTRL_FLUSH ? 1 : 0;
    });
    return method;
  }();
  return writer;
}

BIO* NewBio(const BIO_METHOD* method) {
  BIO* const bio = BIO_new(method);
  if (bio == nullptr) throw std::bad_alloc();
  return bio;
}

// Returns whether the client has sent a whole TLS record and then closed its side. Such a client
// cannot finish the handshake, so skipping it helps to drain a long accept queue. A partial record
// costs little, and is left to OpenSSL.
bool HasLeftAfterHello(int fd) {
  pollfd closed{fd, POLLRDHUP, 0};
  uint8_t header[5];  // a TLS record header; the last two bytes are the length
  int arrived = 0;
  return poll(&closed, 1, 0) > 0 &&
         recv(fd, header, sizeof header, MSG_PEEK) == std::ssize(header) &&
         ioctl(fd, FIONREAD, &arrived) == 0 &&
         arrived >= std::ssize(header) + (header[3] << 8 | header[4]);
}

// Reduces memory use: idle connections release their buffers, and sessions are never resumed. Also
// keeps OpenSSL from adding the CA's certificate to the chain that it sends, which the other side
// would store.
void SaveMemory(SSL_CTX* context) {
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_read_ahead(context, 1);
}

std::shared_ptr<const Credentials> NewCredentials(std::shared_ptr<const Identity> own,
                                                  std::shared_ptr<const Trust> trust,
                                                  Certificates asks) {
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_method()), Freed<SSL_CTX_free>());
  if (context == nullptr) throw std::bad_alloc();
  SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION);
  SSL_CTX_set_options(context.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  SaveMemory(context.get());
  // The certificate, key and chain were validated when they were loaded, so a failure here means
  // out of memory.
  if (own != nullptr && SSL_CTX_use_cert_and_key(context.get(), own->certificate(), own->key(),
                                                 own->chain(), /*override=*/1) != 1) {
    throw std::bad_alloc();
  }
  if (trust != nullptr) {
    SSL_CTX_set1_cert_store(context.get(), trust->store());
    SSL_CTX_set_cert_verify_callback(
        context.get(),
        [](X509_STORE_CTX* verification, void* by) {
          return static_cast<const Trust*>(by)->Verify(verification) ? 1 : 0;
        },
        const_cast<Trust*>(trust.get()));
    const int required = asks == Certificates::kRequired ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
    SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER | required, nullptr);
  }
  return std::make_shared<const Credentials>(
      Credentials{std::move(own), std::move(trust), std::move(context)});
}

// Returns why this side's own CA file rejects its certificate `own`, or an empty string.
std::string Distrust(const Identity& own, const Trust* trust, const TlsFiles& files,
                     std::time_t now = std::time(nullptr)) {
  if (trust == nullptr || trust->Accepts(own.certificate(), own.chain(), now)) return "";
  return Concat("the certificate in ", files.certificate, " was not signed by the CA in ", files.ca,
                ", or is revoked, or lacks the certificates of the CAs between them");
}

}  // namespace

struct Tls::Shared {
  Shared(const TlsFiles& the_files, TlsUse the_use)
      : files(the_files),
        use(std::move(the_use)),
        ca_files_({files.ca}),
        own_files_({files.certificate, files.key, files.key_password}) {}

  const TlsFiles files;
  const TlsUse use;
  std::atomic<bool> has_unreported_reload = false;

  std::shared_ptr<const Credentials> Get() const {
    const MutexLock lock(mutex_);
    return credentials_;
  }

  Reloaded Reload(bool always) {
    const MutexLock reloading(reload_mutex_);
    Reloaded reloaded;
    if (use.asks != Certificates::kNone) {
      ca_files_.Reload(
          always, [this]() TM_REQUIRES(reload_mutex_) { return ReadTrust(); }, &reloaded);
    }
    if (!files.certificate.empty()) {
      own_files_.Reload(
          always, [this]() TM_REQUIRES(reload_mutex_) { return ReadOwn(); }, &reloaded);
    }
    if (!reloaded.taken && Get() != nullptr) return reloaded;
    std::shared_ptr<const Credentials> now = NewCredentials(own_, trust_, use.asks);
    const MutexLock lock(mutex_);
    credentials_.swap(now);
    dates_ = nullptr;
    return reloaded;
  }

  bool HasFaultyCaFile() {
    const MutexLock reloading(reload_mutex_);
    return ca_files_.has_faulty_change();
  }

  // Records which CA a server uses, by keeping the certificate in `chain` that the trusted CA has
  // signed.
  void NoteVerified(const std::string& server, STACK_OF(X509) * chain) const {
    X509* const certificate = sk_X509_value(chain, std::max(0, sk_X509_num(chain) - 2));
    if (certificate == nullptr || X509_up_ref(certificate) != 1) return;
    const MutexLock lock(mutex_);
    verified_[server].reset(certificate);
    dates_ = nullptr;
  }

  struct Dates {
    std::time_t at = 0;
    std::vector<Expiry> expiries;
    bool blocks_start = false;
  };

  // Returns the expiry dates, cached for each second, because computing them verifies signatures
  // and every `status` request needs them.
  std::shared_ptr<const Dates> DatesAt(std::time_t now) const {
    const MutexLock lock(mutex_);
    if (dates_ != nullptr && dates_->at == now) return dates_;
    const Identity* const own = credentials_->own.get();
    const Trust* const trust = credentials_->trust.get();
    std::vector<X509*> verified;
    for (const auto& [server, certificate] : verified_) verified.push_back(certificate.get());
    Dates dates{now, ExpiriesOf(files, use.side, own, trust, std::move(verified), now)};
    if (own != nullptr && dates.expiries.front().validity.end <= now) {
      dates.blocks_start = own->HasExpired(now) ||
                           (use.side == Side::kBoth && !Distrust(*own, trust, files, now).empty());
    }
    dates_ = std::make_shared<const Dates>(std::move(dates));
    return dates_;
  }

 private:
  absl::Status ReadTrust() TM_REQUIRES(reload_mutex_) {
    absl::StatusOr<std::shared_ptr<const Trust>> read = Trust::Read(files.ca);
    if (!read.ok()) return read.status();
    trust_ = *std::move(read);
    return absl::OkStatus();
  }

  absl::Status ReadOwn() TM_REQUIRES(reload_mutex_) {
    absl::StatusOr<std::shared_ptr<const Identity>> read = Identity::Read(files);
    if (!read.ok()) return read.status();
    const Identity& own = **read;
    if (use.check != nullptr) {
      if (absl::Status checked = use.check(UrisOf(own.certificate())); !checked.ok()) {
        return checked;
      }
    }
    // Reject the new certificate for a flaw only if the old one has none. If the old one is flawed
    // too, the other side may use a different CA or check less.
    std::string flaw;
    if (own_ != nullptr && own_->Flaw(use.side).empty()) flaw = own.Flaw(use.side);
    // Reject the new certificate if our own CA file accepts only the old one. A client skips this
    // check, because it has no log in which to report the rejection.
    if (own_ != nullptr && flaw.empty() && use.side != Side::kConnects &&
        Distrust(*own_, trust_.get(), files).empty()) {
      flaw = Distrust(own, trust_.get(), files);
      if (!flaw.empty() && use.side == Side::kAccepts) flaw += ". A restart takes it all the same";
    }
    if (!flaw.empty()) return absl::InvalidArgumentError(flaw);
    own_ = *std::move(read);
    return absl::OkStatus();
  }

  Mutex reload_mutex_;
  WatchedFiles ca_files_ TM_GUARDED_BY(reload_mutex_);
  WatchedFiles own_files_ TM_GUARDED_BY(reload_mutex_);
  std::shared_ptr<const Trust> trust_ TM_GUARDED_BY(reload_mutex_);
  std::shared_ptr<const Identity> own_ TM_GUARDED_BY(reload_mutex_);
  mutable Mutex mutex_;
  std::shared_ptr<const Credentials> credentials_ TM_GUARDED_BY(mutex_);
  // A certificate from each server's latest handshake. Older ones are dropped, because the server
  // may have changed its CA.
  mutable std::map<std::string, std::unique_ptr<X509, Freed<X509_free>>> verified_
      TM_GUARDED_BY(mutex_);
  mutable std::shared_ptr<const Dates> dates_ TM_GUARDED_BY(mutex_);  // a cache; null if outdated
};

class Tls::Connection final : public Transport {
 public:
  Connection(std::shared_ptr<const Shared> tls, int fd, bool accepts,
             const std::string* refusal = nullptr)
      : tls_(std::move(tls)),
        refusal_(refusal == nullptr ? &tls_->use.refusal : refusal),
        made_with_(tls_->Get()),
        fd_(fd),
        ssl_(SSL_new(made_with_->context.get())) {
    if (ssl_ == nullptr) throw std::bad_alloc();
    accepts ? ReadFromSocket() : SSL_set0_rbio(ssl_.get(), NewBio(BIO_s_mem()));
    BIO* const writer = NewBio(SocketWriter());
    BIO_set_data(writer, &fd_);
    SSL_set0_wbio(ssl_.get(), writer);
    accepts ? SSL_set_accept_state(ssl_.get()) : SSL_set_connect_state(ssl_.get());
  }

  // The handshake fails if the other side's certificate does not name this host or address.
  void RequireHost(std::string host) {
    // Remove the trailing dot of a DNS name, because certificates omit it.
    if (host.size() > 1 && host.ends_with('.')) host.pop_back();
    host_ = host;
    X509_VERIFY_PARAM* const required = SSL_get0_param(ssl_.get());
    if (X509_VERIFY_PARAM_set1_ip_asc(required, host.c_str()) == 1) return;
    ERR_clear_error();
    // Sets the SNI name. This is the expansion of the macro SSL_set_tlsext_host_name, without its
    // C-style cast.
    const long named = SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                                const_cast<char*>(host.c_str()));
    if (named != 1 || X509_VERIFY_PARAM_set1_host(required, host.c_str(), 0) != 1) {
      throw std::bad_alloc();
    }
  }

  IoResult Handshake() override {
    if (!first_byte_checked_) {
      const IoResult checked =
          SSL_is_server(ssl_.get()) != 0 ? CheckFirstByte() : CheckFirstAnswer();
      if (checked.state != State::kDone) return checked;
    }
    const IoResult result = ResultOf(SSL_do_handshake(ssl_.get()), 0);
    if (result.state == State::kDone && !AcceptedByNewFiles()) return {State::kFailed};
    if (result.state == State::kEndOfInput) {
      problem_ = "the handshake was not finished when the connection was closed";
    }
    const long verified = SSL_get_verify_result(ssl_.get());
    if (tls_->use.side == Side::kConnects &&
        (result.state == State::kDone || verified == X509_V_ERR_CERT_HAS_EXPIRED)) {
      tls_->NoteVerified(Concat(host_, ":", port_), SSL_get0_verified_chain(ssl_.get()));
    }
    if (result.state == State::kFailed && verified != X509_V_OK) {
      problem_ = DescribeCertificateError(verified, tls_->files.ca, host_);
    }
    return result;
  }

  bool HasCostlyHandshake() const override { return true; }

  // Reads several TLS records per call, because they are small.
  IoResult Read(std::span<char> into) override {
    TM_ASSERT(!into.empty());
    if (end_) return *end_;
    constexpr size_t kShortRecord = 4'096;
    size_t bytes = 0;
    IoResult last;
    while (bytes < into.size()) {
      size_t got = 0;
      const int read = SSL_read_ex(ssl_.get(), into.data() + bytes, into.size() - bytes, &got);
      last = ResultOf(read, got);
      if (last.state != State::kDone) break;
      bytes += got;
      // After a short record, the socket is probably empty, so stop. If it is not, epoll reports it
      // again.
      if (got < kShortRecord && SSL_has_pending(ssl_.get()) == 0) break;
    }
    needs_input_ = last.state == State::kAwaitsReadable;
    if (last.state == State::kEndOfInput || last.state == State::kFailed) end_ = last;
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

  bool HasBufferedInput() const override {
    return end_ || (!needs_input_ && SSL_has_pending(ssl_.get()) != 0);
  }

  void CloseOutput() override {
    (void)SSL_shutdown(ssl_.get());
    ERR_clear_error();
    (void)shutdown(fd_, SHUT_WR);
  }

  std::string problem() const override { return problem_; }

  std::vector<std::string> CertificateUris() const override {
    const X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
    return certificate == nullptr ? std::vector<std::string>() : UrisOf(certificate);
  }

  // Ignores expiry dates, so that a reload does not close all of a cluster's established
  // connections at once.
  bool CertificateStillValid() const override {
    X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
    const std::shared_ptr<const Trust> trust = tls_->Get()->trust;
    return certificate == nullptr || trust == made_with_->trust ||
           trust->Accepts(certificate, SSL_get_peer_cert_chain(ssl_.get()), /*now=*/std::nullopt);
  }

 private:
  using State = IoResult::State;

  // Rechecks the peer's certificate if the TLS files were reloaded during the handshake, because it
  // may have been revoked meanwhile.
  bool AcceptedByNewFiles() {
    if (CertificateStillValid()) return true;
    problem_ = "its certificate is not accepted any more";
    return false;
  }

  // After a failed write, reads the peer's TLS alert to get a better error message. A peer that
  // rejects our certificate sends an alert and closes, and a write may notice the close first.
  void ReadReason() {
    char byte = 0;
    size_t got = 0;
    const int read = SSL_read_ex(ssl_.get(), &byte, 1, &got);
    if (read != 1 && SSL_get_error(ssl_.get(), read) == SSL_ERROR_SSL) problem_ = TakeProblem();
    ERR_clear_error();
  }

  // Checks that the client's first byte is 0x16 (a TLS handshake). If not, sends a plain-text
  // refusal, because such a client could not read a TLS alert. Must run before OpenSSL has consumed
  // that byte.
  IoResult CheckFirstByte() {
    char first = 0;
    const ssize_t got = recv(fd_, &first, 1, MSG_PEEK);
    if (got < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)) {
      return {State::kAwaitsReadable};
    }
    first_byte_checked_ = true;
    if (got <= 0) return {State::kEndOfInput};  // probably only a check whether the port is open
    if (first == '\x16') return {HasLeftAfterHello(fd_) ? State::kEndOfInput : State::kDone};
    const std::string& refusal = *refusal_;
    if (!refusal.empty()) (void)send(fd_, refusal.data(), refusal.size(), MSG_NOSIGNAL);
    problem_ = "it does not speak TLS";
    return {State::kFailed};
  }

  // Peeks at the server's first reply, to detect the plain-text refusal of a node at its connection
  // limit. OpenSSL would misreport that as "not TLS", so it may not read from the socket until this
  // check is done.
  IoResult CheckFirstAnswer() {
    char bytes[1'024];
    const ssize_t got = recv(fd_, bytes, sizeof bytes, MSG_PEEK);
    if (got < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)) {
      return ResultOf(SSL_do_handshake(ssl_.get()), 0);
    }
    if (got < 0) {
      problem_ = std::strerror(errno);
      return {State::kFailed};
    }
    const std::string_view answer(bytes, static_cast<size_t>(got));
    if (answer.starts_with('{') && answer.contains(R"("reason": "overloaded")")) {
      problem_ = "it has as many connections as it accepts";
      return {State::kFailed};
    }
    first_byte_checked_ = true;
    port_ = RemoteEndpoint(fd_).port();
    ReadFromSocket();
    return {State::kDone};
  }

  void ReadFromSocket() {
    if (SSL_set_rfd(ssl_.get(), fd_) != 1) throw std::bad_alloc();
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
  const std::string* const refusal_;
  const std::shared_ptr<const Credentials> made_with_;
  int fd_;
  const std::unique_ptr<SSL, Freed<SSL_free>> ssl_;
  std::optional<IoResult> end_;  // a saved EOF or error, which epoll may not report again
  bool first_byte_checked_ = false;
  bool needs_input_ = false;  // the last Read consumed all complete records
  uint16_t port_ = 0;         // the server's port, if this side connects
  std::string host_;          // the host that the peer's certificate must name; empty for any
  std::string problem_;
};

Tls::Tls(std::shared_ptr<Shared> shared) : shared_(std::move(shared)) {}
Tls::~Tls() = default;

absl::StatusOr<std::unique_ptr<Tls>> Tls::Load(const TlsFiles& files, TlsUse use) {
  for (const std::string& path : {files.ca, files.certificate, files.key, files.key_password}) {
    KeepIfPiped(path);
  }
  std::unique_ptr<Tls> tls(new Tls(std::make_shared<Shared>(files, std::move(use))));
  const Reloaded loaded = tls->Reload(/*always=*/true);
  if (!loaded.problems.empty()) return loaded.problems.back();
  // If an I/O thread initialized this static while the application forks, the child would hang.
  SocketWriter();
  return tls;
}

Reloaded Tls::Reload(bool always) {
  Reloaded reloaded = shared_->Reload(always);
  reloaded.taken |= shared_->has_unreported_reload.exchange(false);
  return reloaded;
}

void Tls::Refresh() const {
  if (shared_->Reload(/*always=*/false).taken) shared_->has_unreported_reload = true;
}

bool Tls::HasFaultyCaFile() const { return shared_->HasFaultyCaFile(); }

std::vector<std::string> Tls::Warnings(std::time_t now) const {
  const std::shared_ptr<const Credentials> used = shared_->Get();
  std::vector<std::string> warnings;
  const std::shared_ptr<const Shared::Dates> dates = shared_->DatesAt(now);
  for (const Expiry& expiry : dates->expiries) {
    const auto [end, begin] = expiry.validity;
    if (NeedsRenewal(end - now, end - begin)) warnings.push_back(WarningOf(expiry, now));
  }
  if (used->trust != nullptr) used->trust->Warn(now, &warnings);
  if (used->own == nullptr) return warnings;
  std::string flaw = used->own->Flaw(shared_->use.side);
  if (flaw.empty() && warnings.empty() && shared_->use.side == Side::kBoth) {
    flaw = Distrust(*used->own, used->trust.get(), shared_->files);
  }
  if (!flaw.empty()) warnings.push_back(std::move(flaw));
  return warnings;
}

std::vector<Validity> Tls::Validities(std::time_t now) const {
  const std::shared_ptr<const Shared::Dates> dates = shared_->DatesAt(now);
  std::vector<Validity> validities;
  for (const Expiry& expiry : dates->expiries) validities.push_back(expiry.validity);
  return validities;
}

bool Tls::ExpiryBlocksStart(std::time_t now) const { return shared_->DatesAt(now)->blocks_start; }

std::unique_ptr<Transport> Tls::Accept(int fd, const std::string* refusal) const {
  return std::make_unique<Connection>(shared_, fd, /*accepts=*/true, refusal);
}

std::unique_ptr<Transport> Tls::Connect(int fd, const std::string& host) const {
  if (shared_->use.side == Side::kConnects) Refresh();
  auto connection = std::make_unique<Connection>(shared_, fd, /*accepts=*/false);
  if (!host.empty()) connection->RequireHost(host);
  return connection;
}

}  // namespace tidemark::net
