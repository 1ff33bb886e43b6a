// How many reads a replica forwards while its copy is behind.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

class ThrottledReads : public Fixture {
 protected:
  // The copy has a long value of "long", and lacks entry 12.
  ThrottledReads() {
    Start();
    PushWrite("long", long_);
    ++upstream_index_;
    Advance(2'000);
    StartMeasuring();
  }

  // The answers about freshness wait in a queue.
  void FillLink() {
    scripts_["a"].round_trip = Ms(90);
    Advance(400);
    StartMeasuring();
  }
  void SendMany(int count, const RequestBody& read, const Token& token = TokenAt(12)) {
    for (int i = 0; i < count; ++i) Send(read, token);
  }
  // Returns how many reads have been forwarded since the last call, and answers them.
  size_t AnswerForwarded() {
    const std::vector<SentRequest> forwarded = AllSent(kForward);
    StartMeasuring();
    for (const SentRequest& sent : forwarded) {
      Answer(sent, protocol::RywReadOk{.value = long_}, TokenAt(12));
    }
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
  PushWrite("huge", Quoted(std::string(600'000, 'v')));
  ++upstream_index_;
  for (const protocol::KeySelection& keys :
       {protocol::KeySelection(protocol::BatchRead{{Quoted("huge")}}),
        protocol::KeySelection(protocol::Scan{.prefix = Quoted("h")})}) {
    StartMeasuring();
    SendMany(3, protocol::ScanRequest{.selection = keys, .prefer_follower = false});
    EXPECT_EQ(AllSent(kForward).size(), 1);
  }
}

TEST_F(ThrottledReads, ReplicaTreatsAScanAsLargeEvenIfItIsSmallLocally) {
  FillLink();
  SendAndAwait(Get("x"), TokenAt(12));
  const ConnectionId of_small_reads = LastSent(kForward).connection;
  StartMeasuring();
  SendMany(10, protocol::ScanRequest{.selection = protocol::Scan{.prefix = Quoted("x")}});
  Advance(200);
  EXPECT_EQ(AllSent(kForward).size(), 2);
  EXPECT_NE(LastSent(kForward).connection, of_small_reads);
}

TEST_F(ThrottledReads, KeepTheirPlacesWhenTheCopyHasServedThem) {
  SendMany(26, Get("long"));
  Advance(200);
  PushWrite("x");
  Advance(400);
  EXPECT_EQ(ReplySummary(last_request_id_), long_);
  ++upstream_index_;
  SendMany(25, Get("long"), TokenAt(13));
  Advance(200);
  EXPECT_EQ(AnswerForwarded(), 26);
  EXPECT_EQ(AnswerForwarded(), 25);
}

TEST_F(ThrottledReads, ReplicaLimitsTheBandwidthOfForwardedReadsWhileCatchingUp) {
  upstream_index_ = 100;
  FillLink();
  SendMany(100, Get("long"), TokenAt(14));
  Advance(110);
  size_t forwarded = 0;
  while (const size_t more = AnswerForwarded()) forwarded += more;
  EXPECT_EQ(forwarded, 23) << "the allowance for bursts, and what its answers have earned";
  PushWrite("y", Quoted(std::string(100'000, 'v')));
  EXPECT_EQ(AnswerForwarded(), 5);
  PushWrite("y");
  EXPECT_EQ(ReplySummary(1), long_) << "the oldest was forwarded";
  EXPECT_EQ(ReplySummary(100), "open");
  PushWrite("y");
  EXPECT_EQ(ReplySummary(100), long_);
}

TEST_F(ThrottledReads, ReplicaForwardsWaitingReadsOneSecondAfterCongestionEnds) {
  FillLink();
  SendMany(30, Get("long", {Ms(1'000)}), {});
  Advance(200);
  EXPECT_EQ(AllSent(kForward).size(), 13);
  scripts_["a"].round_trip = Ms(0);
  Advance(300);
  EXPECT_EQ(AllSent(kForward).size(), 13) << "the copy gets a second to serve them";
  Advance(1'100);
  EXPECT_EQ(AllSent(kForward).size(), 30);
}

TEST_F(ThrottledReads, ReplicaStartsThrottlingWhenReplicationTrafficDelaysAFreshnessCheck) {
  upstream_index_ = 100;
  scripts_["a"].ignored_kinds = {kQuery};
  Advance(400);
  PushWrite("y");
  SendMany(40, Get("long"), TokenAt(100));
  Advance(110);
  EXPECT_EQ(AnswerForwarded(), 13);
}

TEST_F(ThrottledReads, OneLargeReplyDoesNotStopForwardingDuringTheInitialSync) {
  const protocol::FeedOk empty{.after_index = 10, .position = TokenAt(10), .header = header_};
  scripts_["a"].replies[kSubscribe] = empty;
  Start();
  FillLink();
  SendAndAwait(Get("huge"));
  Answer(LastSent(kForward), protocol::RywReadOk{.value = Quoted(std::string(300'000, 'v'))},
         TokenAt(10));
  Advance(1);
  StartMeasuring();
  const int64_t read = Send(Get("x"));
  protocol::FeedOk page = empty;
  page.keys = {{.index = 3, .key = Quoted("a"), .value = Quoted(std::string(300'000, 'v'))}};
  SendOnFeed(page);
  EXPECT_EQ(AwaitOutcome(read), "forwarded after 0");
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
    EXPECT_TRUE(HasSubstring(SendAndAwait(read, TokenAt(12)), "forwarded")) << read.key;
    EXPECT_LE(ElapsedMs(), 100);
  }
}

TEST_F(ThrottledReads, FailAtTheirDeadlineAndSoonerForAReplicaBelow) {
  PushWrite("huge", Quoted(std::string(300'000, 'v')));
  ++upstream_index_;
  FillLink();
  EXPECT_TRUE(HasSubstring(SendAndAwait(Get("huge"), TokenAt(13)), "forwarded")) << "on credit";
  Answer(LastSent(kForward), protocol::RywReadOk{.value = Quoted(std::string(900'000, 'v'))},
         TokenAt(13));
  EXPECT_EQ(SendAndAwait(Get("huge"), TokenAt(13)), "timed_out after 10000");
  EXPECT_TRUE(HasSubstring(error().text, "the link to its upstream has no room"));
  StartMeasuring();
  EXPECT_EQ(
      AwaitOutcome(SendRequest({.body = Get("huge"), .session = TokenAt(13), .replica_hops = 1})),
      "timed_out after 2000");
}

TEST_F(ThrottledReads, ReplicaForwardsWaitingReadsWhenItsUpstreamStopsSendingChanges) {
  scripts_["a"].status.role = protocol::Role::kReplica;
  Start();
  PushWrite("long", long_);
  upstream_index_ = 100;
  FillLink();
  SendMany(30, Get("long"), TokenAt(100));
  Advance(200);
  ASSERT_EQ(AllSent(kForward).size(), 13);
  scripts_["a"].replies[kSubscribe] = Unavailable(Reason::kBehind);
  SendOnFeed(Unavailable(Reason::kBehind));
  Advance(500);
  EXPECT_EQ(AllSent(kForward).size(), 30);
}

TEST_F(ThrottledReads, GoToANewConnectionWithoutWaitingForTheOldAnswers) {
  SendMany(27, Get("long"));
  Advance(20);
  const SentRequest last = LastSent(kForward);
  StartMeasuring();
  BreakConnection(last);
  Advance(100);
  EXPECT_EQ(AllSent(kForward).size(), 26);
}

TEST_F(ThrottledReads, IncludePollsFromBeforeTheCopyWhichAskForPagesThatFit) {
  SendMany(10, Poll(TokenAt(5), 9'000), {});
  const std::vector<SentRequest> first = AllSent(kForward);
  ASSERT_EQ(first.size(), 2);
  EXPECT_EQ(first[0].poll().watch.limit, 8);
  StartMeasuring();
  protocol::ChangesOk page = ChangesUpTo(7, {6, 7});
  for (protocol::Change& change : page.page.changes) change.value = long_;
  Answer(first[0], page, TokenAt(12));
  Advance(1);
  ASSERT_EQ(AllSent(kForward).size(), 8) << "the pages have turned out to be short";
  EXPECT_EQ(LastSent(kForward).poll().watch.limit, 4);
}

TEST_F(ThrottledReads, WaitARoundTripLongerUnlessTheOperatorHasSetTheWait) {
  for (const bool from_reply : {true, false}) {
    options_.wait_from_reply = from_reply;
    scripts_["a"].round_trip = Ms(250);
    upstream_index_ = 10;
    Start();
    Advance(2'010);
    ++upstream_index_;
    EXPECT_EQ(SendAndAwait(Get("x"), TokenAt(11)),
              from_reply ? "forwarded after 350" : "forwarded after 100");
  }
}

}  // namespace
}  // namespace tidemark::replica::scripted
