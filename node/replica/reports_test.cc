// The reports by which a node knows the replicas below it.
#include <string>
#include <vector>

#include "node/replica/testing/replica_fixture.h"
#include "protocol/replica_reports.h"

namespace tidemark::replica::testing {
namespace {

using protocol::FeedRequest;
using protocol::ReplicaReport;
using protocol::Reply;

class ReplicaReports : public ReplicaFixture {
 protected:
  ReplicaReports() {
    StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}});
    StartAndAwaitReady({.name = "r2", .upstreams = {"r1", "n3"}, .prefix = JsonString("x")});
    fleet_.Advance(2'500);
  }
  std::vector<ReplicaReport> ListAt(const NodeId& name) {
    const Reply reply = AskNow(name, FeedRequest{.kind = FeedRequest::Kind::kReplicas});
    return std::get<protocol::FreshnessOk>(reply.body).replicas;
  }
  std::string Tree() {
    std::vector<ReplicaReport> all = ListAt("n2");
    for (const ReplicaReport& report : ListAt("n3")) all.push_back(report);
    std::string text;
    for (const ReplicaReport& report : protocol::NewestReports(all)) {
      ConcatTo(&text, report.upstream, ">", report.name, report.is_silent ? "? " : " ");
    }
    return text;
  }
};

TEST_F(ReplicaReports, ANodeShowsTheReadsOfTheSecondTier) {
  for (int i = 0; i < 30; ++i, fleet_.Advance(100)) {
    for (const char* key : {"x", "x", "y"}) Send("r2", ReadOf(key));
  }
  ASSERT_EQ(Tree(), "n2>r1 r1>r2 ");
  const ReplicaReport report = ListAt("n2")[1];
  EXPECT_EQ(report.prefix, JsonString("x"));
  EXPECT_EQ(report.reads_per_second, 30u);
  EXPECT_EQ(report.forwarded_per_second, 10u);
  EXPECT_LT(report.age_ms.value(), 1'000u);
  EXPECT_EQ(StatisticsOf("r2").forwards_by_reason[static_cast<size_t>(ForwardReason::kOtherPrefix)],
            30u);
}

TEST_F(ReplicaReports, OneThatMovesOrRestartsAppearsOnceAndASilentOneIsMarked) {
  fleet_.Kill("r1");
  fleet_.Advance(5'000);
  EXPECT_EQ(Tree(), "n2>r1? n3>r2 ");
  StartAndAwaitReady({.name = "r1", .upstreams = {"n3"}});
  fleet_.Advance(1'500);
  EXPECT_EQ(Tree(), "n3>r1 n3>r2 ");
  EXPECT_TRUE(
      cluster_.node("n2").replica_reports(fleet_.now() + Duration::Millis(125'000)).empty());
}

TEST_F(ReplicaReports, OneWhoseUpstreamIsLoadingAsksRarelyAndIsNotSilent) {
  fleet_.Kill("r2");
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}});
  fleet_.Kill("r1");
  // The first page arrives, but never the end of the load.
  fleet_.on_reply = [](const ConnectionEnds& ends, Reply* reply) {
    auto* const page = std::get_if<protocol::FeedOk>(&reply->body);
    if (ends.replica == "r1" && page != nullptr) page->ends_load = page->is_caught_up = false;
    return true;
  };
  fleet_.Start({.name = "r1", .upstreams = {"n2"}});
  fleet_.Start({.name = "r3", .upstreams = {"r1"}});
  fleet_.Advance(2'000);
  int feed_requests = 0;
  fleet_.on_request = [&](const ConnectionEnds& ends, const protocol::ClientRequest& request) {
    feed_requests += ends.replica == "r3" && std::holds_alternative<FeedRequest>(request.body);
  };
  fleet_.Advance(10'000);
  fleet_.on_request = nullptr;
  ASSERT_EQ(CopyOf("r1"), nullptr);
  EXPECT_LT(feed_requests, 100);
  EXPECT_EQ(Tree(), "n2>r1 r1>r2 r1>r3 ");

  fleet_.on_reply = nullptr;
  fleet_.Kill("r1");
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}});
  for (const char* value : {"1", "2"}) EXPECT_TRUE(AwaitCopyIncludes("r3", Set("x", value), 2'000));
}

TEST_F(ReplicaReports, AReportThatALoadingUpstreamNeverAnswersBlocksNoLaterOne) {
  fleet_.Kill("r1");
  // r1 never ends its load, and answers no report. r3 waits for its first page from n3.
  fleet_.on_reply = [](const ConnectionEnds& ends, Reply* reply) {
    auto* const page = std::get_if<protocol::FeedOk>(&reply->body);
    if (ends.replica == "r1" && page != nullptr) page->ends_load = page->is_caught_up = false;
    return ends.upstream != "r1" || !std::holds_alternative<protocol::FreshnessOk>(reply->body);
  };
  fleet_.should_hold_reply = [](const ConnectionEnds& ends, const Reply& reply) {
    return ends.replica == "r3" && std::holds_alternative<protocol::FeedOk>(reply.body);
  };
  fleet_.Start({.name = "r1", .upstreams = {"n2"}});
  fleet_.Start({.name = "r3", .upstreams = {"r1", "n3"}});
  fleet_.Advance(1'500);
  fleet_.should_hold_reply = nullptr;
  fleet_.Advance(10'000);
  EXPECT_TRUE(Tree().contains("n3>r3 ")) << Tree();
}

TEST_F(ReplicaReports, BeyondTheSizeLimitOnlyTotalsArePassedOn) {
  for (uint64_t i = 1; i <= 300; ++i) {
    const ReplicaReport report{
        .name = Concat("s", i), .incarnation = Incarnation(i), .reads_per_second = 2};
    Send("r1", FeedRequest{.kind = FeedRequest::Kind::kFreshness, .reports = {report}});
  }
  fleet_.Advance(1'500);
  const std::vector<ReplicaReport> all = ListAt("n2");
  EXPECT_EQ(all.size(), protocol::kMaxReportsPerRequest);
  EXPECT_EQ(all.size() + all[0].unlisted_count, 302u);
  EXPECT_EQ(all[0].unlisted_reads_per_second, 2 * all[0].unlisted_count);
}

TEST_F(ReplicaReports, TheRightToAPrefixDoesNotListThem) {
  const Reply reply =
      AskNow("n2", FeedRequest{.kind = FeedRequest::Kind::kReplicas, .prefix = JsonString("x")});
  EXPECT_TRUE(HasSubstring(FormatItems(reply.body), "prefix: "));
}

}  // namespace
}  // namespace tidemark::replica::testing
