#include "harness/workload/clients.h"

#include <optional>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/run/tests/fake_transport.h"
#include "harness/workload/explanation.h"
#include "harness/workload/trial.h"

namespace tidemark::run {
namespace {

using ::testing::HasSubstr;

class WorkloadClientsTest : public ::testing::Test {
 protected:
  static constexpr char kWritten[] = R"("type": "write_ok", "commit_index": 5)";
  static constexpr char kAtZero[] = R"("served_by": "n2", "follower_applied_index": 0)";

  const workload::Call& Write(const std::string& node = "n1", std::optional<int64_t> id = {}) {
    return clients_.SendRequest(
        client_, node,
        {.function = check::Function::kWrite, .key = key_, .value = key_, .msg_id = id},
        Duration::Millis(100));
  }
  void Answer(const workload::Call& call, const std::string& fields = kWritten) {
    transport_.DeliverReply(call.client, call.node, call.request, fields);
  }
  // Returns the index that the checker gets for a read at n2 with this reply, or -1.
  int64_t Read(const std::string& fields) {
    Answer(clients_.SendRequest(client_, "n2", {check::Function::kRywRead, key_},
                                workload::kNoTimeout),
           R"("type": "ryw_read_ok", )" + fields);
    const check::Operation& read = clients_.history().operations().back();
    return check::HasIndex(read) ? static_cast<int64_t>(read.index) : -1;
  }

