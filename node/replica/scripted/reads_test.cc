// When a replica serves a read, lets it wait, forwards it or refuses it, and what it then says.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

using protocol::BatchRead;
using protocol::ReadRequest;
using protocol::RywReadOk;
using protocol::Scan;
using protocol::ScanRequest;
using Decision = protocol::Explanation::Decision;

class ReadAtReplica : public Fixture {
 protected:
  enum State {
    kFresh,
    kLagging,     // the copy is 2 s old and lacks entry 11, but the upstream answers
    kMute,        // from now on no question is answered, but the upstream reaches a leader
    kLongMute,    // the same for 2 s, which is an outage
    kCutOff,      // the copy is 500 ms old, and no upstream has reached a leader for 250 ms
    kLongCutOff,  // the same 1 s later, which is an outage
  };
  struct Row {
    State state;
    ReadBounds bounds;
    std::optional<Duration> max_wait;
    const char* outcome;
  };

  void Enter(State state) {
    ResetAndStart();
    if (state == kLagging) ++upstream_index_;
    if (state == kMute || state == kLongMute) scripts_["a"].ignored_kinds = {kQuery};
    if (state == kCutOff || state == kLongCutOff) CutOffFromLeader("a");
    constexpr int64_t kAges[] = {50, 2'000, 50, 2'000, 500, 1'500};
    Advance(kAges[state]);
  }
  // A get and a scan are decided alike.
  void Expect(const std::vector<Row>& rows, const Token& token, const char* forward_reason,
              bool prefer_follower = true) {
    for (const Row& row : rows) {
      SCOPED_TRACE(Concat("row ", &row - rows.data()));
      Enter(row.state);
      protocol::RywReadRequest get = Get("x", row.bounds, row.max_wait);
      get.prefer_follower = prefer_follower;
      const std::string outcome = SendAndAwait(get, token);
      EXPECT_EQ(outcome, row.outcome);
      EXPECT_EQ(ForwardReasons(),
                outcome.starts_with("forwarded") ? Concat(forward_reason, "=1") : "");
      const server::ReadCounters counted = statistics().reads;
      EXPECT_EQ(counted.redirected, outcome.starts_with("forwarded"));
      EXPECT_EQ(counted.refused_as_stale, outcome.starts_with("stale"));
      EXPECT_EQ(counted.refused_as_behind, outcome.starts_with("behind"));
      EXPECT_EQ(counted.served_stale, outcome.starts_with("old"));
      const bool served = counted.served_at_once + counted.served_after_wait == 1;
      const std::string of_scan = served ? Concat("1 keys after ", ElapsedMs()) : outcome;
      Enter(row.state);
      EXPECT_EQ(SendAndAwait(
                    ScanRequest{Scan(), Index(), prefer_follower, row.max_wait, false, row.bounds},
                    token),
                of_scan);
    }
  }
};

TEST_F(ReadAtReplica, WithATokenThatIsAheadFollowsIfBehind) {
  Expect({{kLagging, {}, {}, "forwarded after 20"},
          {kLagging, {}, Ms(7), "forwarded after 7"},
          {kLagging, {}, Ms(0), "forwarded after 0"},
          {kLagging, {}, Ms(700), "forwarded after 20"},
          {kLagging, {{}, IfBehind::kRedirect}, {}, "forwarded after 0"},
          {kLagging, {{}, IfBehind::kFail}, {}, "behind after 0"},
          {kLagging, {{}, IfBehind::kWait}, Ms(333), "behind after 333"},
          {kLagging, {{}, IfBehind::kWait}, {}, "behind after 10000"},
          {kLagging, {{}, IfBehind::kWait}, Ms(20'000), "behind after 10000"},
          {kLongCutOff, {Ms(100), IfBehind::kFail, protocol::kAnyAge}, {}, "behind after 0"},
          // The upstream lacks the index too, so only the cluster can judge the token.
          {kFresh, {}, {}, "forwarded after 2"},
          {kFresh, {{}, IfBehind::kWait}, {}, "forwarded after 2"},
          {kFresh, {Ms(0)}, {}, "forwarded after 0"}},
         TokenAt(11), "behind");
}

TEST_F(ReadAtReplica, WithABoundWaitsForFreshnessWhileThatMayHelp) {
  Expect({{kFresh, {Ms(10)}, {}, "0 after 0"},
          {kLagging, {}, {}, "0 after 0"},
          {kLagging, {Ms(2'223)}, {}, "0 after 0"},
          {kLagging, {Ms(2'222)}, {}, "forwarded after 20"},
          {kLagging, {Ms(100), {}, protocol::kAnyAge}, {}, "forwarded after 20"},
          {kLagging, {Ms(100), IfBehind::kRedirect}, {}, "forwarded after 0"},
          {kLagging, {Ms(100), IfBehind::kFail}, {}, "stale after 500"},
          {kLagging, {Ms(100), IfBehind::kWait}, Ms(33), "stale after 533"},
          {kLagging, {Ms(100), IfBehind::kWait}, Ms(20'000), "stale after 10000"},
          {kLagging, {Ms(100), IfBehind::kWait, protocol::kAnyAge}, {}, "stale after 2000"},
          {kLongMute, {Ms(100)}, {}, "forwarded after 0"},
          {kLongMute, {Ms(100), {}, protocol::kAnyAge}, {}, "forwarded after 0"},
          {kCutOff, {Ms(100)}, {}, "stale after 2750"},
          {kCutOff, {Ms(100)}, Ms(33), "stale after 533"},
          {kCutOff, {Ms(100)}, Ms(400), "stale after 750"},
          {kCutOff, {Ms(100), IfBehind::kRedirect}, {}, "stale after 500"},
          {kCutOff, {Ms(100), {}, protocol::kAnyAge}, {}, "old 0 after 750"},
          {kCutOff, {Ms(100), IfBehind::kFail, protocol::kAnyAge}, {}, "old 0 after 750"},
          {kLongCutOff, {Ms(100), IfBehind::kFail}, {}, "stale after 0"},
          {kLongCutOff, {Ms(100)}, Ms(33), "stale after 33"},
          {kLongCutOff, {Ms(100), {}, Ms(1'667)}, {}, "old 0 after 0"},
          {kLongCutOff, {Ms(100), {}, Ms(1'666)}, {}, "stale after 1750"},
          {kLongCutOff, {Ms(5'000), {}, protocol::kAnyAge}, {}, "0 after 0"}},
         TokenAt(10), "stale");
}

TEST_F(ReadAtReplica, ThatIsLinearizableWaitsForAConfirmationUntilThatIsLate) {
  Expect({{kFresh, {Ms(0)}, {}, "0 after 0"},
          {kFresh, {Ms(0), IfBehind::kRedirect}, {}, "forwarded after 0"},
          {kLagging, {Ms(0)}, {}, "forwarded after 100"},
          {kMute, {Ms(0)}, {}, "forwarded after 100"},
          {kMute, {Ms(0), IfBehind::kFail}, Ms(7), "forwarded after 7"},
          {kLongMute, {Ms(0)}, {}, "forwarded after 0"},
          {kLongCutOff, {Ms(0), {}, protocol::kAnyAge}, {}, "forwarded after 0"}},
         {}, "no_token");
  options_.request_timeout = Ms(60);
  Enter(kLagging);
  EXPECT_EQ(SendAndAwait(ReadRequest{Quoted("x")}), "forwarded after 30");
  EXPECT_EQ(SendAndAwait(ReadRequest{Quoted("")}), "forwarded after 0");
  Enter(kFresh);
  scripts_["a"].freshness.is_confirmed = false;
  EXPECT_EQ(SendAndAwait(ReadRequest{Quoted("x")}), "forwarded after 0");
}

TEST_F(ReadAtReplica, ThatPrefersTheLeaderIsServedOnlyInAnOutage) {
  Expect({{kFresh, {}, {}, "forwarded after 0"},
          {kFresh, {Ms(100), {}, protocol::kAnyAge}, {}, "forwarded after 0"},
          {kLongCutOff, {Ms(5'000)}, {}, "forwarded after 0"},
          {kLongCutOff, {Ms(0), {}, protocol::kAnyAge}, {}, "forwarded after 0"},
          {kLongCutOff, {Ms(100), {}, protocol::kAnyAge}, {}, "old 0 after 0"}},
         {}, "leader_preferred", /*prefer_follower=*/false);
}

TEST_F(ReadAtReplica, CausesQuestionsOnlyIfTheCopyMayServeIt) {
  const auto queries = [&](bool prefer_follower, const ReadBounds& bounds) {
    Enter(kFresh);
    SendAndAwait(ScanRequest{.prefer_follower = prefer_follower, .bounds = bounds});
    Advance(160);
    return SendTimes(kQuery);
  };
  EXPECT_EQ(queries(true, {Ms(400)}), "a@50 a@150");
  EXPECT_EQ(queries(false, {Ms(400), {}, Ms(900)}), "a@50 a@150");
  EXPECT_EQ(queries(false, {Ms(400)}), "");
  EXPECT_EQ(queries(false, {Ms(0)}), "");
}

TEST_F(ReadAtReplica, WaitsLongerOnALongLink) {
  for (const auto& [round_trip, waits] : {std::pair{10, 60}, {50, 150}}) {
    scripts_["a"].round_trip = Ms(round_trip);
    Start();
    Advance(200);
    ++upstream_index_;
    EXPECT_EQ(SendAndAwait(Get("x"), TokenAt(upstream_index_)), Concat("forwarded after ", waits));
    EXPECT_EQ(SendAndAwait(Get("x", {Ms(10), IfBehind::kWait})),
              Concat("stale after ", 500 + 2 * round_trip));
  }
}

TEST_F(ReadAtReplica, IsServedAsSoonAsTheCopyHasAllItsIndexes) {
  Start();
  upstream_index_ = 20;
  Advance(10);
  protocol::RywReadRequest get = Get("x");
  get.last_write_index = Index(12);
  const int64_t of_twelve[] = {
      Send(get, TokenAt(11)),
      Send(ScanRequest{.last_write_index = Index(12)}),
      Send(ChangesRequest{.watch = {.since = TokenAt(10)}, .last_write_index = Index(12)}),
      Send(Poll(TokenAt(12), 0), TokenAt(11)),
      Send(Poll(TokenAt(11), 0), TokenAt(12)),
      SendRequest({.body = Get("x"), .seen_index = Index(12)})};
  Send(Get("x"), TokenAt(11));
  Advance(3);
  PushWrite("x", "1");
  EXPECT_TRUE(reply().body ==
              ReplyBody(RywReadOk{"1", protocol::ServedByFollower{"r1", Index(11), 3}}));
  EXPECT_EQ(reply().session, TokenAt(11));
  for (const int64_t read : of_twelve) EXPECT_EQ(ReplySummary(read), "open");
  PushWrite("x", "2");
  for (const int64_t read : of_twelve) EXPECT_NE(ReplySummary(read), "open");
  EXPECT_EQ(statistics().reads.served_after_wait, 4);
  EXPECT_EQ(statistics().reads.total_wait_us, 12'000);
  EXPECT_EQ(statistics().reads.served_at_once, 0);
}

TEST_F(ReadAtReplica, IsServedAsSoonAsTheCopyIsFreshAsOfItsArrival) {
  Enter(kMute);
  const int64_t read = Send(Get("x", {Ms(10), IfBehind::kWait}));
  const SentRequest query = LastSent(kQuery);
  EXPECT_EQ(query.feed().max_age, Ms(9));
  Advance(60);
  scripts_["a"].freshness.age = Ms(9);
  AnswerWithDefault(query);
  EXPECT_EQ(ReplySummary(read), "0");
}

TEST_F(ReadAtReplica, IsNotConfirmedByAQuestionFromBeforeItsArrival) {
  Enter(kMute);
  const int64_t first = Send(ReadRequest{Quoted("x")});
  const SentRequest query = LastSent(kQuery);
  const int64_t second = Send(ReadRequest{Quoted("x")});
  AnswerWithDefault(query);
  EXPECT_EQ(ReplySummary(first), "0");
  ++upstream_index_;
  AnswerWithDefault(LastSent(kQuery));
  EXPECT_EQ(ReplySummary(second), "open");
  PushWrite("x", "1");
  EXPECT_EQ(ReplySummary(second), "1");
}

TEST_F(ReadAtReplica, IsForwardedAsSoonAsAnUpstreamReachesALeader) {
  Enter(kCutOff);
  scripts_["a"].replies.clear();
  EXPECT_EQ(SendAndAwait(Get("x", {Ms(100)})), "forwarded after 100");
}

TEST_F(ReadAtReplica, RepeatsItsBoundsAndHasVersionsOnRequest) {
  Start();
  const protocol::ServedByFollower served{"r1", Index(10)};
  const ReadBounds bounds{Ms(500), IfBehind::kFail};
  for (const bool meta : {false, true}) {
    const auto version = meta ? std::optional(protocol::KeyMeta{5, 11}) : std::nullopt;
    const auto of_missing = meta ? std::optional<uint64_t>(0) : std::nullopt;
    protocol::RywReadRequest get = Get("x", bounds);
    get.meta = meta;
    SendAndAwait(get, TokenAt(6));
    EXPECT_TRUE(reply().body == ReplyBody(RywReadOk{"0", served, version, bounds}));
    SendAndAwait(ReadRequest{get.key, meta});
    EXPECT_TRUE(reply().body == ReplyBody(protocol::ReadOk{"0", version}));
    get.key = Quoted("y");
    EXPECT_EQ(SendAndAwait(get), "error 20 after 0");
    EXPECT_TRUE(error().served == protocol::ServedByNode(served) && error().bounds == bounds);
    EXPECT_EQ(error().mod_index, of_missing);
    EXPECT_EQ(reply().session, TokenAt(10));
    EXPECT_EQ(SendAndAwait(ReadRequest{get.key, meta}), "error 20 after 0");
    EXPECT_EQ(error().mod_index, of_missing);
    EXPECT_FALSE(error().served || reply().explanation);
  }
  SendAndAwait(ScanRequest{.selection = BatchRead{{Quoted("x")}}, .bounds = bounds});
  EXPECT_TRUE(reply().body == ReplyBody(protocol::ScanOk{
                                  {{{Quoted("x"), "0"}}, 1}, TokenAt(10), served, bounds, true}));
  SendAndAwait(Get(""));
  EXPECT_EQ(statistics().reads.served_at_once, 5) << "neither `read` nor a health check counts";
}

TEST_F(ReadAtReplica, ThatIsRefusedLearnsWhatIsMissingAndGetsNoToken) {
  Enter(kLagging);
  SendAndAwait(Get("x", {{}, IfBehind::kFail}), TokenAt(11));
  EXPECT_TRUE(error().applied_index == Index(10) && error().min_index == Index(11));
  EXPECT_EQ(error().leader, "n1");
  EXPECT_FALSE(reply().session);
  SendAndAwait(Get("", {{}, IfBehind::kFail}), TokenAt(11));
  EXPECT_EQ(statistics().reads.refused_as_behind, 1);
}

TEST_F(ReadAtReplica, ExplainsTheDecisionThatMattered) {
  const auto expect = [&](Decision decision, uint64_t applied, uint64_t need) {
    EXPECT_TRUE(
        (reply().explanation == protocol::Explanation{decision, Index(applied), Index(need),
                                                      Index(applied), applied >= need, Ms(0)}))
        << need;
  };
  const auto explain_upstream = [&] {
    const SentRequest sent = LastSent(kForward);
    Deliver(UpstreamReply{sent.connection,
                          {sent.request.from, RywReadOk(), {}, protocol::Explanation()}});
  };
  Enter(kLagging);
  upstream_index_ = 20;
  Advance(1);
  protocol::RywReadRequest get = Get("x");
  get.explain = true;
  Send(ScanRequest{.explain = true}, TokenAt(10));
  expect(Decision::kServe, 10, 10);
  Send(get, TokenAt(11));
  PushWrite("x");
  expect(Decision::kWait, 10, 11);
  SendAndAwait(get, TokenAt(12));
  explain_upstream();
  expect(Decision::kRedirect, 11, 12);
  SendAndAwait(Get("x"), TokenAt(12));
  explain_upstream();
  EXPECT_FALSE(reply().explanation);
  SendAndAwait(get, LostTokenAt(9));
  Answer(LastSent(kForward), Error{.reason = Reason::kTokenLostHistory});
  EXPECT_FALSE(reply().explanation);
  SendAndAwait(ScanRequest{.max_wait = Ms(5), .explain = true, .bounds = {{}, IfBehind::kWait}},
               TokenAt(13));
  expect(Decision::kWait, 11, 13);
  get.prefer_follower = false;
  SendAndAwait(get, TokenAt(3));
  explain_upstream();
  expect(Decision::kLeaderPreferred, 11, 3);
  Kill("a");
  SendAndAwait(get, TokenAt(4));
  expect(Decision::kNoLeader, 11, 4);
}

TEST_F(ReadAtReplica, IsForwardedUnlessAllItsKeysHaveThePrefix) {
  options_.prefix = Quoted("x");
  Start();
  for (const char* const name : {"x1", "w", "y"}) {
    const std::string key = Quoted(name);
    const std::vector<RequestBody> reads = {
        Get(name),
        ReadRequest{key},
        ScanRequest{Scan{.prefix = key, .limit = 1}},
        ScanRequest{Scan{.start = key, .end = Quoted("x2"), .limit = 1}},
        ScanRequest{Scan{.start = Quoted("x"), .end = key, .limit = 1}},
        ScanRequest{BatchRead{{Quoted("x"), key, Quoted("x2")}}},
        ChangesRequest{{.key = key}},
        ChangesRequest{{.prefix = key}}};
    for (const RequestBody& read : reads) {
      EXPECT_EQ(SendAndAwait(read) == "forwarded after 0", name[0] != 'x')
          << name << &read - reads.data();
    }
  }
  Send(ScanRequest{Scan{.start = Quoted("x")}});
  Send(ChangesRequest());
  Send(Get(""));
  StartMeasuring();
  Advance(1'000);
  EXPECT_EQ(ForwardReasons(), "other_prefix=18");
  EXPECT_EQ(SendTimes(kForward), "");
  EXPECT_EQ(statistics().pending_requests, 19);
}

TEST_F(ReadAtReplica, WithoutAPrefixIsServedForKeysThatAreNoStrings) {
  Start();
  EXPECT_EQ(SendAndAwait(ReadRequest{"17"}), "error 20 after 0");
}

TEST_F(ReadAtReplica, IsForwardedIfTheCopyCannotPlaceItsToken) {
  const uint64_t restored = uint64_t{1} << 33;
  header_ = {.terms = {TokenAt(1), {7, restored, 2, 22}}, .parents = {{6, 100}}};
  upstream_index_ = restored;
  Start();
  const protocol::Session of_parent{6, 100, 1, 11};
  EXPECT_EQ(ReplySummary(SendRequest({{}, Get("x"), of_parent, /*accept_restored=*/true})), "0");
  SendRequest({{}, Get("x"), protocol::Session{6, 101, 1, 11}, /*accept_restored=*/true});
  SendRequest({.body = Get("x"), .seen_index = Index(101)});
  Send(ScanRequest{.last_write_index = Index(101)});
  Send(Get("x"), of_parent);
  Send(Get("x"), LostTokenAt(9));
  Send(Poll(LostTokenAt(9), 0), TokenAt(9));
  Send(Poll({}, 5'000), LostTokenAt(9));
  Advance(1'000);
  EXPECT_EQ(ForwardReasons(), "other_history=7");
  EXPECT_EQ(AllSent(kForward).size(), 7);
}

TEST_F(ReadAtReplica, OfABatchIsForwardedBelowItsLevel) {
  scripts_["a"].freshness.level = 2;
  Start();
  EXPECT_EQ(SendAndAwait(ScanRequest{BatchRead{{Quoted("x")}}}), "forwarded after 0");
  Advance(1'000);
  EXPECT_EQ(SendTimes(kForward), "a@0");
  EXPECT_EQ(ForwardReasons(), "no_copy=1");
  scripts_["a"].ignored_kinds = {kQuery};
  Start();
  EXPECT_EQ(SendAndAwait(ScanRequest()), "1 keys after 0") << "no upstream has told the level yet";
}

TEST_F(ReadAtReplica, IsTakenBackFromASlowUpstreamOnceTheCopyCanServeIt) {
  Enter(kLagging);
  upstream_index_ = 12;
  StartMeasuring();
  Send(Get("x", {{}, IfBehind::kRedirect}), TokenAt(11));
  Send(ScanRequest{.prefer_follower = false});
  Send(Get("x"), TokenAt(12));
  Send(Put());
  Advance(50);
  const int64_t read = Send(Get("x"), TokenAt(11));
  Advance(30);
  PushWrite("x");
  Advance(69);
  EXPECT_EQ(ReplySummary(read), "open");
  Advance(200);
  EXPECT_EQ(ReplySummary(read), "1");
  Answer(LastSent(kForward), RywReadOk{"2"});
  EXPECT_EQ(AllSent(kForward).size(), 5);
  EXPECT_EQ(statistics().pending_requests, 4);
  EXPECT_EQ(statistics().reads.served_after_wait, 0) << "it has counted as forwarded";
}

TEST_F(ReadAtReplica, ThatIsLazyGetsTheOldestStateThatItAllows) {
  options_.is_lazy = true;
  Enter(kFresh);
  for (const char* const value : {"1", "2"}) PushWrite("x", value);
  Advance(500);
  Send(Get(""), TokenAt(12));
  Send(Poll(TokenAt(12), 0));
  Send(Poll({}, 0));
  EXPECT_EQ(SendAndAwait(Get("x", {Ms(0)})), "2 after 0");
  EXPECT_EQ(SendAndAwait(Get("x", {Ms(0)}), TokenAt(12)), "2 after 0");
  EXPECT_EQ(SendAndAwait(Get("x", {Ms(600)})), "2 after 0");
  EXPECT_EQ(SendAndAwait(Get("x", {Ms(700)})), "0 after 0");
  Send(Get(""), TokenAt(10));
  EXPECT_EQ(reply().session, TokenAt(10));
  EXPECT_EQ(replica_->lazy_report()->without_token_count, 1);
  scripts_["a"].ignored_kinds = {kQuery};
  Send(Get("x"));
  Advance(300);
  EXPECT_EQ(SendAndAwait(Get("x"), TokenAt(11)), "1 after 700")
      << "it waits for the feed until an outage";
  Enter(kLagging);
  EXPECT_EQ(SendAndAwait(Get("x")), "0 after 1000");
}

TEST_F(ReadAtReplica, ThatIsLazyBeginsAnewWithAnotherCopy) {
  options_.is_lazy = true;
  Enter(kFresh);
  PushWrite("x");
  upstream_index_ = 20;
  SendOnFeed(Unavailable(Reason::kCompacted));
  AwaitNextSent(kSubscribe);
  PushWrite("x", "2");
  EXPECT_EQ(SendAndAwait(Get("x")), "0 after 0");
  EXPECT_EQ(reply().session, TokenAt(20));
  EXPECT_EQ(SendAndAwait(Get("x"), TokenAt(21)), "2 after 0");
}

TEST_F(ReadAtReplica, ThatIsLazyIsReportedIfItSelectsAKeyThatHasChanged) {
  options_.is_lazy = true;
  Enter(kFresh);
  PushWrite("m");
  const std::string a = Quoted("a"), m = Quoted("m"), z = Quoted("z");
  const auto reported = [&](const RequestBody& read) {
    Send(read, TokenAt(10));
    return std::exchange(replica_->lazy_report()->outdated_count, 0) == 1;
  };
  for (const std::string& key : {a, m, z}) {
    EXPECT_EQ(reported(Get(key.substr(1, 1))), key == m);
    EXPECT_EQ(reported(ScanRequest{BatchRead{{a, key}}}), key == m);
    EXPECT_EQ(reported(ScanRequest{Scan{.prefix = key}}), key == m);
    EXPECT_EQ(reported(ScanRequest{Scan{.start = key}}), key != z);
    EXPECT_EQ(reported(ScanRequest{Scan{.end = key}}), key == z);
    EXPECT_EQ(reported(ScanRequest{Scan{.after = key}}), key == a);
    EXPECT_EQ(reported(ScanRequest{Scan{.after = key, .reverse = true}}), key == z);
  }
  for (int i = 0; i < 101; ++i) reported(Get("m"));
  EXPECT_EQ(replica_->lazy_report()->latest_reads.size(), 100);
  EXPECT_TRUE(HasSubstring(replica_->lazy_report()->ToText("r1"),
                           "index 10, and missed the write at index 11"));
}

TEST_F(ReadAtReplica, ThatComesBackIsExplainedAnewAndCountedOnce) {
  Enter(kLagging);
  SendAndAwait(ScanRequest{.explain = true}, TokenAt(11));
  PushWrite("x");
  BreakConnection(LastSent(kForward));
  EXPECT_EQ(reply().explanation.value().decision, Decision::kServe);
  Enter(kLagging);
  SendAndAwait(ReadRequest{Quoted("x")});
  SendAndAwait(Get("x", {Ms(100)}));
  Kill("a");
  Advance(5'000);
  EXPECT_EQ(ReplySummary(last_request_id_), "stale");
  EXPECT_EQ(statistics().reads.redirected, 1);
  EXPECT_EQ(statistics().reads.refused_as_stale, 0);
}

TEST_F(ReadAtReplica, WaitsForTheNextStepIfItsClassHasSpentItsBudget) {
  options_.reply_bytes_per_step = 1;
  Start();
  std::vector<Input> inputs;
  for (const RequestBody& body : {RequestBody(Get("x")), {ScanRequest()}, {Poll(TokenAt(10), 0)}}) {
    for (int i = 0; i < 4; ++i) {
      inputs.emplace_back(ClientRequest{{"c1", ++last_request_id_}, body});
    }
  }
  DeliverTogether(inputs);
  EXPECT_EQ(replies_.size(), 3);
  EXPECT_EQ(ReplySummary(Send(Get("x"))), "0") << "new reads have a budget of their own";
  EXPECT_EQ(ReplySummary(2), "0");
  EXPECT_EQ(ReplySummary(3), "open");
  Advance(1);
  EXPECT_EQ(replies_.size(), 13);
}

TEST_F(ReadAtReplica, IsChargedForWorkThatItsReplyDoesNotShow) {
  options_.reply_bytes_per_step = 250;
  Start();
  for (int i = 0; i < 20; ++i) PushWrite(Concat("k", i));
  for (const RequestBody& body :
       {RequestBody(ScanRequest{Scan{.count_only = true}}), {Poll(TokenAt(30), 0)}}) {
    replies_.clear();
    DeliverTogether({ClientRequest{{"c1", 1}, body}, ClientRequest{{"c1", 2}, body}});
    EXPECT_EQ(replies_.size(), 1);
    Advance(1);
  }
}

}  // namespace
}  // namespace tidemark::replica::scripted
