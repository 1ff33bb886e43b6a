// Requests for changes at a replica: from its copy, and forwarded.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

class PollAtReplica : public Fixture {
 protected:
  PollAtReplica() {
    Start();
    Advance(10);
    StartMeasuring();
  }
};

TEST_F(PollAtReplica, WaitsForItsKeysOrItsTimeAndAtMostAMinute) {
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(10), 0)), "[] to 10 after 0");
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(10), 12'345)), "[] to 10 after 12345");
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(10), 90'000)), "[] to 10 after 60000");
  const int64_t of_key = Send(ChangesRequest{{.key = Quoted("x")}, {}, Ms(500)});
  const int64_t of_prefix = Send(Poll(TokenAt(10), 500));
  PushWrite("y");
  EXPECT_EQ(ReplySummary(of_prefix), "open");
  PushWrite("x1");
  EXPECT_EQ(ReplySummary(of_prefix), "[12] to 12");
  EXPECT_EQ(reply().session, TokenAt(12));
  SendOnFeed(protocol::FeedOk{.after_index = 12,
                              .position = TokenAt(16),
                              .changes = {{.index = 13, .key = Quoted("y"), .value = "1"},
                                          {.index = 14, .key = Quoted("x"), .value = "1"},
                                          {14, protocol::Change::Kind::kDelete, Quoted("y")},
                                          {15, protocol::Change::Kind::kExpire, Quoted("x")}}});
  EXPECT_EQ(ReplySummary(of_key), "[14,15] to 16");
  EXPECT_EQ(SendAndAwait(ChangesRequest{{.since = TokenAt(10), .limit = 1}, {}, Ms(500)}),
            "[11] to 11 incomplete after 0");
}

TEST_F(PollAtReplica, WithoutAPositionBeginsAtTheCopyOrAtWhatItsClientHasSeen) {
  PushWrite("x");
  upstream_index_ = 13;
  EXPECT_EQ(SendAndAwait(Poll({}, 0)), "[] to 11 after 0");
  const int64_t plain = Send(Poll({}, 500), TokenAt(10));
  const int64_t ahead = Send(Poll({}, 500), TokenAt(12));
  const int64_t confirmed = Send(Poll({}, 500, {Ms(0)}));
  const int64_t bounded = Send(Poll({}, 500, {Ms(5)}));
  protocol::FeedOk page{.after_index = 11, .position = TokenAt(14)};
  for (const uint64_t index : {12, 13, 14}) {
    page.changes.push_back({.index = index, .key = Quoted("x"), .value = "1"});
  }
  SendOnFeed(page);
  EXPECT_EQ(ReplySummary(plain), "[12,13,14] to 14");
  EXPECT_EQ(ReplySummary(ahead), "[13,14] to 14");
  EXPECT_EQ(ReplySummary(confirmed), "[14] to 14");
  EXPECT_EQ(ReplySummary(bounded), "[14] to 14");
}

