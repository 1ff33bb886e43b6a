// Tests which connections give way, and in which order handshakes begin. The test runs the loop.
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/testing/stopped_clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/clients/client_connections.h"
#include "node/net/clients/http_connection.h"

namespace tidemark::net {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Plain text after a handshake that says when it begins, and never ends if it `hangs`.
class SlowHandshake final : public Transport {
 public:
  SlowHandshake(int fd, int client, std::vector<int>* begun, bool hangs)
      : plain_(NewPlainTransport(fd)), client_(client), begun_(begun), hangs_(hangs) {}

  IoResult Handshake() override {
    begun_->push_back(client_);
    return hangs_ ? IoResult{IoResult::State::kAwaitsReadable} : IoResult{};
  }
  bool HasCostlyHandshake() const override { return true; }
  IoResult Read(std::span<char> into) override { return plain_->Read(into); }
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
  const bool hangs_;
};

class ConnectionSlots : public ::testing::Test {
 protected:
  static constexpr std::string_view kPause = "\n";
  static constexpr std::string_view kRequest = "{\"type\": \"status\", \"msg_id\": 1}\n";
  static constexpr std::string_view kWatch =
      "{\"type\": \"changes\", \"msg_id\": 1, \"max_wait_ms\": 1000}\n";
  static constexpr std::string_view kPoll =
      "{\"type\": \"changes\", \"msg_id\": 1, \"max_wait_ms\": 0}\n";
  static constexpr std::string_view kHalfAHandshake = "?";
  static constexpr ConnectionSlot kSpare = ConnectionSlot::kPendingSpare;
  static constexpr int kAdmitted = 64;
  static constexpr int kSpares = 80;

