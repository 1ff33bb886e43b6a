// Tests the port for clients: replies, refusals and limits.
#include "node/net/clients/client_port.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/testing/await.h"
#include "common/testing/client.h"
#include "common/testing/stopped_clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/testing/client_port_fixture.h"

namespace tidemark::net {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Optional;
using ::testing::StartsWith;

std::string RefusedLines(int count) {
  std::string lines;
  for (int i = 0; i < count; ++i) lines += "[]\n";
  return lines;
}

TEST_F(ClientPortTest, RepliesGoToTheConnectionOfTheRequestInTheOrderOfCompletion) {
  Listen();
  Client one(port_number_);
  Client other(port_number_);
  one.Send(EchoLine(1, "\"a\"") + EchoLine(2, "\"b\""));
  std::vector<protocol::ClientRequest> asked = AwaitRequests(2);
  other.Send(EchoLine(1, "\"c\""));
  asked.push_back(AwaitRequests(1)[0]);
  for (const int i : {2, 1, 0}) AnswerEcho(asked[i]);
  EXPECT_EQ(one.ReadLine(),
            R"({"body": {"type": "echo_ok", "in_reply_to": 2, "msg_id": 0, "echo": "b"}})");
  EXPECT_EQ(one.ReadLine(),
            R"({"body": {"type": "echo_ok", "in_reply_to": 1, "msg_id": 1, "echo": "a"}})");
  EXPECT_EQ(other.ReadLine(),
            R"({"body": {"type": "echo_ok", "in_reply_to": 1, "msg_id": 0, "echo": "c"}})");
}

TEST_F(ClientPortTest, AReplyToAClientThatIsGoneReachesNobodyElse) {
  Listen();
  const Client staying(port_number_);
  std::vector<protocol::ClientRequest> asked;
  {
    Client leaving(port_number_);
    for (int i = 0; i < 60; ++i) leaving.Send(EchoLine(i, "\"for nobody\""));
    asked = AwaitRequests(60);
  }
  // Only writing to the connection shows that nobody reads the answers, and not the first time.
  const auto is_gone = [this] { return port_->counters().connections == 1; };
  for (size_t last = 59; !Await(is_gone, Duration::Millis(100)); --last) {
    ASSERT_GT(last, 0u);
    AnswerEcho(asked[last]);
  }
  // Each I/O thread gets one of these.
  Client one(port_number_);
  Client other(port_number_);
  one.Send(EchoLine(1, "\"one\""));
  const protocol::ClientRequest of_one = AwaitRequests(1)[0];
  other.Send(EchoLine(1, "\"other\""));
  const protocol::ClientRequest of_other = AwaitRequests(1)[0];
  AnswerEcho(asked[0]);
  AnswerEcho(of_one);
  AnswerEcho(of_other);
  EXPECT_THAT(one.ReadLine(), Optional(HasSubstr("one")));
  EXPECT_THAT(other.ReadLine(), Optional(HasSubstr("other")));
}

TEST_F(ClientPortTest, TheErrorAboutAWrongReceiverIsShort) {
  Listen();
  Client client(port_number_);
  client.Send(Concat(R"({"dest": ")", std::string(100'000, 'n'),
                     R"(", "body": {"type": "echo", "msg_id": 1, "echo": 1}})", "\n"));
  const std::optional<std::string> answer = client.ReadLine();
  ASSERT_THAT(answer, Optional(HasSubstr("dest: this is n1, and the message is for")));
  EXPECT_LT(answer->size(), 300u);
}

TEST_F(ClientPortTest, AReplyNamesSenderAndReceiverIfTheRequestDoes) {
  Listen();
  Client client(port_number_);
  client.Send(R"({"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 7, "echo": 1}})"
              "\n");
  AnswerEcho(AwaitRequests(1)[0]);
  EXPECT_THAT(client.ReadLine(), Optional(StartsWith(R"({"src": "n1", "dest": "c1", "body": {)")));
}