TEST_F(PollAtReplica, WhoseConfirmationIsOverdueBeginsWhereItHasArrived) {
  scripts_["a"].ignored_kinds = {kQuery};
  const int64_t plain = Send(Poll({}, 5'000, {Ms(0)}));
  const int64_t of_token = Send(Poll({}, 5'000, {Ms(0)}), TokenAt(11));
  const int64_t of_index = SendRequest({.body = Poll({}, 5'000, {Ms(0)}), .seen_index = Index(12)});
  Advance(100);
  for (int i = 0; i < 3; ++i) PushWrite("x");
  AnswerWithDefault(LastSent(kQuery));
  EXPECT_EQ(ReplySummary(plain), "[11,12,13] to 13");
  EXPECT_EQ(ReplySummary(of_token), "[12,13] to 13");
  EXPECT_EQ(ReplySummary(of_index), "[13] to 13");
}

TEST_F(PollAtReplica, ThatIsLinearizableIsConfirmedAgainBeforeItReportsNoChange) {
  const int64_t poll = Send(Poll(TokenAt(10), 500, {Ms(0)}));
  ++upstream_index_;
  Advance(600);
  EXPECT_EQ(ReplySummary(poll), "open");
  PushWrite("x");
  EXPECT_EQ(ReplySummary(poll), "[11] to 11");
}

TEST_F(PollAtReplica, ThatIsLinearizableReportsAChangeWithoutAnotherQuestion) {
  const int64_t poll = Send(Poll(TokenAt(10), 500, {Ms(0)}));
  scripts_["a"].ignored_kinds = {kQuery};
  Advance(50);
  PushWrite("x");
  EXPECT_EQ(ReplySummary(poll), "[11] to 11");
}

TEST_F(PollAtReplica, WithABoundLeavesACopyThatStaysBehind) {
  for (const auto& [bound, leaves] :
       {std::pair{0, 5'000}, {100, 520}, {2'000, 2'020}, {6'000, 8'020}}) {
    ResetAndStart();
    const int64_t poll = Send(Poll(TokenAt(10), 9'000, {Ms(bound)}));
    ++upstream_index_;
    EXPECT_EQ(AwaitOutcome(poll), Concat("forwarded after ", leaves));
    EXPECT_EQ(LastSent(kForward).poll().max_wait, Ms(0));
    EXPECT_EQ(LastSent(kForward).poll().watch.since, TokenAt(10));
    Answer(LastSent(kForward), ChangesUpTo(11), TokenAt(11));
    ASSERT_TRUE(
        AdvanceUntil([this] { return LastSent(kForward).poll().watch.since == TokenAt(11); }));
    EXPECT_EQ(LastSent(kForward).poll().max_wait,
              Ms(std::min<int64_t>(9'000 - ElapsedMs(), 5'000)));
  }
}

TEST_F(PollAtReplica, AwaitsNoConfirmationFromAnUpstreamThatHasLongGivenNone) {
  scripts_["a"].ignored_kinds = {kQuery};
  Advance(3'240);
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(10), 9'000, {Ms(0)})), "forwarded after 0");
}

TEST_F(PollAtReplica, IsCompleteOnlyIfItsBoundHoldsWhenItIsAnswered) {
  scripts_["a"].ignored_kinds = {kQuery};
  for (const int64_t took : {9, 10}) {
    Advance(20);
    const int64_t poll = Send(Poll(TokenAt(10), 0, {Ms(10), IfBehind::kWait}));
    const SentRequest query = LastSent(kQuery);
    now_ = query.sent_at + Ms(took);
    AnswerWithDefault(query);
    EXPECT_EQ(ReplySummary(poll), took == 9 ? "[] to 10" : "[] to 10 incomplete");
    EXPECT_EQ(std::get<protocol::ChangesOk>(reply().body).bounds.max_staleness, Ms(10));
  }
}

TEST_F(PollAtReplica, GetsNoStaleAnswerInAnOutage) {
  CutOffFromLeader("a");
  Advance(1'500);
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(10), 0, {Ms(100), IfBehind::kFail, protocol::kAnyAge})),
            "stale after 0");
}

TEST_F(PollAtReplica, ThatMustNotBeForwardedWaitsForTheCopyAsLongAsForAChange) {
  ++upstream_index_;
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(11), 300, {{}, IfBehind::kWait})), "behind after 300");
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(11), 0, {{}, IfBehind::kWait})), "behind after 10000");
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(11), 5)), "forwarded after 20");
  EXPECT_EQ(LastSent(kForward).poll().max_wait, Ms(0));
}

TEST_F(PollAtReplica, IsNotCompactedByTheChangesOfOtherKeys) {
  options_.change_history_bytes = 100;
  Start();
  const int64_t poll = Send(Poll(TokenAt(10), 500));
  for (int i = 0; i < 20; ++i) PushWrite("y");
  PushWrite("x");
  EXPECT_EQ(ReplySummary(poll), "[31] to 31");
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(10), 500)), "forwarded after 0");
  Advance(1'000);
  EXPECT_EQ(SendTimes(kForward), "a@0");
  EXPECT_EQ(ForwardReasons(), "compacted=1");
}

