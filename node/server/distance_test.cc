// What requests cost when the nodes are far apart.
#include "gtest/gtest.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {
namespace {

class FarApart : public Queries {
 protected:
  FarApart()
      : Queries({.delay = Duration::Millis(40), .options = {.raft = {.fast_reads = true}}}) {}

  static protocol::RywReadRequest Linearizable(bool prefer_follower) {
    protocol::RywReadRequest read = GetWithBounds({.max_staleness = Duration()});
    read.prefer_follower = prefer_follower;
    return read;
  }
  const std::vector<protocol::RequestBody> reads_{Get(), Linearizable(true), Linearizable(false)};
};

TEST_F(FarApart, ALinearizableReadTakesOneRoundTripAtEveryNode) {
  for (const char* node : {"n1", "n2", "n3"}) {
    for (const protocol::RequestBody& read : reads_) {
      const std::string value = std::to_string(cluster_.now_ms());
      cluster_.Write("n1", "x", value);
      cluster_.AdvanceTime(7);
      const int64_t began = cluster_.now_ms();
      EXPECT_EQ(ValueOf(cluster_.Ask(node, read)), value);
      EXPECT_EQ(cluster_.now_ms() - began, 80) << node << " " << read.index();
    }
  }
}

TEST_F(FarApart, AnAnswerDoesNotCountForAReadThatCameAfterItsQuestion) {
  for (const protocol::RequestBody& read : reads_) {
    const int64_t first = cluster_.Send("n2", read);
    cluster_.AdvanceTime(30);
    const int64_t second = cluster_.Send("n2", read);
    cluster_.AdvanceTime(60);
    EXPECT_NE(cluster_.FindReplyBody(first), nullptr);
    EXPECT_EQ(cluster_.FindReplyBody(second), nullptr);
  }
}

TEST(FirstLeader, StaysWithMaelstromsSlowMessages) {
  for (const int64_t latency : {300, 600}) {
    Cluster cluster({.delay = Duration::Millis(latency),
                     .options = {.raft = {.silent_until_contacted = true},
                                 .bootstrap_after = Duration::Millis(250)}});
    cluster.AdvanceTime(20'000);
    EXPECT_EQ(cluster.leader(), "n1");
    EXPECT_EQ(cluster.node("n1").raft().term(), Term(1));
  }
}

}  // namespace
}  // namespace tidemark::server::testing
