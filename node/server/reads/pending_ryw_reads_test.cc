// How a node carries out its decisions about reads: questions, deadlines, limits and counters.
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {

namespace {

class ReadPath : public Queries {
 protected:
  using Decision = protocol::Explanation::Decision;
  using IfBehind = protocol::IfBehind;
  using Reason = protocol::Reason;

  explicit ReadPath(const Options& options = {}) : Queries({.options = options}) {}

  const ReadCounters& counters(const char* node = "n2") {
    return cluster_.node(node).read_counters();
  }
  uint64_t WriteX(const char* value) { return IndexOf(cluster_.Write("n1", "x", value)); }
  int64_t MsUntilAnswer(protocol::RequestBody request) {
    const int64_t sent = cluster_.now_ms();
    last_ = cluster_.Ask("n2", std::move(request));
    return cluster_.now_ms() - sent;
  }
  // Loses these questions, and counts them.
  template <typename Ask>
  void Lose() {
    cluster_.lose = [this](const PeerMessage& message) {
      return Asks<Ask>(message) && ++lost_ > 0;
    };
  }
  int64_t SendAs(const char* client, protocol::RequestBody body) {
    cluster_.DeliverTogether("n2", {protocol::ClientRequest{{client, ++id_}, std::move(body)}});
    return id_;
  }

  protocol::ReplyBody last_;
  int lost_ = 0;
  int64_t id_ = 1'000;
};

TEST_F(ReadPath, EachWayOfServingIsExplainedAndCounted) {
  const auto explain = [&](const char* node, uint64_t index, bool follower,
                           const Token& token = {}) {
    const protocol::RywReadRequest read{"x", Index(index), follower, {}, /*explain=*/true};
    return cluster_.AskInSession(node, read, token).explanation.value();
  };
  EXPECT_EQ(explain("n2", 0, true).decision, Decision::kServe);
  EXPECT_EQ(explain("n1", 0, true).decision, Decision::kLead);
  const protocol::Explanation waited = explain("n2", WriteX("1"), true);
  EXPECT_EQ(waited.decision, Decision::kWait);
  EXPECT_TRUE(waited.entry_in_log);
  EXPECT_EQ(explain("n2", 0, true, cluster_.AskInSession("n1", Put("2")).session).decision,
            Decision::kProve);
  StarveN2();
  const uint64_t index = WriteX("3");
  EXPECT_EQ(explain("n2", index, false).decision, Decision::kLeaderPreferred);
  EXPECT_EQ(explain("n2", index, true).decision, Decision::kRedirect);
  const ReadCounters& n2 = counters();
  EXPECT_EQ((std::vector{n2.at_once, n2.waited, n2.proved, n2.redirected, counters("n1").as_leader,
                         n2.stale_reads_prevented, n2.waits[0]}),
            (std::vector<uint64_t>{1, 1, 1, 2, 1, 3, 2}));
  EXPECT_FALSE(cluster_.AskInSession("n2", GetOwn()).explanation);
  EXPECT_FALSE(cluster_.AskInSession("n2", GetOwn(index)).explanation);
  CutOffN2();
  EXPECT_EQ(explain("n2", index, true).decision, Decision::kNoLeader);
}

TEST_F(ReadPath, RefusalsAreCountedButProbesAndHarmlessWaitsAreNot) {
  cluster_.Ask("n2", GetOwn(Set("other", "1").index));
  cluster_.RywRead("n2", Text(""), 0);
  cluster_.RywRead("n2", Text(""), 999);
  cluster_.Ask("n2", GetOwn(999));
  for (int i = 0; i < 2; ++i) cluster_.Ask("n2", GetWith({{}, IfBehind::kFail}, 999));
  CutOffN2();
  for (int i = 0; i < 3; ++i) cluster_.Ask("n2", GetWith(Within(10)));
  const ReadCounters& n2 = counters();
  EXPECT_EQ((std::vector{n2.stale_reads_prevented, n2.at_once, n2.verdicts, n2.behind, n2.stale}),
            (std::vector<uint64_t>{0, 0, 1, 2, 3}));
}

TEST_F(ReadPath, RepliesHaveOnlyWhatWasAskedFor) {
  EXPECT_FALSE(std::get<protocol::RywReadOk>(cluster_.Ask("n2", GetOwn())).meta);
  const protocol::Error plain = AsError(cluster_.Read("n2", "y"));
  EXPECT_FALSE(plain.served || plain.mod_index);
  EXPECT_TRUE(AsError(cluster_.RywRead("n2", "y", 0)).served);
  protocol::Session lost = Position();
  ++lost.stamp;
  EXPECT_TRUE(AsError(cluster_.Ask("n2", ChangesOf("a", lost))).text.starts_with("body.since"));
  EXPECT_FALSE(
      AsError(cluster_.AskInSession("n2", GetOwn(), lost).body).text.starts_with("body.since"));
}

TEST_F(ReadPath, OnlyAReadWithoutBoundsIsRedirectedAfterFourRoundTrips) {
  cluster_.Ask("n2", GetOwn(WriteX("1")));  // measures 2 ms
  StarveN2();
  const uint64_t index = WriteX("2");
  EXPECT_EQ(MsUntilAnswer(GetOwn(index)), 9 + 2);
  EXPECT_GE(MsUntilAnswer(GetWith(Within(5'000), index)), 100);
  EXPECT_EQ(MsUntilAnswer(protocol::RywReadRequest{"x", Index(index), true, Duration::Millis(3)}),
            3 + 2);
}

TEST_F(ReadPath, EachQuestionIsRepeatedWhenItIsDue) {
  const auto expect_three = [&](protocol::RequestBody request) {
    const int64_t read = cluster_.Send("n2", std::move(request));
    cluster_.Advance(600);
    EXPECT_EQ(std::exchange(lost_, 0), 3);
    cluster_.lose = nullptr;
    EXPECT_NE(AsError(Await(read, 200)).text, "no answer");
  };
  Lose<ForwardRead>();
  expect_three(GetOwn(0, /*prefer_follower=*/false));
  Lose<ReadIndexRequest>();
  expect_three(GetWith(Within(0, IfBehind::kWait)));
  Lose<CatchUpRequest>();
  expect_three(GetWith({{}, IfBehind::kWait}, 999));
}

TEST_F(ReadPath, ASharedCatchUpRequestHasTheLargestIndex) {
  std::vector<uint64_t> needs;
  cluster_.lose = [&](const PeerMessage& message) {
    if (!Asks<CatchUpRequest>(message)) return false;
    needs.push_back(std::get<CatchUpRequest>(std::get<PeerRequest>(message.body).ask).need.value());
    return true;
  };
  for (const uint64_t index : {500, 999, 700})
    cluster_.Send("n2", GetWith({{}, IfBehind::kWait}, index));
  cluster_.Advance(600);
  ASSERT_GE(needs.size(), 2u);
  EXPECT_EQ(needs[1], 999u);
}

TEST_F(ReadPath, ANewLeaderIsAskedAtOnce) {
  Lose<ForwardRead>();
  const int64_t read = cluster_.Send("n2", GetOwn(0, /*prefer_follower=*/false));
  cluster_.lose = nullptr;
  cluster_.Send("n1", protocol::TransferRequest{"n3"});
  EXPECT_EQ(ValueOf(Await(read, 50)), "0");
}

TEST_F(ReadPath, ANewLeaderIsAskedAtOnceForAReadIndex) {
  Lose<ReadIndexRequest>();
  cluster_.Send("n2", GetWith(Within(0, IfBehind::kWait)));
  cluster_.Send("n1", protocol::TransferRequest{"n3"});
  cluster_.Advance(20);
  EXPECT_EQ(lost_, 2);
}

TEST_F(ReadPath, ANewLeaderIsAskedAtOnceForMissingEntries) {
  Lose<CatchUpRequest>();
  cluster_.Send("n2", GetOwn(99));
  cluster_.Send("n1", protocol::TransferRequest{"n3"});
  cluster_.Advance(20);
  EXPECT_EQ(lost_, 2);
}

TEST_F(ReadPath, TheRoundTripToAFormerLeaderDoesNotShortenAWait) {
  cluster_.Ask("n2", GetOwn(WriteX("1")));  // measures 2 ms
  cluster_.Ask("n1", protocol::TransferRequest{"n3"});
  cluster_.Advance(20);
  Lose<CatchUpRequest>();
  EXPECT_GE(MsUntilAnswer(GetOwn(Log("n3").last_index().value() + 1)), 100);
}

TEST_F(ReadPath, AReadThatPrefersTheLeaderKeepsOnlyTheLeaderFresh) {
  Lose<ReadIndexRequest>();
  protocol::RywReadRequest read = GetWith(Within(400));
  read.prefer_follower = false;
  EXPECT_EQ(ValueOf(Await(cluster_.Send("n1", read), 10)), "0");
  cluster_.Advance(1'000);
  EXPECT_TRUE(IsAnsweredAtOnce("n1", read));
  EXPECT_EQ(ValueOf(cluster_.Ask("n2", read)), "0");
  EXPECT_EQ(lost_, 0);
}

TEST_F(ReadPath, TheErrorSaysWhatTheReadHasWaitedFor) {
  cluster_.lose = [](const PeerMessage& message) {
    return std::holds_alternative<PeerRequest>(message.body);
  };
  const auto expect = [&](protocol::RywReadRequest read, int64_t max_wait_ms, Reason reason,
                          int64_t after_ms) {
    if (max_wait_ms > 0) read.max_wait = Duration::Millis(max_wait_ms);
    EXPECT_EQ(MsUntilAnswer(read), after_ms);
    ExpectUnavailable(last_, reason);
  };
  expect(GetWith(Within(0, IfBehind::kFail)), 0, Reason::kStale, 500);
  expect(GetWith(Within(0)), 30, Reason::kStale, 530);
  expect(GetWith(Within(900, IfBehind::kWait)), 60'000, Reason::kStale, 10'000);
  expect(GetWith({}, 999), 0, Reason::kTimedOut, 10'000);
}

TEST_F(ReadPath, ATokenIsJudgedAsSoonAsItsEntryIsApplied) {
  Lose<CatchUpRequest>();
  protocol::Session lost = Position();
  ++lost.index;
  ++lost.stamp;
  const int64_t read = cluster_.Send("n2", GetWith({{}, IfBehind::kWait}, 999), lost);
  WriteX("1");
  EXPECT_EQ(AsError(Await(read, 70)).reason, Reason::kTokenLostHistory);
}

TEST_F(ReadPath, APollBeginsNowOrAtTheStartAndNeedsNoWaitToSaySo) {
  Set("a", "1");
  protocol::ChangesRequest poll = ChangesOf("a", {});
  EXPECT_EQ(Listed(cluster_.Ask("n1", poll)), "");
  poll.watch.from_start = true;
  EXPECT_EQ(Listed(cluster_.Ask("n1", poll)), R"("a"=1 )");
}

TEST_F(ReadPath, TheLeaderGetsHalfTheBoundOfAPoll) {
  std::vector<int64_t> bounds;
  cluster_.on_send = [&](const PeerMessage& message) {
    if (!Asks<ForwardRead>(message)) return;
    bounds.push_back(
        std::get<ForwardRead>(std::get<PeerRequest>(message.body).ask).max_staleness->ToMillis());
  };
  Lose<ReadIndexRequest>();
  cluster_.Ask("n2", GetWith(Within(200)));
  for (const int64_t ms : {200, 0})
    EXPECT_TRUE(ChangesIn(cluster_.Ask("n2", ChangesOf("a", {}, 0, Within(ms)))).complete);
  EXPECT_EQ(bounds, (std::vector<int64_t>{200, 100, 0}));
  Delay<ReadServed>(95);
  EXPECT_FALSE(ChangesIn(cluster_.Ask("n2", ChangesOf("a", {}, 0, Within(200)))).complete);
}

class ReadPathWithFewPlaces : public ReadPath {
 protected:
  ReadPathWithFewPlaces()
      : ReadPath({.max_waiting_reads = 1, .max_waiting_bytes = 100, .max_waiting_changes = 3}) {}

  int64_t Watch(const char* client, size_t bytes = 1, const protocol::ReadBounds& bounds = {}) {
    return SendAs(client, ChangesOf(std::string(bytes, 'a'), {}, 50'000, bounds));
  }
  void Leave(const char* client, bool may_read) {
    cluster_.DeliverTogether("n2", {ClientLeft{client, may_read}});
  }
  bool Waits(int64_t poll) { return cluster_.Answer(poll) == nullptr; }
};

TEST_F(ReadPathWithFewPlaces, PollsHaveTheirOwnPlacesWhateverTheyWaitFor) {
  SendAs("c2", GetOwn(999));
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(Waits(Watch("c2", 1, Within(0))));
  ExpectUnavailable(Await(Watch("c2", 1, Within(0)), 0), Reason::kOverloaded);
  Leave("c2", /*may_read=*/false);
  cluster_.Advance(50);
  EXPECT_EQ(cluster_.node("n2").open_requests().watches, 0u)
      << "it has left before they waited for a change";
  EXPECT_TRUE(Waits(Watch("c3", 100, Within(0))));
  ExpectUnavailable(Await(Watch("c3"), 0), Reason::kOverloaded);
}

TEST_F(ReadPathWithFewPlaces, AClientThatSendsNoMoreGivesUpOnlyTheRoomThatIsNeeded) {
  const int64_t polls[] = {Watch("c2", 10), Watch("c2", 10), Watch("c2", 10)};
  Leave("c2", /*may_read=*/true);
  EXPECT_TRUE(Waits(polls[0]));
  EXPECT_TRUE(Waits(Watch("c3", 80)));
  EXPECT_TRUE(ChangesIn(Await(polls[0], 0)).complete);
  EXPECT_TRUE(Waits(polls[1]));
  const int64_t last = Watch("c4", 26, Within(0));
  cluster_.Advance(50);
  EXPECT_FALSE(Waits(polls[2])) << "its text needs the bytes of two";
  ExpectUnavailable(Await(Watch("c5"), 0), Reason::kOverloaded);
  Leave("c3", /*may_read=*/false);
  EXPECT_TRUE(Waits(last));
  EXPECT_EQ(cluster_.node("n2").open_requests().watches, 1u);
}

class ReadPathOnANetwork : public ReadPath {
 protected:
  ReadPathOnANetwork()
      : ReadPath({.request_timeout = Duration::Millis(800), .applied_bytes_per_step = 1 << 20}) {}
};

TEST_F(ReadPathOnANetwork, ForwardedScansTakeTurnsAndOneThatIsNearlyOverIsRefused) {
  // The scan is keys-only, so that n2 cannot estimate the size of its pages from the local data.
  const protocol::ScanRequest scan{.scan = protocol::Scan{.keys_only = true},
                                   .prefer_follower = false};
  Lose<ForwardRead>();
  for (int i = 0; i < 2; ++i) cluster_.Send("n2", scan);
  cluster_.Advance(50);
  const int64_t late = cluster_.Send("n2", scan);
  cluster_.Advance(100);
  const int64_t in_time = cluster_.Send("n2", scan);
  EXPECT_EQ(lost_, 2);
  for (int i = 0; i < 5; ++i) cluster_.Send("n2", GetOwn(0, /*prefer_follower=*/false));
  EXPECT_EQ(lost_, 7);
  cluster_.Advance(640);
  cluster_.lose = nullptr;
  ExpectUnavailable(Await(late), Reason::kOverloaded);
  EXPECT_EQ(Listed(Await(in_time, 5)), "x= ");
}

TEST_F(ReadPathOnANetwork, AHeldReadIsCountedAndItsTimeoutNamesTheLink) {
  const protocol::ScanRequest scan{.scan = protocol::Scan{.keys_only = true},
                                   .prefer_follower = false};
  Lose<ForwardRead>();
  const int64_t sent = cluster_.Send("n2", scan);
  cluster_.Send("n2", scan);
  const int64_t held = cluster_.Send("n2", scan);
  EXPECT_EQ(cluster_.node("n2").link_status().held_reads, 1u);
  cluster_.Advance(800);
  EXPECT_TRUE(AsError(Await(sent)).text.starts_with("n2: the leader, n1, did not answer"));
  EXPECT_TRUE(AsError(Await(held)).text.starts_with("n2: this node held the request back"));
  EXPECT_EQ(cluster_.node("n2").link_status().held_reads, 0u);
}

TEST(ReadPathOfANewCluster, OnlyReadsWhoseAnswerNeedsAClusterBootstrapOne) {
  for (const protocol::RequestBody& read :
       std::vector<protocol::RequestBody>{GetOwn(5), GetWith(Within(0)), protocol::ScanRequest{}}) {
    Cluster cluster({});
    cluster.Send("n1", read);
    cluster.Advance(1'000);
    EXPECT_EQ(cluster.leader().empty(), read == GetOwn(5));
  }
}

}  // namespace

}  // namespace tidemark::server::testing
