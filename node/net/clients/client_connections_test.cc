// Tests what clients may take their time for. The test decides when the time is checked.
#include "node/net/clients/client_connections.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/endpoint.h"
#include "common/net/io_thread.h"
#include "common/testing/await.h"
#include "common/testing/client.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

using ::testing::HasSubstr;
using ::testing::Optional;

constexpr char kBegin[] = R"({"body": {"type": "echo", "msg_id": 1, "echo": ")";
constexpr char kEnd[] = "\"}}\n";

// One client, and the thread that serves it.
class TimeoutTest : public ::testing::Test {
 protected:
  ~TimeoutTest() override { thread_.Stop(); }

  void Begin() {
    connections_.emplace(thread_.io(), IoThreadIndex{}, options_, &limits_, &core_, &counts_);
  }
  void Connect() {
    if (!connections_) Begin();
    const ListeningSocket listening = *Listen({"127.0.0.1", 0});
    client_ = std::make_unique<Client>(listening.endpoint.port());
    pollfd arrived{listening.fd, POLLIN, 0};
    TM_ASSERT(poll(&arrived, 1, 30'000) == 1);
    const int fd = accept4(listening.fd, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    close(listening.fd);
    ++counts_.connections;
    Run([&] { connections_->Add(fd, NewPlainTransport(fd)); });
  }
  // Runs `task` in the thread, and waits for its end.
  void Run(const std::function<void()>& task) {
    std::promise<void> done;
    thread_.loop()->Post([&] {
      task();
      done.set_value();
    });
    done.get_future().wait();
  }
  void CheckTimeouts() {
    Run([this] { connections_->CheckTimeouts(); });
  }
  void AnswerWith(const std::string& text) { Answer(protocol::EchoOk{Concat("\"", text, "\"")}); }
  void Answer(const protocol::ReplyBody& body) {
    std::vector<server::Input> asked;
    TM_ASSERT(Await([&] {
      asked = core_.TakeAll().inputs;
      return !asked.empty();
    }));
    const protocol::ClientRef from = std::get<protocol::ClientRequest>(asked.at(0)).from;
    Run([&] { connections_->SendReplies({{from, body}}); });
  }

  ClientOptions options_;
  SharedLimits limits_{Limits()};
  Mailbox core_{size_t{32} << 20, [] {}};
  ClientCounters counts_;
  IoThread thread_;
  std::optional<ClientConnections> connections_;
  std::unique_ptr<Client> client_;
};

// This one gets 13 s more.
TEST_F(TimeoutTest, ALongLineMayTakeLonger) {
  options_.line_timeout = Duration();
  Connect();
  client_->Send(Concat(kBegin, std::string(900'000, 'x')));
  ASSERT_TRUE(Await([this] { return counts_.buffered_bytes >= 900'000; }));
  CheckTimeouts();
  client_->Send(kEnd);
  AnswerWith("read");
  EXPECT_THAT(client_->ReadLine(), Optional(HasSubstr("read")));
}

TEST_F(TimeoutTest, ALongAnswerMayStillBeOnItsWayOnce) {
  Connect();
  client_->Send(Concat(kBegin, kEnd));
  AnswerWith(std::string(30'000'000, 'x'));
  CheckTimeouts();
  EXPECT_THAT(client_->ReadLine(), Optional(HasSubstr("echo_ok")));
}

TEST_F(TimeoutTest, AClientWithMuchToReadStaysAsLongAsItReads) {
  Connect();
  client_->Send(Concat(kBegin, kEnd));
  AnswerWith(std::string(30'000'000, 'x'));
  for (size_t bytes = 1'000'000; bytes < 4'000'000; bytes += 1'000'000) {
    client_->ReadUntil([bytes](std::string_view received) { return received.size() >= bytes; });
    CheckTimeouts();
  }
  EXPECT_EQ(counts_.disconnected_clients, 0u);
}

// One thread accepts a connection, and another one may get it after it was told to finish.
TEST_F(TimeoutTest, ANodeThatStopsDoesNotWaitForAClientThatWasJustAccepted) {
  Begin();
  Run([this] { connections_->BeginShutdown(); });
  Connect();
  EXPECT_EQ(counts_.connections, 0u);
}

class FullBuffers : public TimeoutTest {
 protected:
  // Returns a client that has the only turn, and does not finish its line.
  std::unique_ptr<Client> HangWithTheTurn() {
    options_.read_turns_threshold_bytes = 4'000;
    Connect();
    for (const size_t bytes : {5'000, 10'000}) {
      client_->Send(std::string(5'000, ' '));
      TM_ASSERT(Await([&] { return counts_.buffered_bytes == bytes; }));
    }
    return std::move(client_);
  }
  void LetTheThreadRead() {
    for (int round = 0; round < 20; ++round) Run([] {});
  }
  void ExpectBuffersToStayAt(size_t bytes) {
    EXPECT_TRUE(Await([&] { return counts_.buffered_bytes == bytes; }));
    LetTheThreadRead();
    EXPECT_EQ(counts_.buffered_bytes, bytes);
  }
  void SendTextThatWaits(const std::string& text) {
    const size_t before = counts_.buffered_bytes;
    Connect();
    client_->Send(text);
    ExpectBuffersToStayAt(before + 1'024);
  }
  void SendLongRequestThatWaits() {
    SendTextThatWaits(Concat(kBegin, std::string(5'000, 'x'), kEnd));
  }
  std::optional<std::string> LineFor(const protocol::ReplyBody& answer) {
    client_->Send(Concat(kBegin, kEnd));
    Answer(answer);
    return client_->ReadLine();
  }
  static protocol::ReadOk ValueOfSize(size_t bytes) { return {.value = std::string(bytes, '1')}; }
};

TEST_F(FullBuffers, AShortRequestNeedsNoTurn) {
  const auto hanging = HangWithTheTurn();
  Connect();
  EXPECT_THAT(LineFor(ValueOfSize(1)), Optional(HasSubstr("read_ok")));
}

TEST_F(FullBuffers, ALongRequestGetsTheTurnOfAClientThatHangs) {
  const auto hanging = HangWithTheTurn();
  SendLongRequestThatWaits();
  CheckTimeouts();
  ExpectBuffersToStayAt(11'024);
  CheckTimeouts();
  AnswerWith("read");
  EXPECT_THAT(client_->ReadLine(), Optional(HasSubstr("read")));
  EXPECT_EQ(counts_.disconnected_clients, 0u);
}

TEST_F(FullBuffers, LongRequestsOvertakeACrowdOfClientsThatHang) {
  std::vector<std::unique_ptr<Client>> crowd;
  crowd.push_back(HangWithTheTurn());
  for (int i = 0; i < 10; ++i) {
    SendTextThatWaits(std::string(1'500, ' '));
    crowd.push_back(std::move(client_));
  }
  SendLongRequestThatWaits();
  for (int request = 0; request < 3; ++request) {
    CheckTimeouts();
    CheckTimeouts();
    if (request > 0) {
      // A client that has wasted its turn must not get the extra turn by sending another byte.
      crowd[request - 1]->Send(" ");
      LetTheThreadRead();
      client_->Send(Concat(kBegin, std::string(5'000, 'x'), kEnd));
    }
    AnswerWith("read");
    EXPECT_THAT(client_->ReadLine(), Optional(HasSubstr("read")));
  }
  EXPECT_EQ(counts_.disconnected_clients, 0u);
}

TEST_F(FullBuffers, ALongRequestGetsTheTurnOfAClientThatLeaves) {
  auto hanging = HangWithTheTurn();
  SendLongRequestThatWaits();
  hanging.reset();
  AnswerWith("read");
  EXPECT_THAT(client_->ReadLine(), Optional(HasSubstr("read")));
}

TEST_F(FullBuffers, ATurnEndsWithTheRequestEvenIfTheNextRequestHasBegun) {
  const auto first = HangWithTheTurn();
  SendLongRequestThatWaits();
  first->Send(Concat(kBegin, kEnd, "{"));
  ExpectBuffersToStayAt(1);
}

TEST_F(FullBuffers, ATurnEndsWithALineThatIsNoRequest) {
  const auto first = HangWithTheTurn();
  SendLongRequestThatWaits();
  first->Send("\n");
  ExpectBuffersToStayAt(0);
}

TEST_F(FullBuffers, AWaitingRequestNeedsNoTurnOnceThereIsRoom) {
  auto hanging = HangWithTheTurn();
  SendTextThatWaits(std::string(1'500, ' '));
  const auto next_to_hang = std::move(client_);
  SendLongRequestThatWaits();
  hanging.reset();
  ExpectBuffersToStayAt(1'500 + 1'024);
  CheckTimeouts();
  ExpectBuffersToStayAt(1'500);
}

TEST_F(FullBuffers, AClientThatIsDisconnectedWhileWaitingGetsNoTurn) {
  options_.max_buffered_bytes = 100'000;
  auto hanging = HangWithTheTurn();
  SendTextThatWaits(Concat(kBegin, kEnd, std::string(5'000, ' ')));
  const auto disconnected = std::move(client_);
  SendLongRequestThatWaits();
  AnswerWith(std::string(30'000'000, 'x'));
  EXPECT_EQ(counts_.disconnected_clients, 1u);
  hanging.reset();
  ExpectBuffersToStayAt(0);
}

TEST_F(FullBuffers, LongReadsAreRefusedUntilTheClientThatHangsIsDisconnected) {
  options_.refusal_threshold_bytes = 9'000;
  const auto hanging = HangWithTheTurn();
  Connect();
  EXPECT_THAT(LineFor(ValueOfSize(2'000)), Optional(HasSubstr("overloaded")));
  EXPECT_THAT(LineFor(ValueOfSize(500)), Optional(HasSubstr("read_ok")));
  const protocol::TxnOk executed{.ops = {{.key = "1", .value = std::string(2'000, '1')}}};
  EXPECT_THAT(LineFor(executed), Optional(HasSubstr("txn_ok")));
  for (int second = 0; second < 5; ++second) {
    EXPECT_EQ(counts_.disconnected_clients, 0u);
    CheckTimeouts();
  }
  EXPECT_THAT(LineFor(ValueOfSize(2'000)), Optional(HasSubstr("read_ok")));
}

TEST_F(FullBuffers, FreeMemoryRaisesTheLimitsUntilTheMemoryIsNeeded) {
  options_.refusal_threshold_bytes = options_.max_buffered_bytes = 9'000;
  limits_.set_free_memory(100'000);
  const auto hanging = HangWithTheTurn();
  Connect();
  EXPECT_THAT(LineFor(ValueOfSize(2'000)), Optional(HasSubstr("read_ok")));
  EXPECT_EQ(counts_.disconnected_clients, 0u);
  limits_.set_free_memory(0);
  Run([this] { connections_->DisconnectOverMemoryLimit(); });
  EXPECT_THAT(hanging->ReadLine(), Optional(HasSubstr("this one the most")));
}

TEST_F(FullBuffers, ConnectionsBeyondTheReserveTakeTheirMemoryFromTheBuffers) {
  options_.refusal_threshold_bytes = 9'000;
  options_.bytes_per_connection = 50'000;
  limits_.set_free_memory(100'000);
  const auto hanging = HangWithTheTurn();
  Connect();
  EXPECT_THAT(LineFor(ValueOfSize(2'000)), Optional(HasSubstr("overloaded")));
}

TEST_F(FullBuffers, TheLongestListOfTheClusterCanBeRead) {
  options_.LimitBuffers(size_t{4} << 20);
  limits_.Set({.value_bytes = 16 << 20});
  Connect();
  EXPECT_GT(LineFor(ValueOfSize(16'000'000)).value_or("").size(), 16'000'000u);
}

TEST_F(FullBuffers, TheLongestRequestAndAnswerOfTheClusterPass) {
  options_.LimitBuffers(size_t{4} << 20);
  limits_.Set({.line_bytes = 8 << 20, .answer_bytes = 16 << 20});
  Connect();
  client_->Send(Concat(kBegin, std::string(8'000'000, 'x'), kEnd));
  Answer(ValueOfSize(16'000'000));
  EXPECT_GT(client_->ReadLine().value_or("").size(), 16'000'000u);
}

}  // namespace
}  // namespace tidemark::net
