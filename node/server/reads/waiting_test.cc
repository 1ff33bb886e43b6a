// Tests reads that wait at a follower: what it asks the leader, how long they wait, and how many.
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/reads/verdict.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server::testing {

using protocol::Error;
using protocol::ErrorCode;
using protocol::Explanation;
using protocol::Reason;
using protocol::Reply;
using protocol::RywReadRequest;

namespace {

class Waiting : public Sessions {};

TEST_F(Waiting, WaitingReadersShareOneQuestionARoundTrip) {
  int pulls = 0;
  cluster_.on_send = [&](const PeerMessage& message) {
    const auto* peer_request = std::get_if<PeerRequest>(&message.body);
    if (peer_request != nullptr && std::holds_alternative<CatchUpRequest>(peer_request->body)) {
      ++pulls;
    }
  };
  const uint64_t far = cluster_.node("n1").applied_index().value() + 50;
  for (int i = 0; i < 50; ++i) cluster_.Send("n2", RywGet(far));
  EXPECT_EQ(pulls, 1);
  cluster_.AdvanceTime(1);
  for (int i = 0; i < 50; ++i) cluster_.Send("n2", RywGet(far));
  EXPECT_EQ(pulls, 1) << "a round trip is not over";
  cluster_.AdvanceTime(5);
  EXPECT_EQ(pulls, 2);
}

TEST_F(Waiting, UnconfirmedCatchUpReplyRejectsNoRead) {
  RecordCatchUpRequests();
  const int64_t asked = cluster_.Send("n2", RywGet(1000));
  CutOffLeader();
  SendEmptyCatchUpReplyToN2(last_catch_up_request_, false);
  EXPECT_EQ(cluster_.FindReplyBody(asked), nullptr);
}

TEST_F(Waiting, CatchUpReplyRejectsOnlyReadsOlderThanItsRequest) {
  RecordCatchUpRequests();
  const int64_t before = cluster_.Send("n2", RywGet(1000));
  const PeerRequest asked = last_catch_up_request_;
  const int64_t after = cluster_.Send("n2", RywGet(1000));
  CutOffLeader();
  SendEmptyCatchUpReplyToN2(asked, true);
  ASSERT_NE(cluster_.FindReplyBody(before), nullptr);
  EXPECT_EQ(AsError(*cluster_.FindReplyBody(before)).reason, Reason::kTokenFromFuture);
  EXPECT_EQ(cluster_.FindReplyBody(after), nullptr) << "it may have seen what was committed since";
}

TEST_F(Waiting, PartitionedLeaderDoesNotAnswerForAMissingIndex) {
  CutOffLeader();
  bool reported = false;
  cluster_.on_send = [&](const PeerMessage& message) {
    reported = reported || std::holds_alternative<server::PeerReply>(message.body);
  };
  cluster_.Deliver("n1", PeerMessage{cluster_.node("n2").raft().HeaderFor("n1"),
                                     PeerRequest{7, 8, CatchUpRequest{Index(1000)}}});
  ASSERT_TRUE(cluster_.node("n1").raft().is_leader());
  cluster_.AdvanceTime(20);
  EXPECT_FALSE(reported);
}

TEST(WaitingReads, GoToTheLeaderInTimeThoughTheLogGrows) {
  Cluster cluster({.options = {.request_catch_up = false}});
  cluster.Write("n1", "x", "0");
  cluster.AdvanceTime(200);
  const int64_t start = cluster.now_ms();
  const int64_t asked =
      cluster.Send("n2", RywReadRequest{"x", Index(1000), true, Duration::Millis(20)});
  cluster.Write("n1", "x", "1");
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(asked) != nullptr; }));
  EXPECT_EQ(AsError(*cluster.FindReplyBody(asked)).reason, Reason::kTokenFromFuture);
  EXPECT_LE(cluster.now_ms() - start, 24) << "its wait, and two round trips";
}

TEST(WaitingReads, ExcessReadsAreRejectedWithRetryAfter) {
  Cluster cluster({.options = {.max_waiting_reads = 3}});
  cluster.Write("n1", "x", "0");
  cluster.AdvanceTime(200);
  cluster.Partition({{"n1"}, {"n2"}, {"n3"}});
  std::vector<int64_t> asked;
  for (int i = 0; i < 5; ++i) asked.push_back(cluster.Send("n2", RywGet(100)));
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(cluster.FindReplyBody(asked[i]), nullptr);
  for (size_t i = 3; i < 5; ++i) {
    ASSERT_NE(cluster.FindReplyBody(asked[i]), nullptr);
    const Error& error = AsError(*cluster.FindReplyBody(asked[i]));
    EXPECT_EQ(error.code, ErrorCode::kUnavailable);
    EXPECT_EQ(error.reason, Reason::kOverloaded);
    EXPECT_TRUE(error.retry_after_ms);
  }
  EXPECT_EQ(ValueOf(cluster.Ask("n2", RywGet())), "0") << "what can be served is";
}

TEST(WaitingReads, AreBoundedInBytesToo) {
  Cluster cluster({.options = {.max_waiting_bytes = 100'000}});
  cluster.Write("n1", "x", "0");
  cluster.Partition({{"n1"}, {"n2"}, {"n3"}});
  const std::string long_key = '"' + std::string(60'000, 'k') + '"';
  std::vector<int64_t> asked;
  for (int i = 0; i < 3; ++i) {
    asked.push_back(cluster.Send("n2", RywReadRequest{long_key, Index(100), true, {}}));
  }
  EXPECT_EQ(cluster.FindReplyBody(asked[1]), nullptr);
  ASSERT_NE(cluster.FindReplyBody(asked[2]), nullptr);
  EXPECT_EQ(AsError(*cluster.FindReplyBody(asked[2])).reason, Reason::kOverloaded);
}

TEST_F(Waiting, AnExplanationHasTheNumbers) {
  RywReadRequest request{"x", Index(0), true, {}};
  request.explain = true;
  Reply reply = cluster_.AskInSession("n2", request);
  ASSERT_TRUE(reply.explanation);
  EXPECT_EQ(reply.explanation->decision, Explanation::Decision::kServe);
  const Token token = cluster_.AskInSession("n1", Put("1")).session;
  reply = cluster_.AskInSession("n2", request, token);
  EXPECT_EQ(reply.explanation->decision, Explanation::Decision::kProve);
  EXPECT_TRUE(reply.explanation->entry_in_log);
  request.last_write_index = Index(CommitIndexOf(cluster_.AskInSession("n1", Put("2")).body));
  reply = cluster_.AskInSession("n2", request);
  EXPECT_EQ(reply.explanation->decision, Explanation::Decision::kWait);
  EXPECT_EQ(reply.explanation->min_index, request.last_write_index);
  EXPECT_LT(reply.explanation->applied_index, request.last_write_index);
  request.last_write_index = Index(CommitIndexOf(cluster_.AskInSession("n1", Put("3")).body));
  reply = cluster_.AskInSession("n2", request);
  EXPECT_TRUE(reply.explanation->round_trip) << "the last wait has measured it";
}

}  // namespace
}  // namespace tidemark::server::testing
