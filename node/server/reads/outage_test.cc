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
    ASSERT_EQ(BoundsOf(cluster_.Ask("n2", GetWithBounds(OrStale()))), OrStale());
    CutOffN2();
    cluster_.AdvanceTime(1'000);
  }

  const int64_t outage_ms_ = 2 * Options().raft.election_timeout_max.ToMillis();
};

TEST_F(Outage, BeginsAfterTwoElectionTimeoutsAndEndsWithARenewal) {
  Begin();
  const int64_t before_ms = cluster_.now_ms();
  ExpectStale(cluster_.Ask("n2", GetWithBounds(OrStale())));
  EXPECT_EQ(cluster_.now_ms() - before_ms, outage_ms_);
  ExpectStale(cluster_.Ask("n2", GetWithBounds(OrStale()), 0));
  EXPECT_TRUE(BoundsOf(cluster_.Ask("n2",
                                    ScanRequest{.selection = protocol::BatchRead{.keys = {"x"}},
                                                .bounds = OrStale()},
                                    0))
                  .stale);
  EXPECT_EQ(cluster_.node("n2").read_counters().served_stale, 3u);
  cluster_.Write("n1", "x", "1");
  cluster_.Heal();
  cluster_.AdvanceTime(500);
  const ReplyBody fresh = cluster_.Ask("n2", GetWithBounds(OrStale()));
  EXPECT_EQ(ValueOf(fresh), "1");
  EXPECT_EQ(BoundsOf(fresh), OrStale());
}

