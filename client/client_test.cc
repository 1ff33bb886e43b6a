// Tests the library as programs use it, against fake nodes on sockets of this machine.
#include "client/client.h"

#include <atomic>
#include <cstdlib>
#include <future>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "client/testing/fake_node.h"
#include "common/base/concat.h"
#include "common/testing/stopped_clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

using std::chrono::milliseconds;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr milliseconds kNoTimeout = milliseconds::max();
constexpr char kClientOpened[] = R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})";
constexpr char kOneRead[] = R"({"type": "read_ok", "value": 1})";
constexpr char kSession[] =
    R"("session": {"cluster": "9f3a1c20", "index": 12, "term": 2, "stamp": "5be1c09a"}})";

// Starts a call whose result the test takes when it has played the nodes' part.
template <typename Result, typename Request>
std::future<Result> Start(Session* session, Request request, milliseconds timeout = {}) {
  auto result = std::make_shared<std::promise<Result>>();
  session->Start(
      std::move(request), [result](Result value) { result->set_value(std::move(value)); }, timeout);
  return result->get_future();
}

class ClientTest : public ::testing::Test {
 protected:
  // A client whose first endpoint is `first`, and whose second one, if any, is `second`.
  Client& MakeClient(Options options = {}) {
    options.endpoints = {first_.endpoint(), second_.endpoint()};
    return client_.emplace(std::move(options));
  }
  std::future<ReadResult> StartRead(milliseconds timeout = {}) {
    return Start<ReadResult>(&*session_, Read{"x"}, timeout);
  }
  std::future<WriteResult> StartWrite(milliseconds timeout = {}) {
    return Start<WriteResult>(&*session_, Write{"x", 1}, timeout);
  }
  // Begins a session, and gives the client an id to write with.
  FakeConnection OpenClientId(Options options = {}) {
    session_ = MakeClient(std::move(options)).NewSession();
    std::future<WriteResult> write = StartWrite();
    FakeConnection connection = first_.Accept();
    EXPECT_EQ(connection.Receive(), R"({"type": "open"})");
    connection.Reply(kClientOpened);
    connection.Receive();
    connection.Reply(R"({"type": "write_ok", "commit_index": 4})");
    EXPECT_EQ(std::get<WriteOk>(write.get()).commit_index, 4u);
    return connection;
  }

  // No call times out or asks a second endpoint, unless the test resumes the clock.
  net::StoppedClock clock_;
  FakeNode first_;
  FakeNode second_;
  std::optional<Client> client_;
  std::optional<Session> session_;
};

TEST_F(ClientTest, ASessionIsCarriedFromCallToCallAndFromClientToClient) {
  FakeConnection connection = OpenClientId();
  std::future<WriteResult> write = StartWrite();
  connection.Receive();
  connection.Reply(Concat(R"({"type": "write_ok", "commit_index": 12, )", kSession));
  EXPECT_EQ(std::get<WriteOk>(write.get()).commit_index, 12u);
  EXPECT_EQ(session_->token(), "9f3a1c20:12:2:5be1c09a");

  std::optional<Session> continued = client_->ContinueSession("9f3a1c20:12:2:5be1c09a");
  ASSERT_TRUE(continued);
  std::future<ReadResult> read = Start<ReadResult>(&*continued, RywRead{"x"});
  EXPECT_EQ(connection.Receive(),
            Concat(R"({"type": "ryw_read", "key": "x", "last_write_index": 0, )"
                   R"("prefer_follower": true, "accept_restored": true, )",
                   kSession));
  connection.Reply(R"({"type": "ryw_read_ok", "value": {"b": 1, "a": []}, "served_by": "n1"})");
  const ReadOk ok = std::get<ReadOk>(read.get());
  EXPECT_EQ(ok.value->text(), R"({"a":[],"b":1})");
  EXPECT_EQ(ok.served_by, "n1");
  EXPECT_EQ(client_->ContinueSession("9f3a1c20:12"), std::nullopt);
}

