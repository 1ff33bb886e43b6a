// What clients see when an upstream fails, and how the tree of replicas heals.
#include <map>
#include <string>
#include <vector>

#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {
namespace {

using protocol::Reply;

class ReplicaFailover : public ReplicaFixture {
 protected:
  // Sends reads of both default kinds for this long, while the key is written.
  void ExpectNoReadFails(const NodeId& name, int64_t ms) {
    std::vector<int64_t> reads;
    for (; ms > 0; ms -= 50, fleet_.Advance(50)) {
      Send("n1", WriteOf("x", "0"));
      reads.push_back(Send(name, ReadOf("x", StalenessWithin(1'000))));
      reads.push_back(Send(name, ReadOf("x", StalenessWithin(0))));
    }
    for (const int64_t read : reads) {
      ASSERT_EQ(FormatItems(AwaitReply(read, 2'000).body), "0") << fleet_.log(name);
    }
  }
  NodeId UpstreamOf(const NodeId& name) {
    return fleet_.replica(name).replica_reports(fleet_.now()).at(0).upstream;
  }
};

TEST_F(ReplicaFailover, AHungUpstreamFailsNoReadInTheTiersBelow) {
  fleet_.delay_ms = 70;
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}});
  fleet_.Advance(5'000);
  fleet_.frozen_servers = {"n2"};
  ExpectNoReadFails("r2", 4'000);
  EXPECT_EQ(StatisticsOf("r1").upstream, "n3");
}

TEST_F(ReplicaFailover, AWriteToAHungUpstreamCanBeRetriedWithinASecond) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}});
  fleet_.Advance(5'000);
  fleet_.frozen_servers = {"n2"};
  EXPECT_EQ(AsError(AwaitReply(Send("r1", WriteOf("x", "1")), 900).body).code,
            protocol::ErrorCode::kIndefinite);
  EXPECT_TRUE(Is<protocol::WriteOk>(AwaitReply(Send("r1", WriteOf("x", "1")), 100)));
}

TEST_F(ReplicaFailover, OnALongLinkTheRetryIsStillInTimeForALock) {
  fleet_.delay_ms = 150;
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}});
  fleet_.Advance(5'000);
  fleet_.frozen_servers = {"n2"};
  EXPECT_EQ(AsError(AwaitReply(Send("r1", WriteOf("x", "1")), 1'000).body).code,
            protocol::ErrorCode::kIndefinite);
  EXPECT_TRUE(Is<protocol::WriteOk>(AwaitReply(Send("r1", WriteOf("x", "1")), 400)));
}

TEST_F(ReplicaFailover, ItStaysReady) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}});
  fleet_.Advance(5'000);
  fleet_.frozen_servers = {"n2"};
  EXPECT_FALSE(fleet_.AdvanceUntil([&] { return !NotReadyReason("r1").empty(); }, 4'000));
}

TEST_F(ReplicaFailover, AnUpstreamThatLagsStillForwardsAndIsKept) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1", "n3"}});
  fleet_.bytes_per_ms = 100;
  Set("large", LongText(500'000));
  ExpectNoReadFails("r2", 6'000);
  EXPECT_EQ(StatisticsOf("r2").upstream_changes, 0u) << fleet_.log("r2");
}

TEST_F(ReplicaFailover, ReadsOfALargeValueOnAFullLinkAreAnsweredOnceTheFeedHasBroughtIt) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1", "n3"}});
  fleet_.bytes_per_ms = 100;
  const protocol::Session token = Set("large", LongText(300'000));
  std::vector<int64_t> reads(10);
  for (int64_t& read : reads) read = Send("r1", ReadOf("large", StalenessWithin(1'000)), token);
  fleet_.Advance(3'600);
  for (const int64_t read : reads) EXPECT_TRUE(Is<protocol::RywReadOk>(AwaitReply(read, 0)));
  EXPECT_EQ(StatisticsOf("r2").upstream_changes, 0u) << fleet_.log("r2");
}

TEST_F(ReplicaFailover, OneSilentConnectionIsReplaced) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}, .prefix = JsonString("a")});
  Ask("r1", protocol::ReadRequest{JsonString("x")});
  int64_t first = 0;
  fleet_.should_hold_reply = [&](const ConnectionEnds&, const Reply& reply) {
    if (first == 0 && Is<protocol::ReadOk>(reply)) first = reply.to.msg_id;
    return reply.to.msg_id == first;
  };
  EXPECT_EQ(FormatItems(AwaitReply(Send("r1", protocol::ReadRequest{JsonString("x")}), 4'000).body),
            "0");
  EXPECT_TRUE(AwaitUpstream("r1", "n2", 100));
}

TEST_F(ReplicaFailover, ALongPollMissesNoChange) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"n2", "n3"}, .prefix = JsonString("a")});
  const protocol::ChangesRequest poll =
      ChangesRequestFor("x", std::nullopt, 8'000, StalenessWithin(0));
  // The session is ahead of the copy, so only the upstream can give this one a position.
  std::vector<int64_t> polls = {Send("r2", poll, Set("y", "1")), Send("r1", poll)};
  fleet_.Advance(500);
  fleet_.frozen_servers = {"n2"};
  for (const char* name : {"r1", "r2"}) polls.push_back(Send(name, poll));
  Set("x", "1");
  for (const int64_t one : polls) EXPECT_EQ(FormatItems(AwaitReply(one).body), R"("x"=1 )");
}

TEST_F(ReplicaFailover, ALongPollAfterItsOwnWriteMissesNoChange) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}});
  fleet_.frozen_servers = {"n2"};
  const int64_t poll = Send(
      "r1", ChangesRequestFor("x", std::nullopt, 8'000, StalenessWithin(1'000)), Set("y", "1"));
  Set("x", "1");
  EXPECT_EQ(FormatItems(AwaitReply(poll).body), R"("x"=1 )");
}

