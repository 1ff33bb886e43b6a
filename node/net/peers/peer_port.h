// The server's interface to its peer connections. Class Links decides which connections to have,
// and PeerPort has the I/O threads open and close them. Incoming messages arrive through the
// mailboxes; outgoing ones are sent here.
#ifndef TIDEMARK_NODE_NET_PEERS_PEER_PORT_H_
#define TIDEMARK_NODE_NET_PEERS_PEER_PORT_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/net/io_thread.h"
#include "common/net/listener.h"
#include "node/net/peers/commit_notice_delay.h"
#include "node/net/peers/incoming_connections.h"
#include "node/net/peers/links/links.h"
#include "node/net/peers/outgoing_connection.h"
#include "node/net/peers/peer_context.h"
#include "node/server/peer_messages.h"

namespace tidemark::net {

struct PeerThreads {
  std::vector<IoThread*> shared;  // at least one
  // A thread only for the connections that carry urgent messages, so that they wait for no other
  // work.
  IoThread* urgent = nullptr;
};

class PeerPort final : private PeerEvents {
 public:
  // Takes ownership of `listening_fd` and accepts connections there. All pointers must outlive this
  // object, and the threads must be stopped before it is destroyed. Update must be called first.
  PeerPort(PeerThreads threads, int listening_fd, PeerContext context, LinkOptions link_options);
  ~PeerPort() override;

  // Accepts peer connections on an additional socket.
  void ListenOn(int listening_fd);

  // Call after each step of the server.
  void Update(const ServerView& view);
  // Runs the tasks in `contents`, then adds connection events and log messages to it. Call it for
  // each batch from PeerContext::core_mailbox, and at deadline() even with an empty batch.
  void ProcessMailbox(MailboxContents* contents);
  Time deadline() const;

  // Send() batches messages, and Flush() passes them to the I/O threads. A message is dropped if
  // there is no connection for it, or if it is a large reply and those threads are far behind.
  void Send(server::PeerMessage message);
  void Flush();
  // Sends a monitoring message (a note frame, see wire/peer/frame.h) to `header.to`, if that node
  // is connected and supports such messages.
  void SendNote(raft::Header header, std::string text);

  // Call after a full mailbox has been drained.
  void ResumeReading();
  // Call after certificates were reloaded. Closes only the connections whose peer certificate is no
  // longer valid, because reconnecting interrupts heartbeats.
  void RecheckCertificates();

  const Links& links() const { return *links_; }

 private:
  struct Outbox {
    IoThread* thread;
    std::shared_ptr<Dialer> dialer;
    uint8_t version = 0;
    std::vector<server::PeerMessage> messages;
    size_t large_reply_bytes = 0;  // size of the large replies in `messages`
  };

  // Overrides of PeerEvents.
  void OnIncomingHello(IncomingHandle handle, Hello peer_hello, std::string refusal_text) override;
  void OnHelloReply(ConnectionId id, Hello peer_hello, std::string refusal_text) override;
  void OnConnectionClosed(ConnectionId id, std::string reason) override;

  void Accept(int fd);
  // Opens and closes the connections that Links asks for.
  void ExecuteLinkOutput();
  void Dial(DialRequest dial);
  void CloseConnection(ConnectionId id);

  const PeerThreads threads_;
  PeerContext context_;  // immutable once the I/O threads use it
  const std::unique_ptr<Links> links_;
  // One per thread; the last is for urgent messages.
  std::vector<std::unique_ptr<IncomingConnections>> incoming_by_thread_;
  std::atomic<size_t> open_incoming_count_ = 0;  // incoming connections of all threads
  std::atomic<size_t> new_incoming_count_ = 0;   // accepted, but not yet added by their thread
  // The total size of the large replies that are queued for the I/O threads.
  std::atomic<size_t> queued_reply_bytes_ = 0;
  std::map<ConnectionId, Outbox> outboxes_;
  std::map<ConnectionId, IncomingHandle> incoming_handles_;
  CommitNoticeDelay commit_notice_delay_;
  size_t next_dialing_thread_ = 0;
  std::vector<std::shared_ptr<Listener>> listeners_;  // run in the last of threads_.shared
  size_t next_thread_ = 0;  // round-robin counter; used by the listeners' thread only
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_PEER_PORT_H_
