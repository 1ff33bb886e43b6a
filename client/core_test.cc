#include "client/core.h"

#include <string>
#include <string_view>
#include <vector>

#include "client/describe.h"
#include "client/reply.h"
#include "client/request_text.h"
#include "client/session_state.h"
#include "client/testing/fake_endpoints.h"
#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Lines = std::vector<std::string>;

constexpr char kRead[] = R"({"type": "read", "key": "x"})";
constexpr char kReadOk[] = R"({"type": "read_ok", "value": 1})";
constexpr char kNoLeader[] = R"({"type": "error", "code": 11, "text": "no leader"})";
constexpr char kTimedOut[] =
    R"({"type": "error", "code": 13, "text": "late", "reason": "timed_out"})";
constexpr char kForgotten[] = R"({"type": "error", "code": 13, "reason": "outcome_forgotten"})";
constexpr char kNoQuorum[] = R"({"type": "error", "code": 22, "reason": "no_quorum"})";
constexpr char kOpenOk[] = R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})";
constexpr char kWriteOk[] = R"({"type": "write_ok", "commit_index": 4})";

const EndpointNames kWords = {{"n1", "n2", "n3"}};

class CoreTest : public ::testing::Test {
 protected:
  // A call that may ask all three endpoints in their order, within 900 ms.
  Call CallFor(std::string body, bool is_write = false) const {
    return {
        std::move(body), {{0, 1, 2}, endpoints_.TimeAfter(900), Duration::Millis(900)}, is_write};
  }
  CallResult Read() { return endpoints_.Run(CallFor(kRead)); }
  CallResult Write() { return endpoints_.Run(CallFor(R"({"type": "write"})", true)); }
  // Gets a client id for later writes.
  void OpenClientId() {
    endpoints_.AddReactions("n1", {ReplyReaction{0, kOpenOk}, ReplyReaction{0, kWriteOk}});
    EXPECT_TRUE(Write().attempts.has_final_reply);
    endpoints_.TakeSentRequests();
  }

  FakeEndpoints endpoints_{3};
};

// --- Which endpoints are asked, and when ---

TEST_F(CoreTest, OneReplyIsEnough) {
  endpoints_.AddReactions("n1", {ReplyReaction{5, kReadOk}});
  const CallResult result = Read();
  EXPECT_TRUE(result.attempts.has_final_reply);
  EXPECT_EQ(result.attempts.reply->endpoint, 0u);
  EXPECT_EQ(result.attempts.duration, Duration::Millis(5));
  EXPECT_THAT(endpoints_.TakeSentRequests(), ElementsAre(Concat("0 n1 <- ", kRead)));
  EXPECT_EQ(SummarizeProblems(result.attempts, kWords), "");
}

TEST_F(CoreTest, TheNextEndpointIsAskedAtOnceWhenOneDisconnects) {
  endpoints_.AddReactions("n1", {DisconnectReaction{7}});
  endpoints_.AddReactions("n2", {ReplyReaction{5, kReadOk}});
  const CallResult result = Read();
  EXPECT_EQ(result.attempts.reply->endpoint, 1u);
  EXPECT_EQ(endpoints_.now_ms(), 12);
  EXPECT_EQ(SummarizeProblems(result.attempts, kWords), "n1 disconnected");
}

TEST_F(CoreTest, AWriteKeepsItsOrderOfEndpointsIfAnotherOneIsToGiveTheClientId) {
  endpoints_.AddReactions("n3", {ReplyReaction{0, kOpenOk}});
  endpoints_.AddReactions("n1", {ReplyReaction{0, kWriteOk}});
  Call call = CallFor(R"({"type": "write"})", true);
  call.registration_endpoint = 2;
  EXPECT_TRUE(endpoints_.Run(std::move(call)).attempts.has_final_reply);
  EXPECT_THAT(endpoints_.TakeSentRequests(), ElementsAre(HasSubstr("n3 <- "), HasSubstr("n1 <- ")));
}

