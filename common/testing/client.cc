#include "common/testing/client.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/assert.h"
#include "common/testing/await.h"

namespace tidemark::net {
namespace {

constexpr int kTimeoutMs = 30'000;

// Returns -1 if nobody listens there.
int ConnectToLoopback(uint16_t port) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  TM_ASSERT(fd >= 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) {
    TM_ASSERT(fcntl(fd, F_SETFL, O_NONBLOCK) == 0);
    return fd;
  }
  close(fd);
  return -1;
}

}  // namespace

Client::Client(uint16_t port, const Tls* tls) {
  const bool connected = Await([&] {
    fd_ = ConnectToLoopback(port);
    return fd_ >= 0;
  });
  TM_ASSERT(connected);
  transport_ = tls == nullptr ? NewPlainTransport(fd_) : tls->Connect(fd_);
  RetryUntilDone([this] { return transport_->Handshake(); });
}

Client::~Client() {
  transport_.reset();
  close(fd_);
}

size_t Client::RetryUntilDone(const std::function<IoResult()>& io) {
  while (true) {
    const IoResult result = io();
    short event = POLLIN;
    switch (result.state) {
      case IoResult::State::kDone:
        return result.bytes;
      case IoResult::State::kFailed:
        problem_ = transport_->problem();
        return 0;
      case IoResult::State::kEndOfInput:
        return 0;
      case IoResult::State::kAwaitsWritable:
        event = POLLOUT;
        break;
      case IoResult::State::kAwaitsReadable:
        break;
    }
    pollfd fd{fd_, event, 0};
    // Silence must not pass for the end of the connection.
    TM_ASSERT(poll(&fd, 1, kTimeoutMs) != 0);
  }
}

bool Client::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    const size_t sent = RetryUntilDone([&] { return transport_->Write(bytes); });
    if (sent == 0) return false;
    bytes.remove_prefix(sent);
  }
  return true;
}

std::optional<std::string> Client::ReadLine() {
  size_t searched = 0;
  while (true) {
    if (const size_t end = received_.find('\n', searched); end != std::string::npos) {
      std::string line = received_.substr(0, end);
      received_.erase(0, end + 1);
      return line;
    }
    searched = received_.size();
    if (!ReadSome()) return std::nullopt;
  }
}

std::string Client::ReadUntil(const std::function<bool(std::string_view)>& is_complete) {
  while (!is_complete(received_) && ReadSome()) continue;
  return received_;
}

bool Client::ReadSome() {
  char bytes[16'384];
  const size_t bytes_read = RetryUntilDone([&] { return transport_->Read(bytes); });
  received_.append(bytes, bytes_read);
  return bytes_read > 0;
}

std::optional<std::string> Client::SendAndReadLine(std::string_view line) {
  // In one write: a node that refuses the beginning closes the connection before a second one.
  if (!Send(std::string(line) + "\n")) return std::nullopt;
  return ReadLine();
}

}  // namespace tidemark::net