TEST_F(ClientTest, ASecondIndexGoesWithWritesAndLinearizableReads) {
  FakeConnection connection = OpenClientId();
  session_ = client_->ContinueSession("9f3a1c20:12-15:2:5be1c09a");
  const std::string refusal =
      R"({"type": "error", "code": 22, "text": "lost", "reason": "token_lost_history"})";
  std::future<WriteResult> write = StartWrite();
  EXPECT_THAT(connection.Receive(), HasSubstr(R"("last_write_index": 15)"));
  connection.Reply(refusal);
  write.wait();
  std::future<ReadResult> read = StartRead();
  EXPECT_THAT(connection.Receive(), HasSubstr(R"("last_write_index": 15)"));
  connection.Reply(refusal);
  read.wait();
}

// Both writes were sent before the leader changed. The session cannot know that the second one
// continues what it has seen, so it keeps both tokens, and so does who continues from it.
TEST_F(ClientTest, ATokenCoversAllWritesThatWereAnswered) {
  FakeConnection connection = OpenClientId();
  std::future<WriteResult> first = StartWrite();
  std::future<WriteResult> second = StartWrite();
  int64_t first_id = 0;
  int64_t second_id = 0;
  connection.Receive(&first_id);
  connection.Receive(&second_id);
  connection.Reply(first_id, Concat(R"({"type": "write_ok", "commit_index": 12, )", kSession));
  connection.Reply(second_id,
                   R"({"type": "write_ok", "commit_index": 15, "session": {"cluster": "9f3a1c20", )"
                   R"("index": 15, "term": 3, "stamp": "22222222"}})");
  EXPECT_EQ(std::get<WriteOk>(first.get()).commit_index, 12u);
  EXPECT_EQ(std::get<WriteOk>(second.get()).commit_index, 15u);
  EXPECT_EQ(session_->token(), "2+9f3a1c20:12:2:5be1c09a+9f3a1c20:15:3:22222222");
  std::optional<Session> continued = client_->ContinueSession(session_->token());
  std::future<ReadResult> read = Start<ReadResult>(&*continued, RywRead{"x"});
  EXPECT_THAT(connection.Receive(), HasSubstr(kSession));
  connection.Reply(R"({"type": "error", "code": 20, "session": {"cluster": "9f3a1c20", )"
                   R"("index": 16, "term": 3, "stamp": "22222222"}})");
  EXPECT_THAT(connection.Receive(), HasSubstr(R"("index": 15, "term": 3, "stamp": "22222222")"));
  connection.Reply(kOneRead);
  EXPECT_EQ(ErrorText(read.get()), "");
}

// The read by index contains no token, so the node cannot say that the session's history was lost.
TEST_F(ClientTest, AReadByIndexDoesNotReplaceTheToken) {
  Client& client = MakeClient();
  session_ = client.ContinueSession("9f3a1c20:12:2:5be1c09a");
  std::future<ReadResult> by_index = Start<ReadResult>(&*session_, RywRead{.key = "x", .index = 0});
  FakeConnection connection = first_.Accept();
  EXPECT_THAT(connection.Receive(), HasSubstr(R"("session": {})"));
  connection.Reply(R"({"type": "ryw_read_ok", "value": 1, "session": {"cluster": "9f3a1c20", )"
                   R"("index": 15, "term": 3, "stamp": "22222222"}})");
  EXPECT_EQ(ErrorText(by_index.get()), "");
  EXPECT_EQ(session_->token(), "2+9f3a1c20:12:2:5be1c09a+9f3a1c20:15:3:22222222");
  std::future<ReadResult> read = Start<ReadResult>(&*session_, RywRead{"x"});
  EXPECT_THAT(connection.Receive(), HasSubstr(kSession));
  connection.Reply(R"({"type": "error", "code": 22, "reason": "token_lost_history"})");
  EXPECT_EQ(std::get<Failure>(read.get()).kind, Failure::Kind::kHistoryLost);
}

