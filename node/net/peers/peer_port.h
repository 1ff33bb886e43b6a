// The connections to and from this node's peers, for the core. Links decides about them, and
// this class has the I/O threads carry that out. Messages arrive through the mailboxes, and this
// node's own are sent here.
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
#include "node/net/peers/incoming_connections.h"
#include "node/net/peers/links/links.h"
#include "node/net/peers/notice_delay.h"
#include "node/net/peers/outgoing_connection.h"
#include "node/net/peers/peer_context.h"
#include "node/server/peer_messages.h"

namespace tidemark::net {

struct PeerThreads {
  std::vector<IoThread*> shared;  // at least one
  // For the connections of urgent messages alone, so that these wait for no other work.
  IoThread* urgent = nullptr;
};

class PeerPort final : private PeerEvents {
 public:
  // Takes ownership of `listening_fd` and accepts connections there. All pointers must outlive this
  // object, and the threads must be stopped before it is destroyed. Update must be called first.
  PeerPort(PeerThreads threads, int listening_fd, PeerContext context, LinkOptions links);
  ~PeerPort() override;

  // The same for a further address.
  void ListenOn(int listening_fd);

  // To be called after each step of the core.
  void Update(const View& view);
  // To be called with whatever was taken from context.core, and at deadline() in any case. Does the
  // tasks, and adds what the core and the operator are to be told.
  void Handle(MailboxContents* contents);
  Time deadline() const;

  // Send collects messages, and Flush gives them to the I/O threads. A message for which there is
  // no connection is dropped. So is a long answer while these threads are far behind.
  void Send(server::PeerMessage message);
  void Flush();
  // Sends a note (wire/peer/frame.h) to `header.to`, if that node is connected and knows notes.
  void SendNote(raft::Header header, std::string text);

  // To be called when a mailbox was full and has been emptied.
  void ResumeReading();
  // To be called when certificates were reloaded. Connections end if the other side's is not
  // accepted any more. The others stay, because heartbeats pause while a new one is made.
  void RecheckCertificates();

  const Links& links() const { return *links_; }

 private:
  struct Outbox {
    IoThread* thread;
    std::shared_ptr<Dialer> dialer;
    uint8_t version = 0;
    std::vector<server::PeerMessage> messages;
    size_t answer_bytes = 0;  // of the long answers among them
  };

  // PeerEvents
  void Greeted(IncomingHandle handle, Hello theirs, std::string refusal_text) override;
  void Answered(ConnectionId id, Hello theirs, std::string refusal_text) override;
  void Closed(ConnectionId id, std::string reason) override;

  void Accept(int fd);
  // Makes and ends the connections that Links asks for.
  void CarryOut();
  void Dial(Call call);
  void End(ConnectionId id);

  const PeerThreads threads_;
  PeerContext context_;  // does not change once the threads have it
  const std::unique_ptr<Links> links_;
  std::vector<std::unique_ptr<IncomingConnections>> incoming_;  // by thread, the urgent one last
  std::atomic<size_t> open_incoming_ = 0;                       // of all threads
  std::atomic<size_t> new_incoming_ = 0;         // accepted, but their threads do not know them yet
  std::atomic<size_t> queued_answer_bytes_ = 0;  // of long answers that wait for an I/O thread
  std::map<ConnectionId, Outbox> outboxes_;
  std::map<ConnectionId, IncomingHandle> greeters_;
  NoticeDelay notices_;
  size_t next_dialing_thread_ = 0;
  std::vector<std::shared_ptr<Listener>> listeners_;  // they run in the last shared thread
  size_t next_thread_ = 0;  // for the next incoming connection; belongs to that thread
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_PEER_PORT_H_
