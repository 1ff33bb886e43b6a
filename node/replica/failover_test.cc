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
      reads.push_back(Send(name, ReadOf("x", Within(1'000))));
      reads.push_back(Send(name, ReadOf("x", Within(0))));
    }
    for (const int64_t read : reads)
      ASSERT_EQ(Listed(Await(read, 2'000).body), "0") << fleet_.log(name);
  }
  NodeId UpstreamOf(const NodeId& name) {
    return fleet_.replica(name).replicas(fleet_.now()).at(0).upstream;
  }
};

TEST_F(ReplicaFailover, AHungUpstreamFailsNoReadInTheTiersBelow) {
  fleet_.delay_ms = 70;
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}});
  StartReady({.name = "r2", .upstreams = {"r1"}});
  fleet_.Advance(5'000);
  fleet_.frozen = {"n2"};
  ExpectNoReadFails("r2", 4'000);
  EXPECT_EQ(StatisticsOf("r1").upstream, "n3");
}

TEST_F(ReplicaFailover, AWriteToAHungUpstreamCanBeRetriedWithinASecond) {
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}});
  fleet_.Advance(5'000);
  fleet_.frozen = {"n2"};
  EXPECT_EQ(AsError(Await(Send("r1", WriteOf("x", "1")), 900).body).code,
            protocol::ErrorCode::kIndefinite);
  EXPECT_TRUE(Is<protocol::WriteOk>(Await(Send("r1", WriteOf("x", "1")), 100)));
}

TEST_F(ReplicaFailover, OnALongLinkTheRetryIsStillInTimeForALock) {
  fleet_.delay_ms = 150;
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}});
  fleet_.Advance(5'000);
  fleet_.frozen = {"n2"};
  EXPECT_EQ(AsError(Await(Send("r1", WriteOf("x", "1")), 1'000).body).code,
            protocol::ErrorCode::kIndefinite);
  EXPECT_TRUE(Is<protocol::WriteOk>(Await(Send("r1", WriteOf("x", "1")), 400)));
}

TEST_F(ReplicaFailover, ItStaysReady) {
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}});
  fleet_.Advance(5'000);
  fleet_.frozen = {"n2"};
  EXPECT_FALSE(fleet_.AdvanceUntil([&] { return !WhyNotReady("r1").empty(); }, 4'000));
}

TEST_F(ReplicaFailover, AnUpstreamThatLagsStillForwardsAndIsKept) {
  StartReady({.name = "r1", .upstreams = {"n2"}});
  StartReady({.name = "r2", .upstreams = {"r1", "n3"}});
  fleet_.bytes_per_ms = 100;
  Set("large", LongText(500'000));
  ExpectNoReadFails("r2", 6'000);
  EXPECT_EQ(StatisticsOf("r2").upstream_changes, 0u) << fleet_.log("r2");
}

TEST_F(ReplicaFailover, ReadsOfALargeValueOnAFullLinkAreAnsweredOnceTheFeedHasBroughtIt) {
  StartReady({.name = "r1", .upstreams = {"n2"}});
  StartReady({.name = "r2", .upstreams = {"r1", "n3"}});
  fleet_.bytes_per_ms = 100;
  const protocol::Session token = Set("large", LongText(300'000));
  std::vector<int64_t> reads(10);
  for (int64_t& read : reads) read = Send("r1", ReadOf("large", Within(1'000)), token);
  fleet_.Advance(3'600);
  for (const int64_t read : reads) EXPECT_TRUE(Is<protocol::RywReadOk>(Await(read, 0)));
  EXPECT_EQ(StatisticsOf("r2").upstream_changes, 0u) << fleet_.log("r2");
}

TEST_F(ReplicaFailover, OneSilentConnectionIsReplaced) {
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}, .prefix = Text("a")});
  Ask("r1", protocol::ReadRequest{Text("x")});
  int64_t first = 0;
  fleet_.holds = [&](const Ends&, const Reply& reply) {
    if (first == 0 && Is<protocol::ReadOk>(reply)) first = reply.to.request;
    return reply.to.request == first;
  };
  EXPECT_EQ(Listed(Await(Send("r1", protocol::ReadRequest{Text("x")}), 4'000).body), "0");
  EXPECT_TRUE(AwaitUpstream("r1", "n2", 100));
}

TEST_F(ReplicaFailover, ALongPollMissesNoChange) {
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}});
  StartReady({.name = "r2", .upstreams = {"n2", "n3"}, .prefix = Text("a")});
  const protocol::ChangesRequest poll = ChangesOf("x", std::nullopt, 8'000, Within(0));
  // The session is ahead of the copy, so only the upstream can give this one a position.
  std::vector<int64_t> polls = {Send("r2", poll, Set("y", "1")), Send("r1", poll)};
  fleet_.Advance(500);
  fleet_.frozen = {"n2"};
  for (const char* name : {"r1", "r2"}) polls.push_back(Send(name, poll));
  Set("x", "1");
  for (const int64_t one : polls) EXPECT_EQ(Listed(Await(one).body), R"("x"=1 )");
}

TEST_F(ReplicaFailover, ALongPollAfterItsOwnWriteMissesNoChange) {
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}});
  fleet_.frozen = {"n2"};
  const int64_t poll =
      Send("r1", ChangesOf("x", std::nullopt, 8'000, Within(1'000)), Set("y", "1"));
  Set("x", "1");
  EXPECT_EQ(Listed(Await(poll).body), R"("x"=1 )");
}

TEST_F(ReplicaFailover, ALongPollWithABareIndexNeitherMissesNorRepeatsAChange) {
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}});
  StartReady({.name = "r2", .upstreams = {"n2", "n3"}, .prefix = Text("a")});
  fleet_.frozen = {"n2"};
  protocol::ChangesRequest poll = ChangesOf("x", std::nullopt, 8'000, Within(1'000));
  poll.last_write_index = Index(Set("x", "1").index);
  const std::vector<int64_t> polls = {Send("r1", poll), Send("r2", poll)};
  Set("x", "2");
  for (const int64_t one : polls) EXPECT_EQ(Listed(Await(one).body), R"("x"=2 )");
}

TEST_F(ReplicaFailover, AnAbandonedPollSoonFreesItsPlaceUpstream) {
  StartReady({.name = "r1", .upstreams = {"n2"}, .prefix = Text("a")});
  const int64_t poll = Send("r1", ChangesOf("x", std::nullopt, 60'000));
  fleet_.Advance(12'000);
  ASSERT_EQ(fleet_.Answer(poll), nullptr);
  fleet_.Give("r1", server::ClientLeft{"c1"});
  fleet_.Advance(5'100);
  EXPECT_EQ(cluster_.node("n2").open_requests().watches, 0u);
}

TEST_F(ReplicaFailover, ARefusedFurtherConnectionEndsNeitherTheFeedNorARead) {
  StartReady({.name = "r1", .upstreams = {"n2"}, .prefix = Text("a")});
  fleet_.full = {"n2"};
  EXPECT_EQ(Listed(Ask("r1", ReadOf("x")).body), "0");
  EXPECT_EQ(StatisticsOf("r1").upstream, "n2");
}

TEST_F(ReplicaFailover, APausedReplicaKeepsItsUpstream) {
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}});
  for (const int64_t ms : {4'000, 8'000}) {
    const int64_t write = Send("r1", WriteOf("x", "1"));
    fleet_.frozen = {"r1"};
    fleet_.holds = [](const Ends&, const Reply&) { return true; };
    fleet_.Advance(ms);
    fleet_.frozen.clear();
    fleet_.Advance(2);
    fleet_.holds = nullptr;
    EXPECT_TRUE(Is<protocol::WriteOk>(Await(write)));
    fleet_.Advance(500);
    EXPECT_EQ(StatisticsOf("r1").upstream, "n2");
  }
}

TEST_F(ReplicaFailover, ANewAccessTokenIsTriedBeforeTheCopyIsDropped) {
  StartReady({.name = "r1", .upstreams = {"n2"}});
  fleet_.Advance(500);
  fleet_.Give("r1", ConnectionLost{1, "the token was revoked", /*access_denied=*/true});
  ASSERT_TRUE(AwaitCovered("r1", Set("x", "1")));
  EXPECT_TRUE(Has(fleet_.log("r1"), "the token was revoked"));
  EXPECT_EQ(StatisticsOf("r1").loads, 1u);
}

TEST_F(ReplicaFailover, ItGoesBackToItsFirstChoiceAndWaitsLongerIfThatFlaps) {
  const Options region{.name = "r1", .upstreams = {"n2"}};
  StartReady(region);
  StartReady({.name = "r2", .upstreams = {"r1", "n3"}});
  for (const int64_t probation_ms : {9'000, 18'000}) {
    fleet_.Kill("r1");
    ASSERT_TRUE(AwaitUpstream("r2", "n3"));
    StartReady(region);
    EXPECT_FALSE(AwaitUpstream("r2", "r1", probation_ms - 100));
    ExpectNoReadFails("r2", 5'500);
    EXPECT_EQ(StatisticsOf("r2").upstream, "r1");
  }
  EXPECT_EQ(StatisticsOf("r2").loads, 1u);
}

TEST_F(ReplicaFailover, ItDoesNotGoBackIntoACycleOrAReload) {
  StartReady({.name = "r1", .upstreams = {"r2", "r3", "n2"}});
  StartReady({.name = "r2", .upstreams = {"r1"}});
  StartReady({.name = "r3", .upstreams = {"n3"}});
  fleet_.on_reply = [](const Ends& ends, Reply* reply) {
    if (ends.upstream == "r3" && Is<protocol::FeedOk>(*reply))
      reply->body = protocol::Error{.text = "too old", .reason = protocol::Reason::kCompacted};
    return true;
  };
  EXPECT_FALSE(fleet_.AdvanceUntil([&] { return StatisticsOf("r1").upstream != "n2"; }, 20'000));
}

TEST_F(ReplicaFailover, SiblingsSpreadOverTheAddressesOfANameAndLeaveOneThatHangsOrIsGone) {
  const auto resolve = [&](const std::vector<std::string>& addresses) {
    for (int i = 0; i < 30; ++i) fleet_.Give(Concat("r", i), Resolved{0, addresses});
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
  fleet_.frozen = {"n2"};
  shares = shares_after(3'000);
  EXPECT_EQ(shares["n1"] + shares["n3"], 30);
  resolve({"n3"});
  EXPECT_EQ(shares_after(15'000)["n3"], 30);
}

}  // namespace
}  // namespace tidemark::replica::testing
