// The certificates and tokens of a node, which may change while it runs.
#ifndef TIDEMARK_NODE_NET_SECURITY_H_
#define TIDEMARK_NODE_NET_SECURITY_H_

#include <atomic>
#include <ctime>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/net/endpoint.h"
#include "common/tls/tls.h"
#include "node/net/clients/client_options.h"
#include "node/net/clients/tokens.h"
#include "node/net/peers/peer_context.h"
#include "protocol/requests.h"

namespace tidemark::net {

struct SecurityOptions {
  // TLS is used where there is a certificate. `ca` is optional for clients: without it they cannot
  // authenticate with certificates.
  TlsFiles clients;
  TlsFiles peers;
  TlsFiles upstreams;     // of a read replica, which uses TLS if there is a CA
  std::string peer_name;  // a certificate with this name may be that of any node; may be empty
  std::string tokens;     // the file with the clients' tokens; may be empty
  bool insecure_network = false;
};

class Security {
 public:
  // Reads all files. Returns InvalidArgument if one is unusable, or if this is not the certificate
  // of `node`. The message says what to do.
  static absl::StatusOr<std::unique_ptr<Security>> Load(const NodeId& node,
                                                        const SecurityOptions& options);

  // Returns an error if data would go through a network unencrypted: TLS is missing, one of these
  // can be reached from other machines, and the options do not allow that. `peers` may be no
  // address.
  absl::Status CheckExposure(const Endpoint& clients, const Endpoint& peers) const;
  // Sets what depends on the security.
  void Configure(ClientOptions* options) const;
  void Configure(PeerContext* context) const;
  // See Tls::Accept for `refusal`.
  TransportFactory client_transport(const std::string* refusal = nullptr) const;

  // Null without TLS.
  const Tls* tls_for_upstreams() const { return upstreams_.get(); }
  // For any thread. Each port has its first certificate to expire, then those that need renewal.
  std::vector<protocol::CertificateStatus> CertificatesAt(std::time_t now) const;

  struct Reloaded {
    bool for_clients = false;  // their certificates or tokens were read, and are in use now
    bool for_peers = false;    // likewise the certificates of nodes
    // The groups of files that were read without any problem, such as "the access tokens".
    std::vector<std::string_view> succeeded;
    // What is wrong with files that are unusable now, and what stays in use in their place.
    std::vector<std::string> problems;
  };
  // For one thread only. Reads the files again that have changed since they were last read without
  // a problem, or all if `always`. What is usable is in use when this returns, even if there are
  // problems: a new file may revoke something.
  Reloaded Reload(bool always);
  // For any thread. Whether the last Reload had problems.
  bool reload_failed() const { return reload_failed_; }
  // For the thread of Reload. Returns each warning about the files once while it holds.
  std::vector<std::string> NewWarnings(std::time_t now);

 private:
  explicit Security(const SecurityOptions& options);

  const SecurityOptions options_;
  std::unique_ptr<Tls> clients_;  // these four may be null
  std::unique_ptr<Tls> peers_;
  std::unique_ptr<Tls> upstreams_;
  std::unique_ptr<Tokens> tokens_;
  WatchedFiles token_file_;
  std::set<std::string> warned_;
  std::atomic<bool> reload_failed_ = false;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_SECURITY_H_