TEST_F(ClientTest, ANewSessionReadsLinearizablyUntilItHasSeenAllEarlierWrites) {
  session_ = MakeClient().NewSession();
  std::future<ReadResult> old = Start<ReadResult>(&*session_, RywRead{.key = "x", .index = 0});
  FakeConnection connection = first_.Accept();
  const std::string served = Concat(R"({"type": "ryw_read_ok", "value": 1, )", kSession);
  EXPECT_THAT(connection.Receive(), ::testing::Not(HasSubstr("max_staleness_ms")));
  connection.Reply(served);
  old.wait();
  for (const bool is_linearizable : {true, false}) {
    std::future<ReadResult> read = Start<ReadResult>(&*session_, RywRead{"x"});
    const std::string request = connection.Receive();
    EXPECT_EQ(request.contains(R"("max_staleness_ms": 0)"), is_linearizable) << request;
    connection.Reply(served);
    read.wait();
  }
}

TEST_F(ClientTest, AMissingKeyIsAnAnswer) {
  session_ = MakeClient().NewSession();
  std::future<ReadResult> read = StartRead();
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(R"({"type": "error", "code": 20, "text": "no such key"})");
  EXPECT_EQ(std::get<ReadOk>(read.get()).value, std::nullopt);
}

TEST_F(ClientTest, ATransactionReturnsWhatItRead) {
  FakeConnection connection = OpenClientId();
  std::future<WriteResult> txn =
      Start<WriteResult>(&*session_, Txn{{{"r", "x"}, {"w", "y", nullptr}}});
  EXPECT_THAT(connection.Receive(), HasSubstr(R"("txn": [["r", "x", null], ["w", "y", null]])"));
  connection.Reply(
      R"({"type": "txn_ok", "txn": [["r", "x", 7], ["w", "y", null]], "commit_index": 5})");
  const WriteOk ok = std::get<WriteOk>(txn.get());
  EXPECT_EQ(ok.operations, (std::vector<Operation>{{"r", "x", 7}, {"w", "y", nullptr}}));
}

TEST_F(ClientTest, ManyCallsShareAConnectionAndFinishInAnyOrder) {
  constexpr int kCalls = 1'000;
  session_ = MakeClient().NewSession();
  std::vector<std::future<ReadResult>> reads;
  for (int i = 0; i < kCalls; ++i) reads.push_back(Start<ReadResult>(&*session_, Read{i}));
  FakeConnection connection = first_.Accept();
  std::vector<std::pair<int64_t, std::string>> requests(kCalls);
  for (auto& [id, body] : requests) body = connection.Receive(&id);
  std::string replies;
  for (int i = kCalls - 1; i >= 0; --i) {
    EXPECT_THAT(requests[i].second, HasSubstr(Concat(R"("key": )", i, ",")));
    ConcatTo(&replies, R"({"body": {"type": "read_ok", "in_reply_to": )", requests[i].first,
             R"(, "value": )", i, "}}\n");
  }
  // A line may arrive in several parts.
  connection.Send(replies.substr(0, 100));
  connection.Send(replies.substr(100));
  for (int i = 0; i < kCalls; ++i) {
    EXPECT_EQ(std::get<ReadOk>(reads[i].get()).value->AsInteger(), i);
  }
}

