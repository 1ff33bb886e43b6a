// Tests how the core treats a session that has several tokens.
#include "client/token_validation.h"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/request_text.h"
#include "client/results.h"
#include "client/testing/fake_endpoints.h"
#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "protocol/session_codec.h"

namespace tidemark::client {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class TokenValidationTest : public ::testing::Test {
 protected:
  static constexpr char kLost[] =
      R"({"type": "error", "code": 22, "reason": "token_lost_history"})";

  static Token Of(uint64_t term, uint64_t index) { return {0x9f3a1c20, index, term, 0x5be1c09a}; }
  static std::string Member(const Token& token) {
    std::string member = R"("session": )";
    protocol::AppendSession(token, &member);
    return member + "}";
  }
  static ReplyReaction Accepts(const Token& token, int64_t after_ms = 1) {
    return {after_ms, Concat(R"({"type": "ryw_read_ok", "value": 1, )", Member(token))};
  }
  static auto Judges(const Token& token) {
    return AllOf(HasSubstr(R"("type": "ryw_read", "key": "")"), HasSubstr(Member(token)));
  }
  static auto Reads(const Token& token) {
    return AllOf(HasSubstr(R"("type": "read")"), HasSubstr(Member(token)));
  }

  template <typename Request>
  uint64_t Start(const Request& request) {
    Call call = MakeCall(request, &session_);
    call.plan = {{0, 1}, endpoints_.TimeAfter(900), Duration::Millis(900)};
    return endpoints_.StartCall(std::move(call));
  }
  CallResult RunRead() { return endpoints_.AwaitResult(Start(Read{"x"})); }

