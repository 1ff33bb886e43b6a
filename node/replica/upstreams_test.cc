// Which upstreams a replica uses, and what it says of the others.
#include <string>

#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {
namespace {

using protocol::Reply;

class ReplicaUpstreams : public ReplicaFixture {
 protected:
  // Starts a cluster of m1, m2 and m3, in which "x" is 7.
  Fleet::Cluster& AddOtherCluster(raft::Level level = raft::kNewestLevel) {
    Fleet::Cluster::Setup setup{.node_ids = {"m1", "m2", "m3"}, .seed = 2};
    setup.options.raft.newest_level = level;
    Fleet::Cluster& other = fleet_.AddCluster(setup);
    Set("x", "7", "m1");
    return other;
  }
  // The log, the probe and the error of a read all say this, and nothing is served.
  void ExpectMisconfigured(const NodeId& name, const std::string& text) {
    fleet_.Advance(3'000);
    EXPECT_TRUE(Has(fleet_.log(name), text));
    EXPECT_TRUE(Has(WhyNotReady(name), text));
    EXPECT_TRUE(Has(WhyNotReady(name, {Duration::Millis(1'000), {}, protocol::kAnyAge}), text));
    EXPECT_EQ(CopyOf(name), nullptr);
    EXPECT_TRUE(Has(Listed(Await(Send(name, ReadOf("x")), 100).body), text));
  }
};

TEST_F(ReplicaUpstreams, OneThatCannotRenewItsFreshnessIsLeft) {
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}});
  cluster_.Partition({{"n2"}, {"n1", "n3"}});
  EXPECT_TRUE(AwaitCovered("r1", Set("x", "1"), 2'500));
  EXPECT_TRUE(Has(fleet_.log("r1"), "has no contact with a majority"));
  EXPECT_EQ(StatisticsOf("r1").loads, 1u);
}

TEST_F(ReplicaUpstreams, OneThatIsFreshButSendsNoPageIsLeft) {
  fleet_.on_reply = [](const Ends& ends, Reply* reply) {
    return ends.upstream != "n2" || !Is<protocol::FeedOk>(*reply);
  };
  StartReady({.name = "r1", .upstreams = {"n2", "n3"}});
  EXPECT_EQ(StatisticsOf("r1").upstream, "n3");
}

TEST_F(ReplicaUpstreams, InASlowClusterAForwardedReadGetsTheTimeThatItNeeds) {
  StartReady({.name = "r1", .upstreams = {"n2"}});
  Time answered = Time::Never();
  fleet_.on_reply = [&](const Ends&, Reply* reply) {
    if (auto* const ok = std::get_if<protocol::FreshnessOk>(&reply->body))
      ok->age = Duration::Millis(2'000);
    if (Is<protocol::ReadOk>(*reply)) answered = fleet_.now() + Duration::Millis(2'500);
    return true;
  };
  fleet_.holds = [&](const Ends&, const Reply& reply) {
    return Is<protocol::ReadOk>(reply) && fleet_.now() < answered;
  };
  fleet_.Advance(5'000);
  EXPECT_EQ(Listed(Ask("r1", protocol::ReadRequest{Text("x")}).body), "0");
}

TEST_F(ReplicaUpstreams, TheStatusIsThatOfTheReplica) {
  StartReady({.name = "r1", .upstreams = {"n2"}});
  const Reply reply = AskNow("r1", protocol::StatusRequest{.meta = true});
  const auto& status = std::get<protocol::StatusOk>(reply.body);
  EXPECT_EQ(status.node.id, "r1");
  EXPECT_EQ(status.role, protocol::Role::kReplica);
  EXPECT_EQ(status.leader, "n1");
  EXPECT_EQ(status.cluster, cluster_.node("n1").raft().cluster());
  EXPECT_EQ(status.applied_index, cluster_.node("n1").applied());
  EXPECT_EQ(status.level, raft::kNewestLevel.value());
  EXPECT_LE(status.knows_level, raft::kNewestLevel.value());
}

TEST_F(ReplicaUpstreams, AReplicaWithoutACopyIsNotReadyAlthoughItsUpstreamIs) {
  fleet_.on_reply = [](const Ends&, Reply* reply) { return !Is<protocol::FeedOk>(*reply); };
  fleet_.Start({.name = "r1", .upstreams = {"n2"}});
  fleet_.Advance(500);
  EXPECT_EQ(Listed(Ask("r1", ReadOf("x")).body), "0");
  EXPECT_TRUE(Has(WhyNotReady("r1"), "r1 has no copy"));
  EXPECT_TRUE(Has(WhyNotReady("r1", Within(0)), "r1 has no copy"));
}

TEST_F(ReplicaUpstreams, OneOfAnOlderReleaseIsNotUsed) {
  AddOtherCluster(raft::Level(2));
  fleet_.Start({.name = "r1", .upstreams = {"m1"}});
  ExpectMisconfigured("r1", "the upstream m1 runs a release that cannot feed replicas");
}

TEST_F(ReplicaUpstreams, AReplicaThatNamesItselfSaysSoAndUsesTheOthers) {
  fleet_.Start({.name = "r1", .upstreams = {"r1"}});
  ExpectMisconfigured("r1", "the upstream r1 is this replica itself");
  StartReady({.name = "r2", .upstreams = {"r2", "n2"}});
}

TEST_F(ReplicaUpstreams, ARefusedAccessTokenCostsTheCopy) {
  StartReady({.name = "r1", .upstreams = {"n2"}});
  StartReady({.name = "r2", .upstreams = {"r1"}});
  fleet_.denying = {"n2"};
  fleet_.Disconnect("n2");
  ExpectMisconfigured("r1", "n2 refuses the access token of this replica");
  EXPECT_TRUE(Has(WhyNotReady("r2"), "the upstream r1 has no data"));
  fleet_.denying.clear();
  EXPECT_TRUE(AwaitReady("r2"));
}

TEST_F(ReplicaUpstreams, APrefixBeyondItsRightsIsReported) {
  fleet_.on_reply = [](const Ends&, Reply* reply) {
    if (Is<protocol::StatusOk>(*reply)) return true;
    reply->body = protocol::Error{.code = protocol::ErrorCode::kNotSupported,
                                  .text = "this prefix is not allowed",
                                  .reason = protocol::Reason::kAccessDenied};
    return true;
  };
  fleet_.Start({.name = "r1", .upstreams = {"n2"}, .prefix = Text("x")});
  ExpectMisconfigured("r1", "this prefix is not allowed");
}

TEST_F(ReplicaUpstreams, OneThatHasFewerKeysFeedsNobody) {
  StartReady({.name = "r1", .upstreams = {"n2"}, .prefix = Text("a")});
  fleet_.Start({.name = "r2", .upstreams = {"r1"}});
  fleet_.Advance(3'000);
  EXPECT_TRUE(Has(WhyNotReady("r2"), R"(r1 only has the keys with the prefix "a")"));
  EXPECT_EQ(CopyOf("r2"), nullptr);
}

TEST_F(ReplicaUpstreams, NoneOfTwoClustersIsUsedUntilOneOfThemIsEmptied) {
  Fleet::Cluster& other = AddOtherCluster();
  fleet_.Start({.name = "r1", .upstreams = {"n1", "m1"}});
  ExpectMisconfigured("r1", "name upstreams of one cluster");
  for (const char* node : {"m1", "m2", "m3"}) fleet_.Kill(node);
  ExpectMisconfigured("r1", "name upstreams of one cluster");
  other.Restart("m1", /*wipe=*/true);
  ASSERT_TRUE(AwaitReady("r1"));
  EXPECT_EQ(Listed(AskNow("r1", ReadOf("x")).body), "0");
}

TEST_F(ReplicaUpstreams, AFailoverDoesNotLeadIntoAnotherClusterWhileTheFirstLives) {
  StartReady({.name = "r1", .upstreams = {"n2", "m1", "n3"}});
  AddOtherCluster();
  fleet_.Kill("n2");
  ExpectMisconfigured("r1", "name upstreams of one cluster");
}

}  // namespace
}  // namespace tidemark::replica::testing