TEST_F(PollAtReplica, AsksTheUpstreamForTheChangesThatAReloadHasSkipped) {
  const int64_t poll = Send(Poll({}, 5'000));
  upstream_index_ = 20;
  SendOnFeed(Unavailable(Reason::kCompacted));
  EXPECT_TRUE(HasSubstring(AwaitOutcome(poll), "forwarded"));
  EXPECT_EQ(LastSent(kForward).poll().watch.since, TokenAt(10));
}

TEST_F(PollAtReplica, WithNoPositionToFallBackOnDoesNotWaitSecondsForAConfirmation) {
  ++upstream_index_;
  EXPECT_EQ(SendAndAwait(Poll({}, 0, {Ms(0)})), "forwarded after 100");
  EXPECT_EQ(SendAndAwait(Poll({}, 5'000, {Ms(0)})), "forwarded after 2000");
  EXPECT_EQ(LastSent(kForward).poll().watch.since, TokenAt(10));
  Advance(1'000);
  EXPECT_EQ(SendAndAwait(Poll({}, 5'000, {Ms(0)})), "forwarded after 100");
}

TEST_F(PollAtReplica, DoesNotWaitForACopyThatIsBeingReplaced) {
  options_.upstreams = {"a", "b"};
  scripts_["b"].ignored_kinds = {kSubscribe};
  Start();
  upstream_index_ = 20;
  SendOnFeed(Unavailable(Reason::kCompacted));
  AwaitNextSent(kSubscribe);
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(10), 0)), "[] to 10 after 0");
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(11), 0)), "forwarded after 0");
  EXPECT_EQ(SendAndAwait(ChangesRequest{{.from_start = true}}), "forwarded after 0");
  EXPECT_EQ(ForwardReasons(), "no_copy=1 compacted=1") << "the copy was tried for from_start";
  // Answer the open poll first, or the limit on bytes in flight would hold back the next poll.
  Answer(LastSent(kForward), ChangesUpTo(20));
  EXPECT_EQ(SendAndAwait(Poll({}, 500)), "forwarded after 0");
  Advance(200);
  Answer(LastSent(kForward), ChangesUpTo(20));
  EXPECT_EQ(LastSent(kForward).poll().watch.since, TokenAt(20));
  Kill("a");
  Kill("b");
  Advance(1'000);
  EXPECT_EQ(SendAndAwait(Poll({}, 0)), "[] to 10 after 0")
      << "in an outage there is nothing better";
}

TEST_F(PollAtReplica, ThatGetsNoPositionInASecondSkipsNoChangeAlthoughAReloadIsDue) {
  options_.upstreams = {"a", "b"};
  scripts_["b"].ignored_kinds = {kSubscribe};
  Start();
  upstream_index_ = 20;
  SendOnFeed(Unavailable(Reason::kCompacted));
  AwaitNextSent(kSubscribe);
  const int64_t poll = Send(Poll({}, 1'500));
  Advance(1'000);
  Answer(LastSent(kForward), ChangesUpTo(30));
  Advance(500);
  EXPECT_EQ(ReplySummary(poll), "[] to 10");
}

TEST_F(PollAtReplica, DoesNotWaitAfterAPageThatHasGivenUp) {
  protocol::FeedOk many{10, TokenAt(11)};
  many.changes.assign(100'000, {.index = 11, .key = "1", .value = "1"});
  SendOnFeed(std::move(many));
  PushWrite("x");
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(10), 500)), "[] to 11 incomplete after 0");
}

TEST_F(PollAtReplica, EndsWhenItsClientLeaves) {
  ++upstream_index_;
  for (const char* const client : {"c1", "c2", "c3"}) {
    Send(Poll(TokenAt(10), 500), {}, client);
    Send(Poll(TokenAt(11), 500), {}, client);
    Send(Poll(TokenAt(9), 500), {}, client);
    Send(Get("x"), TokenAt(11), client);
    Send(Put(), {}, client);
  }
  Deliver(server::ClientLeft{"c2"});
  EXPECT_EQ(Concat(ReplySummary(6), ", ", ReplySummary(7), ", ", ReplySummary(8)),
            "[] to 10, cancelled, timed_out");
  EXPECT_EQ(replies_.size(), 3);
}

TEST_F(PollAtReplica, OfAClientThatOnlyReadsEndsWhenItsPlaceIsNeeded) {
  options_.max_waiting_changes = 2;
  Start();
  Deliver(server::ClientLeft{"c0", /*can_read_replies=*/true});
  for (const char* const client : {"c1", "c2"}) {
    Send(Poll(TokenAt(10), 500), {}, client);
    Deliver(server::ClientLeft{client, /*can_read_replies=*/true});
  }
  EXPECT_EQ(replies_.size(), 0);
  Send(Poll(TokenAt(10), 500), {}, "c3");
  EXPECT_EQ(ReplySummary(1), "[] to 10");
  EXPECT_EQ(replies_.size(), 1);
}

TEST_F(PollAtReplica, DoesNotWaitWhileTheReplicaDrains) {
  const int64_t local = Send(Poll(TokenAt(10), 500));
  Send(Poll(TokenAt(9), 500));
  Send(Put());
  StartMeasuring();
  Deliver(Draining());
  Deliver(Draining());
  EXPECT_EQ(ReplySummary(local), "[] to 10");
  EXPECT_EQ(SendTimes(kForward), "a@0");
  EXPECT_EQ(LastSent(kForward).poll().max_wait, Ms(0));
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(10), 500)), "[] to 10 after 0");
}

// The copy has none of the keys.
class ForwardedPoll : public Fixture {
 protected:
  ForwardedPoll() {
    options_.prefix = Quoted("other");
    Start();
  }
  std::string Asked() const {
    const ChangesRequest poll = LastSent(kForward).poll();
    return Concat(poll.watch.from_start ? "start" : "",
                  poll.watch.since ? Concat(poll.watch.since->index) : "", " for ",
                  poll.max_wait.ToMillis());
  }
};

TEST_F(ForwardedPoll, WaitsInSlicesOfWhichEachBeginsWhereTheLastHasEnded) {
  const int64_t poll = Send(ChangesRequest{{.from_start = true}, {}, Ms(15'000)});
  EXPECT_EQ(Asked(), "start for 5000");
  for (const uint64_t index : {20, 30}) {
    Advance(5'000);
    Answer(LastSent(kForward), ChangesUpTo(index));
    EXPECT_EQ(Asked(), Concat(index, " for 5000"));
  }
  Advance(5'000);
  Answer(LastSent(kForward), ChangesUpTo(40));
  EXPECT_EQ(ReplySummary(poll), "[] to 40");
  EXPECT_EQ(ForwardReasons(), "other_prefix=1");
}

TEST_F(ForwardedPoll, RoundsTheRestOfItsWaitUp) {
  Send(Poll(TokenAt(10), 5'100));
  Advance(5'000);
  now_ = now_ + Duration{999};
  Answer(LastSent(kForward), ChangesUpTo(10));
  EXPECT_EQ(Asked(), "10 for 100");
}

TEST_F(ForwardedPoll, EndsWithAChangeAnIncompletePageOrAnError) {
  for (const ReplyBody& body : {ReplyBody(ChangesUpTo(12, {11})),
                                {ChangesUpTo(12, {}, false)},
                                {Unavailable(Reason::kCompacted)}}) {
    Send(Poll(TokenAt(10), 15'000));
    Answer(LastSent(kForward), body);
    EXPECT_TRUE(reply().body == body);
  }
}

TEST_F(ForwardedPoll, GetsItsPositionBeforeItWaits) {
  Send(Poll({}, 3'000));
  EXPECT_EQ(Asked(), " for 0");
  Advance(99);
  Answer(LastSent(kForward), ChangesUpTo(20));
  EXPECT_EQ(Asked(), "20 for 2901");
  const int64_t lucky = Send(Poll({}, 3'000));
  Answer(LastSent(kForward), ChangesUpTo(21, {21}));
  EXPECT_EQ(ReplySummary(lucky), "[21] to 21");
  const int64_t brief = Send(Poll({}, 0));
  Answer(LastSent(kForward), ChangesUpTo(21));
  EXPECT_EQ(ReplySummary(brief), "[] to 21");
}

TEST_F(ForwardedPoll, BeginsWhereItHasArrivedIfItsPositionIsLateOrLost) {
  for (const uint64_t seen : {8, 12}) {
    Send(Poll({}, 3'000), TokenAt(seen));
    Advance(100);
    Answer(LastSent(kForward), ChangesUpTo(20));
    EXPECT_EQ(Asked(), seen == 8 ? "10 for 2900" : "12 for 2900");
  }
  Send(Poll({}, 3'000));
  Answer(LastSent(kForward), Unavailable(Reason::kNoLeader));
  Advance(50);
  EXPECT_EQ(Asked(), "10 for 2950");
}

TEST_F(ForwardedPoll, WhosePositionOnArrivalIsCompactedBeginsWithinASecondOrFails) {
  const Error compacted = Unavailable(Reason::kCompacted);
  for (const int64_t found_ms : {999, 1'000}) {
    Start();
    const int64_t poll = Send(Poll({}, 3'000));
    Advance(100);
    Answer(LastSent(kForward), ChangesUpTo(20));
    Answer(LastSent(kForward), compacted);
    EXPECT_EQ(Asked(), " for 0");
    Advance(found_ms - 100);
    Answer(LastSent(kForward), ChangesUpTo(30));
    EXPECT_EQ(Asked(), found_ms == 999 ? "30 for 2001" : "10 for 2000");
    Answer(LastSent(kForward), compacted);
    EXPECT_TRUE(replies_[poll].body == ReplyBody(compacted));
  }
}

TEST_F(ForwardedPoll, DoesNotBeginAtACopyThatIsSecondsOld) {
  ++upstream_index_;
  Advance(3'001);
  Send(Poll({}, 3'000));
  Advance(100);
  Answer(LastSent(kForward), ChangesUpTo(20));
  EXPECT_EQ(Asked(), "20 for 2900");
}

TEST_F(ForwardedPoll, LeavesOutWhatABareIndexHasSeen) {
  const int64_t poll =
      SendRequest({.body = Poll({}, 3'000), .session = TokenAt(8), .seen_index = Index(13)});
  Advance(100);
  Answer(LastSent(kForward), ChangesUpTo(20));
  EXPECT_EQ(Asked(), "10 for 2900");
  Answer(LastSent(kForward), ChangesUpTo(12, {12}, false));
  EXPECT_EQ(Asked(), "12 for 2900");
  Answer(LastSent(kForward), ChangesUpTo(20, {13, 14}));
  EXPECT_EQ(ReplySummary(poll), "[14] to 20");
}

// A poll without a position, and the writes that arrive after it.
class PollBeforeWrites : public ForwardedPoll {
 protected:
  void StartWithoutACopy() {
    scripts_["a"].ignored_kinds = {kSubscribe};
    Start();
  }
  SentRequest Pass(RequestBody body, const Token& token = {}) {
    SendRequest({{.has_session = token.has_value()}, std::move(body), token});
    return LastSent(kForward);
  }
  void Commit(const SentRequest& write, uint64_t index) {
    Answer(write, protocol::WriteOk{Index(index)},
           write.request.from.has_session ? TokenAt(index) : Token());
  }
};

TEST_F(PollBeforeWrites, BeginsBeforeTheFirstOfThemInAnyOrderOfReplies) {
  for (const bool has_copy : {true, false}) {
    std::string order = "012";
    do {
      has_copy ? Start() : StartWithoutACopy();
      const SentRequest sent[] = {Pass(Poll({}, 0)), Pass(Put()), Pass(Put())};
      StartMeasuring();
      for (const char next : order) {
        EXPECT_EQ(SendTimes(kForward), "") << order;
        next == '0' ? Answer(sent[0], ChangesUpTo(30))
                    : Commit(sent[next - '0'], next == '1' ? 25 : 21);
      }
      EXPECT_EQ(Asked(), "20 for 0") << order;
      EXPECT_EQ(LastSent(kForward).poll().watch.since, TokenAt(20));
    } while (std::ranges::next_permutation(order).found);
  }
}

TEST_F(PollBeforeWrites, IgnoresThoseThatCameBeforeItOrAfterItsPresentOrFailed) {
  EXPECT_FALSE(Pass(Put()).request.from.has_session);
  const SentRequest older = Pass(Poll({}, 0));
  const SentRequest earlier[] = {Pass(Put()), Pass(Put())};
  const SentRequest poll = Pass(Poll({}, 500));
  const SentRequest refused = Pass(Put());
  Pass(Get("x"));
  Commit(earlier[1], 15);
  Answer(poll, ChangesUpTo(40, {31}));
  Pass(Put());
  Answer(refused, Error{.code = ErrorCode::kPreconditionFailed});
  EXPECT_EQ(Asked(), "30 for 500");
  Answer(older, ChangesUpTo(10));
  EXPECT_EQ(ReplySummary(2), "[] to 10") << "no later write can be before the copy's position";
  const SentRequest last = Pass(Poll({}, 0));
  Commit(Pass(Put()), 50);
  Answer(last, ChangesUpTo(50, {50}));
  EXPECT_EQ(ReplySummary(last_request_id_ - 1), "[50] to 50");
}

TEST_F(PollBeforeWrites, BeginsWhereItHasArrivedIfAnOutcomeIsOpenOrOld) {
  for (const uint64_t seen : {8, 12}) {
    for (const int outcome : {0, 1, 2}) {
      Start();
      const SentRequest poll = Pass(Poll({}, 3'000), TokenAt(seen));
      const SentRequest write = Pass(Put());
      Answer(poll, ChangesUpTo(30));
      if (outcome == 0) AwaitNextSent(kForward);
      if (outcome == 1) Answer(write, Error{.code = ErrorCode::kIndefinite});
      if (outcome == 2) Commit(write, 4);
      EXPECT_EQ(Asked(), Concat(seen == 8 ? 10 : 12, " for ", outcome == 0 ? 2'000 : 3'000));
    }
  }
}

TEST_F(PollBeforeWrites, MakesUpNoTokenInATermThatTheCopyLacks) {
  const auto in_new_term = [](uint64_t index) { return protocol::Session{7, index, 2, 22}; };
  struct Row {
    uint64_t written;
    Token token;
    protocol::Session begins;
  };
  // The present is 30, in a page that ends at 40.
  for (const Row& row : {Row{25, in_new_term(25), in_new_term(24)},
                         {25, in_new_term(26), TokenAt(10)},
                         {35, in_new_term(35), in_new_term(34)},
                         {41, {}, in_new_term(40)}}) {
    Start();
    const SentRequest poll = Pass(Poll({}, 0));
    const SentRequest write = Pass(Put());
    protocol::ChangesOk present = ChangesUpTo(40, {31});
    present.page.since = in_new_term(40);
    Answer(poll, present);
    Answer(write, protocol::WriteOk{Index(row.written)}, row.token);
    EXPECT_EQ(LastSent(kForward).poll().watch.since, row.begins) << row.written;
  }
}

TEST_F(PollBeforeWrites, TakesItsTokenFromTheCopyOnceThatHasTheEntry) {
  const SentRequest poll = Pass(Poll({}, 0));
  const SentRequest write = Pass(Put());
  header_.terms.push_back({7, 20, 2, 22});
  SendOnFeed(protocol::FeedOk{.after_index = 10, .position = header_.terms[1], .header = header_});
  Answer(poll, protocol::ChangesOk{{.since = header_.terms[1], .complete = true}});
  Answer(write, protocol::WriteOk{Index(15)});
  EXPECT_EQ(LastSent(kForward).poll().watch.since, TokenAt(14));
}

TEST_F(PollBeforeWrites, ForgetsWhereItHasArrivedIfThatHistoryWasLost) {
  const SentRequest poll = Pass(Poll({}, 0));
  const SentRequest write = Pass(Put());
  scripts_["a"].replies[kPositionCheck] = Error{.reason = Reason::kTokenFromFuture};
  upstream_index_ = 6;
  BreakConnection(LastSent(kCredit));
  AwaitNextSent(kSubscribe);
  Commit(write, 8);
  Answer(poll, ChangesUpTo(9));
  EXPECT_EQ(Asked(), "7 for 0");
}

TEST_F(PollBeforeWrites, WithoutACopyWaitsAsLongAsTheWrite) {
  StartWithoutACopy();
  const SentRequest poll = Pass(Poll({}, 0));
  Advance(7);
  Pass(Put());
  Answer(poll, ChangesUpTo(30));
  StartMeasuring();
  EXPECT_TRUE(HasSubstring(AwaitOutcome(1), "after 9993"));
  EXPECT_TRUE(HasSubstring(std::get<Error>(replies_[1].body).text, "cannot tell where"));
}

}  // namespace
}  // namespace tidemark::replica::scripted