  const json::Json key_ = json::Json::String("x");
  FakeTransport transport_;
  workload::Trial trial_{workload::Workload::kRyw, &transport_};
  workload::Clients& clients_ = trial_.clients();
  workload::Client* const client_ = clients_.AddClient();
};

TEST_F(WorkloadClientsTest, ARequestThatHasEndedLeavesNoDeadline) {
  Write();
  trial_.AdvanceTime(Duration::Millis(10));
  const workload::Call& second = Write();
  ASSERT_EQ(clients_.NextDeadline(), AtMs(110));
  Answer(second);
  EXPECT_TRUE(clients_.IsIdle());
  Write();
  clients_.AbandonPending();
  EXPECT_TRUE(clients_.IsIdle());
}

TEST_F(WorkloadClientsTest, ALateReplyIsNoSecondReplyAndDoesNotEndTheNextRequest) {
  const workload::Call& late = Write();
  trial_.AdvanceTime(Duration::Millis(100));
  EXPECT_FALSE(late.is_pending());
  const workload::Call& next = Write();
  Answer(late);
  EXPECT_FALSE(late.succeeded || late.second_reply);
  EXPECT_TRUE(next.is_pending());
}

TEST_F(WorkloadClientsTest, TheSecondOfSeveralRepliesIsKept) {
  const workload::Call& write = Write();
  for (const char* fields : {kWritten, R"("second": 1)", R"("third": 1)"}) Answer(write, fields);
  EXPECT_NE(write.second_reply.value().body.Find("second"), nullptr);
}

TEST_F(WorkloadClientsTest, AReplyThatDiffersIsKeptEvenIfTheFirstCameTooLate) {
  const workload::Call& write = Write();
  trial_.AdvanceTime(Duration::Millis(100));
  Answer(write);
  Answer(write, R"("type": "write_ok", "commit_index": 6)");
  EXPECT_TRUE(write.second_reply && !write.second_reply_differs);
  Answer(write, R"("type": "error", "code": 11)");
  EXPECT_TRUE(write.second_reply_differs);
  EXPECT_NE(write.second_reply.value().body.Find("code"), nullptr);
}

TEST_F(WorkloadClientsTest, AnEmptyStringIsAValueOnlyIfItMayHaveBeenWritten) {
  const auto is_found_after = [&](const char* answer_to_write) {
    const workload::Request write = {check::Function::kWrite, key_, json::Json::String("")};
    Answer(clients_.SendRequest(client_, "n1", write, workload::kNoTimeout), answer_to_write);
    Read(R"("value": "")");
    return clients_.calls().back().found_value;
  };
  EXPECT_FALSE(is_found_after(R"("type": "error", "code": 11)"));
  EXPECT_TRUE(is_found_after(kWritten));
}

TEST_F(WorkloadClientsTest, AMsgIdThatWasUsedTwiceMayBeAnsweredTwice) {
  const workload::Call& first = Write("n1", 7);
  const workload::Call& second = Write("n1", 7);
  Answer(first);
  Answer(second);
  EXPECT_TRUE(second.succeeded);
  EXPECT_FALSE(second.second_reply);
}

TEST_F(WorkloadClientsTest, AReplyToNoRequestIsIgnored) {
  const workload::Call& write = Write("n1", 7);
  for (const char* fields : {"", R"("in_reply_to": "7")", R"("in_reply_to": 8)"}) {
    EXPECT_EQ(clients_.OnReply({write.client, "n1", ParseFields(fields)}), nullptr);
  }
  EXPECT_TRUE(write.is_pending());
}

TEST_F(WorkloadClientsTest, AnIndexCountsOnlyIfTheFollowerSaysThatItServedTheRead) {
  const std::string applied = R"("follower_applied_index": 3)";
  EXPECT_EQ(Read(applied + R"(, "served_by": "n2")"), 3);
  EXPECT_EQ(Read(applied + R"(, "served_by": "n2", "proved_index": 4)"), 4);
  EXPECT_EQ(Read(applied + R"(, "served_by": "n2", "reason": "served_by_leader")"), -1);
  EXPECT_EQ(Read(applied), -1);
}

TEST_F(WorkloadClientsTest, ZeroIsNoIndexOnceItHasComeWithAValue) {
  EXPECT_EQ(Read(R"("served_by": "n2", "value": 1)"), -1);
  EXPECT_EQ(Read(kAtZero), 0);
  EXPECT_EQ(Read(Concat(kAtZero, R"(, "value": 1)")), -1);
  EXPECT_EQ(Read(kAtZero), -1);
}

TEST_F(WorkloadClientsTest, ZeroIsNoIndexWhileTheNodeMayLead) {
  clients_.set_leader("n2");
  EXPECT_EQ(Read(kAtZero), -1);
  EXPECT_EQ(Read(R"("served_by": "n2", "follower_applied_index": 3)"), 3);
  clients_.set_leader("n1");
  Answer(Write("n1"));
  EXPECT_EQ(Read(kAtZero), 0);
  Answer(Write("n2"), R"("type": "write_ok", "commit_index": 6)");
  EXPECT_EQ(Read(kAtZero), -1);
}

TEST_F(WorkloadClientsTest, AStaleReadBelowTheIndexIsNotBlamedOnTheIndex) {
  Answer(Write());
  Read(R"("follower_applied_index": 4)");
  const workload::TrialResult result = trial_.Finish();
  ASSERT_FALSE(result.violations.empty());
  EXPECT_THAT(workload::Explain(result).cause_text, HasSubstr("n2 had applied only index 4"));
}

TEST_F(WorkloadClientsTest, AStaleReadIsBlamedOnARedirectOnlyIfTheMessagesShowOne) {
  Answer(Write());
  Read(R"("served_by": "n1")");
  ClusterOutcome outcome = {trial_.Finish()};
  ASSERT_FALSE(outcome.trial_result.violations.empty());
  EXPECT_THAT(workload::Explain(outcome.trial_result).cause_text,
              HasSubstr("n2 exchanged no messages"));
  const Time now = transport_.Now();
  outcome = WithMessage(WithMessage(outcome, {"n2", "n1", now, now}), {"n1", "n2", now, now});
  EXPECT_THAT(workload::Explain(outcome.trial_result).cause_text,
              HasSubstr("n2 redirected the read"));
}

TEST_F(WorkloadClientsTest, AStaleReadAfterAWriteWithoutAnIndexIsBlamedOnThatWrite) {
  Answer(Write(), R"("type": "write_ok")");
  Read(R"("follower_applied_index": 4)");
  const workload::TrialResult result = trial_.Finish();
  ASSERT_FALSE(result.violations.empty());
  EXPECT_THAT(workload::Explain(result).cause_text, HasSubstr("had no commit_index"));
}

}  // namespace
}  // namespace tidemark::run
