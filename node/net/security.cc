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

constexpr std::string_view kUnencrypted = "everything would be sent there unencrypted";

absl::Status Exposed(const Endpoint& endpoint, std::string_view danger, std::string_view flags) {
  return absl::InvalidArgumentError(Concat("other machines can reach ", endpoint.ToString(),
                                           ", and ", danger, ": use ", flags,
                                           ", or allow it with --insecure-network"));
}

// Returns a check that a certificate's URIs identify `node`. With another node's certificate, all
// peers would refuse this node.
auto BelongsTo(const NodeId& node, const std::string& shared_uri, const std::string& file) {
  return [node, shared_uri, file](const std::vector<std::string>& uris) {
    if (MayBeOf(node, shared_uri, uris)) return absl::OkStatus();
    return absl::InvalidArgumentError(
        Concat(file, " is not the certificate of ", node,
               ": that must contain the subject alternative name URI:", NodeUri(node),
               ", or the name in --peer-cert-name if all nodes share a certificate. Its names: ",
               uris.empty() ? "none" : absl::StrJoin(uris, ", ")));
  };
}

// Normalizes --peer-cert-name to the form that Transport::CertificateUris returns.
std::string SharedUri(std::string name) {
  if (name.starts_with("URI:") || absl::StartsWithIgnoreCase(name, "dns:")) name.erase(0, 4);
  if (name.empty() || name.find(':') != std::string::npos) return name;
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
    security->clients_ = *std::move(tls);
  }
  if (!options.peers.certificate.empty()) {
    absl::StatusOr<std::unique_ptr<Tls>> tls = Tls::Load(
        options.peers,
        {.side = Side::kBoth,
         .refusal = RefusalLine(Concat(node, " accepts other nodes with TLS only: start them with ",
                                       "--peer-cert, --peer-key and --peer-ca")),
         .check = BelongsTo(node, SharedUri(options.peer_name), options.peers.certificate)});
    if (!tls.ok()) return tls.status();
    security->peers_ = *std::move(tls);
  }
  if (!options.upstreams.ca.empty()) {
    absl::StatusOr<std::unique_ptr<Tls>> tls = Tls::Load(options.upstreams);
    if (!tls.ok()) return tls.status();
    security->upstreams_ = *std::move(tls);
  }
  if (!options.tokens.empty()) {
    (void)Sha256("");  // if OpenSSL is missing, fail at startup rather than at the first `auth`
    absl::StatusOr<std::unique_ptr<Tokens>> tokens = Tokens::Load(options.tokens);
    if (!tokens.ok()) return tokens.status();
    security->tokens_ = *std::move(tokens);
  }
  return security;
}

absl::Status Security::CheckExposure(const Endpoint& clients, const Endpoint& peers) const {
  if (options_.insecure_network) return absl::OkStatus();
  if (clients_ == nullptr && !clients.IsLoopback()) {
    return Exposed(clients, kUnencrypted,
                   "--client-cert and --client-key, with --tokens or --client-ca");
  }
  if (tokens_ == nullptr && options_.clients.ca.empty() && !clients.IsLoopback()) {
    return Exposed(clients, "anybody could read and write there", "--tokens or --client-ca");
  }
  if (peers_ == nullptr && peers.size() != 0 && !peers.IsLoopback()) {
    return Exposed(peers, kUnencrypted, "--peer-cert, --peer-key and --peer-ca");
  }
  return absl::OkStatus();
}

void Security::Configure(ClientOptions* options) const {
  options->tokens = tokens_.get();
  options->certificates = clients_ != nullptr && !options_.clients.ca.empty();
}

void Security::Configure(PeerContext* context) const {
  context->certificates = peers_ != nullptr;
  context->shared_uri = SharedUri(options_.peer_name);
  context->accept = context->connect = NewPlainTransport;
  if (peers_ == nullptr) return;
  context->accept = [tls = peers_.get()](int fd) { return tls->Accept(fd); };
  context->connect = [tls = peers_.get()](int fd) { return tls->Connect(fd); };
}

TransportFactory Security::client_transport(const std::string* refusal) const {
  if (clients_ == nullptr) return NewPlainTransport;
  return [tls = clients_.get(), refusal](int fd) { return tls->Accept(fd, refusal); };
}

std::vector<protocol::CertificateStatus> Security::CertificatesAt(std::time_t now) const {
  std::vector<protocol::CertificateStatus> all;
  const auto add = [&](const char* port, const Tls* tls) {
    if (tls == nullptr) return;
    // List the first certificate to expire, and any others that need renewal, so that a short-lived
    // certificate does not hide an expiring CA.
    bool first = true;
    for (const auto& [end, begin] : tls->Validities(now)) {
      if (std::exchange(first, false) || NeedsRenewal(end - now, end - begin)) {
        all.push_back({port, end - now, end - begin, tls->ExpiryBlocksStart(now)});
      }
    }
  };
  add("clients", clients_.get());
  add("peers", peers_.get());
  add("upstreams", upstreams_.get());
  return all;
}

Security::Reloaded Security::Reload(bool always) {
  Reloaded all;
  // Returns whether new files are in use. `effect` is appended to each problem.
  const auto note = [&all](const net::Reloaded& part, std::string_view files,
                           std::string_view effect) {
    if (part.taken && part.problems.empty()) all.succeeded.push_back(files);
    for (const absl::Status& problem : part.problems) {
      all.problems.push_back(Concat(MessageOf(problem), effect));
    }
    return part.taken;
  };
  if (clients_ != nullptr) {
    all.for_clients |= note(clients_->Reload(always), "the certificates for clients",
                            ". The former certificate for clients stays in use");
  }
  if (tokens_ != nullptr) {
    all.for_clients |= note(tokens_->Reload(always, Now()), "the access tokens", "");
  }
  if (peers_ != nullptr) {
    all.for_peers = note(peers_->Reload(always), "the certificates for other nodes",
                         ". The former certificate for other nodes stays in use");
  }
  if (upstreams_ != nullptr) {  // UpstreamPort rechecks its connections by itself
    note(upstreams_->Reload(always), "the certificates for upstreams",
         ". The former certificate for upstreams stays in use");
  }
  reload_failed_ = !all.problems.empty();
  return all;
}

std::vector<std::string> Security::NewWarnings(std::time_t now) {
  std::set<std::string> present;
  for (const Tls* const tls : {clients_.get(), peers_.get(), upstreams_.get()}) {
    if (tls == nullptr) continue;
    for (std::string& warning : tls->Warnings(now)) present.insert(std::move(warning));
  }
  std::vector<std::string> fresh;
  std::ranges::set_difference(present, warned_, std::back_inserter(fresh));
  warned_ = std::move(present);
  return fresh;
}

}  // namespace tidemark::net
