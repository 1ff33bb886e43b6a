// How old a replica takes its copy to be, and what it answers during an outage.
#include <optional>

#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {
namespace {

using protocol::FreshnessOk;
using protocol::Reason;
using protocol::Reply;

protocol::ReadBounds OrStale(Duration age, int64_t bound_ms = 1'000) {
  return {.max_staleness = Duration::Millis(bound_ms), .stale_if_error = age};
}

// Returns the mark of a stale answer.
std::optional<protocol::Staleness> StaleMarkOf(const Reply& reply) {
  const auto* const ok = std::get_if<protocol::RywReadOk>(&reply.body);
  return ok != nullptr && !ok->bounds.max_staleness ? ok->bounds.stale : std::nullopt;
}

class ReplicaFreshness : public ReplicaFixture {
 protected:
  ReplicaFreshness() { StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}}); }
  int64_t AgeMs(const NodeId& name) { return StatisticsOf(name).age.value().ToMillis(); }
};

TEST_F(ReplicaFreshness, ReadsWithTheUsualBoundNeverWaitAlongAChain) {
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}});
  StartAndAwaitReady({.name = "r3", .upstreams = {"r2"}});
  for (int i = 0; i < 50; ++i) {
    fleet_.Advance(70);
    ASSERT_EQ(ServedBy(AskNow("r3", ReadOf("x", StalenessWithin(1'000)))), "r3");
  }
}

TEST_F(ReplicaFreshness, AShortBoundMakesTheChainRenewItsFreshness) {
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}});
  fleet_.Advance(100);
  const protocol::ReadBounds bounds = StalenessWithin(1, protocol::IfBehind::kWait);
  EXPECT_EQ(ServedBy(AwaitReply(Send("r2", ReadOf("x", bounds)), 20)), "r2");
}

TEST_F(ReplicaFreshness, AnAnswerThatWasLongUnderWayIsOld) {
  const Time until = fleet_.now() + Duration::Millis(1'200);
  bool has_one = false;
  fleet_.on_reply = [&](const ConnectionEnds&, Reply* reply) {
    return !Is<FreshnessOk>(*reply) || !std::exchange(has_one, true);
  };
  fleet_.should_hold_reply = [&](const ConnectionEnds&, const Reply&) {
    return fleet_.now() < until;
  };
  fleet_.Advance(1'210);
  EXPECT_GT(AgeMs("r1"), 900);
}

TEST_F(ReplicaFreshness, PagesProveNothing) {
  fleet_.on_reply = [](const ConnectionEnds&, Reply* reply) { return !Is<FreshnessOk>(*reply); };
  fleet_.Advance(1'000);
  ASSERT_TRUE(AwaitCopyIncludes("r1", Set("x", "1")));
  EXPECT_GT(AgeMs("r1"), 1'000);
  EXPECT_EQ(ServedBy(Ask("r1", ReadOf("x", StalenessWithin(1'000)))), "n2");
  const Reply local = Ask("r1", ReadOf("x", StalenessWithin(1'000, protocol::IfBehind::kWait)));
  EXPECT_EQ(AsError(local.body).reason, Reason::kStale);
}

TEST_F(ReplicaFreshness, ATenthOfTheBoundIsLeftForClockDrift) {
  KillNodes();
  const auto is_served_at = [&](int64_t age_ms, const protocol::RequestBody& read) {
    EXPECT_TRUE(fleet_.AdvanceUntil([&] { return AgeMs("r1") == age_ms; }));
    return ServedBy(AskNow("r1", read)) == "r1";
  };
  EXPECT_TRUE(is_served_at(899, ReadOf("x", StalenessWithin(1'000))));
  EXPECT_FALSE(is_served_at(901, ReadOf("x", StalenessWithin(1'000))));
  EXPECT_NE(NotReadyReason("r1"), "");
  EXPECT_TRUE(is_served_at(1'799, ReadOf("x", OrStale(Duration::Millis(2'000)))));
  EXPECT_FALSE(is_served_at(1'801, ReadOf("x", OrStale(Duration::Millis(2'000)))));
}

TEST_F(ReplicaFreshness, ANewCopyDoesNotInheritTheFreshnessOfADroppedOne) {
  const Fleet::Cluster::DiskCopies disks = cluster_.CopyDisks();
  ASSERT_TRUE(AwaitCopyIncludes("r1", Set("x", "1")));
  fleet_.on_reply = [](const ConnectionEnds&, Reply* reply) { return !Is<FreshnessOk>(*reply); };
  Restore(disks);
  ASSERT_TRUE(fleet_.AdvanceUntil([&] { return StatisticsOf("r1").completed_loads == 2; }));
  EXPECT_EQ(StatisticsOf("r1").age, std::nullopt);
  EXPECT_NE(ServedBy(Ask("r1", ReadOf("x", StalenessWithin(600'000)))), "r1");
}

TEST_F(ReplicaFreshness, AnAnswerCountsOnlyWhenTheCopyCoversItsPosition) {
  fleet_.on_reply = [](const ConnectionEnds&, Reply* reply) {
    return !Is<protocol::FeedOk>(*reply);
  };
  Set("x", "1");
  fleet_.Advance(1'200);
  EXPECT_EQ(FormatItems(Ask("r1", ReadOf("x", StalenessWithin(1'000))).body), "1");
  EXPECT_EQ(StatisticsOf("r1").lag_entries, 1u);
}

TEST_F(ReplicaFreshness, ACycleNeverLooksFresh) {
  StartAndAwaitReady({.name = "r2", .upstreams = {"n3", "r3"}});
  StartAndAwaitReady({.name = "r3", .upstreams = {"r2"}});
  fleet_.Kill("n3");
  for (int seconds = 1; seconds <= 10; ++seconds) {
    fleet_.Advance(1'000);
    EXPECT_GE(AgeMs("r2"), seconds * 1'000);
    EXPECT_GE(AgeMs("r3"), seconds * 1'000);
  }
  EXPECT_TRUE(HasSubstring(fleet_.log("r2"), "the upstream r3 is itself fed by this replica"));
  EXPECT_EQ(AsError(Ask("r3", ReadOf("x", StalenessWithin(1'000))).body).reason, Reason::kStale);
}

TEST_F(ReplicaFreshness, InAnOutageOnlyTheFirstStaleReadWaits) {
  const protocol::Session token = *CopyOf("r1")->position();
  const protocol::RywReadRequest read = ReadOf("x", OrStale(Duration::Millis(60'000), 10));
  fleet_.Advance(100);
  KillNodes();
  const int64_t first = Send("r1", read, token);
  fleet_.Advance(900);
  EXPECT_EQ(fleet_.FindReply(first), nullptr) << "it may still be an election";
  EXPECT_TRUE(StaleMarkOf(AwaitReply(first, 200)));
  fleet_.Advance(10'000);
  const Reply later = AskNow("r1", read, token);
  EXPECT_EQ(FormatItems(later.body), "0");
  ASSERT_TRUE(StaleMarkOf(later));
  EXPECT_GT(StaleMarkOf(later)->age, Duration::Millis(11'000));

  for (const char* node : {"n1", "n2", "n3"}) cluster_.Restart(node);
  ASSERT_TRUE(AwaitReady("r1"));
  fleet_.Advance(1'000);
  const Reply after = Ask("r1", read, token);
  EXPECT_EQ(FormatItems(after.body), "0");
  EXPECT_FALSE(StaleMarkOf(after));
}

TEST_F(ReplicaFreshness, AReadThatFindsOutAboutAnOutageGetsTheStaleAnswer) {
  protocol::ReadBounds bounds = OrStale(protocol::kAnyAge, 1);
  bounds.if_behind = protocol::IfBehind::kWait;
  fleet_.delay_ms = 20;
  fleet_.Advance(2'000);
  // The last question that is answered has left just before the read, and the next one after it.
  int64_t last = 0;
  fleet_.on_request = [&](const ConnectionEnds&, const protocol::ClientRequest& request) {
    if (last == 0 && IsFreshnessQuery(request)) last = request.from.msg_id;
  };
  ASSERT_TRUE(fleet_.AdvanceUntil([&] { return last != 0; }));
  fleet_.should_hold_reply = [&](const ConnectionEnds&, const Reply& reply) {
    return reply.to.msg_id > last;
  };
  fleet_.Advance(3);
  EXPECT_TRUE(StaleMarkOf(Ask("r1", ReadOf("x", bounds))));
}

TEST_F(ReplicaFreshness, AReadThatPrefersTheLeaderGetsTheStaleAnswerToo) {
  protocol::RywReadRequest read = ReadOf("x", OrStale(protocol::kAnyAge));
  read.prefer_follower = false;
  EXPECT_EQ(ServedBy(Ask("r1", read)), "n1");
  KillNodes();
  fleet_.Advance(2'000);
  EXPECT_TRUE(StaleMarkOf(AskNow("r1", read)));
}

TEST_F(ReplicaFreshness, AnOutageRelaxesNothingButTheBound) {
  HoldPages();
  const protocol::Session ahead = Set("x", "1");
  KillNodes();
  fleet_.Advance(5'000);
  const protocol::ReadBounds any = OrStale(protocol::kAnyAge);
  const auto reason = [&](protocol::RequestBody body, const Token& token = {}) {
    return AsError(Ask("r1", std::move(body), token).body).reason;
  };
  EXPECT_EQ(FormatItems(AskNow("r1", ReadOf("x", any)).body), "0");
  EXPECT_EQ(reason(ReadOf("x", any), ahead), Reason::kNoLeader);
  EXPECT_EQ(reason(ReadOf("x", OrStale(protocol::kAnyAge, 0))), Reason::kNoLeader);
  EXPECT_EQ(reason(ReadOf("x", StalenessWithin(1'000))), Reason::kStale);
  EXPECT_EQ(reason(ReadOf("x", OrStale(Duration::Millis(4'000)))), Reason::kStale);
  EXPECT_EQ(reason(ChangesRequestFor("", std::nullopt, 0, any)), Reason::kStale);
  EXPECT_EQ(NotReadyReason("r1", any), "");
  EXPECT_TRUE(HasSubstring(NotReadyReason("r1"), "cannot show that its copy is fresh"));
}

TEST_F(ReplicaFreshness, ACopyThatWasNeverFreshHasAnUnknownAge) {
  fleet_.Kill("n1");
  fleet_.Kill("n2");
  fleet_.Start({.name = "r2", .upstreams = {"n3"}});
  fleet_.Advance(3'000);
  EXPECT_EQ(StatisticsOf("r2").age, std::nullopt);
  EXPECT_EQ(StaleMarkOf(AskNow("r2", ReadOf("x", OrStale(protocol::kAnyAge)))),
            protocol::Staleness{});
  EXPECT_EQ(AsError(Ask("r2", ReadOf("x", OrStale(Duration::Millis(3'600'000)))).body).reason,
            Reason::kStale);
}

}  // namespace
}  // namespace tidemark::replica::testing
