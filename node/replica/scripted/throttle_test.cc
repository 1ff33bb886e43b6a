// How many reads a replica forwards while its copy is behind.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

class ThrottledReads : public Fixture {
 protected:
  // The copy has a long value of "long", and lacks entry 12.
  ThrottledReads() {
    Start();
    Push("long", long_);
    ++upstream_index_;
    Advance(2'000);
    Mark();
  }

  // The answers about freshness wait in a queue.
  void FillLink() {
    scripts_["a"].round_trip = Ms(90);
    Advance(400);
    Mark();
  }
  void SendMany(int count, const RequestBody& read, const Token& token = At(12)) {
    for (int i = 0; i < count; ++i) Send(read, token);
  }
  // Returns how many reads have been forwarded since the last call, and answers them.
  size_t AnswerForwarded() {
    const std::vector<Sent> forwarded = All(kForward);
    Mark();
    for (const Sent& sent : forwarded) Answer(sent, protocol::RywReadOk{.value = long_}, At(12));
    return forwarded.size();
  }

  const std::string long_ = Quoted(std::string(10'000, 'v'));
};

TEST_F(ThrottledReads, HaveAWindowThatDoublesWhileTheLinkHasRoom) {
  SendMany(400, Get("long"));
  Advance(20);
  for (const size_t expected : {26, 52, 104, 208, 10}) EXPECT_EQ(AnswerForwarded(), expected);
}

TEST_F(ThrottledReads, ReplicaEstimatesTheSizeOfABatchOrScanFromLocalData) {
  Push("huge", Quoted(std::string(600'000, 'v')));
  ++upstream_index_;
  for (const protocol::Selection& keys :
       {protocol::Selection(protocol::BatchRead{{Quoted("huge")}}),
        protocol::Selection(protocol::Scan{.prefix = Quoted("h")})}) {
    Mark();
    SendMany(3, protocol::ScanRequest{.scan = keys, .prefer_follower = false});
    EXPECT_EQ(All(kForward).size(), 1);
  }
}

TEST_F(ThrottledReads, ReplicaTreatsAScanAsLargeEvenIfItIsSmallLocally) {
  FillLink();
  Try(Get("x"), At(12));
  const ConnectionId of_small_reads = Last(kForward).connection;
  Mark();
  SendMany(10, protocol::ScanRequest{.scan = protocol::Scan{.prefix = Quoted("x")}});
  Advance(200);
  EXPECT_EQ(All(kForward).size(), 2);
  EXPECT_NE(Last(kForward).connection, of_small_reads);
}

TEST_F(ThrottledReads, KeepTheirPlacesWhenTheCopyHasServedThem) {
  SendMany(26, Get("long"));
  Advance(200);
  Push("x");
  Advance(400);
  EXPECT_EQ(Result(last_request_), long_);
  ++upstream_index_;
  SendMany(25, Get("long"), At(13));
  Advance(200);
  EXPECT_EQ(AnswerForwarded(), 26);
  EXPECT_EQ(AnswerForwarded(), 25);
}

TEST_F(ThrottledReads, ReplicaLimitsTheBandwidthOfForwardedReadsWhileCatchingUp) {
  upstream_index_ = 100;
  FillLink();
  SendMany(100, Get("long"), At(14));
  Advance(110);
  size_t forwarded = 0;
  while (const size_t more = AnswerForwarded()) forwarded += more;
  EXPECT_EQ(forwarded, 23) << "the allowance for bursts, and what its answers have earned";
  Push("y", Quoted(std::string(100'000, 'v')));
  EXPECT_EQ(AnswerForwarded(), 5);
  Push("y");
  EXPECT_EQ(Result(1), long_) << "the oldest was forwarded";
  EXPECT_EQ(Result(100), "open");
  Push("y");
  EXPECT_EQ(Result(100), long_);
}

TEST_F(ThrottledReads, ReplicaForwardsWaitingReadsOneSecondAfterCongestionEnds) {
  FillLink();
  SendMany(30, Get("long", {Ms(1'000)}), {});
  Advance(200);
  EXPECT_EQ(All(kForward).size(), 13);
  scripts_["a"].round_trip = Ms(0);
  Advance(300);
  EXPECT_EQ(All(kForward).size(), 13) << "the copy gets a second to serve them";
  Advance(1'100);
  EXPECT_EQ(All(kForward).size(), 30);
}

TEST_F(ThrottledReads, ReplicaStartsThrottlingWhenReplicationTrafficDelaysAFreshnessCheck) {
  upstream_index_ = 100;
  scripts_["a"].ignores = {kQuery};
  Advance(400);
  Push("y");
  SendMany(40, Get("long"), At(100));
  Advance(110);
  EXPECT_EQ(AnswerForwarded(), 13);
}

TEST_F(ThrottledReads, OneLargeReplyDoesNotStopForwardingDuringTheInitialSync) {
  const protocol::FeedOk empty{.after = 10, .position = At(10), .header = header_};
  scripts_["a"].replies[kSubscribe] = empty;
  Start();
  FillLink();
  Try(Get("huge"));
  Answer(Last(kForward), protocol::RywReadOk{.value = Quoted(std::string(300'000, 'v'))}, At(10));
  Advance(1);
  Mark();
  const int64_t read = Send(Get("x"));
  protocol::FeedOk page = empty;
  page.keys = {{.index = 3, .key = Quoted("a"), .value = Quoted(std::string(300'000, 'v'))}};
  Feed(page);
  EXPECT_EQ(Outcome(read), "forwarded after 0");
}

TEST_F(ThrottledReads, SmallReadsAndReadsThatAskForTheLeaderAreNotThrottled) {
  FillLink();
  SendMany(20, Get("long"));
  Advance(200);
  protocol::RywReadRequest at_leader = Get("long");
  at_leader.prefer_follower = false;
  for (const protocol::RywReadRequest& read :
       {Get("x"), Get(""), Get("long", {}, Ms(5)), Get("long", {.if_behind = IfBehind::kRedirect}),
        at_leader}) {
    EXPECT_TRUE(Has(Try(read, At(12)), "forwarded")) << read.key;
    EXPECT_LE(Elapsed(), 100);
  }
}

TEST_F(ThrottledReads, FailAtTheirDeadlineAndSoonerForAReplicaBelow) {
  Push("huge", Quoted(std::string(300'000, 'v')));
  ++upstream_index_;
  FillLink();
  EXPECT_TRUE(Has(Try(Get("huge"), At(13)), "forwarded")) << "on credit";
  Answer(Last(kForward), protocol::RywReadOk{.value = Quoted(std::string(900'000, 'v'))}, At(13));
  EXPECT_EQ(Try(Get("huge"), At(13)), "timed_out after 10000");
  EXPECT_TRUE(Has(error().text, "the link to its upstream has no room"));
  Mark();
  EXPECT_EQ(Outcome(SendWhole({.body = Get("huge"), .session = At(13), .hops = 1})),
            "timed_out after 2000");
}

TEST_F(ThrottledReads, ReplicaForwardsWaitingReadsWhenItsUpstreamStopsSendingChanges) {
  scripts_["a"].status.role = protocol::Role::kReplica;
  Start();
  Push("long", long_);
  upstream_index_ = 100;
  FillLink();
  SendMany(30, Get("long"), At(100));
  Advance(200);
  ASSERT_EQ(All(kForward).size(), 13);
  scripts_["a"].replies[kSubscribe] = Unavailable(Reason::kBehind);
  Feed(Unavailable(Reason::kBehind));
  Advance(500);
  EXPECT_EQ(All(kForward).size(), 30);
}

TEST_F(ThrottledReads, GoToANewConnectionWithoutWaitingForTheOldAnswers) {
  SendMany(27, Get("long"));
  Advance(20);
  const Sent last = Last(kForward);
  Mark();
  Break(last);
  Advance(100);
  EXPECT_EQ(All(kForward).size(), 26);
}

TEST_F(ThrottledReads, IncludePollsFromBeforeTheCopyWhichAskForPagesThatFit) {
  SendMany(10, Poll(At(5), 9'000), {});
  const std::vector<Sent> first = All(kForward);
  ASSERT_EQ(first.size(), 2);
  EXPECT_EQ(first[0].poll().watch.limit, 8);
  Mark();
  protocol::ChangesOk page = ChangesUpTo(7, {6, 7});
  for (protocol::Change& change : page.page.changes) change.value = long_;
  Answer(first[0], page, At(12));
  Advance(1);
  ASSERT_EQ(All(kForward).size(), 8) << "the pages have turned out to be short";
  EXPECT_EQ(Last(kForward).poll().watch.limit, 4);
}

TEST_F(ThrottledReads, WaitARoundTripLongerUnlessTheOperatorHasSetTheWait) {
  for (const bool from_reply : {true, false}) {
    options_.wait_from_reply = from_reply;
    scripts_["a"].round_trip = Ms(250);
    upstream_index_ = 10;
    Start();
    Advance(2'010);
    ++upstream_index_;
    EXPECT_EQ(Try(Get("x"), At(11)), from_reply ? "forwarded after 350" : "forwarded after 100");
  }
}

}  // namespace
}  // namespace tidemark::replica::scripted