  explicit ConnectionSlots(IoThreadIndex thread = {}, size_t max_connections = 10'000)
      : connections_({&loop_, buffer_}, thread,
                     {.max_connections = max_connections,
                      .reserved_connections = 2,
                      .bytes_per_connection = 1},
                     &limits_, &core_, &counts_) {
    limits_.set_free_memory(1'000);
  }
  ~ConnectionSlots() override {
    for (const int fd : clients_) close(fd);
  }

  // Clients are numbered from zero. All ports speak `protocol_`.
  void Connect(std::string_view first_bytes, ClientPortKind port = ClientPortKind::kLines,
               ConnectionSlot slot = ConnectionSlot::kRegular) {
    int ends[2];
    TM_ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
    auto transport = std::make_unique<SlowHandshake>(ends[0], std::ssize(clients_), &handshakes_,
                                                     first_bytes == kHalfAHandshake);
    clients_.push_back(ends[1]);
    Send(clients_.size() - 1, first_bytes);
    Protocol protocol = protocol_;
    protocol.port_kind = port;
    if (slot == ConnectionSlot::kRegular) {
      ++counts_.connections;
      connections_.Add(ends[0], std::move(transport), protocol);
    } else {
      connections_.AddSpare(ends[0], std::move(transport), protocol);
    }
  }
  // As if other threads had that many connections.
  void FillLimit() { counts_.connections += 10'000; }
  size_t TakeRequests() {
    Settle();
    return core_.TakeAll().inputs.size();
  }
  void AnswerAll(const protocol::ReplyBody& body) {
    Settle();
    for (const server::Input& input : core_.TakeAll().inputs) {
      connections_.SendReplies({{std::get<protocol::ClientRequest>(input).from, body}});
    }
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
      if (got == 0 || errno == ECONNRESET) closed.push_back(client);
    }
    return closed;
  }
  void ShrinkTo(uint64_t free_connections) {
    limits_.set_free_memory(free_connections);
    connections_.CloseOverLimit(2 + free_connections, EvictionRank::kPendingRequest);
  }
  // How many closed sockets still accept input after their clients have read everything.
  size_t Lingering() {
    Closed();
    clock_.Advance(Duration::Millis(100));
    Settle();
    return counts_.lingering_sockets;
  }

  const StoppedClock clock_;
  const protocol::Error error_{.code = protocol::ErrorCode::kUnavailable, .text = "later"};
  http::HttpConfig site_{.node = "n1"};
  Protocol protocol_ = LineProtocol();
  std::array<char, 4'096> buffer_{};
  SharedLimits limits_{Limits()};
  Mailbox core_{size_t{32} << 20, [] {}};
  ClientCounters counts_;
  std::vector<int> clients_;
  std::vector<int> handshakes_;
  EventLoop loop_;
  ClientConnections connections_;
};

TEST_F(ConnectionSlots, TheHttpConnectionThatHasBeenIdleLongestGivesWay) {
  Connect(kPause, ClientPortKind::kLines);
  Connect(kRequest, ClientPortKind::kHttp);
  Connect(kPause, ClientPortKind::kHttp);
  Connect(kPause, ClientPortKind::kHttp);
  PassSeconds(1);
  EXPECT_FALSE(connections_.ClaimIdleConnection() || connections_.CloseLongestIdle());
  Send(2, kPause);
  PassSeconds(2);
  EXPECT_TRUE(connections_.ClaimIdleConnection() && connections_.CloseLongestIdle());
  EXPECT_THAT(Closed(), ElementsAre(3));
  EXPECT_TRUE(connections_.ClaimIdleConnection() && connections_.CloseLongestIdle());
  EXPECT_FALSE(connections_.ClaimIdleConnection() || connections_.CloseLongestIdle());
  EXPECT_THAT(Closed(), ElementsAre(2, 3));
}

TEST_F(ConnectionSlots, NoConnectionGivesWayThatIsSpareOrWithinAHandshakeOrALine) {
  Connect(kPause, ClientPortKind::kHttp, kSpare);
  Connect(kHalfAHandshake, ClientPortKind::kHttp);
  Connect("{", ClientPortKind::kHttp);
  PassSeconds(2);
  EXPECT_FALSE(connections_.ClaimIdleConnection() || connections_.CloseLongestIdle());
}

TEST_F(ConnectionSlots, AConnectionIsNotIdleRightAfterALateAnswer) {
  Connect(kRequest, ClientPortKind::kHttp);
  PassSeconds(2);
  const auto request = std::get<protocol::ClientRequest>(core_.TakeAll().inputs.at(0));
  connections_.SendReplies({{request.from, protocol::EchoOk{"1"}}});
  EXPECT_FALSE(connections_.CloseLongestIdle());
  PassSeconds(2);
  EXPECT_TRUE(connections_.CloseLongestIdle());
}

TEST_F(ConnectionSlots, ANewConnectionIsNotIdle) {
  for (const auto bytes : {kPause, kRequest}) Connect(bytes);
  PassSeconds(2);
  Connect("");
  ShrinkTo(0);
  EXPECT_THAT(Closed(), ElementsAre(0));
}

TEST_F(ConnectionSlots, OnlyTheSocketOfAnIdleConnectionWaitsForALateRequest) {
  for (const auto bytes : {kPause, kRequest, kRequest, kRequest}) Connect(bytes);
  PassSeconds(2);
  ShrinkTo(0);
  EXPECT_THAT(Closed(), ElementsAre(0, 3));
  EXPECT_EQ(Lingering(), 1u);
}

TEST_F(ConnectionSlots, NoSocketWaitsForALateRequestWhileDescriptorsAreScarce) {
  Connect(kPause, ClientPortKind::kHttp);
  PassSeconds(2);
  counts_.lingering_sockets = 20'000;
  ASSERT_TRUE(connections_.CloseLongestIdle());
  EXPECT_EQ(Lingering(), 20'000u);
}

TEST_F(ConnectionSlots, TheCoreLearnsOfAClosedConnectionOnlyIfItsClientHasWaitedForChanges) {
  for (const auto bytes : {kRequest, kRequest, kPoll, kWatch}) Connect(bytes);
  Settle();
  ASSERT_EQ(core_.TakeAll().inputs.size(), 4u);
  ShrinkTo(0);
  const std::vector<server::Input> inputs = core_.TakeAll().inputs;
  ASSERT_EQ(inputs.size(), 1u);
  EXPECT_FALSE(std::get<server::ClientLeft>(inputs[0]).can_read_replies);
}

TEST_F(ConnectionSlots, ShrinkingMemoryClosesIdleHttpThenWatchersThenIdleLinesThenRequests) {
  Connect(kPause, ClientPortKind::kHttp);
  for (const auto bytes : {kWatch, kPause, kPause, kRequest, kRequest, kWatch}) Connect(bytes);
  PassSeconds(2);
  Send(3, kPause);
  Send(6, kRequest);  // a watcher with another request
  std::vector<int> closed;
  ShrinkTo(5);
  for (const int next : {0, 1, 2, 3, 6}) {
    EXPECT_EQ(Closed(), closed);
    closed.push_back(next);
    ShrinkTo(5 - closed.size());
  }
  EXPECT_EQ(Closed(), closed);
}

TEST_F(ConnectionSlots, AClientThatHasStoppedWatchingIsNoWatcher) {
  for (const auto bytes : {kWatch, kWatch, kPause}) Connect(bytes);
  AnswerAll(error_);
  Send(1, kRequest);
  AnswerAll(error_);
  ShrinkTo(0);
  EXPECT_THAT(Closed(), ElementsAre(0));
  EXPECT_EQ(Lingering(), 0u) << "a watcher's socket waits for no late request";
}

TEST_F(ConnectionSlots, AReplicaOutlastsWatchers) {
  for (const auto bytes : {kRequest, kWatch}) Connect(bytes);
  Connect("{\"type\": \"feed\", \"msg_id\": 1, \"kind\": \"subscribe\"}\n");
  Settle();
  ShrinkTo(0);
  EXPECT_THAT(Closed(), ElementsAre(1));
}

TEST_F(ConnectionSlots, ASpareConnectionMayWatchOnlyOnceARegularSlotIsFree) {
  ShrinkTo(0);
  for (int i = 0; i < 2; ++i) Connect(kPause);
  Connect(kWatch, ClientPortKind::kLines, kSpare);
  Connect(kRequest, ClientPortKind::kLines, kSpare);
  EXPECT_THAT(Closed(), ElementsAre(2));
  ShrinkTo(1);
  Send(3, kWatch);
  EXPECT_THAT(Closed(), ElementsAre(2));
  EXPECT_EQ(core_.TakeAll().inputs.size(), 2u);
  Lingering();
  EXPECT_TRUE(counts_.connections == 3 && counts_.spare_connections == 0);
}

TEST_F(ConnectionSlots, OnlyWatchesAndSubscriptionsNeedARegularSlot) {
  ShrinkTo(0);
  for (int i = 0; i < 2; ++i) Connect(kWatch);
  Connect(kPoll, ClientPortKind::kLines, kSpare);
  for (const std::string kind : {"freshness", "subscribe"}) {
    Connect(R"({"type": "feed", "msg_id": 1, "kind": ")" + kind + "\"}\n", ClientPortKind::kLines,
            kSpare);
  }
  EXPECT_THAT(Closed(), ElementsAre(4));
  EXPECT_EQ(core_.TakeAll().inputs.size(), 4u);
}

TEST_F(ConnectionSlots, LingeringSocketsKeepASpareConnectionFromARegularSlot) {
  counts_.lingering_sockets = 10'000;
  Connect(kWatch, ClientPortKind::kLines, kSpare);
  EXPECT_THAT(Closed(), ElementsAre(0));
}

TEST_F(ConnectionSlots, ASpareConnectionThatHasBecomeRegularIsClosedAsARegularOne) {
  for (int i = 0; i < 3; ++i) Connect(kWatch, ClientPortKind::kLines, kSpare);
  Settle();
  ShrinkTo(0);
  EXPECT_THAT(Closed(), ElementsAre(2));
  EXPECT_TRUE(counts_.connections == 2 && counts_.spare_connections == 0);
}

TEST_F(ConnectionSlots, AClientThatLeavesFreesItsSpareSlot) {
  for (int i = 0; i < kSpares; ++i) Connect(kPause, ClientPortKind::kLines, kSpare);
  shutdown(clients_[7], SHUT_WR);
  Settle();
  Connect("", ClientPortKind::kLines, kSpare);
  EXPECT_THAT(Closed(), ElementsAre(7));
}

TEST_F(ConnectionSlots, PendingSparesGiveWayIfIdleAndThenInTheOrderOfTheWorkThatIsLost) {
  for (int i = 0; i < 2; ++i) Connect(kPause, ClientPortKind::kHttp, kSpare);
  PassSeconds(2);
  Send(0, kPause);
  for (const std::string_view bytes : {kHalfAHandshake, {}}) {
    Connect(bytes, ClientPortKind::kHttp, kSpare);
  }
  for (int i = 4; i < kSpares; ++i) Connect(kPause, ClientPortKind::kHttp, kSpare);
  Settle();
  std::vector<int> closed;
  for (const int next : {1, 3, 2, 0}) {
    Connect(kPause, ClientPortKind::kHttp, kSpare);
    closed.insert(std::ranges::lower_bound(closed, next), next);
    EXPECT_EQ(Closed(), closed);
  }
}

TEST_F(ConnectionSlots, NewClientsThatSendNothingKeepNobodyFromTheLinePort) {
  FillLimit();
  for (int i = 0; i < kSpares; ++i) Connect("", ClientPortKind::kLines, kSpare);
  Connect(kRequest, ClientPortKind::kLines, kSpare);
  EXPECT_THAT(Closed(), ElementsAre(0));
  EXPECT_EQ(TakeRequests(), 1u);
}

TEST_F(ConnectionSlots, FewSpareSocketsLingerAndNoneTakesARegularSlot) {
  FillLimit();
  for (int i = 0; i < kSpares; ++i) Connect(kWatch, ClientPortKind::kLines, kSpare);
  Settle();  // the clients do not read their refusals
  EXPECT_EQ(counts_.spare_connections, 32u);
  EXPECT_EQ(counts_.lingering_sockets, 0u);
}

TEST_F(ConnectionSlots, NeitherANewClientNorAStopCutsOffTheRequestOfASpareConnection) {
  FillLimit();
  for (int i = 0; i < kAdmitted; ++i) Connect(kRequest, ClientPortKind::kHttp, kSpare);
  PassSeconds(2);
  Connect(kRequest, ClientPortKind::kHttp, kSpare);
  EXPECT_EQ(TakeRequests(), size_t{kAdmitted});
  connections_.BeginShutdown();
  EXPECT_THAT(Closed(), ElementsAre(kAdmitted));
  counts_.connections = 0;
  EXPECT_FALSE(counts_.all_closed());
}

TEST_F(ConnectionSlots, ACrowdDisplacesNeitherAnAdmittedClientNorThoseOfAnotherPort) {
  FillLimit();
  Connect("", ClientPortKind::kMonitor, kSpare);
  Connect(kRequest, ClientPortKind::kLines, kSpare);
  AnswerAll(error_);
  PassSeconds(2);
  for (int i = 0; i < kSpares + 1; ++i) Connect("", ClientPortKind::kLines, kSpare);
  EXPECT_THAT(Closed(), ElementsAre(2, 3));
}

TEST_F(ConnectionSlots, AnAdmittedSpareOfTheLineProtocolGivesWayOnlyWhenItIsIdle) {
  FillLimit();
  for (int i = 0; i < kAdmitted; ++i) Connect(kRequest, ClientPortKind::kLines, kSpare);
  AnswerAll(error_);
  Connect(kRequest, ClientPortKind::kLines, kSpare);
  EXPECT_EQ(TakeRequests(), 0u);
  PassSeconds(2);
  Send(kAdmitted - 1, kRequest);
  AnswerAll(error_);
  Connect(kRequest, ClientPortKind::kLines, kSpare);
  EXPECT_EQ(TakeRequests(), 1u);
  EXPECT_THAT(Closed(), ElementsAre(kAdmitted - 2, kAdmitted)) << "the newest idle one";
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

// This thread has four of at most six connections.
class SlotsOfTwoThreads : public ConnectionSlots {
 protected:
  SlotsOfTwoThreads() : ConnectionSlots({.count = 2}, /*max_connections=*/6) {
    for (int i = 0; i < 4; ++i) Connect(kRequest);
    Settle();
  }
};

TEST_F(SlotsOfTwoThreads, AThreadKeepsMoreThanItsShareUntilTheNodeIsOverItsLimit) {
  Connect(kRequest, ClientPortKind::kLines, kSpare);
  ShrinkTo(2);
  EXPECT_THAT(Closed(), IsEmpty());
  counts_.connections += 2;
  ShrinkTo(2);
  EXPECT_THAT(Closed(), ElementsAre(2, 3));
}

TEST_F(SlotsOfTwoThreads, OnlyALackOfMemoryClosesActiveConnections) {
  counts_.connections += 4;
  ShrinkTo(4);
  EXPECT_THAT(Closed(), IsEmpty());
}

TEST_F(SlotsOfTwoThreads, AtMostHalfAsManySparesAreAdmittedAsTheLimitAllows) {
  FillLimit();
  TakeRequests();
  for (int i = 0; i < 4; ++i) Connect(kRequest, ClientPortKind::kLines, kSpare);
  EXPECT_EQ(TakeRequests(), 3u);
}

TEST_F(SlotsOfTwoThreads, ARefusalNamesTheMemoryOnlyIfThatSetsTheLimit) {
  EXPECT_THAT(connections_.TooManyConnectionsError().text, HasSubstr("(6)"));
  ShrinkTo(3);
  EXPECT_THAT(connections_.TooManyConnectionsError().text, HasSubstr("(5, for lack of memory)"));
}

class SlotsOfHttp : public ConnectionSlots {
 protected:
  SlotsOfHttp() { protocol_ = http::MakeProtocol(&site_); }

  void ClassifyMembersAs(AdmissionClass admission) {
    for (http::Route& route : site_.routes) {
      if (route.path == "/v1/members") route.traits.admission = admission;
    }
  }
  void Get(const std::string& path, ConnectionSlot slot = ConnectionSlot::kRegular) {
    Connect("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n", ClientPortKind::kHttp, slot);
  }
};

TEST_F(SlotsOfHttp, AConnectionIsNotIdleFromTheFirstHeaderUntilALongResponseIsRead) {
  Connect("GET /v1/status HTTP/1.1\r\n", ClientPortKind::kHttp);
  Get("/v1/status");
  Get("/v1/openapi.json");
  PassSeconds(2);
  EXPECT_FALSE(connections_.CloseLongestIdle());
  EXPECT_THAT(Closed(), IsEmpty());  // reads the response
  PassSeconds(1);
  EXPECT_TRUE(connections_.CloseLongestIdle());
  EXPECT_THAT(Closed(), ElementsAre(2));
}

TEST_F(SlotsOfHttp, AConnectionThatHasTimedOutIsNotOfferedAsIdle) {
  Connect("\r\n", ClientPortKind::kHttp);
  PassSeconds(2);
  ASSERT_TRUE(connections_.ClaimIdleConnection());
  clock_.Advance(Duration::Millis(200'000));
  PassSeconds(1);
  EXPECT_THAT(Closed(), ElementsAre(0));
  EXPECT_FALSE(connections_.ClaimIdleConnection());
}

TEST_F(SlotsOfHttp, APollerKeepsItsPlaceUntilItSendsAnotherRequest) {
  Get("/v1/changes");
  AnswerAll(error_);
  PassSeconds(2);
  EXPECT_FALSE(connections_.ClaimIdleConnection() || connections_.CloseLongestIdle());
  Send(0, "GET /v1/status HTTP/1.1\r\nHost: localhost\r\n\r\n");
  AnswerAll(error_);
  PassSeconds(2);
  EXPECT_TRUE(connections_.CloseLongestIdle());
}

TEST_F(SlotsOfHttp, SparesServeNoWatchAndOnlyMonitoringOnceAllAreBusy) {
  ClassifyMembersAs(AdmissionClass::kMonitoring);
  FillLimit();
  Get("/v1/changes", kSpare);
  EXPECT_THAT(Closed(), ElementsAre(0));
  for (int i = 0; i <= kAdmitted; ++i) Get("/v1/status", kSpare);
  EXPECT_EQ(TakeRequests(), size_t{kAdmitted});
  Get("/v1/members", kSpare);
  EXPECT_EQ(TakeRequests(), 1u);
}

TEST_F(SlotsOfHttp, ReadinessFailsOnlyAtAFixedLimitWithoutAnIdlePoller) {
  ClassifyMembersAs(AdmissionClass::kReadiness);
  const auto is_ready = [this] {
    Get("/v1/members", kSpare);
    return TakeRequests() == 1;
  };
  Get("/v1/changes");
  AnswerAll(error_);
  FillLimit();
  EXPECT_TRUE(is_ready()) << "the memory sets the limit";
  limits_.set_free_memory(10'000);
  EXPECT_FALSE(is_ready());
  PassSeconds(2);
  EXPECT_TRUE(is_ready());
  shutdown(clients_[0], SHUT_WR);
  PassSeconds(1);
  EXPECT_FALSE(is_ready());
}

TEST_F(SlotsOfHttp, ASpareConnectionEndsAfterARequestThatHasWaitedForConsent) {
  FillLimit();
  Connect("PUT /v1/keys/x HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n",
          ClientPortKind::kHttp, kSpare);
  Send(0, "Content-Length: 1\r\n\r\n1");
  EXPECT_THAT(Closed(), IsEmpty());
  AnswerAll(error_);
  EXPECT_THAT(Closed(), ElementsAre(0));
}

TEST_F(SlotsOfHttp, ASpareConnectionThatFindsAFreeSlotOutlastsItsResponse) {
  Get("/v1/status", kSpare);
  AnswerAll(error_);
  EXPECT_THAT(Closed(), IsEmpty());
  EXPECT_EQ(counts_.connections, 1u);
}

TEST_F(SlotsOfHttp, TheSocketOfAClientThatIsRefusedWithinItsRequestTakesTheRest) {
  Connect("PUT /v1/keys/x HTTP/1.1\r\nHost: localhost\r\nContent-Length: 999999999\r\n\r\n",
          ClientPortKind::kHttp);
  EXPECT_EQ(Lingering(), 1u);
}

}  // namespace
}  // namespace tidemark::net
