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
#include "node/net/peers/links/waiting_frames.h"
#include "node/net/peers/peer_context.h"
#include "node/server/peer_messages.h"

namespace tidemark::net {

class OutgoingConnection final : public Connection {
 public:
  // `context` must outlive the open connection.
  OutgoingConnection(const IoContext& io, const PeerContext* context, DialRequest dial, int fd,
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
  void OnOpen() override { AppendHello(dial_.hello, out()); }
  void OnBytes(std::string_view bytes) override;
  void OnEndOfInput() override { Close("it has closed the connection"); }
  void OnLostEarly(const std::string& reason) override { Close(reason); }
  void OnClosed(const std::string& reason) override;
  void OnDrained() override { DrainQueue(); }
  bool MayRead() const override { return true; }

  // Queues the message. If its queue is full, drops the message and returns false.
  bool Enqueue(const server::PeerMessage& message, uint8_t version);
  void AppendFrame(const server::PeerMessage& message, uint8_t version, std::string* buffer);
  // Tries to compress the frame that starts at offset `frame_offset` of `*to`. The frame carries
  // committed entries up to `last_index`, for a peer that is catching up.
  void CompressCatchUpFrame(size_t frame_offset, Index last_index, std::string* buffer);
  // Moves queued frames to the output buffer until that holds kMaxWriteBufferBytes.
  void DrainQueue();

  const PeerContext* const context_;
  const DialRequest dial_;
  std::string partial_hello_;  // the beginning of the peer's hello
  bool has_received_hello_ = false;
  WaitingFrames<std::string> queued_frames_;
  int frames_until_compression_ = 0;
  uint64_t flush_count_ = 0;  // counts the immediate flushes in Send()
};

// Resolves a DialRequest's address, and opens its connection. Use it only from the thread of `io`.
class Dialer final : public std::enable_shared_from_this<Dialer> {
 public:
  // `context` must outlive this object.
  Dialer(const IoContext& io, const PeerContext* context) : io_(io), context_(context) {}

  void Start(DialRequest dial);
  // Closes the connection, or cancels the attempt to connect.
  void Close();
  // Returns the connection, or null if it is not open.
  std::shared_ptr<OutgoingConnection> connection() const;

 private:
  void Connect(DialRequest dial, const absl::StatusOr<std::vector<Endpoint>>& endpoints);

  const IoContext io_;
  const PeerContext* const context_;
  bool is_closed_ = false;
  std::weak_ptr<OutgoingConnection> connection_;  // owned by the event loop while open
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_OUTGOING_CONNECTION_H_
