// What the connections between this node and its peers share.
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
#include "node/net/mailbox.h"
#include "node/net/peers/hello.h"
#include "node/net/peers/links/link_types.h"
#include "node/server/peer_messages.h"
#include "node/wire/peer/frame.h"

namespace tidemark::net {

class IncomingConnection;

struct PeerOptions {
  // A connection is given up if sent data is not acknowledged for this long, and for as long again
  // as its round trips call for.
  Duration liveness = Duration::Millis(1'500);
  // Messages are dropped if a peer has this many bytes to read.
  size_t max_unsent_bytes = size_t{64} << 20;
  // How fast snapshots are sent to each peer; zero means as fast as possible.
  uint64_t snapshot_bytes_per_s = uint64_t{96} << 20;  // a gigabit link keeps a seventh
  // How many connections others may have made. A cluster of 100 nodes needs 297.
  size_t max_incoming = 512;
  OwnPorts ports;
};

// How messages become bytes. Tests play a newer release with another codec.
struct FrameCodec {
  // Appends `message` in a version that the receiver supports.
  void (*append)(const server::PeerMessage& message, uint8_t version,
                 std::string* out) = wire::AppendFrame;
  absl::StatusOr<server::PeerMessage> (*decode)(std::string_view frame) = wire::DecodeFrame;
};

// An incoming connection, as other threads than its own know it.
struct IncomingHandle {
  EventLoop* loop = nullptr;
  std::weak_ptr<IncomingConnection> connection;
};

// What the I/O threads report, with the arguments of Links' functions of the same names.
class PeerEvents {
 public:
  virtual ~PeerEvents() = default;
  virtual void Greeted(IncomingHandle handle, Hello theirs, std::string refusal_text) = 0;
  virtual void Answered(ConnectionId id, Hello theirs, std::string refusal_text) = 0;
  virtual void Closed(ConnectionId id, std::string reason) = 0;
};

// The name that a node's certificate for its peers must have.
inline std::string NodeUri(const NodeId& node) { return Concat("tidemark:node/", node); }

// Whether a certificate with `uris` may be that of `node`. One with `shared_uri` may be anybody's.
inline bool MayBeOf(const NodeId& node, const std::string& shared_uri,
                    const std::vector<std::string>& uris) {
  return std::any_of(uris.begin(), uris.end(), [&](const std::string& uri) {
    return uri == NodeUri(node) || (!shared_uri.empty() && uri == shared_uri);
  });
}

struct PeerContext {
  PeerOptions options;
  FrameCodec frames;
  const SharedLimits* limits = nullptr;
  Mailbox* core = nullptr;
  Mailbox* urgent = nullptr;  // for urgent messages, which are read even while `core` is full
  TransportFactory accept;    // for incoming connections
  TransportFactory connect;   // for outgoing ones
  bool certificates = false;  // nodes show each other certificates
  std::string shared_uri;     // see MayBeOf

  // Is called by the core with each note (wire/peer/frame.h). May be null.
  std::function<void(const NodeId& from, const std::string& text)> on_note;
  // Is called by the core when committed entries up to `last` were sent, with the size of their
  // frame before and after compression. May be null.
  std::function<void(Index last, size_t plain, size_t sent)> on_catch_up;

  // PeerPort sets these, the last two from its LinkOptions.
  PeerEvents* events = nullptr;
  std::optional<ClusterId> join;
  Duration handshake_timeout;

  // Returns why the hello of `node` does not fit its certificate, or an empty string.
  std::string CertificateProblem(const Transport& transport, const NodeId& node) const {
    if (!certificates || MayBeOf(node, shared_uri, transport.CertificateUris())) return "";
    return Concat("the certificate of ", node, " does not contain the name URI:", NodeUri(node));
  }

  void Log(logging::Level level, std::string text, std::string kind) const {
    core->Put(LogMessage{{level, std::move(text)}, std::move(kind)});
  }
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_PEER_CONTEXT_H_