TEST_F(ClientPortTest, MessagesOfNodesAndInitAreRefused) {
  Listen();
  Client client(port_number_);
  const auto refused = [&client](const std::string& line) {
    client.Send(line + "\n");
    return client.ReadLine();
  };
  EXPECT_THAT(
      refused(R"({"src": "n2", "dest": "n1", "body": {"type": "request_vote", "msg_id": 1}})"),
      Optional(AllOf(HasSubstr(R"("in_reply_to": 1)"), HasSubstr(R"("code": 10)"),
                     HasSubstr("unknown request type"))));
  EXPECT_THAT(
      refused(R"({"body": {"type": "init", "msg_id": 2, "node_id": "n1", "node_ids": ["n1"]}})"),
      Optional(HasSubstr(R"("in_reply_to": 2, "msg_id": 1, "code": 10)")));
  EXPECT_THAT(refused(R"({"body": {"type": "advance", "msg_id": 3, "ms": 5}})"),
              Optional(HasSubstr(R"("code": 10)")));
  EXPECT_THAT(refused(R"({"dest": "n2", "body": {"type": "status", "msg_id": 4}})"),
              Optional(AllOf(HasSubstr(R"("in_reply_to": 4)"), HasSubstr("this is n1"))));
  EXPECT_THAT(refused("hello"),
              Optional(AllOf(StartsWith(R"({"body": {"type": "error", "msg_id": 4, "code": 12)"),
                             HasSubstr("malformed JSON"))));
  EXPECT_EQ(port_->counters().refused_requests, 5u);
}

// Their answers do not fit into what a client may leave unread, and no answer of the node follows
// that would let it go on.
TEST_F(ClientPortTest, ManyRefusedLinesAreAllAnswered) {
  constexpr int kLines = 10'000;
  Listen();
  Client client(port_number_);
  client.Send(RefusedLines(kLines) + EchoLine(1, "1"));
  for (int i = 0; i < kLines; ++i) {
    ASSERT_THAT(client.ReadLine(), Optional(HasSubstr("expected an object"))) << i;
  }
  AnswerEcho(AwaitRequests(1)[0]);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr("echo_ok")));
}

// The connections between nodes have the same threads, so their heartbeats would come too late.
TEST_F(ClientPortTest, BetweenTheLinesOfOneClientTheThreadServesOthers) {
  constexpr int kLines = 1'000;
  options_.max_lines_per_turn = 10;
  Listen();
  std::promise<uint64_t> first_seen;
  std::function<void()> look = [&] {
    const uint64_t refused = port_->counters().refused_requests;
    if (refused == 0) return threads_[0]->loop()->Post(look);
    first_seen.set_value(refused);
  };
  threads_[0]->loop()->Post(look);
  Client client(port_number_);
  client.Send(RefusedLines(kLines));
  EXPECT_LE(first_seen.get_future().get(), 10u);
  for (int i = 0; i < kLines; ++i) {
    ASSERT_THAT(client.ReadLine(), Optional(HasSubstr("expected an object"))) << i;
  }
}

TEST_F(ClientPortTest, NothingIsReadWhileTooManyRequestsAreOpen) {
  options_.max_requests = 2;
  Listen();
  Client client(port_number_);
  client.Send(EchoLine(1, "1") + EchoLine(2, "2") + EchoLine(3, "3") + EchoLine(4, "4"));
  std::vector<protocol::ClientRequest> asked = AwaitRequests(2);
  EXPECT_TRUE(HasNoMoreRequests());
  AnswerEcho(asked[1]);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr(R"("in_reply_to": 2)")));
  asked.push_back(AwaitRequests(1)[0]);
  AnswerEcho(asked[0]);
  AnswerEcho(asked[2]);
  AnswerEcho(AwaitRequests(1)[0]);
  for (const char* id : {"1", "3", "4"}) {
    EXPECT_THAT(client.ReadLine(), Optional(HasSubstr(Concat(R"("in_reply_to": )", id))));
  }
}

