// Tests long polls and restored clusters.
#include <chrono>
#include <string>
#include <variant>

#include "client/core.h"
#include "client/request_text.h"
#include "client/results.h"
#include "client/testing/fake_endpoints.h"
#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "protocol/session_codec.h"

namespace tidemark::client {
namespace {

using std::chrono::milliseconds;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

class StoreTest : public ::testing::Test {
 protected:
  static constexpr Token kParent{0x9f3a1c20, 12, 2, 0x5be1c09a};
  static constexpr Token kRestored{0x00000007, (uint64_t{1} << 32) + 20, 1, 0x22222222};

  static std::string Member(std::string_view name, const Token& token) {
    std::string member = Concat("\"", name, "\": ");
    protocol::AppendSession(token, &member);
    return member;
  }
  static ReplyReaction Finds(const Token& token = kParent) {
    return {1, Concat(R"({"type": "read_ok", "value": 1, )", Member("session", token), "}")};
  }
  static ReplyReaction HasNoChanges(int64_t after_ms) {
    return {after_ms, Concat(R"({"type": "changes_ok", "changes": [], "complete": true, )",
                             R"("served_by": "n", )", Member("since", kParent), "}")};
  }
  static ReplyReaction Refuses(int code, std::string_view reason) {
    return {1, Concat(R"({"type": "error", "code": )", code, R"(, "reason": ")", reason, "\"}")};
  }

  // Plans the call as the library does.
  template <typename Request>
  uint64_t Start(const Request& request) {
    Call call = MakeCall(request, &session_);
    call.plan = {
        {0, 1}, endpoints_.TimeAfter(12'000), Duration::Millis(2'000), /*should_retry=*/true};
    return endpoints_.StartCall(std::move(call));
  }
  template <typename Request>
  CallResult Run(const Request& request) {
    return endpoints_.AwaitResult(Start(request));
  }

  const EndpointNames words_ = {{"n1", "n2"}};
  FakeEndpoints endpoints_{2, /*accepts_restored=*/true};
  SessionState session_;
};

// --- Waiting for changes ---

TEST_F(StoreTest, ALongPollIsNoSilence) {
  endpoints_.AddReactions("n1", {HasNoChanges(29'999)});
  EXPECT_EQ(ErrorText(ToChangesResult(Run(Changes{.max_wait = milliseconds(30'000)}), words_)), "");
  EXPECT_THAT(endpoints_.TakeSentRequests(), ElementsAre(HasSubstr(R"("max_wait_ms": 30000)")));
}

TEST_F(StoreTest, TheNextNodeGetsTheRestOfTheWait) {
  endpoints_.AddReactions("n1", {DisconnectReaction{25'000}});
  endpoints_.AddReactions("n2", {HasNoChanges(5'000)});
  EXPECT_TRUE(Run(Changes{.max_wait = milliseconds(30'000)}).attempts.has_final_reply);
  EXPECT_THAT(endpoints_.TakeSentRequests().back(),
              HasSubstr(R"(25000 n2 <- {"max_wait_ms": 5000, )"));
}

TEST_F(StoreTest, ANodeThatHangsIsLeftAfterTheWait) {
  endpoints_.AddReactions("n1", {SilentReaction{}});
  endpoints_.AddReactions("n2", {HasNoChanges(1)});
  EXPECT_TRUE(Run(Changes{.max_wait = kWatchPollDuration}).attempts.has_final_reply);
  EXPECT_THAT(endpoints_.TakeSentRequests().back(),
              AllOf(HasSubstr("4000 n2"), Not(HasSubstr("max_wait"))));
}

// A node that has restarted remembers less than the others.
TEST_F(StoreTest, WhatOneNodeHasCompactedAnotherMayKnow) {
  endpoints_.AddReactions("n1", {Refuses(22, "compacted"), Refuses(22, "compacted")});
  endpoints_.AddReactions("n2", {HasNoChanges(1), Refuses(11, "stale")});
  const Changes request{.since = ToText(kParent)};
  EXPECT_EQ(ErrorText(ToChangesResult(Run(request), words_)), "");
  const auto failure = std::get<Failure>(ToChangesResult(Run(request), words_));
  EXPECT_EQ(failure.reason, "compacted");
  EXPECT_EQ(failure.kind, Failure::Kind::kConditionFailed);
  EXPECT_EQ(endpoints_.now_ms(), 4);
}

TEST_F(StoreTest, AReadThatIsToFailIfBehindIsNotRepeated) {
  endpoints_.AddReactions("n1", {Refuses(11, "behind")});
  endpoints_.SetReachable("n2", false);
  const ReadResult read =
      ToReadResult(Run(RywRead{.key = "x", .if_behind = IfBehind::kFail}), words_);
  EXPECT_EQ(std::get<Failure>(read).reason, "behind");
  EXPECT_EQ(endpoints_.now_ms(), 1);
}

TEST_F(StoreTest, AMalformedPositionIsNotTakenForNow) {
  EXPECT_EQ(std::get<Failure>(ToChangesResult(Run(Changes{.since = "12"}), words_)).kind,
            Failure::Kind::kInvalid);
  EXPECT_THAT(endpoints_.TakeSentRequests(), ElementsAre());
}

// --- Restored clusters ---

TEST_F(StoreTest, TheTokenOfARestoredClusterReplacesTheOneThatItHasHonoured) {
  session_.ContinueFrom(kParent);
  endpoints_.AddReactions("n1", {Finds(kRestored)});
  Run(Read{"x"});
  EXPECT_THAT(endpoints_.TakeSentRequests(), ElementsAre(HasSubstr(R"("accept_restored": true)")));
  EXPECT_EQ(session_.position(), SessionPosition(kRestored));
}

// The backup may end between the two tokens of the parent.
TEST_F(StoreTest, ATokenThatTheRestoredClusterHasNotSeenStays) {
  constexpr Token kLater{kParent.cluster, 30, 2, kParent.stamp};
  session_.ContinueFrom(kParent);
  endpoints_.AddReactions("n1", {Finds(kRestored), Refuses(22, "token_lost_history")});
  const uint64_t call = Start(Read{"x"});
  session_.ContinueFrom(kLater);
  endpoints_.AwaitResult(call);
  EXPECT_EQ(session_.position(), SessionPosition({kLater, kRestored}));
  EXPECT_EQ(std::get<Failure>(ToReadResult(Run(Read{"x"}), words_)).kind,
            Failure::Kind::kHistoryLost);
}

TEST_F(StoreTest, AParentsTokenIsJudgedWithoutTheIndexOfTheRestoredCluster) {
  session_.ContinueFrom(SessionPosition({kParent, kRestored}));
  endpoints_.AddReactions("n1", {Finds(kRestored), Finds(kRestored)});
  EXPECT_TRUE(Run(Read{"x"}).attempts.has_final_reply);
  EXPECT_THAT(endpoints_.TakeSentRequests().front(), HasSubstr(R"("last_write_index": 12,)"));
  EXPECT_EQ(session_.position(), SessionPosition(kRestored));
}

}  // namespace
}  // namespace tidemark::client
