// A lazy replica gives the oldest answer that the guarantees allow.
#include "gtest/gtest.h"
#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {
namespace {

class LazyReplica : public ReplicaFixture {
 protected:
  LazyReplica() {
    StartReady({.name = "r1", .upstreams = {"n2"}, .change_history_bytes = 50'000, .lazy = true});
  }
  std::string ValueOfX(const Token& token = {}, const protocol::ReadBounds& bounds = {}) {
    return Listed(Ask("r1", ReadOf("x", bounds), token).body);
  }
};

TEST_F(LazyReplica, AppliesOnlyWhatATokenDemands) {
  const int64_t writes[] = {Send("n1", WriteOf("x", "1")), Send("n1", WriteOf("x", "2")),
                            Send("n1", WriteOf("x", "3"))};
  fleet_.Advance(5'000);
  EXPECT_EQ(ValueOfX(), "0");
  EXPECT_EQ(ValueOfX(Await(writes[1]).session), "2");
  EXPECT_EQ(ValueOfX(Await(writes[0]).session), "2");
  EXPECT_EQ(ValueOfX(Await(writes[2]).session), "3");
}

TEST_F(LazyReplica, IsNotAdvancedByWritesWatchesProbesOrLinearizableReads) {
  const Token before = Ask("r1", ReadOf("x")).session;
  const Token wrote = Set("x", "1", "r1");
  EXPECT_EQ(Listed(Ask("r1", ChangesOf("x", before), wrote).body), "\"x\"=1 ");
  EXPECT_EQ(ValueOfX(wrote, Within(0)), "1");
  EXPECT_EQ(Ask("r1", ReadOf(""), wrote).session, wrote);
  EXPECT_EQ(ValueOfX(before), "0");
}

TEST_F(LazyReplica, ReportsAScanOnlyIfItsDirectionCoversTheMissedWrite) {
  const LazyReport& report = *const_cast<Replica&>(fleet_.replica("r1")).lazy_report();
  Set("x", "1");
  fleet_.Advance(100);
  Ask("r1", protocol::ScanRequest{protocol::Scan{.after = R"("y")"}});
  EXPECT_EQ(report.outdated, 0u);
  Ask("r1", protocol::ScanRequest{protocol::Scan{.after = R"("y")", .reverse = true}});
  EXPECT_EQ(report.outdated, 1u);
}

TEST_F(LazyReplica, KeepsAStalenessBound) {
  Set("x", "1");
  fleet_.Advance(1'100);
  EXPECT_EQ(ValueOfX({}, Within(1'000)), "1");
  EXPECT_EQ(ValueOfX({}, Within(60'000)), "0");
}

TEST_F(LazyReplica, AppliesTheOldestEntriesBeyondItsLimit) {
  Set("x", "1");
  for (int i = 0; i < 6; ++i) Set("y", LongText(10'000));
  Set("x", "2");
  EXPECT_EQ(ValueOfX(), "1");
}

}  // namespace
}  // namespace tidemark::replica::testing
