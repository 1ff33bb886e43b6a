// What a replica answers from its copy, what waits, and what it forwards.
#include <string>
#include <vector>

#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {
namespace {

using protocol::IfBehind;
using protocol::Reason;
using protocol::Reply;
using protocol::Session;

class ReplicaReads : public ReplicaFixture {
 protected:
  ReplicaReads() { StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}}); }
};

TEST_F(ReplicaReads, ATokenOfAnEarlierTermIsServedFromTheCopyAndGetsItsPosition) {
  const Session old = Set("x", "1");
  ASSERT_TRUE(Is<protocol::TransferOk>(Ask("n1", protocol::TransferRequest{"n3"})));
  const Session newest = Set("x", "2");
  ASSERT_GT(newest.term, old.term);
  StartAndAwaitReady({.name = "r2", .upstreams = {"n3"}});
  const Reply reply = AskNow("r2", ReadOf("x"), old);
  EXPECT_EQ(ServedBy(reply), "r2");
  EXPECT_EQ(FormatItems(reply.body), "2");
  EXPECT_EQ(reply.session, newest);
}

TEST_F(ReplicaReads, OnlyTheClusterRefusesATokenOfAnotherHistory) {
  const Session token = *CopyOf("r1")->position();
  Session lost = token;
  lost.stamp ^= 1;
  Session foreign = token;
  foreign.cluster ^= 1;
  const int64_t first = Send("r1", ReadOf("x"), lost);
  EXPECT_EQ(fleet_.FindReply(first), nullptr);
  EXPECT_EQ(AsError(AwaitReply(first).body).reason, Reason::kTokenLostHistory);
  EXPECT_EQ(AsError(Ask("r1", ReadOf("x"), foreign).body).reason, Reason::kTokenOtherCluster);
  EXPECT_EQ(AsError(Ask("r1", ChangesRequestFor("", lost), token).body).reason,
            Reason::kTokenLostHistory);
  EXPECT_EQ(StatisticsOf("r1").forwarded_reads, 3u);
  EXPECT_EQ(StatisticsOf("r1").completed_loads, 1u) << "a client's verdict is not the copy's";
}

TEST_F(ReplicaReads, AnIndexBesideTheTokenMustBeCoveredToo) {
  const Session old = *CopyOf("r1")->position();
  HoldPages();
  const Index written(Set("x", "1").index);
  protocol::RywReadRequest read = ReadOf("x");
  const int64_t second_index =
      fleet_.Send("r1", {{.has_session = true}, read, old, /*accept_restored=*/false, written});
  EXPECT_EQ(FormatItems(AwaitReply(second_index).body), "1");
  read.last_write_index = written;
  EXPECT_EQ(FormatItems(Ask("r1", read, old).body), "1");
}

TEST_F(ReplicaReads, ARequestThatIsPartlyOutsideThePrefixIsForwardedAsAWhole) {
  Set("a/1", "1");
  const Session token = Set("b/1", "2");
  StartAndAwaitReady({.name = "r2", .upstreams = {"n1"}, .prefix = JsonString("a/")});
  ASSERT_TRUE(AwaitCopyIncludes("r2", token));
  const auto scan = [&](protocol::KeySelection what) {
    const Reply reply = Ask("r2", protocol::ScanRequest{std::move(what)});
    return ServedBy(reply) + ": " + FormatItems(reply.body);
  };
  EXPECT_EQ(CopyOf("r2")->data().size(), 1u);
  EXPECT_EQ(scan(protocol::Scan{.prefix = JsonString("a/")}), R"(r2: "a/1"=1 )");
  EXPECT_EQ(scan(protocol::Scan{.start = JsonString("a/0"), .end = JsonString("a/9")}),
            R"(r2: "a/1"=1 )");
  EXPECT_EQ(scan(protocol::BatchRead{.keys = {JsonString("a/1"), JsonString("a/2")}}),
            R"(r2: "a/1"=1 "a/2"= )");
  EXPECT_EQ(scan(protocol::Scan{.prefix = JsonString("a")}), R"(n1: "a/1"=1 )");
  EXPECT_EQ(scan(protocol::Scan{.start = JsonString("a/0"), .end = JsonString("c")}),
            R"(n1: "a/1"=1 "b/1"=2 )");
  EXPECT_EQ(scan(protocol::Scan{.start = JsonString("a/0")}), R"(n1: "a/1"=1 "b/1"=2 "x"=0 )");
  EXPECT_EQ(scan(protocol::BatchRead{.keys = {JsonString("a/1"), JsonString("b/1")}}),
            R"(n1: "a/1"=1 "b/1"=2 )");
  EXPECT_EQ(ServedBy(Ask("r2", ReadOf("a/2"))), "r2");
  EXPECT_EQ(ServedBy(Ask("r2", ReadOf("b/1"))), "n1");
  EXPECT_EQ(ServedBy(Ask("r2", ChangesRequestFor("a/", token))), "r2");
  EXPECT_EQ(ServedBy(Ask("r2", ChangesRequestFor("", token))), "n1");
}