TEST_F(ClientTest, SeveralThreadsMayCallAtOnce) {
  Client& client = MakeClient();
  std::thread node([this] {
    FakeConnection connection = first_.Accept();
    for (int i = 0; i < 400; ++i) {
      connection.Receive();
      connection.Reply(kOneRead);
    }
  });
  Session shared = client.NewSession();
  std::atomic<int> answered = 0;
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&shared, &answered] {
      for (int j = 0; j < 100; ++j) {
        answered += std::holds_alternative<ReadOk>(shared.Call(Read{"x"})) ? 1 : 0;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  node.join();
  EXPECT_EQ(answered, 400);
}

// --- Nodes that fail ---

TEST_F(ClientTest, ReadsGoOnAtTheNextEndpoint) {
  session_ = MakeClient().NewSession();
  std::future<ReadResult> read = StartRead();
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Send(R"({"body": {"type": "read_ok", "in_re)");
  connection.Close();
  FakeConnection other = second_.Accept();
  other.Receive();
  other.Reply(kOneRead);
  EXPECT_EQ(std::get<ReadOk>(read.get()).value, Json(1));
  EXPECT_EQ(client_->route().endpoint, second_.endpoint());
  EXPECT_EQ(client_->route().reason, "failed");
  read = StartRead();
  other.Receive();
  other.Reply(kOneRead);
  EXPECT_EQ(std::get<ReadOk>(read.get()).value, Json(1));
}

TEST_F(ClientTest, AnEndpointThatIsDownIsSkipped) {
  first_.Close();
  session_ = MakeClient().NewSession();
  std::future<ReadResult> read = StartRead();
  FakeConnection other = second_.Accept();
  other.Receive();
  other.Reply(R"({"type": "error", "code": 22, "reason": "token_from_future", "text": "lost"})");
  const Failure failure = std::get<Failure>(read.get());
  EXPECT_EQ(failure.kind, Failure::Kind::kHistoryLost);
  EXPECT_EQ(failure.text, Concat("lost (", first_.endpoint(), " cannot be reached)"));
}

TEST_F(ClientTest, WhatANodeCannotDoNowIsRepeated) {
  second_.Close();
  session_ = MakeClient().NewSession();
  std::future<ReadResult> read = StartRead(kNoTimeout);
  FakeConnection connection = first_.Accept();
  connection.Receive();
  clock_.Resume();
  connection.Reply(R"({"type": "error", "code": 11, "text": "busy", "retry_after_ms": 1})");
  connection.Receive();
  connection.Reply(kOneRead);
  EXPECT_TRUE(std::holds_alternative<ReadOk>(read.get()));
}

TEST_F(ClientTest, AWriteIsRepeatedWithItsId) {
  FakeConnection connection = OpenClientId();
  std::future<WriteResult> write = StartWrite();
  const std::string sent = connection.Receive();
  EXPECT_THAT(sent, StartsWith(R"({"once": {"client": 37, "seq": )"));
  connection.Close();
  FakeConnection other = second_.Accept();
  EXPECT_EQ(other.Receive(), sent);
  other.Reply(R"({"type": "write_ok", "commit_index": 5})");
  EXPECT_EQ(std::get<WriteOk>(write.get()).commit_index, 5u);
}

TEST_F(ClientTest, TheFateOfAnUnsettledWriteCanBeAskedFor) {
  second_.Close();
  FakeConnection connection = OpenClientId();
  std::future<WriteResult> write = StartWrite(milliseconds(50));
  const std::string sent = connection.Receive();
  clock_.Advance(Duration::Millis(50));
  const Unsettled unsettled = std::get<Unsettled>(write.get());
  EXPECT_EQ(unsettled.write.writer, 37u);
  const std::string seq = Concat(R"("seq": )", unsettled.write.seq, ", ");
  EXPECT_THAT(sent, HasSubstr(seq));
  EXPECT_THAT(unsettled.text, StartsWith("it is unknown whether the write took effect: "));

  std::future<FateResult> fate = Start<FateResult>(&*session_, Fate{unsettled.write});
  EXPECT_THAT(connection.Receive(), HasSubstr(Concat(R"("write_id": {"writer": 37, )", seq)));
  connection.Reply(R"({"type": "fate_ok", "outcome": "cancelled"})");
  EXPECT_EQ(std::get<FateOk>(fate.get()).outcome, FateOk::Outcome::kCancelled);
}

// Copies of a process that resume from one memory snapshot would otherwise send the same ids.
TEST_F(ClientTest, ClientsInTheSameStateGiveTheirWritesDifferentIds) {
  const auto requests_of_new_client = [this] {
    FakeConnection connection = OpenClientId();
    StartWrite();
    std::string requests = connection.Receive();
    StartWrite();
    requests += connection.Receive();
    client_.reset();
    return requests;
  };
  EXPECT_NE(requests_of_new_client(), requests_of_new_client());
}

TEST_F(ClientTest, AWriteThatReachesNoNodeInTimeFails) {
  first_.Close();
  session_ = MakeClient().NewSession();
  std::future<WriteResult> write = StartWrite(milliseconds(30));
  const FakeConnection silent = second_.Accept();
  clock_.Advance(Duration::Millis(30));
  const Failure failure = std::get<Failure>(write.get());
  EXPECT_EQ(failure.kind, Failure::Kind::kUnavailable);
  EXPECT_THAT(failure.text, HasSubstr(Concat(first_.endpoint(), " cannot be reached (")));
}

TEST_F(ClientTest, SomethingElseListensThere) {
  session_ = MakeClient().NewSession();
  std::future<ReadResult> read = StartRead();
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Send("HTTP/1.1 400 Bad Request\r\n");
  connection.AwaitClose();
  FakeConnection other = second_.Accept();
  other.Receive();
  other.Reply(kOneRead);
  EXPECT_TRUE(std::holds_alternative<ReadOk>(read.get()));
}

TEST_F(ClientTest, AReplyCanBeTooLong) {
  Options options;
  options.max_reply_bytes = 1'000;
  session_ = MakeClient(std::move(options)).NewSession();
  std::future<ReadResult> read = StartRead();
  FakeConnection connection = first_.Accept();
  connection.Receive();
  std::future<ReadResult> other = StartRead();
  int64_t other_id = 0;
  connection.Receive(&other_id);
  connection.Reply(Concat(R"({"type": "read_ok", "value": ")", std::string(1'000, 'x'), "\"}"));
  const Failure failure = std::get<Failure>(read.get());
  EXPECT_EQ(failure.kind, Failure::Kind::kInvalid);
  EXPECT_EQ(failure.text, "the reply is longer than max_reply_bytes, 1000");
  connection.Reply(other_id, kOneRead);
  EXPECT_TRUE(std::holds_alternative<ReadOk>(other.get())) << "it shares the connection";
}

