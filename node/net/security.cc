#include "node/net/security.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/net/clock.h"
#include "common/tls/sha256.h"
#include "node/net/clients/refusal.h"

namespace tidemark::net {
namespace {

constexpr std::string_view kUnencryptedDanger = "everything would be sent there unencrypted";

absl::Status ExposureError(const Endpoint& endpoint, std::string_view danger,
                           std::string_view flags) {
  return absl::InvalidArgumentError(Concat("other machines can reach ", endpoint.ToString(),
                                           ", and ", danger, ": use ", flags,
                                           ", or allow it with --insecure-network"));
}

// Returns a check that a certificate's URIs identify `node`. With another node's certificate, all
// peers would refuse this node.
auto MakeIdentityCheck(const NodeId& node, const std::string& shared_uri, const std::string& file) {
  return [node, shared_uri, file](const std::vector<std::string>& uris) {
    if (IsCertificateValidFor(node, shared_uri, uris)) return absl::OkStatus();
    return absl::InvalidArgumentError(
        Concat(file, " is not the certificate of ", node,
               ": that must contain the subject alternative name URI:", NodeUri(node),
               ", or the name in --peer-cert-name if all nodes share a certificate. Its names: ",
               uris.empty() ? "none" : absl::StrJoin(uris, ", ")));
  };
}

// Normalizes --peer-cert-name to the form that Transport::CertificateUris returns.
std::string NormalizeSharedUri(std::string name) {
  if (name.starts_with("URI:") || absl::StartsWithIgnoreCase(name, "dns:")) name.erase(0, 4);
  if (name.empty() || name.contains(':')) return name;
  if (name.ends_with('.')) name.pop_back();
  return Concat("dns:", absl::AsciiStrToLower(name));
}

}  // namespace

Security::Security(const SecurityOptions& options) : options_(options) {}

absl::StatusOr<std::unique_ptr<Security>> Security::Load(const NodeId& node,
                                                         const SecurityOptions& options) {
  std::unique_ptr<Security> security(new Security(options));
  if (!options.clients.certificate.empty()) {
    absl::StatusOr<std::unique_ptr<Tls>> tls = Tls::Load(
        options.clients,
        {.side = Side::kAccepts,
         .asks = options.clients.ca.empty() ? Certificates::kNone : Certificates::kOptional,
         .refusal = RefusalLine(Concat(node, " accepts connections with TLS only"))});
    if (!tls.ok()) return tls.status();
    security->client_tls_ = *std::move(tls);
  }
  if (!options.peers.certificate.empty()) {
    absl::StatusOr<std::unique_ptr<Tls>> tls = Tls::Load(
        options.peers,
        {.side = Side::kBoth,
         .refusal = RefusalLine(Concat(node, " accepts other nodes with TLS only: start them with ",
                                       "--peer-cert, --peer-key and --peer-ca")),
         .check = MakeIdentityCheck(node, NormalizeSharedUri(options.shared_peer_name),
                                    options.peers.certificate)});
    if (!tls.ok()) return tls.status();
    security->peer_tls_ = *std::move(tls);
  }
  if (!options.upstreams.ca.empty()) {
    absl::StatusOr<std::unique_ptr<Tls>> tls = Tls::Load(options.upstreams);
    if (!tls.ok()) return tls.status();
    security->upstream_tls_ = *std::move(tls);
  }
  if (!options.tokens_file.empty()) {
    (void)Sha256("");  // if OpenSSL is missing, fail at startup rather than at the first `auth`
    absl::StatusOr<std::unique_ptr<Tokens>> tokens = Tokens::Load(options.tokens_file);
    if (!tokens.ok()) return tokens.status();
    security->tokens_ = *std::move(tokens);
  }
  return security;
}

absl::Status Security::CheckExposure(const Endpoint& clients, const Endpoint& peers) const {
  if (options_.insecure_network) return absl::OkStatus();
  if (client_tls_ == nullptr && !clients.IsLoopback()) {
    return ExposureError(clients, kUnencryptedDanger,
                         "--client-cert and --client-key, with --tokens or --client-ca");
  }
  if (tokens_ == nullptr && options_.clients.ca.empty() && !clients.IsLoopback()) {
    return ExposureError(clients, "anybody could read and write there", "--tokens or --client-ca");
  }
  if (peer_tls_ == nullptr && peers.size() != 0 && !peers.IsLoopback()) {
    return ExposureError(peers, kUnencryptedDanger, "--peer-cert, --peer-key and --peer-ca");
  }
  return absl::OkStatus();
}

void Security::Configure(ClientOptions* options) const {
  options->tokens = tokens_.get();
  options->accepts_certificates = client_tls_ != nullptr && !options_.clients.ca.empty();
  options->are_certificates_suspended = &are_certificates_suspended_;
}

void Security::Configure(PeerContext* context) const {
  context->uses_certificates = peer_tls_ != nullptr;
  context->shared_uri = NormalizeSharedUri(options_.shared_peer_name);
  context->accept_transport = context->connect_transport = NewPlainTransport;
  if (peer_tls_ == nullptr) return;
  context->accept_transport = [tls = peer_tls_.get()](int fd) { return tls->Accept(fd); };
  context->connect_transport = [tls = peer_tls_.get()](int fd) { return tls->Connect(fd); };
}

TransportFactory Security::client_transport(const std::string* refusal) const {
  if (client_tls_ == nullptr) return NewPlainTransport;
  return [tls = client_tls_.get(), refusal](int fd) { return tls->Accept(fd, refusal); };
}

std::vector<protocol::CertificateStatus> Security::CertificatesAt(std::time_t now) const {
  std::vector<protocol::CertificateStatus> certificates;
  const auto add_certificates = [&](const char* port, const Tls* tls) {
    if (tls == nullptr) return;
    // List the first certificate to expire, and any others that need renewal, so that a short-lived
    // certificate does not hide an expiring CA.
    bool is_first = true;
    for (const auto& [expires_at, valid_from] : tls->Validities(now)) {
      if (std::exchange(is_first, false) ||
          NeedsRenewal(expires_at - now, expires_at - valid_from)) {
        certificates.push_back(
            {port, expires_at - now, expires_at - valid_from, tls->ExpiryBlocksStart(now)});
      }
    }
  };
  add_certificates("clients", client_tls_.get());
  add_certificates("peers", peer_tls_.get());
  add_certificates("upstreams", upstream_tls_.get());
  return certificates;
}

bool Security::UpdateCertificateSuspension(Time now) {
  if (!client_tls_->HasFaultyCaFile()) {
    faulty_client_ca_.reset();
    are_certificates_suspended_ = false;
    return false;
  }
  faulty_client_ca_ = FileSnapshot::Read(options_.clients.ca, now, faulty_client_ca_);
  if (are_certificates_suspended_ || !faulty_client_ca_->IsStable(now)) return false;
  are_certificates_suspended_ = true;
  return true;
}

Security::ReloadSummary Security::Reload(bool force) {
  ReloadSummary summary;
  // Returns whether new files are in use. `effect` is appended to each problem.
  const auto record_result = [&summary](const net::Reloaded& reloaded, std::string_view files,
                                        std::string_view effect) {
    if (reloaded.taken && reloaded.problems.empty()) summary.reloaded_files.push_back(files);
    for (const absl::Status& problem : reloaded.problems) {
      summary.problems.push_back(Concat(MessageOf(problem), effect));
    }
    return reloaded.taken;
  };
  if (client_tls_ != nullptr) {
    const net::Reloaded reloaded = client_tls_->Reload(force);
    summary.client_access_changed |= UpdateCertificateSuspension(Now());
    summary.client_access_changed |=
        record_result(reloaded, "the certificates for clients",
                      are_certificates_suspended_
                          ? ". No client's certificate works until the CA file is repaired"
                          : ". The former certificate for clients stays in use");
  }
  if (tokens_ != nullptr) {
    summary.client_access_changed |=
        record_result(tokens_->Reload(force, Now()), "the access tokens", "");
  }
  if (peer_tls_ != nullptr) {
    summary.peer_certificates_changed =
        record_result(peer_tls_->Reload(force), "the certificates for other nodes",
                      ". The former certificate for other nodes stays in use");
  }
  if (upstream_tls_ != nullptr) {  // UpstreamPort rechecks its connections by itself
    record_result(upstream_tls_->Reload(force), "the certificates for upstreams",
                  ". The former certificate for upstreams stays in use");
  }
  reload_failed_ = !summary.problems.empty();
  return summary;
}

std::vector<std::string> Security::TakeNewWarnings(std::time_t now) {
  std::set<std::string> current_warnings;
  for (const Tls* const tls : {client_tls_.get(), peer_tls_.get(), upstream_tls_.get()}) {
    if (tls == nullptr) continue;
    for (std::string& warning : tls->Warnings(now)) current_warnings.insert(std::move(warning));
  }
  std::vector<std::string> new_warnings;
  std::ranges::set_difference(current_warnings, reported_warnings_,
                              std::back_inserter(new_warnings));
  reported_warnings_ = std::move(current_warnings);
  return new_warnings;
}

}  // namespace tidemark::net