TEST_F(Outage, AReadThatLacksOnlyEntriesDoesNotBlameTheLeader) {
  cluster_.should_drop = [](const PeerMessage& message) {
    return std::holds_alternative<PeerRequest>(message.body);
  };
  RywReadRequest read = GetWithBounds(OrStale(), /*index=*/99);
  read.max_wait = Duration::Millis(60'000);
  const protocol::Error error = AsError(cluster_.Ask("n2", read, 60'000));
  EXPECT_TRUE(error.text.starts_with("n2: this node is behind")) << error.text;
}

TEST_F(Outage, AlsoAppliesToALeader) {
  cluster_.Ask("n1", GetWithBounds(OrStale()));
  CutOffLeader();
  cluster_.AdvanceTime(100);
  ASSERT_TRUE(cluster_.node("n1").raft().is_leader());
  ExpectStale(cluster_.Ask("n1", GetWithBounds(OrStale())));
}

TEST_F(Outage, IsNotTriggeredByAnElection) {
  cluster_.Ask("n2", GetWithBounds(OrStale()));
  cluster_.Kill("n1");
  cluster_.AdvanceTime(100);
  EXPECT_EQ(BoundsOf(cluster_.Ask("n2", GetWithBounds(OrStale()))), OrStale());
}

TEST_F(Outage, ReportedAgeAllowsForClockDriftAndIsEnforced) {
  const int64_t asked_ms = cluster_.now_ms();
  cluster_.Send("n2", GetWithBounds(OrStale()));
  cluster_.AdvanceTime(10);
  CutOffN2();
  cluster_.AdvanceTime(1'000);
  cluster_.Ask("n2", GetWithBounds(OrStale()));
  cluster_.AdvanceTime(asked_ms + 9'000 - cluster_.now_ms());
  const Duration age = Duration::Millis(10'000);
  EXPECT_EQ(BoundsOf(cluster_.Ask("n2", GetWithBounds(OrStale(age)), 0)).stale,
            protocol::Staleness{age});
  cluster_.AdvanceTime(1);
  ExpectUnavailable(cluster_.Ask("n2", GetWithBounds(OrStale(age))), Reason::kStale);
}

TEST_F(Outage, UnknownAgeIsServedOnlyIfAnyAgeIsAccepted) {
  CutOffN2();
  ExpectUnavailable(cluster_.Ask("n2", GetWithBounds(OrStale(Duration::Millis(86'400'000)))),
                    Reason::kStale);
  EXPECT_EQ(BoundsOf(cluster_.Ask("n2", GetWithBounds(OrStale()), 0)).stale, protocol::Staleness());
}

TEST_F(Outage, NeverRelaxesTheSession) {
  Begin();
  const protocol::Session token = *cluster_.AskInSession("n1", Put("1")).session;
  ExpectStale(cluster_.Ask("n2", GetWithBounds(OrStale())));
  ExpectUnavailable(cluster_.AskInSession("n2", GetWithBounds(OrStale()), token).body,
                    Reason::kNoLeader);
  ExpectUnavailable(cluster_.Ask("n2", GetWithBounds(OrStale(), token.index)), Reason::kNoLeader);
  const ScanRequest batch{.selection = protocol::BatchRead{.keys = {"x"}}, .bounds = OrStale()};
  ExpectUnavailable(cluster_.AskInSession("n2", batch, token).body, Reason::kNoLeader);
}

TEST_F(Outage, RelaxesNoOtherRead) {
  Begin();
  ExpectStale(cluster_.Ask("n2", GetWithBounds(OrStale())));
  ExpectUnavailable(cluster_.Ask("n2", GetWithBounds(StalenessWithin(100))), Reason::kStale);
  ExpectUnavailable(cluster_.Ask("n2", GetWithBounds(OrStale(kAnyAge, 0))), Reason::kNoLeader);
  ExpectUnavailable(cluster_.Ask("n2", ChangesRequestFor("", {}, 0, OrStale())), Reason::kStale);
}

TEST_F(Outage, IsFoundByReadsThatDoNotWait) {
  RywReadRequest fails = GetWithBounds(OrStale());
  fails.bounds.if_behind = IfBehind::kFail;
  RywReadRequest hurries = GetWithBounds(OrStale());
  hurries.max_wait = Duration();
  for (const RywReadRequest& read : {fails, hurries}) {
    Begin();
    ExpectUnavailable(cluster_.Ask("n2", read, 0), Reason::kStale);
    cluster_.AdvanceTime(outage_ms_);
    ExpectStale(cluster_.Ask("n2", read, 0));
    cluster_.Heal();
    cluster_.AdvanceTime(500);
  }
}

TEST_F(Outage, ServesReadsThatPreferTheLeader) {
  RywReadRequest read = GetWithBounds(OrStale(Duration::Millis(60'000)));
  read.prefer_follower = false;
  const ReplyBody usual = cluster_.Ask("n2", read);
  EXPECT_EQ(ValueOf(usual), "0");
  EXPECT_EQ(ServedByFollowerIn(usual), nullptr);
  cluster_.AdvanceTime(100);
  CutOffN2();
  cluster_.AdvanceTime(1'000);
  ExpectStale(cluster_.Ask("n2", read, outage_ms_));
  ExpectStale(cluster_.Ask("n2", read, 0));
}

TEST_F(Outage, IsNotClaimedByALaggingFollowerWhoseLeaderAnswers) {
  DropEntriesToN2();
  cluster_.Write("n1", "x", "1");
  for (const int64_t bound_ms : {100, 3'000, 10'000, 60'000}) {
    cluster_.AdvanceTime(bound_ms + 100);
    for (const int64_t pause_ms : {0, 200, 700, 1'500, 6'000}) {
      cluster_.AdvanceTime(pause_ms);
      EXPECT_EQ(ValueOf(cluster_.Ask("n2", GetWithBounds(OrStale(kAnyAge, bound_ms)))), "1")
          << "with a bound of " << bound_ms << " ms, after " << pause_ms << " ms";
    }
  }
}

TEST_F(Outage, IsNotClaimedBecauseOfOneLostRequest) {
  bool is_first = true;
  cluster_.should_drop = [&](const PeerMessage& message) {
    return IsPeerRequest<ReadIndexRequest>(message) && std::exchange(is_first, false);
  };
  RywReadRequest read = GetWithBounds(OrStale(kAnyAge, 60'000));
  read.bounds.if_behind = IfBehind::kFail;
  read.max_wait = Duration();
  cluster_.Send("n2", read);
  cluster_.AdvanceTime(outage_ms_);
  EXPECT_EQ(BoundsOf(cluster_.Ask("n2", read)), read.bounds);
}

TEST_F(Outage, EndsWithTheReadIndexOfALinearizableRead) {
  bool loses = true;
  cluster_.should_drop = [&](const PeerMessage& message) {
    return loses && IsPeerRequest<ReadIndexRequest>(message);
  };
  RywReadRequest read = GetWithBounds(OrStale());
  read.bounds.if_behind = IfBehind::kFail;
  read.max_wait = Duration();
  ExpectUnavailable(cluster_.Ask("n2", read), Reason::kStale);
  cluster_.AdvanceTime(outage_ms_);
  ExpectStale(cluster_.Ask("n2", read));
  loses = false;
  ASSERT_TRUE(std::holds_alternative<protocol::ReadOk>(cluster_.Read("n2", "x")));
  loses = true;
  ExpectUnavailable(cluster_.Ask("n2", read), Reason::kStale);
}

TEST(OutageAtAnIdleFollower, IsNotClaimedBecauseOfOneLostRequest) {
  Cluster cluster({.options = {.keep_fresh = Duration::Millis(4'000)}});
  cluster.Write("n1", "x", "0");
  cluster.AdvanceTime(2'000);
  bool has_lost = false;
  cluster.should_drop = [&](const PeerMessage& message) {
    return message.header.from.id == "n2" && IsPeerRequest<ReadIndexRequest>(message) &&
           !std::exchange(has_lost, true);
  };
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return has_lost; }));
  cluster.AdvanceTime(2 * Options().raft.election_timeout_max.ToMillis());
  const ReadBounds bounds{.max_staleness = Duration::Millis(100), .stale_if_error = kAnyAge};
  EXPECT_EQ(std::get<RywReadOk>(cluster.Ask("n2", GetWithBounds(bounds))).bounds, bounds);
}

TEST(OutageAtAFreshFollower, IsFoundByAReadThatPrefersTheLeader) {
  const auto is_served = [](bool keeps_fresh, bool hears_leader, int64_t after_ms) {
    Cluster cluster({.options = {.keep_fresh = keeps_fresh ? std::optional(Duration::Millis(4'000))
                                                           : std::nullopt}});
    cluster.Write("n1", "x", "0");
    cluster.AdvanceTime(200);
    RywReadRequest read =
        GetWithBounds({.max_staleness = Duration::Millis(60'000), .stale_if_error = kAnyAge});
    cluster.Ask("n2", read);
    cluster.should_drop = [&](const PeerMessage& message) {
      return message.header.from.id == "n2" || (message.header.to.id == "n2" && !hears_leader);
    };
    cluster.AdvanceTime(after_ms);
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
  cluster_.AdvanceTime(20'000);
  CutOffN2();
  cluster_.AdvanceTime(outage_ms_ + 100);
  ExpectStale(cluster_.Ask("n2", GetWithBounds(OrStale(Duration::Millis(2 * outage_ms_))), 0));
}

}  // namespace
}  // namespace tidemark::server::testing
