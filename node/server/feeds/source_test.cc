// What a real node tells its subscribers about its freshness, and when it ends their feeds.
#include <variant>

#include "gtest/gtest.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {
namespace {

class FeedingNode : public Queries {
 protected:
  static protocol::FreshnessOk AskAt(Cluster* cluster, const NodeId& node, int64_t max_age_ms,
                                     bool confirm = false) {
    const protocol::FeedRequest peer_request{.kind = protocol::FeedRequest::Kind::kFreshness,
                                             .max_age = Duration::Millis(max_age_ms),
                                             .wants_confirmation = confirm};
    return std::get<protocol::FreshnessOk>(cluster->Ask(node, peer_request));
  }
};

TEST_F(FeedingNode, AsksTheLeaderOnlyIfItIsTooOldOrMustConfirm) {
  const protocol::Session written = Set("a", "1");
  const Duration round = Duration::Millis(4);
  EXPECT_TRUE(
      (AskAt(&cluster_, "n2", 100) == protocol::FreshnessOk{written, Duration(), round, 5, "n1"}));
  EXPECT_TRUE(
      (AskAt(&cluster_, "n2", 100) == protocol::FreshnessOk{written, round, Duration(), 5, "n1"}));
  const protocol::FreshnessOk answer = AskAt(&cluster_, "n2", 100, /*confirm=*/true);
  EXPECT_TRUE(answer.is_confirmed && answer.waited == round);
}

TEST_F(FeedingNode, ConfirmsNothingWhileItLacksAWriteOrAQuorum) {
  DropEntriesToN2();
  Set("a", "1");
  for (const char* const node : {"n2", "n1"}) {
    const protocol::FreshnessOk answer = AskAt(&cluster_, node, 100, /*confirm=*/true);
    EXPECT_FALSE(answer.is_confirmed || answer.age) << node;
    EXPECT_EQ(answer.waited, protocol::kFreshnessTimeout);
    CutOffLeader();
  }
}

TEST_F(FeedingNode, RepeatsALostQuestionButNotAtEachStep) {
  int asked = 0;
  cluster_.should_drop = [&](const PeerMessage& message) {
    return IsPeerRequest<ReadIndexRequest>(message) && ++asked == 1;
  };
  const protocol::FreshnessOk answer = AskAt(&cluster_, "n2", 100, /*confirm=*/true);
  EXPECT_TRUE(answer.is_confirmed && answer.waited > Duration::Millis(100));
  EXPECT_EQ(asked, 2);
}

TEST_F(FeedingNode, IsAlwaysFreshIfItIsAlone) {
  Cluster alone({.node_ids = {"n1"}});
  alone.Write("n1", "x", "0");
  alone.AdvanceTime(500);
  const protocol::FreshnessOk answer = AskAt(&alone, "n1", 9'000, /*confirm=*/true);
  EXPECT_TRUE(answer.is_confirmed && answer.age == Duration() && answer.waited == Duration());
}

TEST_F(FeedingNode, EndsItsFeedsWhenItDrainsOrStops) {
  protocol::Session ahead = CurrentPosition();
  ahead.index += 9;
  for (const bool stops : {false, true}) {
    const int64_t feed = cluster_.Send("n2", protocol::FeedRequest{.since = ahead});
    cluster_.DeliverTogether("n2", {stops ? Input(NodeStopping()) : Input(NodeDraining())});
    ExpectUnavailable(AwaitReply(feed, 0), protocol::Reason::kCancelled);
  }
}

}  // namespace
}  // namespace tidemark::server::testing