TEST_F(CoreTest, UnreachableEndpointsTakeNoTime) {
  endpoints_.SetReachable("n1", false);
  endpoints_.SetReachable("n2", false);
  endpoints_.AddReactions("n3", {ReplyReaction{5, kReadOk}});
  const CallResult result = Read();
  EXPECT_EQ(endpoints_.now_ms(), 5);
  EXPECT_EQ(result.attempts.sent_count, 1);
  EXPECT_EQ(SummarizeProblems(result.attempts, kWords),
            "n1 cannot be reached, n2 cannot be reached");
}

TEST_F(CoreTest, SilentEndpointsShareTheTime) {
  const CallResult result = Read();
  EXPECT_FALSE(result.attempts.has_final_reply);
  EXPECT_EQ(endpoints_.now_ms(), 900);
  EXPECT_THAT(endpoints_.TakeSentRequests(),
              ElementsAre(HasSubstr("0 n1 <- "), HasSubstr("300 n2 <- "), HasSubstr("600 n3 <- ")));
  EXPECT_EQ(DescribeProblems(result.attempts, kWords),
            "n1, n2 and n3 have not answered within 900 ms");
}

TEST_F(CoreTest, ACallThatStartsLateReportsItsWholeTimeout) {
  Call call = CallFor(kRead);
  call.plan.timeout_started_at = endpoints_.Now();
  endpoints_.AdvanceTimeTo(endpoints_.TimeAfter(3));
  EXPECT_EQ(endpoints_.Run(std::move(call)).attempts.duration, Duration::Millis(900));
}

TEST_F(CoreTest, AnEndpointThatFailsLeavesItsShareToOthers) {
  endpoints_.SetReachable("n2", false);
  endpoints_.AddReactions("n3", {ReplyReaction{5, kReadOk}});
  EXPECT_EQ(Read().attempts.reply->endpoint, 2u);
  EXPECT_EQ(endpoints_.now_ms(), 305) << "n1 was silent for its own share";
}

TEST_F(CoreTest, PatienceLimitsTheShare) {
  Call call = CallFor(kRead);
  call.plan.attempt_timeout = Duration::Millis(50);
  endpoints_.AddReactions("n2", {ReplyReaction{1, kReadOk}});
  EXPECT_EQ(endpoints_.Run(std::move(call)).attempts.reply->endpoint, 1u);
  EXPECT_EQ(endpoints_.now_ms(), 51);
}

// On slow links a reply still counts after the others were asked.
TEST_F(CoreTest, ALateReplyCountsWhileOthersAreAsked) {
  endpoints_.AddReactions("n1", {ReplyReaction{700, kReadOk}});
  const CallResult result = Read();
  EXPECT_EQ(result.attempts.reply->endpoint, 0u);
  EXPECT_EQ(endpoints_.now_ms(), 700);
  EXPECT_EQ(SummarizeProblems(result.attempts, kWords), "n2 and n3 did not answer");
}

TEST_F(CoreTest, AnEndpointThatCannotDoItSendsTheCallOn) {
  for (const char* name : {"n1", "n2", "n3"}) {
    endpoints_.AddReactions(name, {ReplyReaction{1, kNoLeader}});
  }
  const CallResult result = Read();
  EXPECT_FALSE(result.attempts.has_final_reply);
  EXPECT_EQ(result.attempts.reply->endpoint, 2u);
  EXPECT_EQ(endpoints_.now_ms(), 3);
  EXPECT_TRUE(result.attempts.problems.empty());
}

TEST_F(CoreTest, RepeatsUntilTheDeadline) {
  Call call = CallFor(kRead);
  call.plan.should_retry = true;
  endpoints_.SetReachable("n2", false);
  endpoints_.SetReachable("n3", false);
  endpoints_.AddReactions(
      "n1", {ReplyReaction{0, R"({"type": "error", "code": 11, "retry_after_ms": 100})"},
             ReplyReaction{0, kNoLeader}, ReplyReaction{0, kReadOk}});
  EXPECT_TRUE(endpoints_.Run(std::move(call)).attempts.has_final_reply);
  EXPECT_THAT(endpoints_.TakeSentRequests(),
              ElementsAre(HasSubstr("0 n1 <- "), HasSubstr("100 n1 <- "), HasSubstr("140 n1 <- ")));
}

