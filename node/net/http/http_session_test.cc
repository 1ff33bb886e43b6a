// Tests what real nodes do not show at will: the passing of time, clients that do not read, and
// rare replies. routes_test.py has the rest.
#include "node/net/http/http_session.h"

#include <string>
#include <variant>

#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/http/testing/fake_channel.h"

namespace tidemark::http {
namespace {

using protocol::ErrorCode;
using protocol::Reason;
using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

constexpr std::string_view kHost = " HTTP/1.1\r\nHost: localhost\r\n";
constexpr protocol::Session kToken{0x9f3a1c20, 12, 2, 0x5be1c09a};

class ConversationTest : public ::testing::Test {
 protected:
  void Ask(std::string_view line, std::string_view headers = "") {
    client_.Send(Concat(line, kHost, headers, "\r\n"));
  }
  void Put() { client_.Send(Concat("PUT /v1/keys/x", kHost, "Content-Length: 1\r\n\r\n1")); }
  bool CheckAt(int64_t seconds, bool reads = true) {
    return client_.http_session.CheckTimeouts(Time{seconds * 1'000'000}, reads);
  }
  void AnswerWithAChange(protocol::LogIndex index) {
    protocol::Session at = kToken;
    at.index = index;
    client_.Answer(
        protocol::ChangesOk{{{{index, protocol::Change::Kind::kWrite, "1", "2", at}}, at, true},
                            protocol::ServedByLeader{"n1"}},
        at);
  }

