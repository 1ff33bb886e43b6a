// A read replica's line-protocol connections to its upstream servers. The step loop queues
// requests, and an I/O thread encodes, writes, reads and decodes.
#ifndef TIDEMARK_NODE_SERVE_REPLICA_UPSTREAM_PORT_H_
#define TIDEMARK_NODE_SERVE_REPLICA_UPSTREAM_PORT_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/net/address.h"
#include "common/net/endpoint.h"
#include "common/net/io_thread.h"
#include "common/tls/tls.h"
#include "node/replica/io.h"

namespace tidemark::net {

struct UpstreamOptions {
  std::vector<Address> addresses;
  std::string token_file;  // reread periodically, so it can be replaced; may be empty
  bool insecure_network = false;
};

// Returns the access token in the file at `path`. An error says what is wrong with the file.
// A pipe needs an earlier call of KeepIfPiped.
absl::StatusOr<std::string> ReadAccessToken(const std::string& path);

class UpstreamPort {
 public:
  // Receives the inputs for the replica. Called in the I/O thread.
  using DeliverCallback = std::function<void(std::vector<replica::Input>)>;

  // `tls` may be null, and must outlive this object. `thread` must be stopped before this object is
  // destroyed.
  UpstreamPort(UpstreamOptions options, const Tls* tls, IoThread* thread, DeliverCallback deliver);
  ~UpstreamPort();

  // Called from the step loop. Moves the connects, requests and closes in `out` to the I/O thread.
  void ExecuteOutput(replica::Output* out);

 private:
  class UpstreamConnection;
  struct ConnectionState {
    std::string token;                               // the access token last sent
    std::shared_ptr<UpstreamConnection> connection;  // null while only a DNS lookup is made
  };

  // The remaining methods run in the I/O thread.
  void ExecuteInIoThread(const replica::Output& out);
  void Open(const replica::Connect& connect);
  void Connect(const replica::Connect& connect, const Endpoint& endpoint);
  // Resolves an upstream's host name. If that fails and `waiting_connection` is not zero, reports
  // that connection as lost.
  void Resolve(size_t upstream_index, replica::ConnectionId waiting_connection);
  // RefreshDns() and RefreshCredentials() reschedule themselves periodically.
  void RefreshDns();
  void RefreshCredentials();
  void CloseUntrusted();
  void SendChangedToken(const std::string& token);
  void DeliverOne(replica::Input input);
  void OnConnectionLost(replica::ConnectionLost lost);

  const UpstreamOptions options_;
  const Tls* const tls_;
  IoThread* const thread_;
  const DeliverCallback deliver_;
  std::map<replica::ConnectionId, ConnectionState> connections_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_REPLICA_UPSTREAM_PORT_H_