TEST_F(ReplicaReads, LinearizableReadsAreForwardedWhileTheCopyLags) {
  HoldPages();
  Set("x", "1");
  EXPECT_EQ(FormatItems(Ask("r1", protocol::ReadRequest{JsonString("x")}).body), "1");
  EXPECT_EQ(FormatItems(Ask("r1", ReadOf("x", StalenessWithin(0))).body), "1");
}

TEST_F(ReplicaReads, AForwardedReplyKeepsItsTokenAndChangesNothing) {
  const Session before = *CopyOf("r1")->position();
  HoldPages();
  const Reply written = Ask("r1", WriteOf("x", "1"));
  ASSERT_TRUE(written.session);
  EXPECT_EQ(written.session->index, server::testing::CommitIndexOf(written.body));
  const Reply read = Ask("r1", ReadOf("x"), written.session);
  EXPECT_EQ(FormatItems(read.body), "1");
  EXPECT_EQ(read.session, written.session);
  EXPECT_EQ(CopyOf("r1")->position(), before);
  EXPECT_EQ(FormatItems(AskNow("r1", ReadOf("x")).body), "0");
}

TEST_F(ReplicaReads, AReadThatIsAheadWaitsBrieflyAndIsThenForwarded) {
  HoldPages();
  const Session token = Set("x", "1");
  const Reply forwarded = AwaitReply(Send("r1", ReadOf("x"), token), 50);
  EXPECT_EQ(ServedBy(forwarded), "n2");
  EXPECT_EQ(FormatItems(forwarded.body), "1");

  const int64_t waiting = Send("r1", ReadOf("x"), token);
  fleet_.Advance(10);
  fleet_.should_hold_reply = nullptr;
  EXPECT_EQ(ServedBy(AwaitReply(waiting, 2)), "r1");
  EXPECT_EQ(FormatItems(AwaitReply(waiting).body), "1");
}

TEST_F(ReplicaReads, IfBehindMeansWhatItDoesAtAFollower) {
  HoldPages();
  const Session token = Set("x", "1");
  const auto read = [](IfBehind if_behind) { return ReadOf("x", {.if_behind = if_behind}); };
  EXPECT_EQ(AsError(AskNow("r1", read(IfBehind::kFail), token).body).reason, Reason::kBehind);
  EXPECT_EQ(FormatItems(AwaitReply(Send("r1", read(IfBehind::kRedirect), token), 10).body), "1");
  protocol::RywReadRequest limited = read(IfBehind::kWait);
  limited.max_wait = Duration::Millis(200);
  const int64_t waiting = Send("r1", read(IfBehind::kWait), token);
  EXPECT_EQ(AsError(Ask("r1", limited, token).body).reason, Reason::kBehind);
  EXPECT_EQ(fleet_.FindReply(waiting), nullptr);
  fleet_.should_hold_reply = nullptr;
  EXPECT_EQ(ServedBy(AwaitReply(waiting)), "r1");
}

TEST_F(ReplicaReads, WaitingReadsShareAQuestionThatHasNoneOfTheirTokens) {
  Session made_up = *CopyOf("r1")->position();
  made_up.index += 1'000;
  int queries = 0;
  fleet_.on_request = [&](const ConnectionEnds&, const protocol::ClientRequest& request) {
    const auto* const feed = std::get_if<protocol::FeedRequest>(&request.body);
    if (feed == nullptr || feed->kind != protocol::FeedRequest::Kind::kFreshness) return;
    ++queries;
    EXPECT_FALSE(request.session || feed->since);
  };
  std::vector<int64_t> reads(50);
  for (int64_t& read : reads) {
    read = Send("r1", ReadOf("x", {.if_behind = IfBehind::kWait}), made_up);
  }
  fleet_.Advance(20);
  EXPECT_EQ(queries, 1);
  EXPECT_EQ(StatisticsOf("r1").forwarded_reads, 50u) << "the answer shows that they wait in vain";
  EXPECT_EQ(FormatItems(Ask("r1", ReadOf("x"), Set("x", "1")).body), "1");
  for (const int64_t read : reads) {
    EXPECT_EQ(AsError(AwaitReply(read).body).reason, Reason::kTokenFromFuture);
  }
}

