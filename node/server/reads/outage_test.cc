// Reads with stale_if_error.
#include <optional>
#include <utility>
#include <variant>

#include "gtest/gtest.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {

using protocol::IfBehind;
using protocol::kAnyAge;
using protocol::ReadBounds;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::RywReadOk;
using protocol::RywReadRequest;
using protocol::ScanOk;
using protocol::ScanRequest;

namespace {

class Outage : public Queries {
 protected:
  using Queries::Queries;

  static ReadBounds OrStale(Duration age = kAnyAge, int64_t max_staleness_ms = 100) {
    return {.max_staleness = Duration::Millis(max_staleness_ms), .stale_if_error = age};
  }
  static ReadBounds BoundsOf(const ReplyBody& body) {
    if (const auto* page = std::get_if<ScanOk>(&body)) return page->bounds;
    const auto* ok = std::get_if<RywReadOk>(&body);
    return ok == nullptr ? AsError(body).bounds : ok->bounds;
  }
  static void ExpectStale(const ReplyBody& body) {
    EXPECT_EQ(ValueOf(body), "0");
    EXPECT_TRUE(BoundsOf(body).stale);
    EXPECT_FALSE(BoundsOf(body).max_staleness);
  }
  // n2 was fresh a second ago, and has been cut off since.
  void Begin() {
    ASSERT_EQ(BoundsOf(cluster_.Ask("n2", GetWith(OrStale()))), OrStale());
    CutOffN2();
    cluster_.Advance(1'000);
  }

  const int64_t outage_ms_ = 2 * Options().raft.election_timeout_max.ToMillis();
};

TEST_F(Outage, BeginsAfterTwoElectionTimeoutsAndEndsWithARenewal) {
  Begin();
  const int64_t before_ms = cluster_.now_ms();
  ExpectStale(cluster_.Ask("n2", GetWith(OrStale())));
  EXPECT_EQ(cluster_.now_ms() - before_ms, outage_ms_);
  ExpectStale(cluster_.Ask("n2", GetWith(OrStale()), 0));
  EXPECT_TRUE(
      BoundsOf(cluster_.Ask(
                   "n2",
                   ScanRequest{.scan = protocol::BatchRead{.keys = {"x"}}, .bounds = OrStale()}, 0))
          .stale);
  EXPECT_EQ(cluster_.node("n2").read_counters().served_stale, 3u);
  cluster_.Write("n1", "x", "1");
  cluster_.Heal();
  cluster_.Advance(500);
  const ReplyBody fresh = cluster_.Ask("n2", GetWith(OrStale()));
  EXPECT_EQ(ValueOf(fresh), "1");
  EXPECT_EQ(BoundsOf(fresh), OrStale());
}

TEST_F(Outage, AReadThatLacksOnlyEntriesDoesNotBlameTheLeader) {
  cluster_.lose = [](const PeerMessage& message) {
    return std::holds_alternative<PeerRequest>(message.body);
  };
  RywReadRequest read = GetWith(OrStale(), /*index=*/99);
  read.max_wait = Duration::Millis(60'000);
  const protocol::Error error = AsError(cluster_.Ask("n2", read, 60'000));
  EXPECT_TRUE(error.text.starts_with("n2: this node is behind")) << error.text;
}

TEST_F(Outage, AlsoAppliesToALeader) {
  cluster_.Ask("n1", GetWith(OrStale()));
  CutOffLeader();
  cluster_.Advance(100);
  ASSERT_TRUE(cluster_.node("n1").raft().leads());
  ExpectStale(cluster_.Ask("n1", GetWith(OrStale())));
}

TEST_F(Outage, IsNotTriggeredByAnElection) {
  cluster_.Ask("n2", GetWith(OrStale()));
  cluster_.Kill("n1");
  cluster_.Advance(100);
  EXPECT_EQ(BoundsOf(cluster_.Ask("n2", GetWith(OrStale()))), OrStale());
}

TEST_F(Outage, ReportedAgeAllowsForClockDriftAndIsEnforced) {
  const int64_t asked_ms = cluster_.now_ms();
  cluster_.Send("n2", GetWith(OrStale()));
  cluster_.Advance(10);
  CutOffN2();
  cluster_.Advance(1'000);
  cluster_.Ask("n2", GetWith(OrStale()));
  cluster_.Advance(asked_ms + 9'000 - cluster_.now_ms());
  const Duration age = Duration::Millis(10'000);
  EXPECT_EQ(BoundsOf(cluster_.Ask("n2", GetWith(OrStale(age)), 0)).stale, protocol::Staleness{age});
  cluster_.Advance(1);
  ExpectUnavailable(cluster_.Ask("n2", GetWith(OrStale(age))), Reason::kStale);
}

TEST_F(Outage, UnknownAgeIsServedOnlyIfAnyAgeIsAccepted) {
  CutOffN2();
  ExpectUnavailable(cluster_.Ask("n2", GetWith(OrStale(Duration::Millis(86'400'000)))),
                    Reason::kStale);
  EXPECT_EQ(BoundsOf(cluster_.Ask("n2", GetWith(OrStale()), 0)).stale, protocol::Staleness());
}

TEST_F(Outage, NeverRelaxesTheSession) {
  Begin();
  const protocol::Session token = *cluster_.AskInSession("n1", Put("1")).session;
  ExpectStale(cluster_.Ask("n2", GetWith(OrStale())));
  ExpectUnavailable(cluster_.AskInSession("n2", GetWith(OrStale()), token).body, Reason::kNoLeader);
  ExpectUnavailable(cluster_.Ask("n2", GetWith(OrStale(), token.index)), Reason::kNoLeader);
  const ScanRequest batch{.scan = protocol::BatchRead{.keys = {"x"}}, .bounds = OrStale()};
  ExpectUnavailable(cluster_.AskInSession("n2", batch, token).body, Reason::kNoLeader);
}

TEST_F(Outage, RelaxesNoOtherRead) {
  Begin();
  ExpectStale(cluster_.Ask("n2", GetWith(OrStale())));
  ExpectUnavailable(cluster_.Ask("n2", GetWith(Within(100))), Reason::kStale);
  ExpectUnavailable(cluster_.Ask("n2", GetWith(OrStale(kAnyAge, 0))), Reason::kNoLeader);
  ExpectUnavailable(cluster_.Ask("n2", ChangesOf("", {}, 0, OrStale())), Reason::kStale);
}

TEST_F(Outage, IsFoundByReadsThatDoNotWait) {
  RywReadRequest fails = GetWith(OrStale());
  fails.bounds.if_behind = IfBehind::kFail;
  RywReadRequest hurries = GetWith(OrStale());
  hurries.max_wait = Duration();
  for (const RywReadRequest& read : {fails, hurries}) {
    Begin();
    ExpectUnavailable(cluster_.Ask("n2", read, 0), Reason::kStale);
    cluster_.Advance(outage_ms_);
    ExpectStale(cluster_.Ask("n2", read, 0));
    cluster_.Heal();
    cluster_.Advance(500);
  }
}

TEST_F(Outage, ServesReadsThatPreferTheLeader) {
  RywReadRequest read = GetWith(OrStale(Duration::Millis(60'000)));
  read.prefer_follower = false;
  const ReplyBody usual = cluster_.Ask("n2", read);
  EXPECT_EQ(ValueOf(usual), "0");
  EXPECT_EQ(Follower(usual), nullptr);
  cluster_.Advance(100);
  CutOffN2();
  cluster_.Advance(1'000);
  ExpectStale(cluster_.Ask("n2", read, outage_ms_));
  ExpectStale(cluster_.Ask("n2", read, 0));
}

TEST_F(Outage, IsNotClaimedByALaggingFollowerWhoseLeaderAnswers) {
  StarveN2();
  cluster_.Write("n1", "x", "1");
  for (const int64_t bound_ms : {100, 3'000, 10'000, 60'000}) {
    cluster_.Advance(bound_ms + 100);
    for (const int64_t pause_ms : {0, 200, 700, 1'500, 6'000}) {
      cluster_.Advance(pause_ms);
      EXPECT_EQ(ValueOf(cluster_.Ask("n2", GetWith(OrStale(kAnyAge, bound_ms)))), "1")
          << "with a bound of " << bound_ms << " ms, after " << pause_ms << " ms";
    }
  }
}

TEST_F(Outage, IsNotClaimedBecauseOfOneLostRequest) {
  bool is_first = true;
  cluster_.lose = [&](const PeerMessage& message) {
    return Asks<ReadIndexRequest>(message) && std::exchange(is_first, false);
  };
  RywReadRequest read = GetWith(OrStale(kAnyAge, 60'000));
  read.bounds.if_behind = IfBehind::kFail;
  read.max_wait = Duration();
  cluster_.Send("n2", read);
  cluster_.Advance(outage_ms_);
  EXPECT_EQ(BoundsOf(cluster_.Ask("n2", read)), read.bounds);
}

TEST_F(Outage, EndsWithTheReadIndexOfALinearizableRead) {
  bool loses = true;
  cluster_.lose = [&](const PeerMessage& message) {
    return loses && Asks<ReadIndexRequest>(message);
  };
  RywReadRequest read = GetWith(OrStale());
  read.bounds.if_behind = IfBehind::kFail;
  read.max_wait = Duration();
  ExpectUnavailable(cluster_.Ask("n2", read), Reason::kStale);
  cluster_.Advance(outage_ms_);
  ExpectStale(cluster_.Ask("n2", read));
  loses = false;
  ASSERT_TRUE(std::holds_alternative<protocol::ReadOk>(cluster_.Read("n2", "x")));
  loses = true;
  ExpectUnavailable(cluster_.Ask("n2", read), Reason::kStale);
}

TEST(OutageAtAnIdleFollower, IsNotClaimedBecauseOfOneLostRequest) {
  Cluster cluster({.options = {.keep_fresh = Duration::Millis(4'000)}});
  cluster.Write("n1", "x", "0");
  cluster.Advance(2'000);
  bool has_lost = false;
  cluster.lose = [&](const PeerMessage& message) {
    return message.header.from.id == "n2" && Asks<ReadIndexRequest>(message) &&
           !std::exchange(has_lost, true);
  };
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return has_lost; }));
  cluster.Advance(2 * Options().raft.election_timeout_max.ToMillis());
  const ReadBounds bounds{.max_staleness = Duration::Millis(100), .stale_if_error = kAnyAge};
  EXPECT_EQ(std::get<RywReadOk>(cluster.Ask("n2", GetWith(bounds))).bounds, bounds);
}

TEST(OutageAtAFreshFollower, IsFoundByAReadThatPrefersTheLeader) {
  const auto is_served = [](bool keeps_fresh, bool hears_leader, int64_t after_ms) {
    Cluster cluster({.options = {.keep_fresh = keeps_fresh ? std::optional(Duration::Millis(4'000))
                                                           : std::nullopt}});
    cluster.Write("n1", "x", "0");
    cluster.Advance(200);
    RywReadRequest read =
        GetWith({.max_staleness = Duration::Millis(60'000), .stale_if_error = kAnyAge});
    cluster.Ask("n2", read);
    cluster.lose = [&](const PeerMessage& message) {
      return message.header.from.id == "n2" || (message.header.to.id == "n2" && !hears_leader);
    };
    cluster.Advance(after_ms);
    read.prefer_follower = false;
    return ValueOf(cluster.Ask("n2", read, 2'000)) == "0";
  };
  for (const bool keeps_fresh : {false, true}) {
    for (const bool hears_leader : {false, true}) {
      for (const int64_t after_ms : {0, 100, 400, 3'000}) {
        EXPECT_TRUE(is_served(keeps_fresh, hears_leader, after_ms))
            << keeps_fresh << hears_leader << after_ms;
      }
    }
  }
}

class KeptFresh : public Outage {
 protected:
  KeptFresh() : Outage({.options = {.keep_fresh = Duration::Millis(100)}}) {}
};

TEST_F(KeptFresh, IdleNodeDetectsAnOutageWithRecentData) {
  cluster_.Advance(20'000);
  CutOffN2();
  cluster_.Advance(outage_ms_ + 100);
  ExpectStale(cluster_.Ask("n2", GetWith(OrStale(Duration::Millis(2 * outage_ms_))), 0));
}

}  // namespace
}  // namespace tidemark::server::testing
