// Linearizable reads from the copy of a replica.
#include <vector>

#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {
namespace {

using protocol::Reply;

class ReplicaLinearizable : public ReplicaFixture {
 protected:
  ReplicaLinearizable() {
    StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}});
    StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}});
  }
  const protocol::ReadRequest read_{JsonString("x")};
};

TEST_F(ReplicaLinearizable, ReadsShareAQuestionAndAreServedFromTheCopy) {
  int queries = 0;
  fleet_.on_request = [&](const ConnectionEnds& ends, const protocol::ClientRequest& request) {
    queries += ends.replica == "r2" && IsFreshnessQuery(request) ? 1 : 0;
  };
  Set("x", "1");
  std::vector<int64_t> reads(50);
  for (int64_t& read : reads) read = Send("r2", read_);
  for (const int64_t read : reads) EXPECT_EQ(FormatItems(AwaitReply(read).body), "1");
  EXPECT_LE(queries, 2);
  EXPECT_EQ(StatisticsOf("r2").forwarded_reads, 0u);
}

TEST_F(ReplicaLinearizable, AQuestionFromBeforeTheReadDoesNotCountAtAnyHop) {
  for (const char* name : {"r1", "r2"}) {
    bool has_answer = false;
    fleet_.should_hold_reply = [&](const ConnectionEnds& ends, const Reply& reply) {
      const auto* const ok = std::get_if<protocol::FreshnessOk>(&reply.body);
      has_answer = has_answer || (ok != nullptr && ok->is_confirmed);
      return ends.replica == "r1" && has_answer;
    };
    Send(name, read_);
    ASSERT_TRUE(fleet_.AdvanceUntil([&] { return has_answer; }));
    Set("x", JsonString(name));
    const int64_t later = Send(name, read_);
    fleet_.Advance(10);
    fleet_.should_hold_reply = [](const ConnectionEnds&, const Reply& reply) {
      return Is<protocol::FeedOk>(reply);
    };
    fleet_.Advance(10);
    fleet_.should_hold_reply = nullptr;
    EXPECT_EQ(FormatItems(AwaitReply(later).body), JsonString(name));
    fleet_.Advance(100);
  }
}

TEST_F(ReplicaLinearizable, ANodeThatIsCutOffConfirmsNothing) {
  cluster_.Partition({{"n2"}, {"n1", "n3"}});
  Set("x", "1");
  const int64_t watcher =
      Send("r2", ChangesRequestFor("x", CopyOf("r2")->position(), 0, StalenessWithin(0)));
  EXPECT_EQ(AsError(Ask("r2", read_).body).code, protocol::ErrorCode::kUnavailable);
  EXPECT_EQ(AsError(AwaitReply(watcher).body).code, protocol::ErrorCode::kUnavailable);
}

TEST_F(ReplicaLinearizable, BelowAnOlderReleaseReadsAreForwardedUntilItIsUpgraded) {
  fleet_.on_reply = [](const ConnectionEnds& ends, Reply* reply) {
    auto* const ok = std::get_if<protocol::FreshnessOk>(&reply->body);
    if (ok != nullptr && ends.upstream == "n2") ok->is_confirmed = false;
    return true;
  };
  EXPECT_EQ(ServedBy(AwaitReply(Send("r2", ReadOf("x", StalenessWithin(0))), 30)), "n2");
  Send("r2", read_);
  EXPECT_EQ(StatisticsOf("r2").forwarded_reads, 2u) << "the second does not wait for a question";
  fleet_.on_reply = nullptr;
  fleet_.Advance(1'000);
  EXPECT_EQ(ServedBy(Ask("r2", ReadOf("x", StalenessWithin(0)))), "r2");
}

TEST_F(ReplicaLinearizable, AWatcherBeginsAfterAllEarlierWritesAndIsServedFromTheCopy) {
  Set("x", "1");
  const int64_t watcher =
      Send("r2", ChangesRequestFor("x", std::nullopt, 20'000, StalenessWithin(0)));
  fleet_.Advance(7'000);
  Set("x", "2");
  const Reply reply = AwaitReply(watcher, 100);
  EXPECT_EQ(ServedBy(reply), "r2");
  EXPECT_EQ(FormatItems(reply.body), R"("x"=2 )");
  EXPECT_TRUE(ChangesIn(reply.body).complete);
}

}  // namespace
}  // namespace tidemark::replica::testing
