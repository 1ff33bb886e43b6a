// The certificates and tokens of a node, which may change while it runs.
#ifndef TIDEMARK_NODE_NET_SECURITY_H_
#define TIDEMARK_NODE_NET_SECURITY_H_

#include <atomic>
#include <ctime>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/net/endpoint.h"
#include "common/tls/tls.h"
#include "node/net/access/file_snapshot.h"
#include "node/net/access/tokens.h"
#include "node/net/clients/client_options.h"
#include "node/net/peers/peer_context.h"
#include "protocol/requests.h"

namespace tidemark::net {

struct SecurityOptions {
  // Each port uses TLS if it has a certificate. `ca` is optional for `clients`: without it, clients
  // cannot authenticate with certificates.
  TlsFiles clients;
  TlsFiles peers;
  TlsFiles upstreams;            // for a read replica; TLS is used if `ca` is set
  std::string shared_peer_name;  // a certificate name valid for every node; may be empty
  std::string tokens_file;       // the file with the clients' tokens; may be empty
  bool insecure_network = false;
};

class Security {
 public:
  // Reads all files. Returns an error if a file is unusable or the peer certificate is not for
  // `node`.
  static absl::StatusOr<std::unique_ptr<Security>> Load(const NodeId& node,
                                                        const SecurityOptions& options);

  // Returns an error if `clients` or `peers` is reachable from other machines without TLS or
  // without authentication, unless --insecure-network allows that. `peers` may be an empty
  // endpoint.
  absl::Status CheckExposure(const Endpoint& clients, const Endpoint& peers) const;
  // Fills in the TLS and authentication fields of the argument.
  void Configure(ClientOptions* options) const;
  void Configure(PeerContext* context) const;
  // Returns the factory for client transports, with TLS if configured. `refusal`, if set, is the
  // response to a client that does not speak TLS (see Tls::Accept).
  TransportFactory client_transport(const std::string* refusal = nullptr) const;

  // Returns the TLS settings for a read replica's connections to its upstreams, or null without
  // TLS.
  const Tls* tls_for_upstreams() const { return upstream_tls_.get(); }
  // Thread-safe. Returns, for each port, the certificate that expires first, followed by any others
  // that need renewal.
  std::vector<protocol::CertificateStatus> CertificatesAt(std::time_t now) const;

  struct ReloadSummary {
    bool client_access_changed = false;      // new client certificates or tokens are in use
    bool peer_certificates_changed = false;  // new peer certificates are in use
    // The groups of files that were read without any problem, such as "the access tokens".
    std::vector<std::string_view> reloaded_files;
    // One message per unusable file: what is wrong, and what is in use instead.
    std::vector<std::string> problems;
  };
  // Rereads the files that changed since their last successful read, or all files if `force`.
  // Usable files take effect even if others have problems, because a new file may revoke access.
  // Call it from one thread only.
  ReloadSummary Reload(bool force);
  // Thread-safe. Returns whether the last Reload() had problems.
  bool reload_failed() const { return reload_failed_; }
  // Returns those warnings about certificates that are new since the last call. Call it
  // from the thread that calls Reload().
  std::vector<std::string> TakeNewWarnings(std::time_t now);

 private:
  explicit Security(const SecurityOptions& options);

  // Suspends the clients' certificates if their CA file stays faulty, and ends that once it is
  // repaired. Returns whether the suspension has begun.
  bool UpdateCertificateSuspension(Time now);

  const SecurityOptions options_;
  std::unique_ptr<Tls> client_tls_;  // this and the next three pointers may be null
  std::unique_ptr<Tls> peer_tls_;
  std::unique_ptr<Tls> upstream_tls_;
  std::unique_ptr<Tokens> tokens_;
  std::optional<FileSnapshot> faulty_client_ca_;
  std::atomic<bool> are_certificates_suspended_ = false;
  std::set<std::string> reported_warnings_;
  std::atomic<bool> reload_failed_ = false;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_SECURITY_H_