  HttpConfig site_{.node = "n1"};
  FakeChannel client_{&site_};
};

TEST_F(ConversationTest, HeadersThatTrickleGet408) {
  client_.Send("GET /v1/status HTTP/1.1\r\n");
  for (int second = 0; second <= 10; ++second) {
    EXPECT_EQ(client_.output, "");
    client_.Send("X-More: 1\r\n");
    EXPECT_TRUE(CheckAt(second));
  }
  EXPECT_THAT(client_.output, AllOf(StartsWith("HTTP/1.1 408"), HasSubstr("the headers")));
  EXPECT_TRUE(client_.http_session.is_finished());
}

TEST_F(ConversationTest, ALongBodyHasMoreTimeButNotForEver) {
  Ask("PUT /v1/keys/x", "Content-Length: 900000\r\n");
  CheckAt(0);
  client_.Send(std::string(5 << 16, ' '));
  CheckAt(14);
  EXPECT_EQ(client_.output, "");
  CheckAt(15);
  EXPECT_THAT(client_.output, AllOf(StartsWith("HTTP/1.1 408"), HasSubstr("the body")));
  EXPECT_TRUE(client_.submitted_requests.empty());
}

TEST_F(ConversationTest, TimeInWhichTheNodeDoesNotReadIsNotTheClients) {
  client_.Send("GET /v1/sta");
  CheckAt(0);
  CheckAt(30, /*reads=*/false);
  CheckAt(31);
  EXPECT_EQ(client_.output, "");
}

TEST_F(ConversationTest, OnlyAConnectionWithoutARequestIsIdle) {
  Ask("GET /v1/changes?max_wait_ms=60000");
  EXPECT_TRUE(CheckAt(0));
  EXPECT_TRUE(CheckAt(500));
  AnswerWithAChange(13);
  EXPECT_TRUE(CheckAt(501));
  client_.Send("\r\n");
  EXPECT_TRUE(CheckAt(620));
  EXPECT_FALSE(CheckAt(621));
}

TEST_F(ConversationTest, AStreamPausesWhileItsClientDoesNotRead) {
  client_.max_unsent_bytes = 1;
  Ask("GET /v1/changes", "Accept: text/event-stream\r\n");
  AnswerWithAChange(13);
  EXPECT_EQ(client_.submitted_requests.size(), 1u);
  client_.TakeOutput();
  client_.http_session.Process();
  ASSERT_EQ(client_.submitted_requests.size(), 2u);
  EXPECT_EQ(
      std::get<protocol::ChangesRequest>(client_.submitted_requests[1].body).watch.since->index,
      13u);
  AnswerWithAChange(14);
  EXPECT_TRUE(CheckAt(0));
  EXPECT_FALSE(CheckAt(120));
}

TEST_F(ConversationTest, AStreamThatFallsBehindEndsWithItsProblem) {
  Ask("GET /v1/changes", "Accept: text/event-stream\r\n");
  AnswerWithAChange(13);
  client_.TakeOutput();
  client_.Answer(protocol::Error{ErrorCode::kPreconditionFailed, "gone", {}, Reason::kCompacted});
  EXPECT_THAT(client_.output, AllOf(HasSubstr("event: problem\ndata: {"), HasSubstr("410"),
                                    EndsWith("\n\n\r\n0\r\n\r\n")));
}

TEST_F(ConversationTest, PipelinedRequestsWaitForAClientThatDoesNotRead) {
  client_.max_unsent_bytes = 1;
  Ask("GET /v1/openapi.json");
  Put();
  EXPECT_TRUE(client_.submitted_requests.empty());
  client_.TakeOutput();
  client_.http_session.Process();
  EXPECT_EQ(client_.submitted_requests.size(), 1u);
}

// 503 would say that it had no effect.
TEST_F(ConversationTest, AStopLetsAnOpenWriteHaveItsAnswer) {
  Put();
  Put();
  client_.http_session.BeginShutdown(ProblemOf({ErrorCode::kUnavailable, "stops"}));
  client_.http_session.Process();
  EXPECT_EQ(client_.output, "");
  client_.Answer(protocol::WriteOk{Index(12)}, kToken);
  EXPECT_THAT(client_.output, AllOf(StartsWith("HTTP/1.1 200"), HasSubstr("Connection: close")));
  EXPECT_EQ(client_.submitted_requests.size(), 1u);
  EXPECT_TRUE(client_.http_session.is_finished());
}

TEST_F(ConversationTest, AnOpenOutcomeIsUnknown) {
  Put();
  client_.Answer(protocol::Error{ErrorCode::kIndefinite, "late", {}, Reason::kTimedOut});
  EXPECT_THAT(client_.TakeOutput(),
              AllOf(StartsWith("HTTP/1.1 504"), HasSubstr(R"("effect": "unknown")")));
  Put();
  client_.Answer(protocol::Error{ErrorCode::kUnavailable, "none", {}, Reason::kNoLeader});
  EXPECT_THAT(client_.TakeOutput(), AllOf(StartsWith("HTTP/1.1 503"), HasSubstr("Retry-After: 1\r"),
                                          HasSubstr(R"("effect": "none")")));
}

TEST_F(ConversationTest, OnlyAReadWithTheHeaderMayBeStale) {
  site_.max_staleness = Duration::Millis(250);
  const auto bound = [this](std::string_view query, std::string_view headers) {
    Ask(Concat("GET /v1/keys/x", query), headers);
    client_.Answer(protocol::Error{ErrorCode::kKeyMissing, "missing"});
    const auto& read = std::get<protocol::RywReadRequest>(client_.submitted_requests.back().body);
    return read.bounds.max_staleness.value().ToMillis();
  };
  constexpr std::string_view kNew = "Tidemark-Session: new\r\n";
  EXPECT_EQ(bound("", ""), 0);
  EXPECT_EQ(bound("?max_staleness_ms=5000", ""), 0);
  EXPECT_EQ(bound("", kNew), 250);
  EXPECT_EQ(bound("?max_staleness_ms=5000", kNew), 5'000);
  EXPECT_EQ(bound("?linearizable", kNew), 0);
  EXPECT_EQ(bound("", "Tidemark-Session: 9f3a1c20:12-15:2:5be1c09a\r\n"), 250);
  EXPECT_EQ(client_.submitted_requests.back().session, kToken);
  EXPECT_EQ(std::get<protocol::RywReadRequest>(client_.submitted_requests.back().body)
                .last_write_index.value(),
            15u);
  EXPECT_EQ(client_.submitted_requests.back().seen_index, Index(15));
}

// The stamp of a later entry may be of another term, and If-Match would then never hold.
TEST_F(ConversationTest, TheETagOfARetriedWriteHasNoStampOfAnotherEntry) {
  Put();
  client_.Answer(protocol::WriteOk{Index(12)}, kToken);
  EXPECT_THAT(client_.TakeOutput(), HasSubstr("ETag: \"12-5be1c09a\"\r"));
  Put();
  client_.Answer(protocol::WriteOk{Index(7)}, kToken);
  EXPECT_THAT(client_.TakeOutput(),
              AllOf(HasSubstr("ETag: \"7\"\r"), HasSubstr("Tidemark-Index: 7\r")));
}

TEST_F(ConversationTest, NoWaitOutlastsTheTimeoutOfAProxy) {
  const auto ask = [this](std::string_view line) {
    Ask(line);
    client_.Answer(protocol::Error{ErrorCode::kUnavailable, "none"});
    return client_.submitted_requests.back().body;
  };
  constexpr Duration kMax = Duration::Millis(45'000);
  EXPECT_EQ(std::get<protocol::ChangesRequest>(ask("GET /v1/changes?max_wait_ms=60000")).max_wait,
            kMax);
  EXPECT_EQ(std::get<protocol::ChangesRequest>(ask("GET /v1/changes?max_wait_ms=9")).max_wait,
            Duration::Millis(9));
  EXPECT_EQ(std::get<protocol::RywReadRequest>(ask("GET /v1/keys/x?max_wait_ms=60000")).max_wait,
            kMax);
  EXPECT_EQ(std::get<protocol::ScanRequest>(ask("GET /v1/keys")).max_wait, std::nullopt);
  Ask("GET /v1/changes?max_wait_ms=60000", "Accept: text/event-stream\r\n");
  AnswerWithAChange(13);
  EXPECT_EQ(std::get<protocol::ChangesRequest>(client_.submitted_requests.back().body).max_wait,
            kMax);
}

TEST_F(ConversationTest, TheWeightsOfAcceptChooseBetweenJsonAndEvents) {
  const auto gets_events = [this](std::string_view accept) {
    Ask("GET /v1/changes", Concat("Accept: ", accept, "\r\n"));
    client_.Answer(protocol::Error{ErrorCode::kUnavailable, "none"});
    return client_.TakeOutput().contains("event: problem");
  };
  for (const char* accept : {"application/json, Text/Event-Stream", "text/event-stream;q=0.001",
                             "*/*;q=0.1, text/event-stream; charset=utf-8; q=0.5",
                             "*/*, application/json;q=0, text/event-stream;q=0.5"}) {
    EXPECT_TRUE(gets_events(accept)) << accept;
  }
  for (const char* accept :
       {"*/*", "text/event-stream;q=0", "text/event-stream ; Q=0.000",
        "application/json, text/event-stream;q=0.9", "text/event-stream;q=0.5, */*"}) {
    EXPECT_FALSE(gets_events(accept)) << accept;
  }
}

// An EventSource reconnects only after a stream with status 200.
TEST_F(ConversationTest, OnlyATemporaryErrorOfAStreamComesAsAnEvent) {
  constexpr std::string_view kEvents = "Accept: text/event-stream\r\n";
  const auto as_event = AllOf(StartsWith("HTTP/1.1 200"), HasSubstr("no-store, no-transform\r"),
                              HasSubstr("X-Accel-Buffering: no\r"), HasSubstr("event: problem\n"),
                              EndsWith("\r\n0\r\n\r\n"));
  Ask("GET /v1/changes", kEvents);
  client_.Answer(protocol::Error{ErrorCode::kUnavailable, "none", {}, Reason::kNoLeader});
  EXPECT_THAT(client_.TakeOutput(), as_event);
  Ask("GET /v1/changes", kEvents);
  client_.Answer(protocol::Error{ErrorCode::kPreconditionFailed, "gone", {}, Reason::kCompacted});
  EXPECT_THAT(client_.TakeOutput(), StartsWith("HTTP/1.1 410"));
  Ask("GET /v1/keys/x", kEvents);
  client_.Answer(protocol::Error{ErrorCode::kUnavailable, "none", {}, Reason::kNoLeader});
  EXPECT_THAT(client_.TakeOutput(), StartsWith("HTTP/1.1 503"));
  client_.http_session.BeginShutdown(ProblemOf({ErrorCode::kUnavailable, "stops"}));
  Ask("GET /v1/changes", kEvents);
  EXPECT_THAT(client_.TakeOutput(), as_event);
  EXPECT_EQ(client_.submitted_requests.size(), 3u);
  EXPECT_TRUE(client_.http_session.is_finished());
}

// By the HTML standard, a first event without an id erases the reader's position.
TEST(EventStreamTest, AProblemThatOpensAStreamRepeatsTheReadersPosition) {
  constexpr std::string_view kHeader = "Last-Event-ID: 9f3a1c20:12:2:5be1c09a\r\n";
  const struct {
    std::string_view query;
    std::string_view header;
    bool has_position;
  } readers[] = {{"", kHeader, true},
                 {"?since=9f3a1c20:7:2:5be1c09a", kHeader, true},
                 {"?since=9f3a1c20:12:2:5be1c09a", "Last-Event-ID:\r\n", true},
                 {"?prefix=a&since=9f3a1c20%3A12%3A2%3A5be1c09a&meta", "", true},
                 {"", "", false},
                 {"?prefix=since=9f3a1c20:12:2:5be1c09a", "", false}};
  const protocol::Error outage{ErrorCode::kUnavailable, "none", {}, Reason::kNoLeader};
  const HttpConfig site{.node = "n1"};
  for (const auto& [query, header, has_position] : readers) {
    for (const bool stops : {false, true}) {
      SCOPED_TRACE(Concat(query, " ", header, stops ? "at a node that stops" : ""));
      FakeChannel client(&site);
      if (stops) client.http_session.BeginShutdown(ProblemOf(outage));
      client.Send(Concat("GET /v1/changes", query, " HTTP/1.0\r\nAccept: text/event-stream\r\n",
                         header, "\r\n"));
      if (!stops) client.Answer(outage);
      const std::string_view id = has_position ? "id: 9f3a1c20:12:2:5be1c09a\n" : "";
      EXPECT_THAT(client.output, HasSubstr(Concat("\r\n\r\n", id, "event: problem\n")));
    }
  }
}

TEST_F(ConversationTest, AProblemDoesNotRepeatAMalformedPosition) {
  client_.http_session.BeginShutdown(ProblemOf({ErrorCode::kUnavailable, "stops"}));
  Ask("GET /v1/changes?since=9f3a1c20:12:2:5be1c09a%0A%0Adata:1", "Accept: text/event-stream\r\n");
  EXPECT_THAT(client_.output, AllOf(HasSubstr("event: problem"), Not(HasSubstr("9f3a1c20"))));
}

TEST_F(ConversationTest, AStreamThatFailsBeforeItHasCaughtUpSendsItsPosition) {
  Ask("GET /v1/changes", "Accept: text/event-stream\r\n");
  client_.Answer(protocol::ChangesOk{{{}, kToken, false}, protocol::ServedByLeader{"n1"}}, kToken);
  EXPECT_THAT(client_.TakeOutput(), HasSubstr("id: 9f3a1c20:12:2:5be1c09a\n"));
  client_.Answer(protocol::Error{ErrorCode::kUnavailable, "none", {}, Reason::kNoLeader});
  EXPECT_THAT(client_.TakeOutput(), HasSubstr("event: problem"));
}

TEST_F(ConversationTest, AStreamKeepsItsSessionAndSendsKeepAlivesAtItsPace) {
  Ask("GET /v1/changes?max_wait_ms=1", "Accept: text/event-stream\r\nTidemark-Session: new\r\n");
  AnswerWithAChange(13);
  EXPECT_EQ(client_.submitted_requests.back().session->index, 13u);
  EXPECT_EQ(std::get<protocol::ChangesRequest>(client_.submitted_requests.back().body).max_wait,
            Duration::Millis(100));
}

TEST_F(ConversationTest, AStreamThatHasNotCaughtUpSendsNoKeepAlive) {
  Ask("GET /v1/changes", "Accept: text/event-stream\r\n");
  client_.Answer(protocol::ChangesOk{{{}, kToken, false}, protocol::ServedByLeader{"n1"}}, kToken);
  EXPECT_THAT(client_.TakeOutput(), Not(HasSubstr("event: keep-alive")));
  client_.Answer(protocol::ChangesOk{{{}, kToken, true}, protocol::ServedByLeader{"n1"}}, kToken);
  EXPECT_THAT(client_.TakeOutput(), HasSubstr("event: keep-alive"));
}

TEST_F(ConversationTest, AStopLetsALongPollHaveItsPosition) {
  Ask("GET /v1/changes?max_wait_ms=1000");
  client_.http_session.BeginShutdown(ProblemOf({ErrorCode::kUnavailable, "stops"}));
  client_.http_session.Process();
  client_.Answer(protocol::ChangesOk{{{}, kToken, true}, protocol::ServedByLeader{"n1"}}, kToken);
  EXPECT_THAT(client_.output, AllOf(StartsWith("HTTP/1.1 200"), HasSubstr("Connection: close")));
  EXPECT_TRUE(client_.http_session.is_finished());
}

TEST_F(ConversationTest, AStopLetsAStreamHaveItsPositionEvenIfThatIsNotComplete) {
  Ask("GET /v1/changes", "Accept: text/event-stream\r\n");
  AnswerWithAChange(11);
  client_.TakeOutput();
  client_.http_session.BeginShutdown(ProblemOf({ErrorCode::kUnavailable, "stops"}));
  client_.http_session.Process();
  client_.Answer(protocol::ChangesOk{{{}, kToken, false}, protocol::ServedByLeader{"n1"}}, kToken);
  EXPECT_THAT(client_.output, AllOf(HasSubstr("id: 9f3a1c20:12:"), HasSubstr("event: problem"),
                                    Not(HasSubstr("keep-alive"))));
  EXPECT_TRUE(client_.http_session.is_finished());
}

TEST_F(ConversationTest, ARevokedLongPollGetsAChallenge) {
  Ask("GET /v1/changes?max_wait_ms=1000");
  client_.http_session.RevokeAccess(Unsupported(401, "revoked"));
  client_.http_session.Process();
  EXPECT_THAT(client_.output,
              AllOf(StartsWith("HTTP/1.1 401"), HasSubstr("WWW-Authenticate: Bearer realm=")));
}

TEST_F(ConversationTest, AClientThatReadsSlowlyIsNotIdle) {
  client_.max_unsent_bytes = 1;
  Ask("GET /v1/openapi.json");
  EXPECT_TRUE(CheckAt(0));
  client_.http_session.OnOutputSent();
  EXPECT_TRUE(CheckAt(119));
  EXPECT_TRUE(CheckAt(238));
  EXPECT_FALSE(CheckAt(239));
}

TEST_F(ConversationTest, AnEmptyChunkedBodyMayComeByteByByte) {
  Ask("GET /v1/status", "Transfer-Encoding: chunked\r\n");
  for (const char byte : std::string_view("0\r\n\r\n")) client_.Send({&byte, 1});
  EXPECT_EQ(client_.submitted_requests.size(), 1u);
}

TEST_F(ConversationTest, ARevokedClientDoesNotGetTheRestOfABody) {
  ResumeCallback resume;
  site_.routes.push_back({"GET", "/file", net::Access::kAdmin, {}, [&resume](Exchange* exchange) {
                            if (!exchange->BeginBody("text/plain")) return;
                            exchange->Write("first");
                            resume = exchange->Suspend();
                          }});
  Ask("GET /file");
  client_.http_session.RevokeAccess(Unsupported(401, "revoked"));
  client_.http_session.Process();
  resume([](Exchange* exchange) { exchange->EndBody(); });
  EXPECT_THAT(client_.output, EndsWith("5\r\nfirst\r\n"));
  EXPECT_TRUE(client_.http_session.is_finished());
}

}  // namespace
}  // namespace tidemark::http
