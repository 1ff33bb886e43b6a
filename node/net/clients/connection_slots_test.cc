// Tests which connections give way, and in which order handshakes begin. The test runs the loop.
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/assert.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/clients/client_connections.h"

namespace tidemark::net {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Plain text after a handshake that says when it begins.
class SlowHandshake final : public Transport {
 public:
  SlowHandshake(int fd, int client, std::vector<int>* begun)
      : plain_(NewPlainTransport(fd)), client_(client), begun_(begun) {}

  IoResult Handshake() override {
    begun_->push_back(client_);
    return {};
  }
  bool HasCostlyHandshake() const override { return true; }
  IoResult Read(absl::Span<char> into) override { return plain_->Read(into); }
  IoResult Write(std::string_view bytes) override { return plain_->Write(bytes); }
  bool HasBufferedInput() const override { return false; }
  void CloseOutput() override { plain_->CloseOutput(); }
  std::string problem() const override { return plain_->problem(); }
  std::vector<std::string> CertificateUris() const override { return {}; }
  bool CertificateStillValid() const override { return true; }

 private:
  const std::unique_ptr<Transport> plain_;
  const int client_;
  std::vector<int>* const begun_;
};

class ConnectionSlots : public ::testing::Test {
 protected:
  static constexpr std::string_view kPause = "\n";
  static constexpr std::string_view kRequest = "{\"type\": \"status\", \"msg_id\": 1}\n";
  static constexpr std::string_view kWatch =
      "{\"type\": \"changes\", \"msg_id\": 1, \"max_wait_ms\": 1000}\n";
  static constexpr int kSpares = kSpareConnections;