// The txn has taken effect, so it must not fail, and it must not be sent as another one.
TEST_F(ClientTest, AWriteWhoseReplyIsTooLongIsUnsettled) {
  Options options;
  options.max_reply_bytes = 1'000;
  FakeConnection connection = OpenClientId(std::move(options));
  std::future<WriteResult> txn = Start<WriteResult>(&*session_, Txn{{{"r", "x"}}});
  const std::string sent = connection.Receive();
  connection.Reply(
      Concat(R"({"type": "txn_ok", "txn": [["r", "x", ")", std::string(1'000, 'x'), "\"]]}"));
  FakeConnection other = second_.Accept();
  EXPECT_EQ(other.Receive(), sent);
  client_.reset();
  EXPECT_THAT(std::get<Unsettled>(txn.get()).text, HasSubstr("longer than max_reply_bytes"));
}

TEST_F(ClientTest, ATimeoutMayBeTheLongestThereIs) {
  session_ = MakeClient().NewSession();
  std::future<ReadResult> read = StartRead(kNoTimeout);
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(kOneRead);
  EXPECT_TRUE(std::holds_alternative<ReadOk>(read.get()));
}

// --- Tokens, limits, wrong options ---

TEST_F(ClientTest, AnAccessTokenIsNotSentWithoutTls) {
  session_ = MakeClient({.token = "id.secret"}).NewSession();
  const Failure failure = std::get<Failure>(StartRead().get());
  EXPECT_EQ(failure.kind, Failure::Kind::kMisconfigured);
  EXPECT_THAT(failure.text, HasSubstr("Options::insecure_network"));
}