TEST_F(ClientPortTest, NothingIsReadWhileOpenRequestsAreTooLong) {
  const std::string line = EchoLine(1, "1");
  options_.max_request_bytes = line.size() + 1;
  Listen();
  Client client(port_number_);
  client.Send(Concat(line, line, line));
  const std::vector<protocol::ClientRequest> asked = AwaitRequests(2);
  EXPECT_TRUE(HasNoMoreRequests());
  AnswerEcho(asked[0]);
  AwaitRequests(1);
}

// Its last line needs no newline, and the answer may take longer than a line.
TEST_F(ClientPortTest, AClientThatHasClosedItsOutputStillGetsItsAnswers) {
  options_.line_timeout = Duration::Millis(50);
  Listen();
  Client client(port_number_);
  const Client of_other_thread(port_number_);
  Client of_same_thread(port_number_);
  std::string last = EchoLine(1, "1");
  last.pop_back();
  StoppedClock clock;
  client.Send(last);
  client.CloseOutput();
  const protocol::ClientRequest request = AwaitRequests(1)[0];
  clock.Resume();
  of_same_thread.Send("{");
  ASSERT_THAT(of_same_thread.ReadLine(), Optional(HasSubstr("a line had no end after")));
  AnswerEcho(request);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr(R"("in_reply_to": 1)")));
  EXPECT_EQ(client.ReadLine(), std::nullopt);
}

TEST_F(ClientPortTest, AConnectionBeyondTheLimitGetsAnError) {
  options_.max_connections = 1;
  Listen();
  Client first(port_number_);
  first.Send(EchoLine(1, "1"));
  AnswerEcho(AwaitRequests(1)[0]);
  Client second(port_number_);
  second.Send(EchoLine(2, "2"));
  EXPECT_THAT(second.ReadLine(),
              Optional(AllOf(HasSubstr(R"("code": 11)"), HasSubstr(R"("retry_after_ms": 1000)"))));
  EXPECT_EQ(second.ReadLine(), std::nullopt);
  EXPECT_THAT(first.ReadLine(), Optional(HasSubstr(R"("in_reply_to": 1)")));
}

// Otherwise the dead connections would in the end leave no room for others.
TEST_F(ClientPortTest, AClientWhoseMachineIsGoneIsNoticedAfterHalfAMinute) {
  Listen();
  Client client(port_number_);
  client.Send(EchoLine(1, "1"));
  AwaitRequests(1);
  const auto option = [fd = AcceptedSocket()](int name) {
    int value = 0;
    socklen_t size = sizeof value;
    EXPECT_EQ(getsockopt(fd, IPPROTO_TCP, name, &value, &size), 0);
    return value;
  };
  EXPECT_EQ(option(TCP_KEEPIDLE), 30);
  EXPECT_EQ(option(TCP_USER_TIMEOUT), 30'000);
}

TEST_F(ClientPortTest, AClientThatDoesNotFinishALineIsDisconnected) {
  options_.line_timeout = Duration::Millis(50);
  Listen();
  Client client(port_number_);
  client.Send(R"({"body": )");
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr("a line had no end after")));
  EXPECT_EQ(client.ReadLine(), std::nullopt);
}

// Neither does a line count that has ended, nor the time since a line before the present one.
TEST_F(ClientPortTest, ALineMayTakeItsTimeAgainAfterTheOneBefore) {
  options_.line_timeout = Duration::Millis(1'000);
  const StoppedClock clock;
  Listen();
  Client idle(port_number_);
  const Client of_other_thread(port_number_);
  Client busy(port_number_);
  const Client also_of_other_thread(port_number_);
  Client stuck(port_number_);
  const std::string line = EchoLine(1, "1");
  const auto ask = [&](Client* client, const std::string& bytes) {
    client->Send(bytes);
    AnswerEcho(AwaitRequests(1)[0]);
    EXPECT_THAT(client->ReadLine(), Optional(HasSubstr("echo_ok")));
  };
  const std::string begin = line.substr(0, 9);
  const std::string rest = line.substr(9);
  ask(&idle, line + begin);
  ask(&idle, rest);
  ask(&busy, line + begin);
  stuck.Send(begin);
  const auto is_disconnected = [this] { return port_->counters().disconnected_clients > 0; };
  while (!Await(is_disconnected, Duration::Millis(20))) {
    clock.Advance(options_.line_timeout / 4);
    ask(&busy, rest + begin);
  }
  EXPECT_THAT(stuck.ReadLine(), Optional(HasSubstr("a line had no end after")));
  ask(&busy, rest);
  ask(&idle, line);
}

TEST_F(ClientPortTest, ALineMayBeAsLongAsTheClusterAllows) {
  Limits limits;
  limits.line_bytes = 1'000;
  limits_.Set(limits);
  Listen();
  Client client(port_number_);
  const std::string line = EchoLine(1, Concat("\"", std::string(2'000, 'x'), "\""));
  client.Send(line);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr("1000 bytes")));
  limits.line_bytes = 10'000;
  limits_.Set(limits);
  client.Send(line);
  AnswerEcho(AwaitRequests(1)[0]);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr("echo_ok")));
}

