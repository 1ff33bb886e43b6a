// What the connections of clients have in common, whether they speak lines of JSON or HTTP.
#ifndef TIDEMARK_NODE_NET_CLIENTS_SERVED_CONNECTION_H_
#define TIDEMARK_NODE_NET_CLIENTS_SERVED_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/base/time.h"
#include "common/net/connection.h"
#include "node/net/clients/access.h"
#include "protocol/requests.h"

namespace tidemark::net {

class ClientConnections;
struct WrongProtocol;

// A crowd at one kind of port does not keep out the clients of another.
enum class ClientPortKind { kLines, kHttp, kMonitor };
inline constexpr size_t kClientPortKinds = 3;

// Only regular connections count towards the limit. Those beyond the limit are spare ones.
enum class Slot {
  kRegular,
  kPendingSpare,  // until a request is admitted
  kAdmittedSpare,
};

struct NewConnection {
  ClientConnections* owner = nullptr;  // must outlive the open connection
  uint64_t number = 0;                 // no other connection has it during the life of the process
  int fd = -1;
  std::unique_ptr<Transport> transport;
  Slot slot = Slot::kRegular;
  ClientPortKind port = ClientPortKind::kLines;
};

class ServedConnection : public Connection {
 public:
  explicit ServedConnection(NewConnection accepted);

  uint64_t number() const { return number_; }
  Slot slot() const { return slot_; }
  bool is_spare() const { return slot_ != Slot::kRegular; }
  void set_slot(Slot slot) { slot_ = slot; }
  ClientPortKind port() const { return port_; }

  // Adds the reply to what is to be sent. After one or more calls the caller must call Continue.
  virtual void AddReply(protocol::Reply&& reply) = 0;
  // Sends the replies, and handles the requests that had to wait for them.
  virtual void Continue() = 0;
  // Closes the connection if the client is too slow. To be called once a second.
  virtual void CheckTimeouts(Time now) = 0;
  // Closes the connection if the client's token or certificate is not accepted any more.
  virtual void RecheckAccess() = 0;
  // Closes the connection at once, to free its memory. Sends `error` if the client reads.
  virtual void Drop(const protocol::Error& error) = 0;
  // The same for an idle connection, whose client may be about to send a request. Such a client
  // reads `error`, instead of failing to write.
  void DropIdle(const protocol::Error& error);
  // Closes the connection when the replies that it has got are sent. No more will come.
  void Abandon() { CloseWhenSent(); }
  // For a process that ends: the kernel goes on delivering what it has accepted.
  void LetKernelBuffer();

  // The memory that this client's slowness costs: an unfinished request, those that wait until
  // fewer are open, and replies that were not read.
  virtual size_t buffered_bytes() const = 0;
  virtual bool has_open_request() const = 0;
  // Whether the client only waits for changes, or is between two polls for changes.
  virtual bool is_watcher() const = 0;
  // Where the owner keeps the second of the last input or reply, by its own count.
  int64_t* active_at() { return &active_at_; }
  // Where the owner keeps how much of buffered_bytes() it has counted.
  size_t* counted_bytes() { return &counted_bytes_; }
  // For ReadTurns. Nothing is read between these calls.
  void AwaitTurn() { awaits_turn_ = true; }
  void StopAwaitingTurn();
  bool awaits_turn() const { return awaits_turn_; }

 protected:
  // Whether the client has so much to read that nothing more is prepared for it.
  bool HasTooMuchToRead(bool is_stream = false) const;

  ClientConnections* owner() const { return owner_; }
  Time opened_at() const { return opened_at_; }
  Access AccessWithoutToken() const;
  protocol::Error ShuttingDown() const;
  static protocol::Error Denied(std::string text);
  static protocol::Error Revoked();

  // Returns whether the handshake is not done. Closes the connection if it takes too long.
  bool AwaitsHandshake(Time now);
  // Closes the connection, and returns true, if the client has had too much to read since the last
  // call and has read little of it.
  bool CloseIfItStaysSlow();
  // Calls Continue after the thread has served others.
  void PostContinue();
  // Counts and logs a request that no client should send.
  void LogRefused(const std::string& problem);
  // Counts and logs that the node ends the connection, although that may take some time yet.
  void NoteDisconnecting(const std::string& reason);
  // Sends the response, and ends the connection. REQUIRES: it has had no request.
  void TurnAway(const WrongProtocol& wrong);
  bool disconnects() const { return disconnects_; }
  // Whether the client may be in the middle of a write, before whose end it reads nothing.
  virtual bool StillWrites() const { return false; }

 private:
  void OnFirstInput() final;
  size_t BeginRead() final;
  void CloseSocket(int fd) final;
  void OnClosed(const std::string& reason) final;
  void LogDisconnected(const std::string& reason);

  ClientConnections* const owner_;
  const uint64_t number_;
  const Time opened_at_;
  Slot slot_;
  const ClientPortKind port_;
  bool was_idle_ = false;
  bool continues_later_ = false;
  bool disconnects_ = false;
  bool awaits_turn_ = false;
  // What the client had to read at the last CloseIfItStaysSlow; zero if that was not too much.
  size_t too_much_unread_ = 0;
  size_t counted_bytes_ = 0;
  int64_t active_at_ = 0;
};

// What a port speaks. `serve` is called by several threads.
struct Protocol {
  std::function<std::shared_ptr<ServedConnection>(NewConnection)> serve;
  ClientPortKind port = ClientPortKind::kLines;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_SERVED_CONNECTION_H_
