// The base class for a connection in an I/O thread: handshake, reading, writing, closing.
// Subclasses implement the protocol.
#ifndef TIDEMARK_COMMON_NET_CONNECTION_H_
#define TIDEMARK_COMMON_NET_CONNECTION_H_

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "common/base/time.h"
#include "common/net/event_loop.h"
#include "common/net/outgoing.h"
#include "common/net/transport.h"

namespace tidemark::net {

// State shared by the connections of an I/O thread. All of them read into `buffer`.
struct IoContext {
  EventLoop* loop = nullptr;
  std::span<char> buffer;
};

// Use only in the event loop's thread. REQUIRES: the object is owned by a shared_ptr.
class Connection : public ReadyHandler, public std::enable_shared_from_this<Connection> {
 public:
  struct Released {
    int fd = -1;
    std::unique_ptr<Transport> transport;
  };

  // Takes ownership of `fd`, which `transport` uses. `remote_address` is for the log.
  Connection(const IoContext& io, int fd, std::unique_ptr<Transport> transport,
             std::string remote_address);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Starts the handshake, and then reading. The connection ends if the peer is silent for the
  // socket's Liveness timeout while an answer is due. A full receive window does not count as
  // silence.
  void Start();
  // An alternative to Start: waits for the first input, and then calls OnFirstInput.
  void AwaitFirstInput() { AwaitReadable(); }
  bool started() const { return started_; }
  bool open() const { return socket_.fd() >= 0; }
  bool handshake_done() const { return handshake_done_; }
  const std::string& remote_address() const { return remote_address_; }
  // Returns the number of bytes that are buffered and not yet written to the socket.
  size_t unsent_bytes() const { return out_.size(); }
  void ShrinkOutput() { out_.Shrink(); }

  // Resumes reading after MayRead has returned false. Does nothing if MayRead is still false.
  void ResumeReading();
  // Writes as much buffered output as the socket accepts. The rest is sent when the socket is
  // writable again.
  void Flush();
  // Closes the connection and calls OnClosed. `reason` is for the log, and is empty for a normal
  // close.
  void Close(const std::string& reason);

  void OnReadable() final;
  void OnWritable() final;

 protected:
  // Called when the first input arrives after AwaitFirstInput. An override must call Start, now or
  // later.
  virtual void OnFirstInput() { Start(); }
  // Called when the handshake has succeeded.
  virtual void OnOpen() {}
  // Called with the bytes that have arrived. They are valid during the call only.
  virtual void OnBytes(std::string_view bytes) = 0;
  // Called when the peer has shut down its sending side. The peer may still read.
  virtual void OnEndOfInput() = 0;
  // Called when the socket reports a reset or timeout before anything was read. Health checks end
  // like this, so the default closes without logging a reason.
  virtual void OnLostEarly(const std::string& /*reason*/) { Close(""); }
  // Called by Close to close the socket. Takes ownership of `fd`.
  virtual void CloseSocket(int fd);
  // Called once by Close, after CloseSocket.
  virtual void OnClosed(const std::string& reason) = 0;
  // Called when the socket has become writable again after being full.
  virtual void OnSent() { ResumeReading(); }
  // Called when all buffered output has been written. May append more to out().
  virtual void OnDrained() {}
  // Whether the connection may read more now. After it has returned false, the subclass must call
  // ResumeReading when that changes.
  virtual bool MayRead() const = 0;
  // Called when there is something to read. Returns how many bytes may be read at once. If that is
  // zero, MayRead must return false afterwards.
  virtual size_t BeginRead() { return io_.buffer.size(); }

  // Returns the output buffer. The next Flush sends whatever is appended to it.
  std::string* out() { return out_.end(); }
  const Transport& transport() const { return *transport_; }
  const IoContext& io() const { return io_; }
  int fd() const { return socket_.fd(); }
  // Whether the connection ended because the peer went away, rather than because one side rejected
  // the other.
  bool was_lost() const { return was_lost_; }
  // Closes the connection when everything has been sent.
  void CloseWhenSent();
  // Gives the socket to the caller, without calling OnClosed. REQUIRES: the connection is open, and
  // has no unsent bytes.
  Released Release();

 private:
  void ContinueHandshake();
  void Fail(IoResult::State state);
  void WatchDelivery();
  void CheckDeliveryLater();
  void CheckDelivery();
  void CloseIfSent();
  void AwaitReadable();
  void AwaitWritable();

  const IoContext io_;
  const std::string remote_address_;
  Descriptor socket_;
  std::unique_ptr<Transport> transport_;  // null after Release
  Outgoing out_;
  // How long sent data may stay unacknowledged before the connection fails; zero if there is no
  // limit.
  Duration timeout_;
  // While true, this class detects undelivered data itself, instead of the kernel's
  // TCP_USER_TIMEOUT.
  bool watches_delivery_ = false;
  Time unanswered_since_ = Time::Never();
  bool started_ = false;
  bool has_read_ = false;
  bool was_lost_ = false;
  bool handshake_done_ = false;
  bool input_ended_ = false;
  bool awaits_readable_ = false;
  bool awaits_writable_ = false;
  bool read_awaits_writable_ = false;  // the last Read has returned kAwaitsWritable
  bool closes_when_sent_ = false;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_CONNECTION_H_
