#include "common/net/transport.h"

#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/status/statusor.h"
#include "common/base/assert.h"
#include "common/net/endpoint.h"

namespace tidemark::net {
namespace {

class PlainTransport final : public Transport {
 public:
  explicit PlainTransport(int fd) : fd_(fd) {}

  IoResult Handshake() override { return {}; }

  IoResult Read(std::span<char> into) override {
    TM_ASSERT(!into.empty());
    const ssize_t got = recv(fd_, into.data(), into.size(), 0);
    return got == 0 ? IoResult{IoResult::State::kEndOfInput}
                    : ResultOf(got, State::kAwaitsReadable);
  }

  IoResult Write(std::string_view bytes) override {
    TM_ASSERT(!bytes.empty());
    return ResultOf(send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL), State::kAwaitsWritable);
  }

  bool HasBufferedInput() const override { return false; }
  void CloseOutput() override { (void)shutdown(fd_, SHUT_WR); }
  std::string problem() const override { return std::strerror(error_); }
  std::vector<std::string> CertificateUris() const override { return {}; }
  bool CertificateStillValid() const override { return true; }

 private:
  using State = IoResult::State;

  IoResult ResultOf(ssize_t moved, State again) {
    if (moved > 0) return {State::kDone, static_cast<size_t>(moved)};
    if (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR) return {again};
    error_ = errno;
    return {State::kFailed};
  }

  const int fd_;
  int error_ = 0;
};

class ConnectingTransport final : public Transport {
 public:
  ConnectingTransport(int fd, std::unique_ptr<Transport> then) : fd_(fd), then_(std::move(then)) {}

  IoResult Handshake() override {
    if (connected_) return then_->Handshake();
    const absl::StatusOr<bool> connected = IsConnected(fd_);
    if (!connected.ok()) {
      problem_ = std::string(connected.status().message());
      return {IoResult::State::kFailed};
    }
    if (!*connected) return {IoResult::State::kAwaitsWritable};
    connected_ = true;
    return then_->Handshake();
  }

  IoResult Read(std::span<char> into) override { return then_->Read(into); }
  IoResult Write(std::string_view bytes) override { return then_->Write(bytes); }
  bool HasBufferedInput() const override { return then_->HasBufferedInput(); }
  void CloseOutput() override { then_->CloseOutput(); }
  std::string problem() const override { return connected_ ? then_->problem() : problem_; }
  std::vector<std::string> CertificateUris() const override { return then_->CertificateUris(); }
  bool CertificateStillValid() const override { return then_->CertificateStillValid(); }

 private:
  const int fd_;
  const std::unique_ptr<Transport> then_;
  bool connected_ = false;
  std::string problem_;
};

}  // namespace

std::unique_ptr<Transport> NewPlainTransport(int fd) {
  return std::make_unique<PlainTransport>(fd);
}

std::unique_ptr<Transport> NewConnectingTransport(int fd, std::unique_ptr<Transport> then) {
  TM_ASSERT(then != nullptr);
  return std::make_unique<ConnectingTransport>(fd, std::move(then));
}

}  // namespace tidemark::net
