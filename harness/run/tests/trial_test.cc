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
        trial_.clients().Ask(client_, "n1", {function, key_, key_}, workload::kNoTimeout);
    transport_.Reply(call.client, call.node, call.request, fields);
  }
  void WriteUntilServed(size_t count) {
    while (trial_.served() < count) {
      Serve(check::Function::kWrite,
            Concat(R"("type": "write_ok", "commit_index": )", trial_.served() + 1));
    }
    trial_.Judge();
  }
  void ReadNothingAfterWrites(size_t count) {
    WriteUntilServed(count);
    ASSERT_FALSE(trial_.violated());
    Serve(check::Function::kRywRead, R"("type": "ryw_read_ok", "value": null)");
    trial_.Judge();
  }

  const json::Json key_ = json::Json::String("x");
  FakeTransport transport_;
  workload::Trial trial_{workload::Workload::kRyw, &transport_};
  workload::Client* const client_ = trial_.clients().Add();
};

TEST_F(TrialJudgingTest, ALongHistoryIsJudgedAtOnceByDefault) {
  ReadNothingAfterWrites(200);
  EXPECT_TRUE(trial_.violated());
}

TEST_F(TrialJudgingTest, AShortHistoryIsJudgedAtOnceDespiteBatches) {
  trial_.JudgeLongHistoriesInBatches();
  ReadNothingAfterWrites(199);
  EXPECT_TRUE(trial_.violated());
}

TEST_F(TrialJudgingTest, ABatchIsJudgedWhenTheHistoryHasGrownByAnEighth) {
  trial_.JudgeLongHistoriesInBatches();
  ReadNothingAfterWrites(200);
  WriteUntilServed(224);
  EXPECT_FALSE(trial_.violated());
  WriteUntilServed(225);
  EXPECT_TRUE(trial_.violated());
}

}  // namespace
}  // namespace tidemark::run
