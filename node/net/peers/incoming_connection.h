// A connection that a peer has opened to send messages to this node. Its messages must come from
// the node named in its hello.
#ifndef TIDEMARK_NODE_NET_PEERS_INCOMING_CONNECTION_H_
#define TIDEMARK_NODE_NET_PEERS_INCOMING_CONNECTION_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "common/net/connection.h"
#include "node/net/peers/peer_context.h"
#include "node/server/io.h"

namespace tidemark::net {

class IncomingConnections;

class IncomingConnection final : public Connection {
 public:
  // `context` must outlive this object, and `owner` must outlive the open connection.
  // `initial_bytes` holds bytes that another thread has already read from the socket.
  IncomingConnection(const IoContext& io, const PeerContext* context, IncomingConnections* owner,
                     int fd, std::unique_ptr<Transport> transport, std::string initial_bytes);

  Time opened_at() const { return opened_at_; }
  bool has_received_hello() const { return peer_.has_value(); }
  // Sends the answer to the peer's hello, and resumes reading unless the answer is a refusal.
  void SendHelloReply(const HelloReply& hello_reply);
  // To be called once a second.
  void CheckTimeouts(Time now);
  // To be called when certificates were reloaded.
  void RecheckCertificate();

 private:
  void OnOpen() override { OnBytes({}); }
  void OnBytes(std::string_view bytes) override;
  void OnEndOfInput() override { Close(""); }
  void OnClosed(const std::string& reason) override;
  bool MayRead() const override { return !peer_ || (connection_id_ && !mailbox_->is_full()); }

  // ReadHello() and ReadFrame() consume bytes from the front of `*bytes`. ReadFrame() returns false
  // if the frame is incomplete or the connection was closed.
  void ReadHello(std::string_view* bytes);
  bool ReadFrame(std::string_view* bytes);
  absl::StatusOr<server::PeerMessage> DecodeFrame(std::string_view frame);
  void DeliverNote(std::string_view note);

  const PeerContext* const context_;
  IncomingConnections* const owner_;
  Mailbox* const mailbox_;
  const Time opened_at_;
  std::optional<Member> peer_;  // empty until the hello arrives
  ConnectionId connection_id_;  // zero until the hello is accepted
  std::string partial_input_;   // the beginning of an incomplete hello or frame
  std::vector<server::Input> messages_;
  size_t decompressed_bytes_ = 0;  // bytes that decompression produced for `messages_`
  int recent_note_count_ = 0;      // monitoring messages since the last CheckTimeouts()
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_INCOMING_CONNECTION_H_
