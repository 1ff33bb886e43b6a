#include "harness/workload/trial.h"

#include <cstddef>
#include <string>

#include "gtest/gtest.h"
#include "harness/run/tests/fake_transport.h"

namespace tidemark::run {
namespace {

class TrialJudgingTest : public ::testing::Test {
 protected:
  void Serve(check::Function function, const std::string& fields) {
    const workload::Call& call =
        trial_.clients().SendRequest(client_, "n1", {function, key_, key_}, workload::kNoTimeout);
    transport_.DeliverReply(call.client, call.node, call.request, fields);
  }
  void WriteUntilServed(size_t count) {
    while (trial_.served_count() < count) {
      Serve(check::Function::kWrite,
            Concat(R"("type": "write_ok", "commit_index": )", trial_.served_count() + 1));
    }
    trial_.MaybeCheckHistory();
  }
  void ReadNothingAfterWrites(size_t count) {
    WriteUntilServed(count);
    ASSERT_FALSE(trial_.has_violation());
    Serve(check::Function::kRywRead, R"("type": "ryw_read_ok", "value": null)");
    trial_.MaybeCheckHistory();
  }

  const json::Json key_ = json::Json::String("x");
  FakeTransport transport_;
  workload::Trial trial_{workload::Workload::kRyw, &transport_};
  workload::Client* const client_ = trial_.clients().AddClient();
};

TEST_F(TrialJudgingTest, ALongHistoryIsJudgedAtOnceByDefault) {
  ReadNothingAfterWrites(200);
  EXPECT_TRUE(trial_.has_violation());
}

TEST_F(TrialJudgingTest, AShortHistoryIsJudgedAtOnceDespiteBatches) {
  trial_.CheckLongHistoriesInBatches();
  ReadNothingAfterWrites(199);
  EXPECT_TRUE(trial_.has_violation());
}

TEST_F(TrialJudgingTest, ABatchIsJudgedWhenTheHistoryHasGrownByAnEighth) {
  trial_.CheckLongHistoriesInBatches();
  ReadNothingAfterWrites(200);
  WriteUntilServed(224);
  EXPECT_FALSE(trial_.has_violation());
  WriteUntilServed(225);
  EXPECT_TRUE(trial_.has_violation());
}

}  // namespace
}  // namespace tidemark::run
