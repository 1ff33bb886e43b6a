// No kind of request can starve another, if new inputs come while answers wait.
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/reply_budget.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {

using protocol::ClientRequest;
using protocol::ReplyBody;
using protocol::RequestBody;
using protocol::RywReadRequest;
using protocol::ScanOk;
using protocol::ScanRequest;
using protocol::ServedByLeader;
using protocol::WriteRequest;

namespace {

constexpr size_t kMiB = size_t{1} << 20;

Time AtMs(int64_t ms) { return Time() + Duration::Millis(ms); }

// Returns the budget at `next_ms`, after a step at 1,000 ms has counted 250,000 keys.
AnswerBudget AfterCount(bool with_writes, int64_t next_ms,
                        RequestClass kind = RequestClass::kScan) {
  AnswerBudget budget(kMiB, /*interleaves=*/true);
  budget.BeginStep(AtMs(1'000));
  budget.Spend(kind, 4'000'000);
  if (with_writes) budget.NoteActive(RequestClass::kWrite);
  budget.BeginStep(AtMs(next_ms));
  return budget;
}

TEST(Throttling, ScansAndChangesGetAThirdOfTheTimeWhileOthersWork) {
  for (const RequestClass kind : {RequestClass::kScan, RequestClass::kChanges}) {
    AnswerBudget budget = AfterCount(/*with_writes=*/true, 1'004, kind);
    EXPECT_TRUE(budget.spent(kind));
    EXPECT_FALSE(budget.spent(RequestClass::kRead));
    EXPECT_EQ(budget.NextStep(kind), AtMs(1'012));
    budget.BeginStep(AtMs(1'012));
    EXPECT_FALSE(budget.spent(kind));
  }
}

TEST(Throttling, ScansThatAreAloneGetAllTheTime) {
  EXPECT_FALSE(AfterCount(/*with_writes=*/false, 1'004).spent(RequestClass::kScan));
}

TEST(Throttling, IdleTimeIsNotTakenForTheCostOfAScan) {
  EXPECT_FALSE(AfterCount(/*with_writes=*/true, 1'050).spent(RequestClass::kScan));
}

// Each scan uses up the budget of a step.
class Fairness : public Queries {
 protected:
  Fairness()
      : Queries({.options = {.answer_bytes_per_step = 500, .applied_bytes_per_step = kMiB}}) {
    Set("big", Text(std::string(1'000, 'v')));
    cluster_.Advance(200);
  }

  // One step of n1, which gets `inputs` after new scans: more than it can answer.
  void StepWithScans(std::vector<Input> inputs = {}) {
    for (int i = 0; i < 2; ++i) inputs.insert(inputs.begin(), Request(ScanRequest{}));
    cluster_.DeliverTogether("n1", std::move(inputs));
  }
  ClientRequest Request(RequestBody body) { return {{"c1", ++last_id_}, std::move(body)}; }

  // Returns the questions that n2 asks for `body`, and delivers none.
  std::vector<Input> QuestionsFor(RequestBody body) {
    std::vector<Input> questions;
    cluster_.lose = [&](const PeerMessage& message) {
      if (Asks<ForwardRead>(message)) questions.emplace_back(message);
      return Asks<ForwardRead>(message);
    };
    cluster_.Send("n2", std::move(body));
    cluster_.lose = nullptr;
    return questions;
  }

  int64_t last_id_ = 1'000;
};

TEST_F(Fairness, AStepThatAnswersAScanAppliesAllEntriesAndWakesTheirWatcher) {
  const int64_t watcher = cluster_.Send("n1", ChangesOf("w", Position(), 60'000));
  std::vector<Input> acknowledgements;
  cluster_.lose = [&](const PeerMessage& message) {
    if (message.header.to.id == "n1") acknowledgements.emplace_back(message);
    return message.header.to.id == "n1";
  };
  std::vector<Input> writes;
  for (int i = 0; i < 30; ++i)
    writes.emplace_back(Request(WriteRequest{protocol::Write{Text("w"), "1"}}));
  const uint64_t before = cluster_.node("n1").applied().value();
  cluster_.DeliverTogether("n1", std::move(writes));
  cluster_.Advance(5);
  StepWithScans(acknowledgements);
  EXPECT_EQ(cluster_.node("n1").applied().value(), before + 30);
  EXPECT_NE(cluster_.Answer(watcher), nullptr);
}

TEST_F(Fairness, ReadsOfAKeyOrOfFewKeysDoNotQueueWithScans) {
  for (const RequestBody& body : std::vector<RequestBody>{
           GetWith({}), ScanRequest{protocol::Scan{.prefix = Text("w"), .limit = 10}}}) {
    const ClientRequest read = Request(body);
    StepWithScans({read});
    EXPECT_NE(cluster_.Answer(read.from.request), nullptr) << body.index();
  }
}

TEST_F(Fairness, NewScansDoNotPassThoseThatWait) {
  const ClientRequest waits = Request(ScanRequest{});
  StepWithScans({waits});
  for (int i = 0; i < 2; ++i) StepWithScans();
  EXPECT_NE(cluster_.Answer(waits.from.request), nullptr);
}

TEST_F(Fairness, ForwardedReadsGetTheirTurn) {
  for (const RequestBody& body : std::vector<RequestBody>{GetOwn(1, /*prefer_follower=*/false),
                                                          ScanRequest{.prefer_follower = false}}) {
    const std::vector<Input> questions = QuestionsFor(body);
    ASSERT_EQ(questions.size(), 1u);
    int served = 0;
    cluster_.on_send = [&](const PeerMessage& message) { served += Tells<ReadServed>(message); };
    StepWithScans(questions);
    for (int i = 0; i < 4; ++i) StepWithScans();
    cluster_.on_send = nullptr;
    EXPECT_EQ(served, 1) << body.index();
  }
}

TEST_F(Fairness, AForwardedReadIsRetriedLessAndLessOften) {
  int asked = 0;
  cluster_.on_send = [&](const PeerMessage& message) { asked += Asks<ForwardRead>(message); };
  cluster_.lose = [](const PeerMessage& message) { return Tells<ReadServed>(message); };
  cluster_.Send("n2", GetOwn(1, /*prefer_follower=*/false));
  cluster_.Advance(4'000);
  EXPECT_EQ(asked, 5) << "after 0, 250, 750, 1,750 and 3,750 ms";
  cluster_.on_send = nullptr;
}

TEST_F(Fairness, AShortReadDoesNotWaitForAllLongOnesBeforeIt) {
  std::vector<Input> long_reads;
  for (int i = 0; i < 20; ++i) long_reads.emplace_back(Request(RywReadRequest{Text("big")}));
  cluster_.DeliverTogether("n1", std::move(long_reads));
  EXPECT_TRUE(IsAnsweredAtOnce("n1", GetWith({})));
  EXPECT_EQ(cluster_.Answer(last_id_), nullptr);
}

using LargePages = Queries;

TEST_F(LargePages, AreForwarded) {
  constexpr size_t kKeys = 30'000;
  protocol::Txn txn;
  for (size_t i = 0; i < kKeys; ++i) {
    txn.ops.push_back({protocol::TxnOp::Kind::kWrite, Concat(i), "1"});
    if (txn.ops.size() == kKeys / 3) cluster_.Ask("n1", WriteRequest{std::exchange(txn, {})});
  }
  const ReplyBody reply = cluster_.Ask(
      "n2", ScanRequest{.scan = protocol::Scan{.limit = kKeys}, .prefer_follower = false});
  const auto* const ok = std::get_if<ScanOk>(&reply);
  ASSERT_NE(ok, nullptr) << AsError(reply).text;
  EXPECT_EQ(ok->page.items.size(), kKeys);
  EXPECT_TRUE(std::holds_alternative<ServedByLeader>(ok->served));
}

TEST_F(LargePages, AreSplitForForwardingIfKeysAreLong) {
  for (const char c : {'a', 'b', 'c'}) Set(std::string(1'000'000, c), "1");
  const ReplyBody reply = cluster_.Ask("n2", ScanRequest{.prefer_follower = false});
  const auto* const ok = std::get_if<ScanOk>(&reply);
  ASSERT_NE(ok, nullptr) << AsError(reply).text;
  ASSERT_EQ(ok->page.items.size(), 1u);
  EXPECT_TRUE(ok->page.next == ok->page.items[0].key);
}

}  // namespace
}  // namespace tidemark::server::testing