TEST_F(ClientTest, AuthenticatesFirst) {
  Options options;
  options.token = "id.secret";
  options.insecure_network = true;
  session_ = MakeClient(std::move(options)).NewSession();
  std::future<ReadResult> read = StartRead();
  FakeConnection connection = first_.Accept();
  EXPECT_EQ(connection.Receive(), R"({"type": "auth", "token": "id.secret"})");
  connection.Reply(R"({"type": "auth_ok"})");
  EXPECT_EQ(connection.Receive(), R"({"type": "read", "key": "x", "session": {}})");
  connection.Reply(kOneRead);
  EXPECT_TRUE(std::holds_alternative<ReadOk>(read.get()));
}

TEST_F(ClientTest, ATokenThatIsNotAcceptedIsNotSentAgain) {
  Options options;
  options.token = "id.secret";
  options.insecure_network = true;
  session_ = MakeClient(std::move(options)).NewSession();
  std::future<ReadResult> read = StartRead();
  for (FakeNode* node : {&first_, &second_}) {
    FakeConnection connection = node->Accept();
    connection.Receive();
    connection.Reply(R"({"type": "error", "code": 10, "text": "the token is not valid"})");
    connection.AwaitClose();
  }
  const Failure failure = std::get<Failure>(read.get());
  EXPECT_EQ(failure.kind, Failure::Kind::kAccessDenied);
  EXPECT_EQ(failure.text, Concat(first_.endpoint(), " and ", second_.endpoint(),
                                 " deny access (the token is not valid)"));
}

// The node says so before it has seen the token.
TEST_F(ClientTest, ANodeThatHasTooManyConnectionsIsAskedAgain) {
  second_.Close();
  Options options;
  options.token = "id.secret";
  options.insecure_network = true;
  session_ = MakeClient(std::move(options)).NewSession();
  std::future<ReadResult> read = StartRead(kNoTimeout);
  FakeConnection refused = first_.Accept();
  refused.Send("{\"body\": {\"type\": \"error\", \"code\": 11, \"text\": \"too many\"}}\n");
  refused.AwaitClose();
  clock_.Resume();
  FakeConnection connection = first_.Accept();
  connection.Receive();
  connection.Reply(R"({"type": "auth_ok"})");
  connection.Receive();
  connection.Reply(kOneRead);
  EXPECT_TRUE(std::holds_alternative<ReadOk>(read.get()));
}