  const EndpointNames words_ = {{"n1", "n2"}};
  const SessionPosition both_{{Of(2, 10), Of(3, 20)}};
  FakeEndpoints endpoints_{2};
  SessionState session_;
};

TEST_F(TokenValidationTest, CallsThatOverlapTermsLeaveATokenOfEach) {
  session_.ContinueFrom(Of(1, 5));
  endpoints_.AddReactions("n1",
                          {Accepts(Of(4, 30), 1), Accepts(Of(2, 10), 2), Accepts(Of(3, 20), 3)});
  for (int i = 0; i < 3; ++i) Start(Read{"x"});
  endpoints_.AdvanceUntilIdle();
  EXPECT_EQ(session_.position(), SessionPosition({Of(2, 10), Of(3, 20), Of(4, 30)}));
  endpoints_.TakeSentRequests();
  endpoints_.AddReactions("n1", {Accepts(Of(4, 31)), Accepts(Of(4, 32)), Accepts(Of(4, 33))});
  EXPECT_TRUE(RunRead().attempts.has_final_reply);
  EXPECT_THAT(endpoints_.TakeSentRequests(),
              ElementsAre(Judges(Of(2, 10)), Judges(Of(3, 20)), Reads(Of(4, 30))));
  EXPECT_EQ(session_.position(), SessionPosition(Of(4, 33)));
}

TEST_F(TokenValidationTest, TheNodeThatHasJudgedGetsTheRequest) {
  session_.ContinueFrom(both_);
  endpoints_.SetReachable("n1", false);
  endpoints_.AddReactions("n2", {Accepts(Of(3, 21)), Accepts(Of(3, 22))});
  const CallResult result = RunRead();
  EXPECT_THAT(endpoints_.TakeSentRequests(),
              ElementsAre(HasSubstr(R"("last_write_index": 20)"), Reads(Of(3, 20))));
  EXPECT_TRUE(result.attempts.problems.empty());
}

// Term 4 has the first token only. Then another backup is restored, which has the second one only.
TEST_F(TokenValidationTest, WhatWasAcceptedInAnotherTermIsJudgedAgain) {
  session_.ContinueFrom(both_);
  endpoints_.AddReactions("n1", {Accepts(Of(4, 25)), Accepts(Of(5, 26)), ReplyReaction{1, kLost}});
  EXPECT_EQ(std::get<Failure>(ToReadResult(RunRead(), words_)).kind, Failure::Kind::kHistoryLost);
  EXPECT_THAT(endpoints_.TakeSentRequests(),
              ElementsAre(Judges(Of(2, 10)), Judges(Of(3, 20)), Judges(Of(2, 10))));
  EXPECT_EQ(session_.position(), both_) << "it has adopted nothing of the histories that refuse it";
}

TEST_F(TokenValidationTest, AWriteOrFateIsNotSentIfATokenIsRefused) {
  session_.ContinueFrom(both_);
  endpoints_.AddReactions("n1",
                          {Accepts(Of(4, 25)), ReplyReaction{1, kLost}, ReplyReaction{1, kLost}});
  const WriteResult written = ToWriteResult(endpoints_.AwaitResult(Start(Write{"x", 1})), words_);
  EXPECT_EQ(std::get<Failure>(written).kind, Failure::Kind::kHistoryLost);
  const FateResult fate = ToFateResult(endpoints_.AwaitResult(Start(Fate{{1, 2, 3}})), words_);
  EXPECT_EQ(std::get<Failure>(fate).kind, Failure::Kind::kHistoryLost);
  EXPECT_THAT(endpoints_.TakeSentRequests(),
              ElementsAre(Judges(Of(2, 10)), Judges(Of(3, 20)), Judges(Of(2, 10))));
}

TEST_F(TokenValidationTest, AWriteHasNoEffectIfNobodyJudges) {
  session_.ContinueFrom(both_);
  const CallResult result = endpoints_.AwaitResult(Start(Write{"x", 1}));
  EXPECT_FALSE(result.attempts.is_outcome_uncertain);
  EXPECT_EQ(std::get<Failure>(ToWriteResult(result, words_)).text,
            "n1 and n2 have not answered within 900 ms; nothing was written");
  EXPECT_EQ(session_.position(), both_);
}

TEST_F(TokenValidationTest, AWriteGoesWithTheNewestToken) {
  session_.ContinueFrom(both_);
  endpoints_.AddReactions(
      "n1", {Accepts(Of(3, 21)),
             ReplyReaction{1, R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})"},
             ReplyReaction{1, Concat(R"({"type": "write_ok", )", Member(Of(4, 25)))}});
  EXPECT_EQ(ErrorText(ToWriteResult(endpoints_.AwaitResult(Start(Write{"x", 1})), words_)), "");
  EXPECT_THAT(endpoints_.TakeSentRequests(),
              ElementsAre(Judges(Of(2, 10)), HasSubstr("open"), HasSubstr(Member(Of(3, 20)))));
  EXPECT_EQ(session_.position(), SessionPosition(Of(4, 25)));
}

TEST_F(TokenValidationTest, ATokenThatComesMeanwhileIsKept) {
  session_.ContinueFrom(Of(2, 10));
  endpoints_.AddReactions("n1",
                          {Accepts(Of(2, 12), 5), Accepts(Of(3, 21), 10), Accepts(Of(3, 22))});
  Start(Read{"x"});
  session_.ContinueFrom(both_);
  EXPECT_TRUE(RunRead().attempts.has_final_reply);
  EXPECT_EQ(session_.position(), SessionPosition({Of(2, 12), Of(3, 22)}));
}

TEST_F(TokenValidationTest, AnAnswerWithoutATokenJudgesNothing) {
  session_.ContinueFrom(both_);
  ClientCore core(1);
  Call call = MakeCall(Read{"x"}, &session_);
  call.plan = {{0}, endpoints_.TimeAfter(900), Duration::Millis(900)};
  core.Start(std::move(call), Time{});
  core.HandleEvent(Connected{0}, Time{});
  core.HandleEvent(
      LineReceived{0, R"({"body": {"type": "ryw_read_ok", "in_reply_to": 1, "value": 1}})"},
      Time{});
  const ClientCore::Output output = core.TakeOutput();
  EXPECT_THAT(output.to_disconnect, ElementsAre(0));
  EXPECT_TRUE(output.results.empty());
}

}  // namespace
}  // namespace tidemark::client
