// A read replica's connections to its upstreams, which speak the line protocol of clients. The core
// hands over what is to be sent, and an I/O thread encodes, writes, reads and decodes.
#ifndef TIDEMARK_NODE_NET_REPLICA_UPSTREAM_PORT_H_
#define TIDEMARK_NODE_NET_REPLICA_UPSTREAM_PORT_H_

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
  std::string token_file;  // is read again and again, so that it can be replaced; may be empty
  bool insecure_network = false;
};

// Returns the access token in the file at `path`. An error says what is wrong with the file.
absl::StatusOr<std::string> ReadAccessToken(const std::string& path);

class UpstreamPort {
 public:
  // Gets the inputs for the core, in `thread`.
  using Deliver = std::function<void(std::vector<replica::Input>)>;

  // `tls` may be null, and must outlive this object. `thread` must be stopped before this object is
  // destroyed.
  UpstreamPort(UpstreamOptions options, const Tls* tls, IoThread* thread, Deliver deliver);
  ~UpstreamPort();

  // For the core: takes the connects, requests and closes of `out`.
  void CarryOut(replica::Output* out);

 private:
  class UpstreamConnection;
  struct Link {
    std::string token;                               // the access token that it has last shown
    std::shared_ptr<UpstreamConnection> connection;  // null if a name is looked up in its place
  };

  // The rest is for the I/O thread.
  void Run(const replica::Output& out);
  void Open(const replica::Connect& connect);
  void Connect(const replica::Connect& connect, const Endpoint& endpoint);
  // A failure ends the connection `waiting`, unless that is zero.
  void Resolve(size_t upstream, replica::ConnectionId waiting);
  // These repeat themselves.
  void RefreshNames();
  void RefreshToken();
  void DeliverOne(replica::Input input);
  void Lose(replica::ConnectionLost lost);

  const UpstreamOptions options_;
  const Tls* const tls_;
  IoThread* const thread_;
  const Deliver deliver_;
  std::map<replica::ConnectionId, Link> links_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_REPLICA_UPSTREAM_PORT_H_
