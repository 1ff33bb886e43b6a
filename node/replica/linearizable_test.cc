// Linearizable reads from the copy of a replica.
#include <vector>

#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {
namespace {

using protocol::Reply;

class ReplicaLinearizable : public ReplicaFixture {
 protected:
  ReplicaLinearizable() {
    StartReady({.name = "r1", .upstreams = {"n2"}});
    StartReady({.name = "r2", .upstreams = {"r1"}});
  }
  const protocol::ReadRequest read_{Text("x")};
};

TEST_F(ReplicaLinearizable, ReadsShareAQuestionAndAreServedFromTheCopy) {
  int queries = 0;
  fleet_.on_request = [&](const Ends& ends, const protocol::ClientRequest& request) {
    queries += ends.replica == "r2" && IsQuery(request) ? 1 : 0;
  };
  Set("x", "1");
  std::vector<int64_t> reads(50);
  for (int64_t& read : reads) read = Send("r2", read_);
  for (const int64_t read : reads) EXPECT_EQ(Listed(Await(read).body), "1");
  EXPECT_LE(queries, 2);
  EXPECT_EQ(StatisticsOf("r2").forwarded_reads, 0u);
}

TEST_F(ReplicaLinearizable, AQuestionFromBeforeTheReadDoesNotCountAtAnyHop) {
  for (const char* name : {"r1", "r2"}) {
    bool has_answer = false;
    fleet_.holds = [&](const Ends& ends, const Reply& reply) {
      const auto* const ok = std::get_if<protocol::FreshnessOk>(&reply.body);
      has_answer = has_answer || (ok != nullptr && ok->confirmed);
      return ends.replica == "r1" && has_answer;
    };
    Send(name, read_);
    ASSERT_TRUE(fleet_.AdvanceUntil([&] { return has_answer; }));
    Set("x", Text(name));
    const int64_t later = Send(name, read_);
    fleet_.Advance(10);
    fleet_.holds = [](const Ends&, const Reply& reply) { return Is<protocol::FeedOk>(reply); };
    fleet_.Advance(10);
    fleet_.holds = nullptr;
    EXPECT_EQ(Listed(Await(later).body), Text(name));
    fleet_.Advance(100);
  }
}

TEST_F(ReplicaLinearizable, ANodeThatIsCutOffConfirmsNothing) {
  cluster_.Partition({{"n2"}, {"n1", "n3"}});
  Set("x", "1");
  const int64_t watcher = Send("r2", ChangesOf("x", CopyOf("r2")->position(), 0, Within(0)));
  EXPECT_EQ(AsError(Ask("r2", read_).body).code, protocol::ErrorCode::kUnavailable);
  EXPECT_EQ(AsError(Await(watcher).body).code, protocol::ErrorCode::kUnavailable);
}

TEST_F(ReplicaLinearizable, BelowAnOlderReleaseReadsAreForwardedUntilItIsUpgraded) {
  fleet_.on_reply = [](const Ends& ends, Reply* reply) {
    auto* const ok = std::get_if<protocol::FreshnessOk>(&reply->body);
    if (ok != nullptr && ends.upstream == "n2") ok->confirmed = false;
    return true;
  };
  EXPECT_EQ(ServerOf(Await(Send("r2", ReadOf("x", Within(0))), 30)), "n2");
  Send("r2", read_);
  EXPECT_EQ(StatisticsOf("r2").forwarded_reads, 2u) << "the second does not wait for a question";
  fleet_.on_reply = nullptr;
  fleet_.Advance(1'000);
  EXPECT_EQ(ServerOf(Ask("r2", ReadOf("x", Within(0)))), "r2");
}

TEST_F(ReplicaLinearizable, AWatcherBeginsAfterAllEarlierWritesAndIsServedFromTheCopy) {
  Set("x", "1");
  const int64_t watcher = Send("r2", ChangesOf("x", std::nullopt, 20'000, Within(0)));
  fleet_.Advance(7'000);
  Set("x", "2");
  const Reply reply = Await(watcher, 100);
  EXPECT_EQ(ServerOf(reply), "r2");
  EXPECT_EQ(Listed(reply.body), R"("x"=2 )");
  EXPECT_TRUE(ChangesIn(reply.body).complete);
}

}  // namespace
}  // namespace tidemark::replica::testing
