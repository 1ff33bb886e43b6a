// A connection that this node opens to send messages to a peer. Class Links decides when and where
// to connect.
#ifndef TIDEMARK_NODE_NET_PEERS_OUTGOING_CONNECTION_H_
#define TIDEMARK_NODE_NET_PEERS_OUTGOING_CONNECTION_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/net/connection.h"
#include "node/net/peers/peer_context.h"
#include "node/net/peers/waiting_frames.h"
#include "node/server/peer_messages.h"

namespace tidemark::net {

class OutgoingConnection final : public Connection {
 public:
  // `context` must outlive the open connection.
  OutgoingConnection(const IoContext& io, const PeerContext* context, Call call, int fd,
                     std::string remote_address);

  void RecheckCertificate();
  // Sends `messages`. If the connection is congested, they are queued, and WaitingFrames decides
  // their order. With a `delay`, the flush is postponed by up to that long, so that the messages
  // can go out together with those of the next call. REQUIRES: the peer's hello has arrived.
  void Send(const std::vector<server::PeerMessage>& messages, uint8_t version, Duration delay);
  // Sends a monitoring message, or drops it if the connection is congested. REQUIRES: the peer's
  // hello has arrived.
  void SendNote(std::string_view text, uint8_t version);

 private:
  void OnOpen() override { AppendHello(call_.hello, out()); }
  void OnBytes(std::string_view bytes) override;
  void OnEndOfInput() override { Close("it has closed the connection"); }
  void OnLostEarly(const std::string& reason) override { Close(reason); }
  void OnClosed(const std::string& reason) override;
  void OnDrained() override { SendWaiting(); }
  bool MayRead() const override { return true; }

  // Queues the message. If its queue is full, drops the message and returns false.
  bool SendLater(const server::PeerMessage& message, uint8_t version);
  void AppendFrame(const server::PeerMessage& message, uint8_t version, std::string* to);
  // Tries to compress the frame that starts at offset `begin` of `*to`. The frame carries committed
  // entries up to `last`, for a peer that is catching up.
  void CompressCatchUp(size_t begin, Index last, std::string* to);
  // Moves queued frames to the output buffer until that holds kAheadInProcess bytes.
  void SendWaiting();

  const PeerContext* const context_;
  const Call call_;
  std::string received_;  // the beginning of the peer's hello
  bool answered_ = false;
  WaitingFrames<std::string> waiting_;
  int frames_until_compression_ = 0;
  uint64_t flushes_ = 0;  // counts the immediate flushes in Send()
};

// Resolves a Call's address, and opens its connection. Use it only from the thread of `io`.
class Dialer final : public std::enable_shared_from_this<Dialer> {
 public:
  // `context` must outlive this object.
  Dialer(const IoContext& io, const PeerContext* context) : io_(io), context_(context) {}

  void Start(Call call);
  // Closes the connection, or cancels the attempt to connect.
  void End();
  // Returns the connection, or null if it is not open.
  std::shared_ptr<OutgoingConnection> connection() const;

 private:
  void Connect(Call call, const absl::StatusOr<std::vector<Endpoint>>& endpoints);

  const IoContext io_;
  const PeerContext* const context_;
  bool ended_ = false;
  std::weak_ptr<OutgoingConnection> connection_;  // owned by the event loop while open
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_OUTGOING_CONNECTION_H_
