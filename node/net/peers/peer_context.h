// The options and state shared by all peer connections.
#ifndef TIDEMARK_NODE_NET_PEERS_PEER_CONTEXT_H_
#define TIDEMARK_NODE_NET_PEERS_PEER_CONTEXT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/base/time.h"
#include "node/net/clients/client_options.h"
#include "node/net/clients/client_port.h"
#include "node/net/clients/own_ports.h"
#include "node/net/hello/hello.h"
#include "node/net/mailbox.h"
#include "node/net/peers/links/link_types.h"
#include "node/server/peer_messages.h"
#include "node/wire/peer/frame.h"

namespace tidemark::net {

class IncomingConnection;

struct PeerOptions {
  // An outgoing connection is closed if sent data stays unacknowledged for this long, plus an
  // allowance for its round-trip time.
  Duration liveness_timeout = Duration::Millis(1'500);
  // Messages to a peer are dropped once about this many bytes are queued for it.
  size_t max_unsent_bytes = size_t{64} << 20;
  // The rate limit for sending a snapshot to a peer; zero means unlimited.
  uint64_t snapshot_bytes_per_s = uint64_t{96} << 20;  // leaves some headroom on a gigabit link
  // The limit on incoming connections. A cluster of 100 nodes needs 297.
  size_t max_incoming_connections = 512;
  OwnPorts ports;
};

// Encodes and decodes frames. Tests substitute another codec to simulate a newer release.
struct FrameCodec {
  // Appends `message` in a version that the receiver supports.
  void (*append)(const server::PeerMessage& message, uint8_t version,
                 std::string* out) = wire::AppendFrame;
  absl::StatusOr<server::PeerMessage> (*decode)(std::string_view frame) = wire::DecodeFrame;
};

// A reference to an incoming connection, for use by other threads.
struct IncomingHandle {
  EventLoop* loop = nullptr;
  std::weak_ptr<IncomingConnection> connection;
};

// Connection events from the I/O threads. The arguments match the Links methods of the same names.
class PeerEvents {
 public:
  virtual ~PeerEvents() = default;
  virtual void OnIncomingHello(IncomingHandle handle, Hello peer_hello,
                               std::string refusal_text) = 0;
  virtual void OnHelloReply(ConnectionId id, Hello peer_hello, std::string refusal_text) = 0;
  virtual void OnConnectionClosed(ConnectionId id, std::string reason) = 0;
};

// Returns the URI that a node's peer certificate must contain.
inline std::string NodeUri(const NodeId& node) { return Concat("tidemark:node/", node); }

// Returns whether a certificate with `uris` is valid for `node`. A certificate with `shared_uri` is
// valid for every node.
inline bool IsCertificateValidFor(const NodeId& node, const std::string& shared_uri,
                                  const std::vector<std::string>& uris) {
  return std::ranges::any_of(uris, [&](const std::string& uri) {
    return uri == NodeUri(node) || (!shared_uri.empty() && uri == shared_uri);
  });
}

struct PeerContext {
  PeerOptions options;
  FrameCodec frame_codec;
  const SharedLimits* limits = nullptr;
  Mailbox* core_mailbox = nullptr;
  // For urgent messages, which are read even while `core_mailbox` is full.
  Mailbox* urgent_mailbox = nullptr;
  TransportFactory accept_transport;   // for incoming connections
  TransportFactory connect_transport;  // for outgoing connections
  bool uses_certificates = false;      // peers authenticate with TLS certificates
  std::string shared_uri;              // a certificate URI valid for every node; may be empty

  // Called in the server's step loop for each monitoring message from a peer. May be null.
  std::function<void(const NodeId& from, const std::string& text)> on_note;
  // Called in the step loop for each large frame of committed entries for a peer, with the last
  // entry's index and the frame's size before and after compression. May be null.
  std::function<void(Index last_index, size_t uncompressed_bytes, size_t sent_bytes)> on_catch_up;

  // PeerPort sets the next three fields, the last two from its LinkOptions.
  PeerEvents* events = nullptr;
  std::optional<ClusterId> join_cluster;
  Duration handshake_timeout;

  // Returns an error if the peer's certificate is not valid for `node`, and otherwise an empty
  // string.
  std::string CertificateProblem(const Transport& transport, const NodeId& node) const {
    if (!uses_certificates ||
        IsCertificateValidFor(node, shared_uri, transport.CertificateUris())) {
      return "";
    }
    return Concat("the certificate of ", node, " does not contain the name URI:", NodeUri(node));
  }

  void Log(logging::Level level, std::string text, std::string kind) const {
    core_mailbox->Put(LogMessage{{level, std::move(text)}, std::move(kind)});
  }
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_PEER_CONTEXT_H_
