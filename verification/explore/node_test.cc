// The explorer's events keep their meaning after a node has lengthened its timeouts.
#include "verification/explore/node.h"

#include <cstddef>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/time.h"
#include "gtest/gtest.h"

namespace tidemark::explore {
namespace {

// n1 leads, and has just heard of a round trip to n2 that took 400 ms.
class LongerTimeouts : public ::testing::Test {
 protected:
  void SetUp() override {
    for (size_t n = 0; n < 3; ++n) {
      nodes_.emplace_back(n, WorldOptions(), DurableState()).Start(&out_);
    }
    n1().Bootstrap(&out_);
    do {
      for (const raft::Message& message : std::exchange(out_.messages, {})) {
        nodes_[NodeNumberOf(message.header.to.id)].Deliver(message, &out_);
      }
      for (Node& node : nodes_) {
        while (node.pending_steps() > 0) node.Sync(&out_);
      }
    } while (!out_.messages.empty());
    const Time sent_at = n1().now();
    n1().WaitUntil(sent_at + Duration::Millis(400));
    n1().Deliver(PongFor(n1().now()), &out_);
    n1().Deliver(PongFor(sent_at), &out_);
    n1().SendHeartbeat(&out_);
    ASSERT_TRUE(n1().raft().is_leader());
  }

  Node& n1() { return nodes_[0]; }
  Node& n2() { return nodes_[1]; }
  raft::Message PongFor(Time sent_at) {
    return {n2().raft().HeaderFor("n1"),
            raft::Pong{n1().raft().term(), raft::BootId(1), sent_at, Duration()}};
  }

  std::vector<Node> nodes_;
  StepOutput out_;
};

TEST_F(LongerTimeouts, TheLeaderOutlastsTheConfiguredTimeout) {
  n1().WaitUntil(n1().now() + raft::Options().election_timeout_max);
  n1().SendHeartbeat(&out_);
  EXPECT_TRUE(n1().raft().is_leader());
}

TEST_F(LongerTimeouts, ALeaderThatTimesOutStepsDown) {
  n1().TimeOut(&out_);
  EXPECT_FALSE(n1().raft().is_leader());
}

TEST_F(LongerTimeouts, APongThatComesTooLateDoesNotKeepTheLeader) {
  n1().DeliverTooLate(PongFor(n1().now()), &out_);
  EXPECT_FALSE(n1().raft().is_leader());
}

TEST_F(LongerTimeouts, AFollowerVotesAfterASilence) {
  n1().SendHeartbeat(&out_);
  for (const raft::Message& message : std::exchange(out_.messages, {})) {
    if (message.header.to.id == "n2") n2().Deliver(message, &out_);
  }
  const raft::Raft& n3 = nodes_[2].raft();
  n2().DeliverAfterSilence(
      {n3.HeaderFor("n2"),
       raft::RequestVote{raft::ElectionKind::kPreVote, n3.term().Next(), n3.log().last_position()}},
      &out_);
  EXPECT_TRUE(std::get<raft::Vote>(out_.messages.back().body).granted);
}

TEST_F(LongerTimeouts, ACandidateCampaignsAgainAfterALatePong) {
  while (n1().raft().is_leader()) n1().TimeOut(&out_);
  n1().Campaign(&out_);
  n1().Sync(&out_);
  const Term first = n1().raft().term();
  n1().Deliver(PongFor(Time()), &out_);
  n1().Campaign(&out_);
  EXPECT_EQ(n1().raft().term(), first.Next());
}

TEST(NodeFingerprint, DependsOnTheClockBecausePongsCarryItsTimes) {
  Node node(0, WorldOptions(), DurableState());
  StepOutput out;
  node.Start(&out);
  node.WaitUntil(Time() + Duration::Millis(1'000));
  const Node earlier(node);
  node.WaitUntil(Time() + Duration::Millis(2'000));
  EXPECT_NE(node.Fingerprint(), earlier.Fingerprint());
}

}  // namespace
}  // namespace tidemark::explore
