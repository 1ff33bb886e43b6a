#include "node/net/security.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "common/base/concat.h"
#include "node/net/clients/refusal.h"

namespace tidemark::net {
namespace {

absl::Status Unencrypted(const Endpoint& endpoint, std::string_view flags) {
  return absl::InvalidArgumentError(Concat("other machines can reach ", endpoint.ToString(),
                                           ", and everything would be sent there unencrypted: use ",
                                           flags, ", or allow it with --insecure-network"));
}

// With another node's certificate all others would refuse this node.
Tls::CheckUris BelongsTo(const raft::NodeId& node, const std::string& file) {
  return [node, file](const std::vector<std::string>& uris) {
    if (std::find(uris.begin(), uris.end(), NodeUri(node)) != uris.end()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        Concat(file, " is not the certificate of ", node,
               ": that must contain the subject alternative name URI:", NodeUri(node)));
  };
}

// Identifies the present versions of these files. The last part changes whatever happens to a file,
// also if only its permissions do.
std::string VersionsOf(const std::vector<std::string>& paths) {
  std::string versions;
  for (const std::string& path : paths) {
    struct stat file = {};
    if (path.empty() || stat(path.c_str(), &file) != 0) continue;
    ConcatTo(&versions, file.st_ino, ",", file.st_size, ",", file.st_mtim.tv_sec, ",",
             file.st_mtim.tv_nsec, ",", file.st_ctim.tv_sec, ",", file.st_ctim.tv_nsec, ";");
  }
  return versions;
}

std::vector<std::string> PathsOf(const TlsFiles& files) {
  return {files.certificate, files.key, files.ca};
}

}  // namespace

// The versions are noted before the files are read. Otherwise a change in between would be missed.
Security::Security(const SecurityOptions& options)
    : options_(options),
      client_files_{PathsOf(options.clients), VersionsOf(PathsOf(options.clients))},
      peer_files_{PathsOf(options.peers), VersionsOf(PathsOf(options.peers))},
      token_files_{{options.tokens}, VersionsOf({options.tokens})} {}

absl::StatusOr<std::unique_ptr<Security>> Security::Load(const raft::NodeId& node,
                                                         const SecurityOptions& options) {
  std::unique_ptr<Security> security(new Security(options));
  if (!options.clients.certificate.empty()) {
    const Certificates asks =
        options.clients.ca.empty() ? Certificates::kNone : Certificates::kOptional;
    absl::StatusOr<std::unique_ptr<Tls>> tls = Tls::Load(
        options.clients, asks, RefusalLine(Concat(node, " accepts connections with TLS only")));
    if (!tls.ok()) return tls.status();
    security->clients_ = *std::move(tls);
  }
  if (!options.peers.certificate.empty()) {
    absl::StatusOr<std::unique_ptr<Tls>> tls =
        Tls::Load(options.peers, Certificates::kRequired,
                  RefusalLine(Concat(node, " accepts other nodes with TLS only: start them with ",
                                     "--peer-cert, --peer-key and --peer-ca")),
                  BelongsTo(node, options.peers.certificate));
    if (!tls.ok()) return tls.status();
    security->peers_ = *std::move(tls);
  }
  if (!options.tokens.empty()) {
    absl::StatusOr<std::unique_ptr<Tokens>> tokens = Tokens::Load(options.tokens);
    if (!tokens.ok()) return tokens.status();
    security->tokens_ = *std::move(tokens);
  }
  return security;
}

absl::Status Security::CheckExposure(const Endpoint& clients, const Endpoint& peers) const {
  if (options_.insecure_network) return absl::OkStatus();
  if (clients_ == nullptr && !clients.IsLoopback()) {
    return Unencrypted(clients, "--client-cert and --client-key");
  }
  if (peers_ == nullptr && !peers.IsLoopback()) {
    return Unencrypted(peers, "--peer-cert, --peer-key and --peer-ca");
  }
  return absl::OkStatus();
}

void Security::Configure(ClientOptions* options) const {
  options->tokens = tokens_.get();
  options->certificates = clients_ != nullptr && !options_.clients.ca.empty();
}

void Security::Configure(PeerContext* context) const {
  context->certificates = peers_ != nullptr;
  context->accept = context->connect = NewPlainTransport;
  if (peers_ == nullptr) return;
  context->accept = [tls = peers_.get()](int fd) { return tls->Accept(fd); };
  context->connect = [tls = peers_.get()](int fd) { return tls->Connect(fd); };
}

TransportFactory Security::client_transport() const {
  if (clients_ == nullptr) return NewPlainTransport;
  return [tls = clients_.get()](int fd) { return tls->Accept(fd); };
}

template <typename Part>
bool Security::ReloadPart(bool always, std::string_view former, Files* files, Part* part,
                          std::vector<std::string>* problems) {
  if (part == nullptr) return false;
  std::string versions = VersionsOf(files->paths);
  if (!always && versions == files->loaded_versions) return false;
  const absl::Status status = part->Reload();
  if (status.ok()) {
    files->loaded_versions = std::move(versions);
    return true;
  }
  problems->push_back(Concat(std::string(status.message()), ". The former ", former, " in use"));
  return false;
}

Security::Reloaded Security::Reload(bool always) {
  Reloaded reloaded;
  const auto reload = [&](std::string_view former, Files* files, auto* part) {
    return ReloadPart(always, former, files, part, &reloaded.problems);
  };
  const bool certificates = reload("certificate for clients stays", &client_files_, clients_.get());
  const bool tokens = reload("tokens stay", &token_files_, tokens_.get());
  reloaded.for_clients = certificates || tokens;
  reloaded.for_peers = reload("certificate for other nodes stays", &peer_files_, peers_.get());
  return reloaded;
}

}  // namespace tidemark::net
