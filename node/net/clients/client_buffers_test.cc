// Tests what is read and answered while buffers are full. The test runs the loop.
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/testing/stopped_clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/clients/client_connections.h"
#include "node/net/clients/http_connection.h"

namespace tidemark::net {
namespace {

using ::testing::HasSubstr;

class ClientBuffers : public ::testing::Test {
 protected:
  static constexpr std::string_view kRequest = "{\"type\": \"status\", \"msg_id\": 1}\n";
  static constexpr std::string_view kHost = " HTTP/1.1\r\nHost: localhost\r\n";

  explicit ClientBuffers(size_t mailbox_bytes = size_t{32} << 20) : core_(mailbox_bytes, [] {}) {}
  ~ClientBuffers() override {
    for (const int fd : clients_) close(fd);
  }

  // Returns the client's socket, which takes only a few kilobytes of unread answers.
  int Connect(std::string_view first_bytes, const Protocol& protocol = LineProtocol()) {
    if (!connections_) {
      connections_.emplace(IoContext{&loop_, buffer_}, thread_, options_, &limits_, &core_,
                           &counts_);
    }
    int ends[2];
    const int free_space = 4'096;
    TM_ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
    TM_ASSERT(setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &free_space, sizeof free_space) == 0);
    ++counts_.connections;
    connections_->Add(ends[0], NewPlainTransport(ends[0]), protocol);
    clients_.push_back(ends[1]);
    Send(ends[1], first_bytes);
    return ends[1];
  }
  void Send(int client, std::string_view bytes) {
    EXPECT_EQ(send(client, bytes.data(), bytes.size(), MSG_NOSIGNAL), std::ssize(bytes));
    Settle();
  }
  void Settle() {
    for (int turn = 0; turn < 100; ++turn) loop_.RunOne(Duration());
  }
  void PassSeconds(int seconds) {
    while (seconds-- > 0) connections_->CheckTimeouts();
  }
  size_t TakeRequests() {
    Settle();
    return core_.TakeAll().inputs.size();
  }
  void Answer(protocol::Reply reply) {
    reply.to = std::get<protocol::ClientRequest>(core_.TakeAll().inputs.at(0)).from;
    reply.to.has_session = reply.session.has_value();
    connections_->SendReplies({std::move(reply)});
  }
  static protocol::Reply ValueOfSize(size_t bytes) {
    return {.body = protocol::ReadOk{.value = std::string(bytes, '1')}};
  }
  static protocol::ChangesOk ChangeOfSize(size_t bytes) {
    constexpr protocol::Session kAt{1, 2, 3, 4};
    return {{{{kAt.index, protocol::Change::Kind::kWrite, "1", std::string(bytes, '1'), kAt}},
             kAt,
             true},
            protocol::ServedByLeader{"n1"}};
  }