TEST_F(ClientPortTest, IfAllClientsCostTooMuchTheOneThatCostsMostIsDisconnected) {
  options_.max_buffered_bytes = 90'000;  // of two threads
  Listen();
  Client small(port_number_);
  const Client of_other_thread(port_number_);
  const std::string line = EchoLine(1, Concat("\"", std::string(70'000, 'x'), "\""));
  small.Send(line.substr(0, 40'000));
  // What the former ones have cost is forgotten.
  for (int i = 0; i < 3; ++i) {
    Client large(port_number_);
    const Client also_of_other_thread(port_number_);
    large.Send(line.substr(0, 60'000));
    EXPECT_THAT(large.ReadLine(), Optional(HasSubstr("this one the most")));
  }
  small.Send(line.substr(40'000));
  AnswerEcho(AwaitRequests(1)[0]);
  EXPECT_THAT(small.ReadLine(), Optional(HasSubstr("echo_ok")));
}

TEST_F(ClientPortTest, OneClientMayUseWhatTheOthersLeave) {
  options_.max_buffered_bytes = 20'000'000;  // of two threads
  Listen();
  Client client(port_number_);
  client.Send(EchoLine(1, "1"));
  protocol::ClientRequest request = AwaitRequests(1)[0];
  std::get<protocol::EchoRequest>(request.body).echo =
      Concat("\"", std::string(18'000'000, 'x'), "\"");
  AnswerEcho(request);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr("echo_ok")));
}

// Otherwise the answers of many steps could wait for a slow I/O thread, and take any memory.
TEST_F(ClientPortTest, TheCoreThreadWaitsIfTooManyAnswersAreNotEncoded) {
  Listen();
  Client client(port_number_);
  client.Send(EchoLine(1, "1"));
  protocol::ClientRequest request = AwaitRequests(1)[0];
  std::get<protocol::EchoRequest>(request.body).echo =
      Concat("\"", std::string(5'000'000, 'x'), "\"");
  std::promise<void> continues;
  threads_[0]->loop()->Post([&continues] { continues.get_future().wait(); });
  port_->Send({request.from, protocol::EchoOk{std::get<protocol::EchoRequest>(request.body).echo}});
  std::future<void> flushed = std::async(std::launch::async, [this] { port_->Flush(); });
  EXPECT_EQ(flushed.wait_for(std::chrono::milliseconds(50)), std::future_status::timeout);
  continues.set_value();
  flushed.get();
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr("echo_ok")));
}

// While the client has too much to read, nothing is read from it.
TEST_F(ClientPortTest, ALineThatTheNodeDoesNotReadMayTakeLonger) {
  options_.line_timeout = Duration::Millis(50);
  Listen();
  Client client(port_number_);
  const Client of_other_thread(port_number_);
  Client of_same_thread(port_number_);
  protocol::EchoOk answer{Concat("\"", std::string(8'000'000, 'x'), "\"")};
  const StoppedClock clock;
  client.Send(EchoLine(1, "1") + R"({"body": )");
  port_->Send({AwaitRequests(1)[0].from, std::move(answer)});
  port_->Flush();
  // The thread gives its answers in order, so the long answer now waits for its reader.
  of_same_thread.Send(EchoLine(1, "1") + R"({"body": )");
  AnswerEcho(AwaitRequests(1)[0]);
  ASSERT_THAT(of_same_thread.ReadLine(), Optional(HasSubstr("echo_ok")));
  clock.Advance(Duration::Millis(1'000));  // to the port's next check of its timeouts
  ASSERT_THAT(of_same_thread.ReadLine(), Optional(HasSubstr("a line had no end after")));
  client.Send("{\"type\": \"echo\", \"msg_id\": 2, \"echo\": 2}}\n");
  ASSERT_THAT(client.ReadLine(), Optional(HasSubstr(R"("in_reply_to": 1)")));
  AnswerEcho(AwaitRequests(1)[0]);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr(R"("in_reply_to": 2)")));
}

TEST_F(ClientPortTest, AClientThatReadsNoAnswersIsDisconnected) {
  Listen();
  Client client(port_number_);
  Client other(port_number_);
  const std::string long_text = Concat("\"", std::string(500'000, 'x'), "\"");
  client.Send(EchoLine(1, "1"));
  protocol::ClientRequest request = AwaitRequests(1)[0];
  for (int i = 2; i <= 64; ++i) client.Send(EchoLine(i, Concat(i)));
  std::vector<protocol::ClientRequest> asked = AwaitRequests(63);
  asked.push_back(request);
  for (protocol::ClientRequest& one : asked) {
    std::get<protocol::EchoRequest>(one.body).echo = long_text;
    AnswerEcho(one);
  }
  while (port_->counters().disconnected_clients == 0) {
    other.Send(EchoLine(1, "1"));
    AnswerEcho(AwaitRequests(1)[0]);
    ASSERT_THAT(other.ReadLine(), Optional(HasSubstr("echo_ok")));
  }
  EXPECT_EQ(port_->counters().connections, 1u);
}

// The second request arrives while the client has too much to read.
TEST_F(ClientPortTest, AClientThatHasReadALongAnswerIsHeardAgain) {
  Listen();
  Client client(port_number_);
  Client of_other_thread(port_number_);
  Client of_same_thread(port_number_);
  client.Send(EchoLine(1, "1"));
  protocol::ClientRequest request = AwaitRequests(1)[0];
  std::get<protocol::EchoRequest>(request.body).echo =
      Concat("\"", std::string(8'000'000, 'x'), "\"");
  AnswerEcho(request);
  client.Send(EchoLine(2, "2"));
  of_same_thread.Send(EchoLine(3, "3"));
  AnswerEcho(AwaitRequests(1)[0]);
  ASSERT_THAT(of_same_thread.ReadLine(), Optional(HasSubstr(R"("in_reply_to": 3)")));
  ASSERT_THAT(client.ReadLine(), Optional(HasSubstr(R"("in_reply_to": 1)")));
  AnswerEcho(AwaitRequests(1)[0]);
  EXPECT_THAT(client.ReadLine(), Optional(HasSubstr(R"("in_reply_to": 2)")));
}

TEST_F(ClientPortTest, FewRequestsAreOpenBeforeTheFirstAnswerAndIfAnswersAreLong) {
  Listen();
  Client client(port_number_);
  std::string lines;
  for (int i = 0; i < 200; ++i) lines += EchoLine(i, Concat(i));
  client.Send(lines);
  std::vector<protocol::ClientRequest> asked = AwaitRequests(64);
  EXPECT_TRUE(HasNoMoreRequests());
  for (const protocol::ClientRequest& one : asked) AnswerEcho(one);
  asked = AwaitRequests(136);
  std::get<protocol::EchoRequest>(asked.back().body).echo =
      Concat("\"", std::string(200'000, 'x'), "\"");
  for (const protocol::ClientRequest& one : asked) AnswerEcho(one);
  for (int i = 0; i < 200; ++i) ASSERT_THAT(client.ReadLine(), Optional(HasSubstr("echo_ok")));
  client.Send(lines);
  EXPECT_EQ(AwaitRequests(5).size(), 5u);
  EXPECT_TRUE(HasNoMoreRequests());
}

}  // namespace
}  // namespace tidemark::net
