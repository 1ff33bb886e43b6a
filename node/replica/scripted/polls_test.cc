// Requests for changes at a replica: from its copy, and forwarded.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

class PollAtReplica : public Fixture {
 protected:
  PollAtReplica() {
    Start();
    Advance(10);
    Mark();
  }
};

TEST_F(PollAtReplica, WaitsForItsKeysOrItsTimeAndAtMostAMinute) {
  EXPECT_EQ(Try(Poll(At(10), 0)), "[] to 10 after 0");
  EXPECT_EQ(Try(Poll(At(10), 12'345)), "[] to 10 after 12345");
  EXPECT_EQ(Try(Poll(At(10), 90'000)), "[] to 10 after 60000");
  const int64_t of_key = Send(ChangesRequest{{.key = Quoted("x")}, {}, Ms(500)});
  const int64_t of_prefix = Send(Poll(At(10), 500));
  Push("y");
  EXPECT_EQ(Result(of_prefix), "open");
  Push("x1");
  EXPECT_EQ(Result(of_prefix), "[12] to 12");
  EXPECT_EQ(reply().session, At(12));
  Feed(protocol::FeedOk{.after = 12,
                        .position = At(16),
                        .changes = {{.index = 13, .key = Quoted("y"), .value = "1"},
                                    {.index = 14, .key = Quoted("x"), .value = "1"},
                                    {14, protocol::Change::Kind::kDelete, Quoted("y")},
                                    {15, protocol::Change::Kind::kExpire, Quoted("x")}}});
  EXPECT_EQ(Result(of_key), "[14,15] to 16");
  EXPECT_EQ(Try(ChangesRequest{{.since = At(10), .limit = 1}, {}, Ms(500)}),
            "[11] to 11 incomplete after 0");
}

TEST_F(PollAtReplica, WithoutAPositionBeginsAtTheCopyOrAtWhatItsClientHasSeen) {
  Push("x");
  upstream_index_ = 13;
  EXPECT_EQ(Try(Poll({}, 0)), "[] to 11 after 0");
  const int64_t plain = Send(Poll({}, 500), At(10));
  const int64_t ahead = Send(Poll({}, 500), At(12));
  const int64_t confirmed = Send(Poll({}, 500, {Ms(0)}));
  const int64_t bounded = Send(Poll({}, 500, {Ms(5)}));
  protocol::FeedOk page{.after = 11, .position = At(14)};
  for (const uint64_t index : {12, 13, 14})
    page.changes.push_back({.index = index, .key = Quoted("x"), .value = "1"});
  Feed(page);
  EXPECT_EQ(Result(plain), "[12,13,14] to 14");
  EXPECT_EQ(Result(ahead), "[13,14] to 14");
  EXPECT_EQ(Result(confirmed), "[14] to 14");
  EXPECT_EQ(Result(bounded), "[14] to 14");
}

TEST_F(PollAtReplica, WhoseConfirmationIsOverdueBeginsWhereItHasArrived) {
  scripts_["a"].ignores = {kQuery};
  const int64_t plain = Send(Poll({}, 5'000, {Ms(0)}));
  const int64_t of_token = Send(Poll({}, 5'000, {Ms(0)}), At(11));
  const int64_t of_index = SendWhole({.body = Poll({}, 5'000, {Ms(0)}), .seen_index = Index(12)});
  Advance(100);
  for (int i = 0; i < 3; ++i) Push("x");
  AnswerAsUsual(Last(kQuery));
  EXPECT_EQ(Result(plain), "[11,12,13] to 13");
  EXPECT_EQ(Result(of_token), "[12,13] to 13");
  EXPECT_EQ(Result(of_index), "[13] to 13");
}

TEST_F(PollAtReplica, ThatIsLinearizableIsConfirmedAgainBeforeItReportsNoChange) {
  const int64_t poll = Send(Poll(At(10), 500, {Ms(0)}));
  ++upstream_index_;
  Advance(600);
  EXPECT_EQ(Result(poll), "open");
  Push("x");
  EXPECT_EQ(Result(poll), "[11] to 11");
}

TEST_F(PollAtReplica, ThatIsLinearizableReportsAChangeWithoutAnotherQuestion) {
  const int64_t poll = Send(Poll(At(10), 500, {Ms(0)}));
  scripts_["a"].ignores = {kQuery};
  Advance(50);
  Push("x");
  EXPECT_EQ(Result(poll), "[11] to 11");
}

TEST_F(PollAtReplica, WithABoundLeavesACopyThatStaysBehind) {
  for (const auto& [bound, leaves] :
       {std::pair{0, 5'000}, {100, 520}, {2'000, 2'020}, {6'000, 8'020}}) {
    StartAnew();
    const int64_t poll = Send(Poll(At(10), 9'000, {Ms(bound)}));
    ++upstream_index_;
    EXPECT_EQ(Outcome(poll), Concat("forwarded after ", leaves));
    EXPECT_EQ(Last(kForward).poll().max_wait, Ms(0));
    EXPECT_EQ(Last(kForward).poll().watch.since, At(10));
    Answer(Last(kForward), ChangesUpTo(11), At(11));
    ASSERT_TRUE(AdvanceUntil([this] { return Last(kForward).poll().watch.since == At(11); }));
    EXPECT_EQ(Last(kForward).poll().max_wait, Ms(std::min<int64_t>(9'000 - Elapsed(), 5'000)));
  }
}

TEST_F(PollAtReplica, AwaitsNoConfirmationFromAnUpstreamThatHasLongGivenNone) {
  scripts_["a"].ignores = {kQuery};
  Advance(3'240);
  EXPECT_EQ(Try(Poll(At(10), 9'000, {Ms(0)})), "forwarded after 0");
}

TEST_F(PollAtReplica, IsCompleteOnlyIfItsBoundHoldsWhenItIsAnswered) {
  scripts_["a"].ignores = {kQuery};
  for (const int64_t took : {9, 10}) {
    Advance(20);
    const int64_t poll = Send(Poll(At(10), 0, {Ms(10), IfBehind::kWait}));
    const Sent query = Last(kQuery);
    now_ = query.at + Ms(took);
    AnswerAsUsual(query);
    EXPECT_EQ(Result(poll), took == 9 ? "[] to 10" : "[] to 10 incomplete");
    EXPECT_EQ(std::get<protocol::ChangesOk>(reply().body).bounds.max_staleness, Ms(10));
  }
}

TEST_F(PollAtReplica, GetsNoStaleAnswerInAnOutage) {
  CutOff("a");
  Advance(1'500);
  EXPECT_EQ(Try(Poll(At(10), 0, {Ms(100), IfBehind::kFail, protocol::kAnyAge})), "stale after 0");
}

TEST_F(PollAtReplica, ThatMustNotBeForwardedWaitsForTheCopyAsLongAsForAChange) {
  ++upstream_index_;
  EXPECT_EQ(Try(Poll(At(11), 300, {{}, IfBehind::kWait})), "behind after 300");
  EXPECT_EQ(Try(Poll(At(11), 0, {{}, IfBehind::kWait})), "behind after 10000");
  EXPECT_EQ(Try(Poll(At(11), 5)), "forwarded after 20");
  EXPECT_EQ(Last(kForward).poll().max_wait, Ms(0));
}

TEST_F(PollAtReplica, IsNotCompactedByTheChangesOfOtherKeys) {
  options_.change_history_bytes = 100;
  Start();
  const int64_t poll = Send(Poll(At(10), 500));
  for (int i = 0; i < 20; ++i) Push("y");
  Push("x");
  EXPECT_EQ(Result(poll), "[31] to 31");
  EXPECT_EQ(Try(Poll(At(10), 500)), "forwarded after 0");
  Advance(1'000);
  EXPECT_EQ(Times(kForward), "a@0");
  EXPECT_EQ(ForwardReasons(), "compacted=1");
}

TEST_F(PollAtReplica, AsksTheUpstreamForTheChangesThatAReloadHasSkipped) {
  const int64_t poll = Send(Poll({}, 5'000));
  upstream_index_ = 20;
  Feed(Unavailable(Reason::kCompacted));
  EXPECT_TRUE(Has(Outcome(poll), "forwarded"));
  EXPECT_EQ(Last(kForward).poll().watch.since, At(10));
}

TEST_F(PollAtReplica, WithNoPositionToFallBackOnDoesNotWaitSecondsForAConfirmation) {
  ++upstream_index_;
  EXPECT_EQ(Try(Poll({}, 0, {Ms(0)})), "forwarded after 100");
  EXPECT_EQ(Try(Poll({}, 5'000, {Ms(0)})), "forwarded after 2000");
  EXPECT_EQ(Last(kForward).poll().watch.since, At(10));
  Advance(1'000);
  EXPECT_EQ(Try(Poll({}, 5'000, {Ms(0)})), "forwarded after 100");
}

TEST_F(PollAtReplica, DoesNotWaitForACopyThatIsBeingReplaced) {
  options_.upstreams = {"a", "b"};
  scripts_["b"].ignores = {kSubscribe};
  Start();
  upstream_index_ = 20;
  Feed(Unavailable(Reason::kCompacted));
  Next(kSubscribe);
  EXPECT_EQ(Try(Poll(At(10), 0)), "[] to 10 after 0");
  EXPECT_EQ(Try(Poll(At(11), 0)), "forwarded after 0");
  EXPECT_EQ(Try(ChangesRequest{{.from_start = true}}), "forwarded after 0");
  EXPECT_EQ(ForwardReasons(), "no_copy=1 compacted=1") << "the copy was tried for from_start";
  // Answer the open poll first, or the limit on bytes in flight would hold back the next poll.
  Answer(Last(kForward), ChangesUpTo(20));
  EXPECT_EQ(Try(Poll({}, 500)), "forwarded after 0");
  Advance(200);
  Answer(Last(kForward), ChangesUpTo(20));
  EXPECT_EQ(Last(kForward).poll().watch.since, At(20));
  Kill("a");
  Kill("b");
  Advance(1'000);
  EXPECT_EQ(Try(Poll({}, 0)), "[] to 10 after 0") << "in an outage there is nothing better";
}

TEST_F(PollAtReplica, DoesNotWaitAfterAPageThatHasGivenUp) {
  protocol::FeedOk many{10, At(11)};
  many.changes.assign(100'000, {.index = 11, .key = "1", .value = "1"});
  Feed(std::move(many));
  Push("x");
  EXPECT_EQ(Try(Poll(At(10), 500)), "[] to 11 incomplete after 0");
}

TEST_F(PollAtReplica, EndsWhenItsClientLeaves) {
  ++upstream_index_;
  for (const char* const client : {"c1", "c2", "c3"}) {
    Send(Poll(At(10), 500), {}, client);
    Send(Poll(At(11), 500), {}, client);
    Send(Poll(At(9), 500), {}, client);
    Send(Get("x"), At(11), client);
    Send(Put(), {}, client);
  }
  Give(server::ClientLeft{"c2"});
  EXPECT_EQ(Concat(Result(6), ", ", Result(7), ", ", Result(8)), "[] to 10, cancelled, timed_out");
  EXPECT_EQ(replies_.size(), 3);
}

TEST_F(PollAtReplica, OfAClientThatOnlyReadsEndsWhenItsPlaceIsNeeded) {
  options_.max_waiting_changes = 2;
  Start();
  Give(server::ClientLeft{"c0", /*may_read=*/true});
  for (const char* const client : {"c1", "c2"}) {
    Send(Poll(At(10), 500), {}, client);
    Give(server::ClientLeft{client, /*may_read=*/true});
  }
  EXPECT_EQ(replies_.size(), 0);
  Send(Poll(At(10), 500), {}, "c3");
  EXPECT_EQ(Result(1), "[] to 10");
  EXPECT_EQ(replies_.size(), 1);
}

TEST_F(PollAtReplica, DoesNotWaitWhileTheReplicaDrains) {
  const int64_t local = Send(Poll(At(10), 500));
  Send(Poll(At(9), 500));
  Send(Put());
  Mark();
  Give(Draining());
  Give(Draining());
  EXPECT_EQ(Result(local), "[] to 10");
  EXPECT_EQ(Times(kForward), "a@0");
  EXPECT_EQ(Last(kForward).poll().max_wait, Ms(0));
  EXPECT_EQ(Try(Poll(At(10), 500)), "[] to 10 after 0");
}

// The copy has none of the keys.
class ForwardedPoll : public Fixture {
 protected:
  ForwardedPoll() {
    options_.prefix = Quoted("other");
    Start();
  }
  std::string Asked() const {
    const ChangesRequest poll = Last(kForward).poll();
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
    Answer(Last(kForward), ChangesUpTo(index));
    EXPECT_EQ(Asked(), Concat(index, " for 5000"));
  }
  Advance(5'000);
  Answer(Last(kForward), ChangesUpTo(40));
  EXPECT_EQ(Result(poll), "[] to 40");
  EXPECT_EQ(ForwardReasons(), "other_prefix=1");
}

TEST_F(ForwardedPoll, RoundsTheRestOfItsWaitUp) {
  Send(Poll(At(10), 5'100));
  Advance(5'000);
  now_ = now_ + Duration{999};
  Answer(Last(kForward), ChangesUpTo(10));
  EXPECT_EQ(Asked(), "10 for 100");
}

TEST_F(ForwardedPoll, EndsWithAChangeAnIncompletePageOrAnError) {
  for (const ReplyBody& body : {ReplyBody(ChangesUpTo(12, {11})),
                                {ChangesUpTo(12, {}, false)},
                                {Unavailable(Reason::kCompacted)}}) {
    Send(Poll(At(10), 15'000));
    Answer(Last(kForward), body);
    EXPECT_TRUE(reply().body == body);
  }
}

TEST_F(ForwardedPoll, GetsItsPositionBeforeItWaits) {
  Send(Poll({}, 3'000));
  EXPECT_EQ(Asked(), " for 0");
  Advance(99);
  Answer(Last(kForward), ChangesUpTo(20));
  EXPECT_EQ(Asked(), "20 for 2901");
  const int64_t lucky = Send(Poll({}, 3'000));
  Answer(Last(kForward), ChangesUpTo(21, {21}));
  EXPECT_EQ(Result(lucky), "[21] to 21");
  const int64_t brief = Send(Poll({}, 0));
  Answer(Last(kForward), ChangesUpTo(21));
  EXPECT_EQ(Result(brief), "[] to 21");
}

TEST_F(ForwardedPoll, BeginsWhereItHasArrivedIfItsPositionIsLateOrLost) {
  for (const uint64_t seen : {8, 12}) {
    Send(Poll({}, 3'000), At(seen));
    Advance(100);
    Answer(Last(kForward), ChangesUpTo(20));
    EXPECT_EQ(Asked(), seen == 8 ? "10 for 2900" : "12 for 2900");
  }
  Send(Poll({}, 3'000));
  Answer(Last(kForward), Unavailable(Reason::kNoLeader));
  Advance(50);
  EXPECT_EQ(Asked(), "10 for 2950");
}

TEST_F(ForwardedPoll, WhosePositionOnArrivalIsCompactedBeginsWithinASecondOrFails) {
  const Error compacted = Unavailable(Reason::kCompacted);
  for (const int64_t found_ms : {999, 1'000}) {
    Start();
    const int64_t poll = Send(Poll({}, 3'000));
    Advance(100);
    Answer(Last(kForward), ChangesUpTo(20));
    Answer(Last(kForward), compacted);
    EXPECT_EQ(Asked(), " for 0");
    Advance(found_ms - 100);
    Answer(Last(kForward), ChangesUpTo(30));
    EXPECT_EQ(Asked(), found_ms == 999 ? "30 for 2001" : "10 for 2000");
    Answer(Last(kForward), compacted);
    EXPECT_TRUE(replies_[poll].body == ReplyBody(compacted));
  }
}

TEST_F(ForwardedPoll, DoesNotBeginAtACopyThatIsSecondsOld) {
  ++upstream_index_;
  Advance(3'001);
  Send(Poll({}, 3'000));
  Advance(100);
  Answer(Last(kForward), ChangesUpTo(20));
  EXPECT_EQ(Asked(), "20 for 2900");
}

TEST_F(ForwardedPoll, LeavesOutWhatABareIndexHasSeen) {
  const int64_t poll =
      SendWhole({.body = Poll({}, 3'000), .session = At(8), .seen_index = Index(13)});
  Advance(100);
  Answer(Last(kForward), ChangesUpTo(20));
  EXPECT_EQ(Asked(), "10 for 2900");
  Answer(Last(kForward), ChangesUpTo(12, {12}, false));
  EXPECT_EQ(Asked(), "12 for 2900");
  Answer(Last(kForward), ChangesUpTo(20, {13, 14}));
  EXPECT_EQ(Result(poll), "[14] to 20");
}

// A poll without a position, and the writes that arrive after it.
class PollBeforeWrites : public ForwardedPoll {
 protected:
  void StartWithoutACopy() {
    scripts_["a"].ignores = {kSubscribe};
    Start();
  }
  Sent Pass(RequestBody body, const Token& token = {}) {
    SendWhole({{.in_session = token.has_value()}, std::move(body), token});
    return Last(kForward);
  }
  void Commit(const Sent& write, uint64_t index) {
    Answer(write, protocol::WriteOk{Index(index)},
           write.request.from.in_session ? At(index) : Token());
  }
};

TEST_F(PollBeforeWrites, BeginsBeforeTheFirstOfThemInAnyOrderOfReplies) {
  for (const bool has_copy : {true, false}) {
    std::string order = "012";
    do {
      has_copy ? Start() : StartWithoutACopy();
      const Sent sent[] = {Pass(Poll({}, 0)), Pass(Put()), Pass(Put())};
      Mark();
      for (const char next : order) {
        EXPECT_EQ(Times(kForward), "") << order;
        next == '0' ? Answer(sent[0], ChangesUpTo(30))
                    : Commit(sent[next - '0'], next == '1' ? 25 : 21);
      }
      EXPECT_EQ(Asked(), "20 for 0") << order;
      EXPECT_EQ(Last(kForward).poll().watch.since, At(20));
    } while (std::ranges::next_permutation(order).found);
  }
}

TEST_F(PollBeforeWrites, IgnoresThoseThatCameBeforeItOrAfterItsPresentOrFailed) {
  EXPECT_FALSE(Pass(Put()).request.from.in_session);
  const Sent older = Pass(Poll({}, 0));
  const Sent earlier[] = {Pass(Put()), Pass(Put())};
  const Sent poll = Pass(Poll({}, 500));
  const Sent refused = Pass(Put());
  Pass(Get("x"));
  Commit(earlier[1], 15);
  Answer(poll, ChangesUpTo(40, {31}));
  Pass(Put());
  Answer(refused, Error{.code = ErrorCode::kPreconditionFailed});
  EXPECT_EQ(Asked(), "30 for 500");
  Answer(older, ChangesUpTo(10));
  EXPECT_EQ(Result(2), "[] to 10") << "no later write can be before the copy's position";
  const Sent last = Pass(Poll({}, 0));
  Commit(Pass(Put()), 50);
  Answer(last, ChangesUpTo(50, {50}));
  EXPECT_EQ(Result(last_request_ - 1), "[50] to 50");
}

TEST_F(PollBeforeWrites, BeginsWhereItHasArrivedIfAnOutcomeIsOpenOrOld) {
  for (const uint64_t seen : {8, 12}) {
    for (const int outcome : {0, 1, 2}) {
      Start();
      const Sent poll = Pass(Poll({}, 3'000), At(seen));
      const Sent write = Pass(Put());
      Answer(poll, ChangesUpTo(30));
      if (outcome == 0) Next(kForward);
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
                         {25, in_new_term(26), At(10)},
                         {35, in_new_term(35), in_new_term(34)},
                         {41, {}, in_new_term(40)}}) {
    Start();
    const Sent poll = Pass(Poll({}, 0));
    const Sent write = Pass(Put());
    protocol::ChangesOk present = ChangesUpTo(40, {31});
    present.page.since = in_new_term(40);
    Answer(poll, present);
    Answer(write, protocol::WriteOk{Index(row.written)}, row.token);
    EXPECT_EQ(Last(kForward).poll().watch.since, row.begins) << row.written;
  }
}

TEST_F(PollBeforeWrites, TakesItsTokenFromTheCopyOnceThatHasTheEntry) {
  const Sent poll = Pass(Poll({}, 0));
  const Sent write = Pass(Put());
  header_.terms.push_back({7, 20, 2, 22});
  Feed(protocol::FeedOk{.after = 10, .position = header_.terms[1], .header = header_});
  Answer(poll, protocol::ChangesOk{{.since = header_.terms[1], .complete = true}});
  Answer(write, protocol::WriteOk{Index(15)});
  EXPECT_EQ(Last(kForward).poll().watch.since, At(14));
}

TEST_F(PollBeforeWrites, ForgetsWhereItHasArrivedIfThatHistoryWasLost) {
  const Sent poll = Pass(Poll({}, 0));
  const Sent write = Pass(Put());
  scripts_["a"].replies[kProbe] = Error{.reason = Reason::kTokenFromFuture};
  upstream_index_ = 6;
  Break(Last(kCredit));
  Next(kSubscribe);
  Commit(write, 8);
  Answer(poll, ChangesUpTo(9));
  EXPECT_EQ(Asked(), "7 for 0");
}

TEST_F(PollBeforeWrites, WithoutACopyWaitsAsLongAsTheWrite) {
  StartWithoutACopy();
  const Sent poll = Pass(Poll({}, 0));
  Advance(7);
  Pass(Put());
  Answer(poll, ChangesUpTo(30));
  Mark();
  EXPECT_TRUE(Has(Outcome(1), "after 9993"));
  EXPECT_TRUE(Has(std::get<Error>(replies_[1].body).text, "cannot tell where"));
}

}  // namespace
}  // namespace tidemark::replica::scripted