TEST_F(CoreTest, ACancelledCallEndsAtOnce) {
  endpoints_.CancelAt(400);
  const CallResult result = Read();
  EXPECT_TRUE(result.attempts.was_cancelled);
  EXPECT_EQ(endpoints_.now_ms(), 400);
  EXPECT_EQ(result.attempts.sent_count, 2);
  EXPECT_EQ(DescribeProblems(result.attempts, kWords),
            "stopped waiting for n1 and n2 after 400 ms");
}

TEST_F(CoreTest, ProblemsOfSeveralKinds) {
  endpoints_.AddReactions("n1", {DisconnectReaction{1}});
  endpoints_.SetReachable("n3", false);
  const CallResult result = Read();
  EXPECT_EQ(DescribeProblems(result.attempts, kWords),
            "n2 has not answered within 900 ms, n1 disconnected before it answered, n3 cannot be "
            "reached");
  EXPECT_EQ(SummarizeProblems(result.attempts, kWords),
            "n1 disconnected, n3 cannot be reached, n2 did not answer");
}

TEST_F(CoreTest, ManyCallsAreInProgressAtOnce) {
  endpoints_.AddReactions(
      "n1", {ReplyReaction{20, kReadOk}, ReplyReaction{10, kNoLeader}, ReplyReaction{5, kReadOk}});
  endpoints_.AddReactions("n2", {ReplyReaction{1, kReadOk}});
  const uint64_t first = endpoints_.StartCall(CallFor(kRead));
  const uint64_t second = endpoints_.StartCall(CallFor(kRead));
  const uint64_t third = endpoints_.StartCall(CallFor(kRead));
  EXPECT_EQ(endpoints_.AwaitResult(third).attempts.duration, Duration::Millis(5));
  EXPECT_EQ(endpoints_.AwaitResult(second).attempts.duration, Duration::Millis(11));
  EXPECT_EQ(endpoints_.AwaitResult(first).attempts.duration, Duration::Millis(20));
}

TEST_F(CoreTest, AnEndpointThatIsFoundGetsItsShareOfTheCallsThatMayAskAll) {
  ClientCore core(1);
  AttemptsPlan plan{{0}, Time{900}, Duration{900}};
  core.Start({kRead, plan}, Time{0});
  plan.then_try_all_endpoints = true;
  const uint64_t early = core.Start({kRead, plan}, Time{0});
  core.HandleEvent(EndpointFound{1, "second"}, Time{0});
  core.HandleEvent(Connected{0}, Time{0});
  const uint64_t late = core.Start({kRead, plan}, Time{0});
  core.ProcessTimeouts(Time{0});
  EXPECT_EQ(core.NextDeadline(), Time{450});
  core.ProcessTimeouts(Time{450});
  EXPECT_THAT(core.PendingEndpointsOf(early - 1), ElementsAre(0u));
  EXPECT_THAT(core.PendingEndpointsOf(early), ElementsAre(0u, 1u));
  EXPECT_THAT(core.PendingEndpointsOf(late), ElementsAre(0u, 1u));
}