TEST_F(ReplicaReads, AWatcherWaitsForItsChange) {
  const int64_t watcher = Send("r1", ChangesRequestFor("a", std::nullopt, 5'000));
  Set("b", "1");
  fleet_.Advance(1'000);
  EXPECT_EQ(fleet_.FindReply(watcher), nullptr);
  const Session token = Set("a", "2");
  const Reply reply = AwaitReply(watcher, 100);
  EXPECT_EQ(ServedBy(reply), "r1");
  EXPECT_EQ(FormatItems(reply.body), R"("a"=2 )");
  EXPECT_EQ(ChangesIn(reply.body).since, token);
}

TEST_F(ReplicaReads, AWatcherWhoseBoundIsBelowARoundTripGetsChangesThatAreNotComplete) {
  const Session since = *CopyOf("r1")->position();
  fleet_.delay_ms = 25;
  Set("a", "1");
  const Reply reply =
      Ask("r1", ChangesRequestFor("a", since, 5'000, StalenessWithin(10, IfBehind::kWait)));
  ASSERT_EQ(FormatItems(reply.body), R"("a"=1 )");
  EXPECT_FALSE(ChangesIn(reply.body).complete);
}

TEST_F(ReplicaReads, NoWatcherHoldsUpAShutdown) {
  StartAndAwaitReady({.name = "r2", .upstreams = {"n2"}, .prefix = JsonString("a")});
  const int64_t local = Send("r2", ChangesRequestFor("a", std::nullopt, 60'000));
  const int64_t forwarded = Send("r2", ChangesRequestFor("b", std::nullopt, 60'000));
  fleet_.Advance(100);
  fleet_.Deliver("r2", Draining{});
  EXPECT_EQ(ServedBy(AwaitReply(local, 0)), "r2");
  EXPECT_EQ(ServedBy(AwaitReply(forwarded, 10)), "n2");
}

TEST_F(ReplicaReads, TheWatchersOfAClientThatHasLeftGiveUpTheirPlaces) {
  StartAndAwaitReady(
      {.name = "r2", .upstreams = {"n2"}, .prefix = JsonString("a"), .max_waiting_changes = 2});
  const int64_t local = Send("r2", ChangesRequestFor("a", std::nullopt, 60'000));
  Send("r2", ChangesRequestFor("b", std::nullopt, 60'000));
  fleet_.Deliver("r2", server::ClientLeft{"c1", /*can_read_replies=*/true});
  EXPECT_EQ(StatisticsOf("r2").pending_requests, 2u);
  EXPECT_EQ(fleet_.FindReply(Send("r2", ChangesRequestFor("a", std::nullopt, 60'000))), nullptr);
  EXPECT_TRUE(Is<protocol::ChangesOk>(AwaitReply(local, 0)));
  EXPECT_EQ(StatisticsOf("r2").pending_requests, 1u);
  fleet_.Deliver("r2", server::ClientLeft{"c1"});
  EXPECT_EQ(StatisticsOf("r2").pending_requests, 0u);
}

TEST_F(ReplicaReads, OpenRequestsAreLimited) {
  StartAndAwaitReady(
      {.name = "r2", .upstreams = {"n2"}, .max_open_requests = 2, .max_waiting_changes = 1});
  const int64_t watcher = Send("r2", ChangesRequestFor("x", std::nullopt, 5'000));
  EXPECT_EQ(AsError(AskNow("r2", ChangesRequestFor("x", std::nullopt, 5'000)).body).reason,
            Reason::kOverloaded);
  Send("r2", WriteOf("a", "1"));
  const int64_t second = Send("r2", WriteOf("x", "2"));
  EXPECT_EQ(AsError(AskNow("r2", WriteOf("x", "3")).body).reason, Reason::kOverloaded);
  EXPECT_TRUE(Is<protocol::WriteOk>(AwaitReply(second)));
  EXPECT_EQ(FormatItems(AwaitReply(watcher).body), R"("x"=2 )");
}

}  // namespace
}  // namespace tidemark::replica::testing
