// Reads with stale_if_error.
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
    return std::holds_alternative<Question>(message.body);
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