TEST_F(ReplicaFailover, ALongPollWithABareIndexNeitherMissesNorRepeatsAChange) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"n2", "n3"}, .prefix = JsonString("a")});
  fleet_.frozen_servers = {"n2"};
  protocol::ChangesRequest poll =
      ChangesRequestFor("x", std::nullopt, 8'000, StalenessWithin(1'000));
  poll.last_write_index = Index(Set("x", "1").index);
  const std::vector<int64_t> polls = {Send("r1", poll), Send("r2", poll)};
  Set("x", "2");
  for (const int64_t one : polls) EXPECT_EQ(FormatItems(AwaitReply(one).body), R"("x"=2 )");
}

TEST_F(ReplicaFailover, AnAbandonedPollSoonFreesItsPlaceUpstream) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}, .prefix = JsonString("a")});
  const int64_t poll = Send("r1", ChangesRequestFor("x", std::nullopt, 60'000));
  fleet_.Advance(12'000);
  ASSERT_EQ(fleet_.FindReply(poll), nullptr);
  fleet_.Deliver("r1", server::ClientLeft{"c1"});
  fleet_.Advance(5'100);
  EXPECT_EQ(cluster_.node("n2").pending_requests().watches, 0u);
}

TEST_F(ReplicaFailover, ARefusedFurtherConnectionEndsNeitherTheFeedNorARead) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}, .prefix = JsonString("a")});
  fleet_.full_upstreams = {"n2"};
  EXPECT_EQ(FormatItems(Ask("r1", ReadOf("x")).body), "0");
  EXPECT_EQ(StatisticsOf("r1").upstream, "n2");
}

TEST_F(ReplicaFailover, APausedReplicaKeepsItsUpstream) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}});
  for (const int64_t ms : {4'000, 8'000}) {
    const int64_t write = Send("r1", WriteOf("x", "1"));
    fleet_.frozen_servers = {"r1"};
    fleet_.should_hold_reply = [](const ConnectionEnds&, const Reply&) { return true; };
    fleet_.Advance(ms);
    fleet_.frozen_servers.clear();
    fleet_.Advance(2);
    fleet_.should_hold_reply = nullptr;
    EXPECT_TRUE(Is<protocol::WriteOk>(AwaitReply(write)));
    fleet_.Advance(500);
    EXPECT_EQ(StatisticsOf("r1").upstream, "n2");
  }
}

TEST_F(ReplicaFailover, ANewAccessTokenIsTriedBeforeTheCopyIsDropped) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}});
  fleet_.Advance(500);
  fleet_.Deliver("r1", ConnectionLost{1, "the token was revoked", /*access_denied=*/true});
  ASSERT_TRUE(AwaitCopyIncludes("r1", Set("x", "1")));
  EXPECT_TRUE(HasSubstring(fleet_.log("r1"), "the token was revoked"));
  EXPECT_EQ(StatisticsOf("r1").completed_loads, 1u);
}

TEST_F(ReplicaFailover, ItGoesBackToItsFirstChoiceAndWaitsLongerIfThatFlaps) {
  const Options region{.name = "r1", .upstreams = {"n2"}};
  StartAndAwaitReady(region);
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1", "n3"}});
  for (const int64_t probation_ms : {9'000, 18'000}) {
    fleet_.Kill("r1");
    ASSERT_TRUE(AwaitUpstream("r2", "n3"));
    StartAndAwaitReady(region);
    EXPECT_FALSE(AwaitUpstream("r2", "r1", probation_ms - 100));
    ExpectNoReadFails("r2", 5'500);
    EXPECT_EQ(StatisticsOf("r2").upstream, "r1");
  }
  EXPECT_EQ(StatisticsOf("r2").completed_loads, 1u);
}

TEST_F(ReplicaFailover, ItDoesNotGoBackIntoACycleOrAReload) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"r2", "r3", "n2"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}});
  StartAndAwaitReady({.name = "r3", .upstreams = {"n3"}});
  fleet_.on_reply = [](const ConnectionEnds& ends, Reply* reply) {
    if (ends.upstream == "r3" && Is<protocol::FeedOk>(*reply)) {
      reply->body = protocol::Error{.text = "too old", .reason = protocol::Reason::kCompacted};
    }
    return true;
  };
  EXPECT_FALSE(fleet_.AdvanceUntil([&] { return StatisticsOf("r1").upstream != "n2"; }, 20'000));
}

TEST_F(ReplicaFailover, SiblingsSpreadOverTheAddressesOfANameAndLeaveOneThatHangsOrIsGone) {
  const auto resolve = [&](const std::vector<std::string>& addresses) {
    for (int i = 0; i < 30; ++i) fleet_.Deliver(Concat("r", i), HostResolved{0, addresses});
  };
  const auto shares_after = [&](int64_t ms) {
    fleet_.Advance(ms);
    std::map<NodeId, int> shares;
    for (int i = 0; i < 30; ++i) ++shares[UpstreamOf(Concat("r", i))];
    return shares;
  };
  for (int i = 0; i < 30; ++i) fleet_.Start({.name = Concat("r", i), .upstreams = {"db"}});
  resolve({"n1", "n2", "n3"});
  std::map<NodeId, int> shares = shares_after(1'500);
  for (const char* node : {"n1", "n2", "n3"}) EXPECT_GE(shares[node], 5) << node;
  fleet_.frozen_servers = {"n2"};
  shares = shares_after(3'000);
  EXPECT_EQ(shares["n1"] + shares["n3"], 30);
  resolve({"n3"});
  EXPECT_EQ(shares_after(15'000)["n3"], 30);
}

}  // namespace
}  // namespace tidemark::replica::testing