TEST_F(ClientTest, FurtherCallsFailWhenThereAreTooMany) {
  Options few;
  few.max_calls = 1;
  Options short_ones;
  short_ones.max_request_bytes = 60;  // one read has 43
  for (const Options& options : {few, short_ones}) {
    session_ = MakeClient(options).NewSession();
    std::future<ReadResult> read = StartRead();
    const Failure failure = std::get<Failure>(session_->Call(Read{"y"}, milliseconds(5'000)));
    EXPECT_EQ(failure.kind, Failure::Kind::kUnavailable);
    EXPECT_THAT(failure.text, HasSubstr(Concat("max_calls, ", options.max_calls)));
    EXPECT_THAT(failure.text, HasSubstr(Concat("max_request_bytes, ", options.max_request_bytes)));
    FakeConnection connection = first_.Accept();
    connection.Receive();
    connection.Reply(kOneRead);
    EXPECT_TRUE(std::holds_alternative<ReadOk>(read.get()));
  }
}

TEST(Client, WrongOptionsMakeEachCallFail) {
  const auto problem = [](Options options) {
    Client client(std::move(options));
    const Failure failure = std::get<Failure>(client.NewSession().Call(Read{"x"}));
    EXPECT_EQ(failure.kind, Failure::Kind::kMisconfigured);
    return failure.text;
  };
  EXPECT_EQ(problem({}), "no endpoint is given");
  EXPECT_THAT(problem({.endpoints = {"::1"}}), HasSubstr("[::1]:7411"));
  EXPECT_THAT(problem({.endpoints = {"db1"}, .tls = Tls{.ca = "/no/such/file"}}),
              HasSubstr("/no/such/file"));
  for (const Tls& half :
       {Tls{.ca = "ca.pem", .certificate = "a.pem"}, Tls{.ca = "ca.pem", .key = "a.key"}}) {
    EXPECT_THAT(problem({.endpoints = {"db1"}, .tls = half}), HasSubstr("only together"));
  }
}

TEST(Client, AnUnknownRouteInTheEnvironmentMakesEachCallFail) {
  setenv("TIDEMARK_ROUTE", "closest", 1);
  Client client;
  unsetenv("TIDEMARK_ROUTE");
  EXPECT_EQ(ErrorText(client.NewSession().Call(Read{"x"})),
            R"(TIDEMARK_ROUTE must be ordered or nearest, not "closest")");
}

TEST_F(ClientTest, CallsEndWithTheirClient) {
  session_ = MakeClient().NewSession();
  std::future<ReadResult> read = StartRead();
  FakeConnection connection = first_.Accept();
  connection.Receive();
  client_.reset();
  EXPECT_THAT(std::get<Failure>(read.get()).text, StartsWith("stopped waiting for "));
  connection.AwaitClose();
}

// Each `done` is called exactly once.
TEST_F(ClientTest, CallsThatCallbacksStartAtTheEndAreRefused) {
  session_ = MakeClient().NewSession();
  std::promise<ReadResult> second;
  session_->Start(Read{"x"}, [&](const ReadResult& /*first*/) {
    session_->Start(Read{"y"}, [&](ReadResult result) { second.set_value(std::move(result)); });
  });
  FakeConnection connection = first_.Accept();
  connection.Receive();
  client_.reset();
  std::future<ReadResult> refused = second.get_future();
  ASSERT_EQ(refused.wait_for(milliseconds{0}), std::future_status::ready);
  EXPECT_THAT(ErrorText(refused.get()), HasSubstr("this client is being destroyed"));
}

// A program may always have one read under way.
TEST_F(ClientTest, ACallThatIsStartedAfterEachOneDoesNotKeepTheClientAlive) {
  session_ = MakeClient().NewSession();
  std::atomic<int> ended = 0;
  std::function<void()> start = [&] {
    session_->Start(Read{"x"}, [&](const ReadResult& /*result*/) {
      ++ended;
      start();
    });
  };
  start();
  FakeConnection connection = first_.Accept();
  connection.Receive();
  client_.reset();
  EXPECT_EQ(ended, 2);
}

TEST_F(ClientTest, RefusalsAreToldAtTheEndToo) {
  Options options;
  options.max_calls = 1;
  session_ = MakeClient(std::move(options)).NewSession();
  std::atomic<int> refused = 0;
  session_->Start(Read{"x"}, [&](const ReadResult& /*first*/) {
    for (int i = 0; i < 3; ++i) {
      session_->Start(Read{"y"}, [&](const ReadResult& /*result*/) { ++refused; });
    }
  });
  FakeConnection connection = first_.Accept();
  connection.Receive();
  client_.reset();
  EXPECT_EQ(refused, 3);
}

TEST(Json, KeepsWhatItIsMadeOf) {
  EXPECT_EQ(Json("a\"b").text(), R"("a\"b")");
  EXPECT_EQ(Json("a\"b").AsString(), "a\"b");
  EXPECT_EQ(Json(-5).AsInteger(), -5);
  EXPECT_EQ(Json(true).text(), "true");
  EXPECT_EQ(Json().text(), "null");
  EXPECT_EQ(Json(1).AsString(), std::nullopt);
  EXPECT_EQ(Json("1").AsInteger(), std::nullopt);
  EXPECT_EQ(Json("caf\xe9").AsString(), std::nullopt);
  EXPECT_EQ(Json("caf\xe9").AsInteger(), std::nullopt);
  EXPECT_EQ(Json::Parse("1.0")->AsInteger(), std::nullopt);
  EXPECT_EQ(Json::Parse(R"({"b": [1, 2], "a": null})")->text(), R"({"a":null,"b":[1,2]})");
  EXPECT_EQ(Json::Parse("{"), std::nullopt);
}

}  // namespace
}  // namespace tidemark::client
