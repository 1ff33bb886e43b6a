// A connection of an I/O thread: handshake, reading, writing, closing. Subclasses give the bytes a
// meaning.
#ifndef TIDEMARK_COMMON_NET_CONNECTION_H_
#define TIDEMARK_COMMON_NET_CONNECTION_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/types/span.h"
#include "common/base/time.h"
#include "common/net/event_loop.h"
#include "common/net/outgoing.h"
#include "common/net/transport.h"

namespace tidemark::net {

// What the connections of an I/O thread share. All of them read into `buffer`.
struct IoContext {
  EventLoop* loop = nullptr;
  absl::Span<char> buffer;
};

// For the loop's thread only. REQUIRES: the object is owned by a shared_ptr.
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

  // Starts the handshake. Reading begins when it has succeeded. The connection ends if the other
  // machine does not answer within the socket's Liveness, but not if it only has no room.
  void Start();
  // Waits for the first bytes instead, and then calls OnFirstInput.
  void AwaitFirstInput() { AwaitReadable(); }
  bool started() const { return started_; }
  bool open() const { return socket_.fd() >= 0; }
  bool handshake_done() const { return handshake_done_; }
  const std::string& remote_address() const { return remote_address_; }
  // The number of bytes that the other side has not accepted yet.
  size_t unsent_bytes() const { return out_.size(); }
  void ShrinkOutput() { out_.Shrink(); }

  // Reads on after MayRead has returned false. Does nothing if it still does.
  void ResumeReading();
  // Sends as much as the other side accepts. The rest is sent when it accepts more.
  void Flush();
  // Closes the connection and calls OnClosed. `reason` is for the log; it is empty if the
  // connection ends as it should.
  void Close(const std::string& reason);

  void OnReadable() final;
  void OnWritable() final;

 protected:
  // Must lead to Start, now or later.
  virtual void OnFirstInput() { Start(); }
  // Called when the handshake has succeeded.
  virtual void OnOpen() {}
  // Called with the bytes that have arrived. They are valid during the call only.
  virtual void OnBytes(std::string_view bytes) = 0;
  // Called when the other side has closed its output. It may still read.
  virtual void OnEndOfInput() = 0;
  // Called when the other side has reset the connection, or is gone, before anything was read. That
  // is how health checks end, so the default closes without a reason for the log.
  virtual void OnLostEarly(const std::string& /*reason*/) { Close(""); }
  // Called within Close to close the socket, which it takes ownership of.
  virtual void CloseSocket(int fd);
  // Called once, within Close, after that.
  virtual void OnClosed(const std::string& reason) = 0;
  // Called when the other side has accepted more bytes after it had accepted none.
  virtual void OnSent() { ResumeReading(); }
  // Called when the other side has accepted everything. May append more to out().
  virtual void OnDrained() {}
  // Whether the connection may read more now. After it has returned false, the subclass must call
  // ResumeReading when that changes.
  virtual bool MayRead() const = 0;
  // Called when there is something to read. Returns how many bytes may be read at once. If that is
  // zero, MayRead must return false afterwards.
  virtual size_t BeginRead() { return io_.buffer.size(); }

  // What is appended to this string is sent by the next Flush.
  std::string* out() { return out_.end(); }
  const Transport& transport() const { return *transport_; }
  const IoContext& io() const { return io_; }
  int fd() const { return socket_.fd(); }
  // Whether it has ended because the other side went away, and nobody was refused.
  bool was_lost() const { return was_lost_; }
  // Closes the connection when everything has been sent.
  void CloseWhenSent();
  // Gives the socket to the caller. This object is not open any more, and OnClosed is not called.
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
  Duration timeout_;               // Liveness::unacknowledged; zero if there is no limit
  bool watches_delivery_ = false;  // in place of the system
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