  const std::string unfinished_line_ = std::string(10'000, ' ');
  const StoppedClock clock_;
  const http::HttpConfig site_{.node = "n1"};
  const Protocol http_ = http::MakeProtocol(&site_);
  ClientOptions options_;
  IoThreadIndex thread_;
  std::array<char, 16'384> buffer_{};
  SharedLimits limits_{Limits()};
  Mailbox core_;
  ClientCounters counts_;
  std::vector<int> clients_;
  EventLoop loop_;
  std::optional<ClientConnections> connections_;
};

TEST_F(ClientBuffers, HoldAFewMegabytesOfAnswersBeforeTheirClientHasToWait) {
  const int client = Connect(kRequest);
  Answer(ValueOfSize(300'000));
  Send(client, kRequest);
  ASSERT_FALSE(core_.empty());
  Answer(ValueOfSize(kKernelDefaultBufferBytes));
  Send(client, kRequest);
  EXPECT_EQ(TakeRequests(), 0u);
}

TEST_F(ClientBuffers, FetchAheadForAStreamOnlyWithFreeMemory) {
  Connect(unfinished_line_);  // takes far less than the reserve
  Connect(Concat("GET /v1/changes", kHost, "Accept: text/event-stream\r\n\r\n"), http_);
  Answer({.body = ChangeOfSize(50'000)});
  EXPECT_EQ(TakeRequests(), 0u);
  limits_.set_free_memory(1'000'000);
  PassSeconds(1);
  EXPECT_EQ(TakeRequests(), 1u);
}

TEST_F(ClientBuffers, DoNotTakeAllThatAnHttpClientSendsBehindAnOpenRequest) {
  const int client = Connect(Concat("GET /v1/status", kHost, "\r\n"), http_);
  Send(client, std::string(150'000, 'x'));
  EXPECT_LT(counts_.buffered_bytes, 100'000u);
}

// One client keeps the buffers full, and `holder_` has the only turn.
class BuffersInTurns : public ClientBuffers {
 protected:
  BuffersInTurns() {
    options_.read_turns_threshold_bytes = 4'000;
    Connect(unfinished_line_);
    holder_ = Connect(unfinished_line_);
  }

  const std::string long_request_ = Concat(unfinished_line_, kRequest);
  int holder_ = -1;
};

TEST_F(BuffersInTurns, QueueAWaitingClientOnlyOnce) {
  Connect(long_request_);
  Connect(Concat("PUT /v1/keys/x", kHost, "Content-Length: 10001\r\n\r\n1", unfinished_line_),
          http_);
  for (int i = 0; i < 5; ++i) {
    connections_->ResumeReading();
    Settle();
  }
  Connect(long_request_);
  EXPECT_EQ(TakeRequests(), 0u);
  Send(holder_, "\n");
  EXPECT_EQ(TakeRequests(), 3u);
}

TEST_F(BuffersInTurns, PassTheTurnOnWhenClientsLeaveWithinTheirRequests) {
  const int waiting = Connect(unfinished_line_);
  Connect(long_request_);
  shutdown(waiting, SHUT_RDWR);
  EXPECT_EQ(TakeRequests(), 0u);
  shutdown(holder_, SHUT_RDWR);
  EXPECT_EQ(TakeRequests(), 1u);
  EXPECT_EQ(counts_.buffered_bytes, unfinished_line_.size());
}

TEST_F(BuffersInTurns, WarnOnlyWhenAnExpiredTurnHasMadeOthersWait) {
  Connect(long_request_);
  for (const size_t warnings : {0, 1, 0}) {
    PassSeconds(1);
    Settle();
    EXPECT_EQ(core_.TakeAll().log_messages.size(), warnings);
  }
}

TEST_F(BuffersInTurns, KeepTheirQueueWhileTheyStayFull) {
  Connect(long_request_);
  PassSeconds(2);
  EXPECT_EQ(core_.TakeAll().log_messages.size(), 1u) << "the client was still waiting";
  EXPECT_EQ(TakeRequests(), 1u);
}

TEST_F(BuffersInTurns, TakeAShortRequestOfAClientWithLittleToRead) {
  const int client = Connect(kRequest);
  Answer(ValueOfSize(100'000));
  Send(client, kRequest);
  EXPECT_EQ(TakeRequests(), 1u);
}

TEST_F(BuffersInTurns, TakeNoRequestOfAClientWithMuchToReadUntilMemoryIsFree) {
  const int client = Connect(kRequest);
  Answer(ValueOfSize(300'000));
  Send(client, kRequest);
  EXPECT_EQ(TakeRequests(), 0u);
  limits_.set_free_memory(10'000'000);
  PassSeconds(1);
  EXPECT_EQ(TakeRequests(), 1u);
}

TEST_F(BuffersInTurns, PauseAStreamOfEventsSoonerThanOtherResponses) {
  Connect(Concat("GET /v1/changes", kHost, "Accept: text/event-stream\r\n\r\n"), http_);
  Answer({.body = ChangeOfSize(50'000)});
  EXPECT_EQ(TakeRequests(), 0u);
  const std::string poll = Concat("GET /v1/changes", kHost, "\r\n");
  Connect(poll + poll, http_);
  Answer({.body = ChangeOfSize(50'000)});
  EXPECT_EQ(TakeRequests(), 1u);
  Connect(Concat("GET /v1/backup", kHost, "\r\n"), http_);
  Answer({.body = protocol::BackupOk{.file_bytes = 1'000'000, .data = std::string(80'000, 'A')}});
  EXPECT_EQ(TakeRequests(), 1u);
}

class RefusedReads : public ClientBuffers {
 protected:
  RefusedReads() { options_.refusal_threshold_bytes = 9'000; }

  std::string LineFor(protocol::Reply reply) {
    const int client = Connect(kRequest);
    Answer(std::move(reply));
    const ssize_t got = read(client, buffer_.data(), buffer_.size());
    TM_ASSERT(got > 0);
    return {buffer_.data(), static_cast<size_t>(got)};
  }
  bool RefusesLongRead() { return LineFor(ValueOfSize(2'000)).contains("overloaded"); }
};

TEST_F(RefusedReads, AreOfEveryKindAndKeepNothingOfTheirAnswers) {
  Connect(unfinished_line_);
  const std::string value(2'000, '1');
  const std::string refusal = LineFor(ValueOfSize(2'000));
  EXPECT_THAT(refusal, HasSubstr("overloaded"));
  for (const protocol::ReplyBody& body : std::vector<protocol::ReplyBody>{
           protocol::RywReadOk{value}, protocol::ScanOk{{.items = {{"1", value}}}},
           ChangeOfSize(2'000)}) {
    EXPECT_EQ(LineFor({{}, body, protocol::Session{1, 2, 3, 4}, protocol::Explanation()}), refusal);
  }
}

TEST_F(RefusedReads, DoNotCountAsRefusalsOfTheDataLimit) {
  Connect(unfinished_line_);
  ASSERT_TRUE(RefusesLongRead());
  EXPECT_EQ(connections_->request_counts().data_full_count(), 0u);
}

TEST_F(RefusedReads, EndAfterFiveSecondsEvenIfTheSlowClientSendsMore) {
  const int slow = Connect(unfinished_line_);
  for (int second = 0; second < 5; ++second) {
    EXPECT_TRUE(RefusesLongRead());
    Send(slow, " ");
    PassSeconds(1);
  }
  EXPECT_FALSE(RefusesLongRead());
}

TEST_F(RefusedReads, AreTheOnlyReasonToDisconnectAClientBelowTheLastLimit) {
  Connect(unfinished_line_);
  PassSeconds(10);
  EXPECT_EQ(counts_.disconnected_clients, 0u);
}

TEST_F(RefusedReads, AreNotHeldAgainstTheSuccessorOfASlowClientThatHasLeft) {
  const int slow = Connect(unfinished_line_);
  ASSERT_TRUE(RefusesLongRead());
  shutdown(slow, SHUT_RDWR);
  Settle();
  Connect(unfinished_line_);
  PassSeconds(10);
  EXPECT_EQ(counts_.disconnected_clients, 0u);
}

TEST_F(RefusedReads, AreForgottenOnceMemoryWasFree) {
  Connect(unfinished_line_);
  ASSERT_TRUE(RefusesLongRead());
  limits_.set_free_memory(100'000);
  PassSeconds(1);
  limits_.set_free_memory(0);
  PassSeconds(10);
  EXPECT_EQ(counts_.disconnected_clients, 0u);
}

TEST_F(RefusedReads, NeedBothTheThreadAndTheWholeNodeToBeOverTheLimit) {
  thread_.count = 2;
  Connect(std::string(6'000, ' '));
  EXPECT_FALSE(RefusesLongRead());
  counts_.buffered_bytes += 100'000;  // of the other thread
  EXPECT_TRUE(RefusesLongRead());
  limits_.set_free_memory(10'000);
  EXPECT_FALSE(RefusesLongRead());
}

// One request fills the mailbox.
class BusyCore : public ClientBuffers {
 protected:
  BusyCore() : ClientBuffers(/*mailbox_bytes=*/1) { options_.max_lines_per_turn = 1; }
};

TEST_F(BusyCore, GetsTheRequestsOfBothProtocolsOnlyAsItMakesRoom) {
  Connect(Concat(kRequest, kRequest));
  Connect(Concat("GET /v1/status", kHost, "\r\n"), http_);
  for (int request = 0; request < 3; ++request) {
    EXPECT_EQ(TakeRequests(), 1u);
    connections_->ResumeReading();
  }
}

}  // namespace
}  // namespace tidemark::net
