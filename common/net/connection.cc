#include "common/net/connection.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "common/base/assert.h"
#include "common/net/clock.h"
#include "common/net/endpoint.h"

namespace tidemark::net {

Connection::Connection(const IoContext& io, int fd, std::unique_ptr<Transport> transport,
                       std::string remote_address)
    : io_(io),
      remote_address_(std::move(remote_address)),
      socket_(io.loop, fd),
      transport_(std::move(transport)) {
  TM_ASSERT(transport_ != nullptr && !io_.buffer.empty());
}

// Discards unread input. Otherwise closing the socket would reset the connection and drop unsent
// data.
Connection::~Connection() {
  if (open()) DiscardInput(fd());
}

void Connection::Start() {
  started_ = true;
  timeout_ = UnacknowledgedLimit(fd());
  ContinueHandshake();
}

void Connection::ContinueHandshake() {
  TM_ASSERT(!handshake_done_);
  const IoResult::State state = transport_->Handshake().state;
  if (state == IoResult::State::kAwaitsReadable && timeout_.us > 0) {
    AllowForRoundTrips(fd(), timeout_);
  }
  switch (state) {
    case IoResult::State::kDone:
      handshake_done_ = true;
      OnOpen();
      Flush();
      return ResumeReading();
    case IoResult::State::kAwaitsReadable:
      return AwaitReadable();
    case IoResult::State::kAwaitsWritable:
      return AwaitWritable();
    case IoResult::State::kEndOfInput:
    case IoResult::State::kFailed:
      return Fail(state);
  }
}

void Connection::Fail(IoResult::State state) {
  const std::string problem = transport_->problem();
  bool broke = false;
  for (const int error : {ECONNRESET, EPIPE, ETIMEDOUT}) broke |= problem == std::strerror(error);
  was_lost_ = broke || state == IoResult::State::kEndOfInput;
  broke && !has_read_ ? OnLostEarly(problem) : Close(problem);
}

// Replaces the kernel's TCP_USER_TIMEOUT with our own checks while there is data to deliver. The
// kernel's timeout would also close a connection whose receiver only pauses, as nodes do under
// load.
void Connection::WatchDelivery() {
  if (timeout_.us == 0 || std::exchange(watches_delivery_, true)) return;
  LimitUnacknowledged(fd(), Duration{0});
  CheckDeliveryLater();
}

void Connection::CheckDeliveryLater() {
  constexpr int64_t kChecksPerTimeout = 8;
  io_.loop->RunAfter(Duration{timeout_.us / kChecksPerTimeout}, [weak = weak_from_this()] {
    if (const auto self = weak.lock(); self != nullptr && self->open()) self->CheckDelivery();
  });
}

void Connection::CheckDelivery() {
  if (out_.empty() && UndeliveredBytes(fd()) == 0) {
    watches_delivery_ = false;
    unanswered_since_ = Time::Never();
    return AllowForRoundTrips(fd(), timeout_);
  }
  const Time now = Now();
  const Delivery delivery = DeliveryOf(fd());
  if (!delivery.awaits_answer) {
    unanswered_since_ = Time::Never();
  } else if (unanswered_since_ == Time::Never() ||
             delivery.since_answer < now - unanswered_since_) {
    unanswered_since_ = now;
  } else if (!delivery.asked_once && now >= unanswered_since_ + timeout_ + delivery.allowance) {
    Abort(fd());
    was_lost_ = true;
    return Close(std::strerror(ETIMEDOUT));
  }
  CheckDeliveryLater();
}

void Connection::AwaitReadable() {
  if (std::exchange(awaits_readable_, true)) return;
  socket_.AwaitReadable(shared_from_this());
}

void Connection::AwaitWritable() {
  if (std::exchange(awaits_writable_, true)) return;
  socket_.AwaitWritable(shared_from_this());
}

void Connection::ResumeReading() {
  if (!open() || !handshake_done_ || input_ended_ || awaits_readable_ || !MayRead()) return;
  if (!transport_->HasBufferedInput()) return AwaitReadable();
  awaits_readable_ = true;
  io_.loop->Post([self = shared_from_this()] { self->OnReadable(); });
}

void Connection::OnReadable() {
  awaits_readable_ = false;
  if (!open()) return;
  if (!started_) return OnFirstInput();
  if (!handshake_done_) return ContinueHandshake();
  if (!MayRead()) return;
  const size_t max_bytes = BeginRead();
  if (max_bytes == 0) return;
  const IoResult got = transport_->Read(io_.buffer.first(std::min(max_bytes, io_.buffer.size())));
  switch (got.state) {
    case IoResult::State::kDone:
      has_read_ = true;
      OnBytes(std::string_view(io_.buffer.data(), got.bytes));
      break;
    case IoResult::State::kAwaitsReadable:
      break;
    case IoResult::State::kAwaitsWritable:
      read_awaits_writable_ = true;
      return AwaitWritable();
    case IoResult::State::kEndOfInput:
      input_ended_ = true;
      OnEndOfInput();
      break;
    case IoResult::State::kFailed:
      return Fail(got.state);
  }
  Flush();
  ResumeReading();
}

void Connection::OnWritable() {
  awaits_writable_ = false;
  if (!open()) return;
  if (!handshake_done_) return ContinueHandshake();
  Flush();
  if (std::exchange(read_awaits_writable_, false)) OnReadable();
  if (open()) OnSent();
}

void Connection::Flush() {
  while (open() && handshake_done_ && !awaits_writable_) {
    if (out_.empty()) OnDrained();
    if (out_.empty()) break;
    WatchDelivery();
    const IoResult sent = transport_->Write(out_.unsent());
    switch (sent.state) {
      case IoResult::State::kDone:
        out_.Remove(sent.bytes);
        break;
      case IoResult::State::kAwaitsReadable:
        return AwaitReadable();  // OnReadable calls Flush again
      case IoResult::State::kAwaitsWritable:
        return AwaitWritable();
      case IoResult::State::kEndOfInput:
      case IoResult::State::kFailed:
        return Fail(sent.state);
    }
  }
  CloseIfSent();
}

void Connection::CloseWhenSent() {
  closes_when_sent_ = true;
  CloseIfSent();
}

// Closing waits until the socket is writable, because TLS must still send its close_notify record.
void Connection::CloseIfSent() {
  if (!open() || !closes_when_sent_ || !out_.empty()) return;
  if (handshake_done_ && !IsWritable(fd())) return AwaitWritable();
  Close("");
}

void Connection::Close(const std::string& reason) {
  if (!open()) return;
  if (reason.empty()) transport_->CloseOutput();
  if (watches_delivery_) AllowForRoundTrips(fd(), timeout_);
  CloseSocket(socket_.Release());
  OnClosed(reason);
}

void Connection::CloseSocket(int fd) {
  DiscardInput(fd);
  close(fd);
}

Connection::Released Connection::Release() {
  TM_ASSERT(open() && out_.empty());
  return {socket_.Release(), std::move(transport_)};
}

}  // namespace tidemark::net
