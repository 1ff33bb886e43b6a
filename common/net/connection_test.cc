#include "common/net/connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <atomic>
#include <memory>
#include <string>

#include "common/net/io_thread.h"
#include "common/testing/await.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

constexpr size_t kMoreThanBuffers = size_t{16} << 20;

class Sender final : public Connection {
 public:
  Sender(const IoContext& io, int fd) : Connection(io, fd, NewPlainTransport(fd), "") {}
  void Send(size_t bytes) {
    out()->append(bytes, 'x');
    Flush();
  }

  std::string reason;  // is set before `closed`
  std::atomic<bool> closed = false;

 private:
  void OnBytes(std::string_view /*bytes*/) override {}
  void OnEndOfInput() override { Close(""); }
  void OnClosed(const std::string& why) override {
    reason = why;
    closed = true;
  }
  bool MayRead() const override { return true; }
};

// A connection that this side has accepted. The test has the other end.
class ConnectionTest : public ::testing::Test {
 protected:
  ConnectionTest() {
    const ListeningSocket listening = *Listen({"127.0.0.1", 0});
    far_ = *StartConnecting(listening.endpoint);
    EXPECT_TRUE(Await([&] {
      near_ = accept4(listening.fd, nullptr, nullptr, SOCK_NONBLOCK);
      return near_ >= 0;
    }));
    close(listening.fd);
    ConfigureSocket(near_, {Duration::Millis(60'000), Duration::Millis(500)});
    sender_ = std::make_shared<Sender>(thread_.io(), near_);
  }
  ~ConnectionTest() override {
    thread_.Stop();
    close(far_);
  }

  void StartAndSend(size_t bytes) {
    thread_.loop()->Post([this, bytes] {
      sender_->Start();
      sender_->Send(bytes);
    });
  }
  // Returns when the system has asked for room `count` times. The pauses double from 200 ms.
  void AwaitQuestions(int count) {
    EXPECT_TRUE(Await([&] {
      tcp_info info = {};
      socklen_t size = sizeof info;
      getsockopt(near_, IPPROTO_TCP, TCP_INFO, &info, &size);
      return sender_->closed || info.tcpi_backoff >= count;
    }));
  }
  // No packet reaches the other end any more.
  void KillFarMachine() const {
    const int more_than_any = 255;
    ASSERT_EQ(setsockopt(far_, IPPROTO_IP, IP_MINTTL, &more_than_any, sizeof more_than_any), 0);
  }
  std::string AwaitEnd() {
    return Await([this] { return sender_->closed.load(); }) ? sender_->reason : "it stays open";
  }

  int near_ = -1;
  int far_ = -1;
  IoThread thread_;
  std::shared_ptr<Sender> sender_;
};

TEST_F(ConnectionTest, AReceiverMayPauseForLongerThanAnAnswerMayTake) {
  StartAndSend(kMoreThanBuffers);
  AwaitQuestions(3);
  ASSERT_FALSE(sender_->closed) << sender_->reason;
  size_t received = 0;
  EXPECT_TRUE(Await([&] {
    const ssize_t got = recv(far_, nullptr, kMoreThanBuffers, MSG_TRUNC);
    if (got > 0) received += static_cast<size_t>(got);
    return received == kMoreThanBuffers;
  }));
}

TEST_F(ConnectionTest, ADeadReceiverIsNoticed) {
  KillFarMachine();
  StartAndSend(1);
  EXPECT_EQ(AwaitEnd(), "Connection timed out");
}

TEST_F(ConnectionTest, AReceiverThatDiesInAPauseIsNoticed) {
  StartAndSend(kMoreThanBuffers);
  AwaitQuestions(1);
  KillFarMachine();
  EXPECT_EQ(AwaitEnd(), "Connection timed out");
}

TEST_F(ConnectionTest, AResetBeforeTheFirstByteIsNothingForTheLog) {
  Abort(far_);
  StartAndSend(0);
  EXPECT_EQ(AwaitEnd(), "");
}

}  // namespace
}  // namespace tidemark::net