  ConnectionSlots() { limits_.set_free_memory(1'000); }
  ~ConnectionSlots() override {
    for (const int fd : clients_) close(fd);
  }

  // Clients are numbered from zero. All ports speak lines here. Returns false after a refusal.
  bool Connect(std::string_view first_bytes, ClientPortKind port = ClientPortKind::kLines,
               Slot slot = Slot::kRegular) {
    int ends[2];
    TM_ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
    auto transport = std::make_unique<SlowHandshake>(ends[0], std::ssize(clients_), &handshakes_);
    clients_.push_back(ends[1]);
    Send(clients_.size() - 1, first_bytes);
    Protocol protocol = LineProtocol();
    protocol.port = port;
    if (slot == Slot::kRegular) {
      ++counts_.connections;
      connections_.Add(ends[0], std::move(transport), protocol);
    } else if (!connections_.AddSpare(ends[0], std::move(transport), protocol, slot)) {
      close(ends[0]);
      return false;
    }
    return true;
  }
  void Send(size_t client, std::string_view bytes) const {
    TM_ASSERT(write(clients_[client], bytes.data(), bytes.size()) == std::ssize(bytes));
  }
  void Settle() {
    for (int turn = 0; turn < 100; ++turn) loop_.RunOne(Duration());
  }
  void PassSeconds(int seconds) {
    Settle();
    while (seconds-- > 0) connections_.CheckTimeouts();
  }
  // The clients whose connections have ended.
  std::vector<int> Closed() {
    Settle();
    std::vector<int> closed;
    for (int client = 0; client < std::ssize(clients_); ++client) {
      ssize_t got = 1;
      while (got > 0) got = read(clients_[client], buffer_.data(), buffer_.size());
      if (got == 0) closed.push_back(client);
    }
    return closed;
  }
  void ShrinkTo(uint64_t free_connections) {
    limits_.set_free_memory(free_connections);
    connections_.FitIntoMemory();
  }

  std::array<char, 4'096> buffer_{};
  SharedLimits limits_{Limits()};
  Mailbox core_{size_t{32} << 20, [] {}};
  ClientCounts counts_;
  std::vector<int> clients_;
  std::vector<int> handshakes_;
  EventLoop loop_;
  ClientConnections connections_{{&loop_, absl::MakeSpan(buffer_)},
                                 ThreadNumber{},
                                 {.reserved_connections = 2, .bytes_per_connection = 1},
                                 &limits_,
                                 &core_,
                                 &counts_};
};

TEST_F(ConnectionSlots, TheHttpConnectionThatHasBeenIdleLongestGivesWay) {
  Connect(kPause, ClientPortKind::kLines);
  Connect(kRequest, ClientPortKind::kHttp);
  Connect(kPause, ClientPortKind::kHttp);
  Connect(kPause, ClientPortKind::kHttp);
  PassSeconds(1);
  EXPECT_FALSE(connections_.ClaimIdle() || connections_.CloseIdlest());
  Send(2, kPause);
  PassSeconds(2);
  EXPECT_TRUE(connections_.ClaimIdle() && connections_.CloseIdlest());
  EXPECT_THAT(Closed(), ElementsAre(3));
  EXPECT_TRUE(connections_.ClaimIdle() && connections_.CloseIdlest());
  EXPECT_FALSE(connections_.ClaimIdle() || connections_.CloseIdlest());
  EXPECT_THAT(Closed(), ElementsAre(2, 3));
}

TEST_F(ConnectionSlots, ShrinkingMemoryClosesIdleConnectionsThenWatchersButNoReservedOne) {
  for (const auto bytes : {kPause, kWatch, kWatch, kRequest, kRequest, kRequest}) Connect(bytes);
  PassSeconds(2);
  ShrinkTo(4);
  EXPECT_THAT(Closed(), IsEmpty());
  ShrinkTo(2);
  EXPECT_THAT(Closed(), ElementsAre(0, 2));
  ShrinkTo(0);
  EXPECT_THAT(Closed(), ElementsAre(0, 1, 2, 5));
}

TEST_F(ConnectionSlots, ASpareConnectionMayWatchOnlyOnceARegularSlotIsFree) {
  ShrinkTo(0);
  for (int i = 0; i < 2; ++i) Connect(kPause);
  Connect(kWatch, ClientPortKind::kLines, Slot::kSpare);
  Connect(kRequest, ClientPortKind::kLines, Slot::kSpare);
  EXPECT_THAT(Closed(), ElementsAre(2));
  ShrinkTo(1);
  Send(3, kWatch);
  EXPECT_THAT(Closed(), ElementsAre(2));
  EXPECT_EQ(core_.TakeAll().inputs.size(), 2u);
  EXPECT_TRUE(counts_.connections == 3 && counts_.spare == 0);
}

TEST_F(ConnectionSlots, NeitherANewClientNorAStopCutsOffTheRequestOfASpareConnection) {
  for (int i = 0; i < kSpares; ++i) Connect(kRequest, ClientPortKind::kHttp, Slot::kSpare);
  Settle();
  EXPECT_FALSE(Connect("", ClientPortKind::kHttp, Slot::kSpare));
  EXPECT_TRUE(Connect("", ClientPortKind::kHttp, Slot::kMonitoring));
  connections_.Finish();
  EXPECT_THAT(Closed(), ElementsAre(kSpares, kSpares + 1));
  EXPECT_FALSE(counts_.all_closed());
}

TEST_F(ConnectionSlots, ACrowdDisplacesNeitherAnActiveClientNorThoseOfAnotherPort) {
  Connect("", ClientPortKind::kMonitor, Slot::kSpare);
  Connect(kRequest, ClientPortKind::kHttp, Slot::kSpare);
  Settle();
  for (int i = 0; i < kSpares + 1; ++i) Connect("", ClientPortKind::kHttp, Slot::kSpare);
  EXPECT_THAT(Closed(), ElementsAre(2, 3));
}

TEST_F(ConnectionSlots, ASpareConnectionOfTheLineProtocolGivesWayOnlyWhenItIsIdle) {
  for (int i = 0; i < kSpares; ++i)
    Connect(i == 7 ? kPause : kRequest, ClientPortKind::kLines, Slot::kSpare);
  Settle();
  EXPECT_FALSE(Connect("", ClientPortKind::kLines, Slot::kSpare));
  PassSeconds(2);
  EXPECT_TRUE(Connect("", ClientPortKind::kLines, Slot::kSpare));
  EXPECT_THAT(Closed(), ElementsAre(7, kSpares));
}

TEST_F(ConnectionSlots, ACrowdGetsAFewHandshakesInEachTurnOfTheLoopAndIsServedInTheEnd) {
  for (int i = 0; i < 100; ++i) Connect(kPause, ClientPortKind::kHttp);
  Connect("", ClientPortKind::kHttp);
  Connect(kPause, ClientPortKind::kLines);
  loop_.RunOne(Duration());
  EXPECT_THAT(handshakes_, ::testing::UnorderedElementsAre(99, 101)) << "the newest of each port";
  Settle();
  EXPECT_EQ(handshakes_.size(), 101u) << "all but the silent client";
  EXPECT_TRUE(std::is_sorted(handshakes_.end() - 16, handshakes_.end())) << "a short queue is fair";
}

TEST_F(ConnectionSlots, AConnectionThatIsClosedInTheQueueGetsNoHandshake) {
  for (int i = 0; i < 10; ++i) Connect(kPause);
  loop_.RunOne(Duration());
  ShrinkTo(1);
  Settle();
  EXPECT_THAT(handshakes_, ElementsAre(0, 1, 2));
}

}  // namespace
}  // namespace tidemark::net