TEST_F(CoreTest, AnEndpointWithoutAConnectionHoldsUpTheNextForASecond) {
  ClientCore core(2);
  const Duration minute = Duration::Millis(60'000);
  core.Start({kRead, {{0, 1}, Time{} + minute, minute}}, Time{0});
  ASSERT_EQ(core.NextDeadline(), Time{1'000'000});
  core.ProcessTimeouts(core.NextDeadline());
  EXPECT_THAT(core.TakeOutput().to_connect, ElementsAre(0u, 1u));
}

TEST_F(CoreTest, AnEndpointThatSpeaksAnotherProtocolIsDisconnected) {
  ClientCore core(1);
  const uint64_t call = core.Start({kRead, {{0}, Time{900}, Duration{900}}}, Time{0});
  EXPECT_THAT(core.TakeOutput().to_connect, ElementsAre(0u));
  core.HandleEvent(Connected{0}, Time{1});
  EXPECT_EQ(core.TakeOutput().messages.size(), 1u);
  core.HandleEvent(LineReceived{0, "HTTP/1.1 400 Bad Request"}, Time{2});
  core.HandleEvent(LineReceived{0, "Connection: close"}, Time{2});
  EXPECT_THAT(core.TakeOutput().to_disconnect, ElementsAre(0u));
  core.HandleEvent(Disconnected{0, ""}, Time{3});
  const ClientCore::Output output = core.TakeOutput();
  ASSERT_EQ(output.results.size(), 1u);
  EXPECT_EQ(output.results[0].call_id, call);
  EXPECT_EQ(DescribeProblems(output.results[0].attempts, kWords),
            "n1 disconnected before it answered (it does not speak Tidemark's protocol: it sent "
            "\"HTTP/1.1 400 Bad Request\")");
}

// A request nests 128 levels at most. The reply to a txn has two more around the same value.
TEST_F(CoreTest, RepliesMayNestDeeperThanRequests) {
  const std::string value = Concat(std::string(126, '['), std::string(126, ']'));
  endpoints_.AddReactions(
      "n1", {ReplyReaction{1, Concat(R"({"type": "txn_ok", "txn": [["r", "x", )", value, "]]}")}});
  EXPECT_TRUE(Read().attempts.has_final_reply);
}

TEST_F(CoreTest, AnEndpointThatAnswersWithoutSenseIsDisconnected) {
  ClientCore core(1);
  core.Start({kRead, {{0}, Time{900}, Duration{900}}}, Time{0});
  core.HandleEvent(Connected{0}, Time{1});
  core.TakeOutput();
  core.HandleEvent(LineReceived{0, R"({"body": {"in_reply_to": 1}})"}, Time{2});
  const ClientCore::Output output = core.TakeOutput();
  EXPECT_TRUE(output.results.empty());
  EXPECT_THAT(output.to_disconnect, ElementsAre(0u));
}

TEST_F(CoreTest, RepliesThatNobodyAwaitsAreIgnored) {
  ClientCore core(1);
  core.Start({kRead, {{0}, Time{900}, Duration{900}}}, Time{0});
  core.HandleEvent(Connected{0}, Time{1});
  core.TakeOutput();
  core.HandleEvent(LineReceived{0, R"({"body": {"type": "read_ok", "in_reply_to": 99}})"}, Time{2});
  core.HandleEvent(LineReceived{0, R"({"body": {"type": "error", "text": "too many"}})"}, Time{2});
  EXPECT_TRUE(core.TakeOutput().empty());
  core.HandleEvent(Disconnected{0, "Connection reset"}, Time{3});
  EXPECT_EQ(DescribeProblems(core.TakeOutput().results.at(0).attempts, kWords),
            "n1 disconnected before it answered (it said \"too many\")");
}

// --- Writes ---

TEST_F(CoreTest, OneClientIdServesAllWrites) {
  endpoints_.AddReactions(
      "n1", {ReplyReaction{5, kOpenOk}, ReplyReaction{5, kWriteOk}, ReplyReaction{5, kWriteOk}});
  const uint64_t first = endpoints_.StartCall(CallFor(R"({"type": "write"})", true));
  const uint64_t second = endpoints_.StartCall(CallFor(R"({"type": "delete"})", true));
  EXPECT_TRUE(endpoints_.AwaitResult(first).attempts.has_final_reply);
  EXPECT_EQ(endpoints_.AwaitResult(second).write_id->seq, 2u);
  EXPECT_THAT(endpoints_.TakeSentRequests(),
              ElementsAre(R"(0 n1 <- {"type": "open"})",
                          R"(5 n1 <- {"once": {"client": 37, "seq": 1, "key": "00000000000000ab", )"
                          R"("first_unanswered": 1}, "type": "write"})",
                          R"(5 n1 <- {"once": {"client": 37, "seq": 2, "key": "00000000000000ab", )"
                          R"("first_unanswered": 1}, "type": "delete"})"));
}

TEST_F(CoreTest, TheSameWriteGoesToTheNextEndpoint) {
  OpenClientId();
  endpoints_.AddReactions("n1", {DisconnectReaction{10}});
  endpoints_.AddReactions("n2", {ReplyReaction{20, kWriteOk}});
  EXPECT_TRUE(Write().attempts.has_final_reply);
  const Lines sent = endpoints_.TakeSentRequests();
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_EQ(sent[0].substr(sent[0].find('{')), sent[1].substr(sent[1].find('{')));
}

TEST_F(CoreTest, TheEndpointThatGaveTheClientIdGetsTheWrite) {
  endpoints_.AddReactions("n2", {ReplyReaction{0, kOpenOk}, ReplyReaction{0, kWriteOk}});
  EXPECT_TRUE(Write().attempts.has_final_reply);
  EXPECT_EQ(endpoints_.now_ms(), 300) << "n1 is silent, and is not waited for again";
}

TEST_F(CoreTest, WithoutAClientIdNothingIsWritten) {
  for (const char* name : {"n1", "n2", "n3"}) {
    endpoints_.AddReactions(name, {ReplyReaction{1, kNoLeader}});
  }
  const CallResult result = Write();
  EXPECT_EQ(result.write_id, std::nullopt);
  EXPECT_EQ(ErrorTextOf(result.attempts.reply->decoded), "no leader");
  EXPECT_EQ(endpoints_.TakeSentRequests().size(), 3u);
}

TEST_F(CoreTest, WhenOneWriteGetsNoClientIdTheNextOneTries) {
  endpoints_.AddReactions(
      "n1", {SilentReaction{}, ReplyReaction{1, kOpenOk}, ReplyReaction{1, kWriteOk}});
  Call impatient = CallFor(R"({"type": "write"})", true);
  impatient.plan.deadline = endpoints_.TimeAfter(100);
  impatient.plan.endpoints = {0};
  const uint64_t first = endpoints_.StartCall(std::move(impatient));
  const uint64_t second = endpoints_.StartCall(CallFor(R"({"type": "write"})", true));
  Call hasty = CallFor(R"({"type": "write"})", true);
  hasty.plan.deadline = endpoints_.TimeAfter(50);
  const CallResult third = endpoints_.Run(std::move(hasty));
  EXPECT_EQ(DescribeProblems(third.attempts, kWords), "n1 has not answered within 50 ms");
  EXPECT_EQ(endpoints_.AwaitResult(first).write_id, std::nullopt);
  EXPECT_TRUE(endpoints_.AwaitResult(second).attempts.has_final_reply);
  EXPECT_EQ(endpoints_.now_ms(), 102);
}

TEST_F(CoreTest, AClientIdThatAnotherProcessUsesIsReplaced) {
  OpenClientId();
  endpoints_.AddReactions(
      "n1", {ReplyReaction{1, R"({"type": "error", "code": 12, "reason": "seq_reused"})"},
             ReplyReaction{1, kOpenOk}, ReplyReaction{1, kWriteOk}});
  EXPECT_FALSE(IsError(Write().attempts.reply->decoded));
  EXPECT_EQ(endpoints_.TakeSentRequests().size(), 3u);
}

TEST_F(CoreTest, ANewWriteSkipsSeqsButARetryDoesNot) {
  OpenClientId();
  endpoints_.core().EnableSeqGaps([] { return 100; });
  endpoints_.AddReactions("n1", {DisconnectReaction{1}});
  endpoints_.AddReactions("n2", {ReplyReaction{1, kWriteOk}});
  Write();
  const auto has_seq = HasSubstr(R"("seq": 102, )");
  EXPECT_THAT(endpoints_.TakeSentRequests(), ElementsAre(has_seq, has_seq));
}

TEST_F(CoreTest, AClientIdIsReplacedBeforeItsSeqsRunOut) {
  OpenClientId();
  constexpr uint64_t kHalfOfAllSeqs = uint64_t{1} << 52;
  endpoints_.core().EnableSeqGaps([] { return kHalfOfAllSeqs; });
  endpoints_.AddReactions(
      "n1", {ReplyReaction{50, kWriteOk},
             ReplyReaction{1, R"({"type": "open_ok", "client": 38, "key": "00000000000000cd"})"},
             ReplyReaction{1, kWriteOk}});
  const uint64_t earlier = endpoints_.StartCall(CallFor(R"({"type": "write"})", true));
  EXPECT_EQ(Write().write_id.value().writer, 38u);
  const CallResult result = endpoints_.AwaitResult(earlier);
  EXPECT_TRUE(result.attempts.has_final_reply);
  EXPECT_EQ(result.write_id.value().writer, 37u);
}

TEST_F(CoreTest, AForgottenClientIdIsReplacedOnce) {
  endpoints_.AddReactions("n1", {ReplyReaction{1, kOpenOk}, ReplyReaction{1, kForgotten},
                                 ReplyReaction{1, kOpenOk}, ReplyReaction{1, kWriteOk}});
  EXPECT_FALSE(IsError(Write().attempts.reply->decoded));
  EXPECT_EQ(endpoints_.TakeSentRequests().size(), 4u);
  endpoints_.AddReactions("n1", {ReplyReaction{1, kForgotten}, ReplyReaction{1, kOpenOk},
                                 ReplyReaction{1, kForgotten}});
  EXPECT_TRUE(IsOutcomeForgotten(Write().attempts.reply->decoded));
  EXPECT_EQ(endpoints_.TakeSentRequests().size(), 3u);
}

// It may be the outcome of the first attempt that was forgotten.
TEST_F(CoreTest, ButNotForAWriteThatWasSentTwice) {
  OpenClientId();
  endpoints_.AddReactions("n1", {DisconnectReaction{1}});
  endpoints_.AddReactions("n2", {ReplyReaction{1, kForgotten}});
  EXPECT_TRUE(IsOutcomeForgotten(Write().attempts.reply->decoded));
  EXPECT_EQ(endpoints_.TakeSentRequests().size(), 2u);
}

// The first write shows that the client id is forgotten. The second one may have taken effect under
// it before that.
TEST_F(CoreTest, OtherWritesGoOnUnderAForgottenClientId) {
  OpenClientId();
  endpoints_.AddReactions(
      "n1", {ReplyReaction{1, kForgotten}, ReplyReaction{2, kNoLeader}, ReplyReaction{1, kOpenOk}});
  endpoints_.AddReactions("n2", {ReplyReaction{9, kForgotten}});
  const uint64_t first = endpoints_.StartCall(CallFor(R"({"type": "write"})", true));
  const uint64_t second = endpoints_.StartCall(CallFor(R"({"type": "delete"})", true));
  EXPECT_EQ(endpoints_.AwaitResult(second).write_id->seq, 3u);
  const Lines sent = endpoints_.TakeSentRequests();
  EXPECT_THAT(sent[3], HasSubstr(R"(n2 <- {"once": {"client": 37, "seq": 3, )"));
  endpoints_.core().Cancel(first, endpoints_.Now());
}

// A write that endpoint 1 has got, and that waits for a connection to endpoint 0, too.
class SlowConnectionTest : public ::testing::Test {
 protected:
  SlowConnectionTest() {
    const std::string body = R"({"type": "write"})";
    core_.Start({body, {{1}, Time{900}, Duration{10}}, /*is_write=*/true}, Time{0});
    core_.HandleEvent(Connected{1}, Time{1});
    Answer(1, kOpenOk);
    Answer(2, kWriteOk);
    core_.Start({body, {{0, 1}, Time{900}, Duration{10}}, /*is_write=*/true}, Time{10});
    core_.ProcessTimeouts(Time{20});
  }
  void Answer(int request, std::string_view reply) {
    const std::string id = Concat(R"({"body": {"in_reply_to": )", request, ", ");
    core_.HandleEvent(LineReceived{1, Concat(id, reply.substr(1), "}")}, Time{20});
  }
  // Connects to endpoint 0, and returns how many requests it gets.
  size_t SentOnceConnected() {
    core_.TakeOutput();
    core_.HandleEvent(Connected{0}, Time{901});
    return core_.TakeOutput().messages.size();
  }

  ClientCore core_{2};
};

// Otherwise the endpoint that is still being connected would get the same attempt twice.
TEST_F(SlowConnectionTest, AttemptsUnderAForgottenClientIdAreNotMadeAnyMore) {
  Answer(4, kForgotten);
  EXPECT_EQ(SentOnceConnected(), 1u);
}

TEST_F(SlowConnectionTest, AWriteWhoseTimeIsOverIsNotSentAnyMore) {
  core_.ProcessTimeouts(Time{900});
  EXPECT_EQ(SentOnceConnected(), 0u);
}

// --- Unknown outcomes ---

TEST_F(CoreTest, AWriteThatNoEndpointTookHadNoEffect) {
  OpenClientId();
  for (const char* name : {"n1", "n2", "n3"}) {
    endpoints_.AddReactions(name, {ReplyReaction{1, kNoLeader}});
  }
  EXPECT_FALSE(Write().attempts.is_outcome_uncertain);
}

// n1 may have proposed the write before it disconnected; that the others did not says nothing
// about that.
TEST_F(CoreTest, ThatOthersDidNothingDecidesNothing) {
  OpenClientId();
  endpoints_.AddReactions("n1", {DisconnectReaction{1}});
  for (const char* name : {"n2", "n3"}) {
    endpoints_.AddReactions(name, {ReplyReaction{1, kNoLeader}});
  }
  const CallResult result = Write();
  EXPECT_TRUE(result.attempts.is_outcome_uncertain);
  EXPECT_EQ(result.attempts.reply, std::nullopt);
}

// n1 keeps the write while it has no leader, and hands it over later. By then, the leader may
// accept what it refuses now.
TEST_F(CoreTest, ARefusalByOneNodeSaysNothingAboutOtherCopies) {
  OpenClientId();
  for (const char* refusal : {kNoQuorum, R"({"type": "error", "code": 10})"}) {
    endpoints_.AddReactions("n1", {SilentReaction{}});
    for (const char* name : {"n2", "n3"}) {
      endpoints_.AddReactions(name, {ReplyReaction{1, refusal}});
    }
    const CallResult result = Write();
    EXPECT_TRUE(result.attempts.is_outcome_uncertain);
    EXPECT_FALSE(result.attempts.has_final_reply);
    EXPECT_EQ(result.attempts.reply, std::nullopt);
  }
}

// n1 may have handed it over before it disconnected.
TEST_F(CoreTest, NorAboutTheCopyOfANodeThatHasDisconnected) {
  OpenClientId();
  endpoints_.AddReactions("n1", {DisconnectReaction{1}});
  for (const char* name : {"n2", "n3"}) {
    endpoints_.AddReactions(name, {ReplyReaction{1, kNoQuorum}});
  }
  const CallResult result = Write();
  EXPECT_TRUE(result.attempts.is_outcome_uncertain);
  EXPECT_FALSE(result.attempts.has_final_reply);
  EXPECT_EQ(result.attempts.reply, std::nullopt);
}

TEST_F(CoreTest, ARefusalDecidesIfThereIsNoOtherCopy) {
  OpenClientId();
  endpoints_.AddReactions("n1", {ReplyReaction{1, kNoLeader}});
  endpoints_.AddReactions("n2", {ReplyReaction{1, kNoQuorum}});
  EXPECT_TRUE(Write().attempts.has_final_reply);
  EXPECT_EQ(endpoints_.TakeSentRequests().size(), 2u);
}

TEST_F(CoreTest, ARefusalEndsARead) {
  endpoints_.AddReactions("n1", {SilentReaction{}});
  endpoints_.AddReactions("n2", {ReplyReaction{1, R"({"type": "error", "code": 12})"}});
  EXPECT_TRUE(Read().attempts.has_final_reply);
  EXPECT_EQ(endpoints_.now_ms(), 301);
}

TEST_F(CoreTest, AnUnknownOutcomeIsSettledByTheNextEndpoint) {
  OpenClientId();
  endpoints_.AddReactions("n1", {ReplyReaction{100, kTimedOut}});
  endpoints_.AddReactions("n2", {ReplyReaction{1, kWriteOk}});
  EXPECT_TRUE(Write().attempts.has_final_reply);
}

TEST_F(CoreTest, OfAllRepliesTheUnknownOutcomeIsKept) {
  OpenClientId();
  endpoints_.AddReactions("n1", {ReplyReaction{1, kTimedOut}});
  for (const char* name : {"n2", "n3"}) {
    endpoints_.AddReactions(name, {ReplyReaction{1, kNoLeader}});
  }
  const CallResult result = Write();
  EXPECT_TRUE(result.attempts.is_outcome_uncertain);
  EXPECT_EQ(result.attempts.reply->endpoint, 0u);
}

TEST_F(CoreTest, OnlyAReadThatWasServedShowsThatASessionHasCaughtUp) {
  SessionState session;
  for (const bool is_served : {false, true}) {
    endpoints_.AddReactions(
        "n1", {ReplyReaction{0, is_served ? kReadOk : R"({"type": "error", "code": 10})"}});
    Call read = CallFor(kRead);
    read.session = &session;
    read.freshness = Freshness::kLatest;
    EXPECT_TRUE(endpoints_.Run(std::move(read)).attempts.has_final_reply);
    EXPECT_EQ(session.is_caught_up(), is_served);
  }
}

TEST_F(CoreTest, AReleaseOfDeletedValuesThatGetsNoAnswerHoldsBackNoLaterOutcome) {
  OpenClientId();
  endpoints_.AddReactions("n1",
                          {ReplyReaction{0, R"({"type": "txn_ok", "txn": [["delete", "x", 1]]})"},
                           SilentReaction{}, ReplyReaction{0, kWriteOk}});
  Write();
  Call release = MakeValueReleaseCall();
  release.plan = {{0}, endpoints_.TimeAfter(10), Duration::Millis(10)};
  EXPECT_TRUE(endpoints_.Run(std::move(release)).attempts.is_outcome_uncertain);
  Write();
  EXPECT_THAT(endpoints_.TakeSentRequests().back(), HasSubstr(R"("first_unanswered": 4)"));
}

// Leaves the first write unsettled: n1 got it and is silent.
class UnsettledTest : public CoreTest {
 protected:
  void SetUp() override {
    OpenClientId();
    endpoints_.AddReactions("n1", {ReplyReaction{100, kWriteOk}});
    endpoints_.CancelAt(50);
    const CallResult result = Write();
    EXPECT_TRUE(result.attempts.is_outcome_uncertain);
    write_ = *result.write_id;
    call_ = result.call_id;
    endpoints_.TakeSentRequests();
  }
  // Asks n2 for the write's fate.
  void AskFate(const std::string& answer) {
    endpoints_.AddReactions("n2", {ReplyReaction{0, answer}});
    Call fate = CallFor(R"({"type": "fate"})");
    fate.plan.endpoints = {1};
    fate.fate_of_write = write_;
    EXPECT_TRUE(endpoints_.Run(std::move(fate)).attempts.has_final_reply);
    endpoints_.TakeSentRequests();
  }
  // Returns the `first_unanswered` of the next write.
  std::string FirstUnanswered() {
    endpoints_.AddReactions("n1", {ReplyReaction{0, kWriteOk}});
    Write();
    const std::string sent = endpoints_.TakeSentRequests().at(0);
    const size_t at = sent.find("first_unanswered");
    return sent.substr(at + 19, 1);
  }

  WriteId write_;
  uint64_t call_ = 0;
};

TEST_F(UnsettledTest, ItCountsAsUnanswered) { EXPECT_EQ(FirstUnanswered(), "2"); }

// The cluster keeps the outcome for its fate.
TEST_F(UnsettledTest, ALateReplyDoesNotSettleIt) {
  endpoints_.AdvanceUntilIdle();
  const std::vector<LateReply> replies = endpoints_.TakeLateReplies();
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_EQ(replies[0].call_id, call_);
  EXPECT_EQ(replies[0].write_id, write_);
  EXPECT_EQ(replies[0].duration, Duration::Millis(100));
  EXPECT_EQ(FirstUnanswered(), "2");
}

TEST_F(UnsettledTest, ItsFateSettlesIt) {
  AskFate(R"({"type": "fate_ok", "outcome": "cancelled"})");
  EXPECT_EQ(FirstUnanswered(), "3");
  endpoints_.AdvanceUntilIdle();
  EXPECT_TRUE(endpoints_.TakeLateReplies().empty()) << "its outcome is known already";
}

TEST_F(UnsettledTest, ARefusalToTellItsFateDoesNotSettleIt) {
  AskFate(R"({"type": "error", "code": 10})");
  EXPECT_EQ(FirstUnanswered(), "2");
}

TEST_F(UnsettledTest, OnlyTheNewestAreRemembered) {
  Call silent = CallFor(R"({"type": "write"})", true);
  silent.plan.endpoints = {1};
  silent.plan.deadline = endpoints_.TimeAfter(1);
  for (int i = 0; i < 1'000; ++i) endpoints_.StartCall(Call(silent));
  endpoints_.AdvanceUntilIdle();
  endpoints_.TakeSentRequests();
  EXPECT_EQ(FirstUnanswered(), "3");
}

}  // namespace
}  // namespace tidemark::client
