#include "harness/workload/read_back.h"

#include <cstddef>
#include <cstdint>
#include <string>

#include "gtest/gtest.h"
#include "harness/run/tests/fake_transport.h"

namespace tidemark::run {
namespace {

// Each write is of a new key, and its value is that key. n1 is the only node.
class ReadBackBatchesTest : public ::testing::Test {
 protected:
  using Sent = FakeTransport::SentRequest;
  static constexpr size_t kBatch = 32;

  void SetUp() override {
    ASSERT_TRUE(transport_.world().Start("n1").ok());
    transport_.make_reply = [this](const Sent& sent) -> std::string {
      if (sent.body.Find("value") != nullptr) {
        return Concat(R"("type": "write_ok", "commit_index": )", ++index_);
      }
      transport_.is_stopped = stops_at_read_;
      if (ignores_reads_) return "";
      return Concat(R"("type": "ryw_read_ok", "value": )", sent.body.Find("key")->ToMessageText());
    };
  }

  void WriteKeys(size_t clients, int keys_of_each) {
    for (size_t i = 0; i < clients; ++i) {
      workload::Client* const client = trial_.clients().AddClient();
      for (int k = 0; k < keys_of_each; ++k) {
        const json::Json key = json::Json::Number(index_);
        ASSERT_TRUE(trial_.AwaitCall(trial_.clients().SendRequest(
            client, "n1", {check::Function::kWrite, key, key}, workload::kNoTimeout)));
      }
    }
  }
  // Returns the number of reads. Without a leader, ReadBack has a single round.
  size_t ReadBackOnce() {
    const size_t before = trial_.clients().calls().size();
    workload::ReadBack(&trial_, &probes_, {"n1"}, Duration(), Duration());
    return trial_.clients().calls().size() - before;
  }

  int64_t index_ = 0;
  bool ignores_reads_ = false;
  bool stops_at_read_ = false;
  FakeTransport transport_;
  workload::Trial trial_{workload::Workload::kRyw, &transport_};
  workload::Probes probes_{&trial_, {}};
};

TEST_F(ReadBackBatchesTest, EachKeyIsReadOnce) {
  WriteKeys(kBatch + 1, 2);
  EXPECT_EQ(ReadBackOnce(), (kBatch + 1) * 2);
}

TEST_F(ReadBackBatchesTest, ASilentNodeGetsOnlyOneBatch) {
  WriteKeys(kBatch + 1, 1);
  ignores_reads_ = true;
  EXPECT_EQ(ReadBackOnce(), kBatch);
}

TEST_F(ReadBackBatchesTest, NoBatchFollowsOnceTheRunHasStopped) {
  WriteKeys(kBatch + 1, 1);
  stops_at_read_ = true;
  EXPECT_EQ(ReadBackOnce(), kBatch);
}

}  // namespace
}  // namespace tidemark::run
