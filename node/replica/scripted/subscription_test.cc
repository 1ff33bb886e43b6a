// How a replica loads, resumes and drops its copy, and when it gives up a feed.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

class Subscribing : public Fixture {
 protected:
  protocol::FeedOk PartOfALoad() const {
    return {.after_index = upstream_index_,
            .position = TokenAt(upstream_index_),
            .keys = {{.index = 3, .key = Quoted("k"), .value = "7"}},
            .header = header_};
  }
  // Waits for the next subscription.
  std::string Resubscribed() {
    if (AwaitNextSent(kSubscribe) == "never") return "never";
    const FeedRequest feed = LastSent(kSubscribe).feed();
    return Concat(LastSent(kSubscribe).upstream, feed.is_resuming ? " resumes" : "",
                  feed.is_loading ? " loads" : "", feed.after_key,
                  feed.since ? Concat(" at ", feed.since->index) : "");
  }
};

TEST_F(Subscribing, NamesThePrefixAndAcknowledgesPages) {
  options_.prefix = Quoted("x");
  Start();
  EXPECT_TRUE((LastSent(kSubscribe).feed() ==
               FeedRequest{.prefix = Quoted("x"), .is_loading = true, .accepts_deltas = true}));
  EXPECT_EQ(LastSent(kQuery).feed().prefix, Quoted("x"));
  EXPECT_EQ(AllSent(kCredit).size(), 47);
  PushWrite("x", std::string(500'000, '1'));
  const FeedRequest credit = LastSent(kCredit).feed();
  EXPECT_TRUE(credit.prefix == Quoted("x") && credit.received_pages == 2 &&
              credit.window_bytes > 2'000'000);
  EXPECT_EQ(AwaitNextEvent(), "0: follows a");
  EXPECT_EQ(AwaitNextEvent(), "0: has loaded 1 keys at index 10");
  EXPECT_EQ(AwaitNextEvent(20'000), "never");
}

TEST_F(Subscribing, ResumesALoadAfterItsLastKeyAndServesNothingUntilItEnds) {
  scripts_["a"].replies[kSubscribe] = PartOfALoad();
  Start();
  EXPECT_EQ(NotReadyReason(), "r1 is loading its copy");
  EXPECT_EQ(SendAndAwait(Get("k")), "forwarded after 0");
  AwaitNextSent(kReport);
  EXPECT_TRUE(LastSent(kReport).feed().reports[0].is_loading);
  EXPECT_FALSE(LastSent(kReport).feed().reports[0].age_ms);
  scripts_.clear();
  upstream_index_ = 20;
  BreakConnection(LastSent(kCredit));
  EXPECT_EQ(Resubscribed(), "a resumes loads\"k\" at 10");
  EXPECT_EQ(LastSent(kPositionCheck).request.session, TokenAt(10));
  EXPECT_TRUE(LastSent(kPositionCheck).request.body == RequestBody(Get("")));
  EXPECT_EQ(SendAndAwait(Get("k")), "7 after 0");
  BreakConnection(LastSent(kCredit));
  EXPECT_EQ(Resubscribed(), "a resumes at 10");
  EXPECT_EQ(statistics().completed_loads, 1);
  EXPECT_EQ(statistics().upstream_changes, 2);
}

TEST_F(Subscribing, DropsTheCopyAtAVerdictAndLoadsWhatTheLeaderHasConfirmed) {
  for (const Reason reason :
       {Reason::kTokenOtherCluster, Reason::kTokenLostHistory, Reason::kTokenFromFuture}) {
    ResetAndStart();
    const int64_t below = Send(FeedRequest{.since = TokenAt(11)});
    Send(Poll(TokenAt(10), 5'000));
    scripts_["a"].replies[kPositionCheck] = Error{.reason = reason};
    scripts_["a"].ignored_kinds = {kSubscribe};
    upstream_index_ = 8;
    BreakConnection(LastSent(kCredit));
    EXPECT_EQ(Resubscribed(), "a loads at 8");
    EXPECT_EQ(events_.back().kind, Event::Kind::kCopyDropped);
    EXPECT_TRUE(LastSent(kLeaderCheck).request.body ==
                RequestBody(protocol::ReadRequest{Quoted("")}));
    EXPECT_EQ(replica_->copy(), nullptr);
    EXPECT_EQ(ReplySummary(below), "cancelled");
    EXPECT_EQ(ForwardReasons(), "no_copy=1");
  }
  EXPECT_EQ(discarded_copy_count_, 3);
}

TEST_F(Subscribing, DropsAPartialCopyTooAndDoesNotLoopOnVerdicts) {
  scripts_["a"].replies[kSubscribe] = PartOfALoad();
  Start();
  const Error verdict{.reason = Reason::kTokenLostHistory};
  scripts_["a"].replies = {{kPositionCheck, verdict}, {kLeaderCheck, verdict}};
  BreakConnection(LastSent(kCredit));
  EXPECT_EQ(AwaitNextSent(kSubscribe, 500), "never");
  scripts_.clear();
  EXPECT_EQ(Resubscribed(), "a loads at 10");
}

TEST_F(Subscribing, KeepsTheCopyIfAProbeFailsWithoutAVerdict) {
  scripts_["a"].ignored_kinds = {kPositionCheck};
  Start();
  BreakConnection(LastSent(kCredit));
  AwaitNextSent(kPositionCheck);
  StartMeasuring();
  EXPECT_EQ(AwaitNextEvent(), "3000: the upstream a does not answer");
  AwaitNextSent(kPositionCheck);
  StartMeasuring();
  EXPECT_EQ(AwaitNextEvent(), "6000: the upstream a does not answer");
  AwaitNextSent(kPositionCheck);
  Answer(LastSent(kPositionCheck), Unavailable(Reason::kNoLeader));
  EXPECT_TRUE(HasSubstring(AwaitNextEvent(), "does not feed this replica: no"));
  AwaitNextSent(kPositionCheck);
  Answer(LastSent(kPositionCheck), protocol::RywReadOk());
  EXPECT_TRUE(HasSubstring(AwaitNextEvent(), "has sent no session token"));
  EXPECT_EQ(SendTimes(kSubscribe), "");
  EXPECT_NE(replica_->copy(), nullptr);
}

TEST_F(Subscribing, ReloadsOnlyIfEveryUpstreamLacksTheChanges) {
  options_.upstreams = {"a", "b"};
  scripts_["a"].ignored_kinds = scripts_["b"].ignored_kinds = {kQuery};
  Start();
  const Error compacted = Unavailable(Reason::kCompacted);
  SendOnFeed(compacted);
  EXPECT_EQ(Resubscribed(), "b resumes at 10");
  EXPECT_GE(ElapsedMs(), 75) << "many replicas may come at once";
  PushWrite("x");
  SendOnFeed(compacted);
  EXPECT_EQ(Resubscribed(), "a resumes at 11");
  SendOnFeed(compacted);
  upstream_index_ = 20;
  scripts_["b"].replies[kSubscribe] = PartOfALoad();
  EXPECT_EQ(Resubscribed(), "b loads at 11");
  SendOnFeed(protocol::FeedOk{.after_index = 20, .position = TokenAt(20)});
  EXPECT_EQ(SendAndAwait(Get("x")), "1 after 0");
  BreakConnection(LastSent(kCredit));
  EXPECT_EQ(Resubscribed(), "a resumes loads\"k\" at 20");
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(19), 0)), "forwarded after 0");
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(20), 0)), "[] to 20 after 0");
  EXPECT_EQ(discarded_copy_count_, 1);
}

TEST_F(Subscribing, ShowsNoChangeOfALoadToTheWatchersOfTheOldCopy) {
  Start();
  upstream_index_ = 20;
  scripts_["a"].replies[kSubscribe] = PartOfALoad();
  SendOnFeed(Unavailable(Reason::kCompacted));
  AwaitNextSent(kSubscribe);
  SendOnFeed(protocol::FeedOk{.after_index = 20,
                              .position = TokenAt(21),
                              .changes = {{.index = 21, .key = Quoted("x"), .value = "1"}}});
  EXPECT_EQ(SendAndAwait(Poll(TokenAt(10), 0)), "[] to 10 after 0");
}

TEST_F(Subscribing, ReloadsAfterNoOtherErrorAndKeepsItsSubscribersIfItDoes) {
  Start();
  const int64_t below = Send(FeedRequest{.since = TokenAt(20)});
  upstream_index_ = 20;
  SendOnFeed(Unavailable(Reason::kOverloaded));
  EXPECT_EQ(Resubscribed(), "a resumes at 10");
  SendOnFeed(Unavailable(Reason::kCompacted));
  EXPECT_EQ(Resubscribed(), "a loads at 10");
  EXPECT_EQ(ReplySummary(below), "ok");
}

TEST_F(Subscribing, TakesNoOtherReplyForThatOfItsProbe) {
  scripts_["a"].ignored_kinds = {kPositionCheck};
  Start();
  BreakConnection(LastSent(kCredit));
  AwaitNextSent(kPositionCheck);
  SendAndAwait(Put());
  Answer(LastSent(kForward), protocol::WriteOk(), TokenAt(11));
  EXPECT_EQ(ReplySummary(last_request_id_), "ok");
  EXPECT_EQ(SendTimes(kSubscribe), "");
}

TEST_F(Subscribing, GivesASecondChanceOnlyToAFeedThatHasEnded) {
  options_.upstreams = {"a", "b"};
  for (const Reason reason : {Reason::kTimedOut, Reason::kCancelled, Reason::kBehind}) {
    Start();
    SendOnFeed(Unavailable(reason));
    EXPECT_EQ(events_.back().kind, Event::Kind::kUpstreamLost);
    EXPECT_EQ(Resubscribed(), reason == Reason::kBehind ? "b resumes at 10" : "a resumes at 10");
    EXPECT_LE(ElapsedMs(), 20);
  }
  for (const ErrorCode code : {ErrorCode::kNotSupported, ErrorCode::kMalformed}) {
    Start();
    SendOnFeed(Error{.code = code});
    EXPECT_EQ(events_.back().kind, Event::Kind::kMisconfigured);
  }
}

class Quarantine : public Subscribing {
 protected:
  // Ends the feed from "a", which then answers with `text`. Returns how the replica goes on.
  std::string AfterRefusal(const std::string& text) {
    options_.upstreams = {"a", "b"};
    ResetAndStart();
    StartMeasuring();
    const Error refusal{
        .code = ErrorCode::kUnavailable, .text = text, .reason = Reason::kStateDiverged};
    scripts_["a"].replies = {
        {kPositionCheck, refusal}, {kLeaderCheck, refusal}, {kSubscribe, refusal}};
    SendOnFeed(Unavailable(Reason::kCancelled));
    return Resubscribed();
  }

  const std::string differs_ =
      "n1 serves nothing, because its data differs from that of other nodes";
};

TEST_F(Quarantine, MakesAReplicaLoadAgainWhatTheNodeHasFedIt) {
  EXPECT_EQ(AfterRefusal(differs_), "b loads at 10");
}

TEST_F(Quarantine, IsNotConcludedFromADiskThatWasRolledBack) {
  EXPECT_EQ(AfterRefusal("n1 stops, because its disk was rolled back"), "b resumes at 10");
}

TEST_F(Quarantine, OfANodeThatHasFedNothingLeavesTheCopyAlone) {
  options_.upstreams = {"a", "b", "c"};
  Start();
  StartMeasuring();
  const Error refusal{
      .code = ErrorCode::kUnavailable, .text = differs_, .reason = Reason::kStateDiverged};
  scripts_["b"].replies = {{kPositionCheck, refusal}, {kLeaderCheck, refusal}};
  Kill("a");
  EXPECT_EQ(Resubscribed(), "c resumes at 10");
}

TEST_F(Quarantine, IsPassedOnToTheReplicasBelow) {
  Start();
  Send(FeedRequest{.is_loading = true});
  const int64_t credit = Send(FeedRequest{.kind = FeedRequest::Kind::kCredit});
  SendOnFeed(
      Error{.code = ErrorCode::kUnavailable, .text = differs_, .reason = Reason::kStateDiverged});
  EXPECT_EQ(ReplySummary(credit), "state_diverged");
  EXPECT_TRUE(HasSubstring(error().text, "data differs from that of other nodes"));
}

TEST_F(Subscribing, LeavesAnUpstreamThatSendsNonsense) {
  const auto after = [&](RequestKind asked, const ReplyBody& body) {
    scripts_["a"].ignored_kinds = {kQuery};
    Start();
    StartMeasuring();
    Answer(LastSent(asked), body);
    return AwaitNextEvent(0);
  };
  EXPECT_TRUE(HasSubstring(after(kQuery, protocol::WriteOk()), "nobody has asked for"));
  EXPECT_TRUE(
      HasSubstring(after(kCredit, protocol::FreshnessOk{TokenAt(10)}), "nobody has asked for"));
  EXPECT_TRUE(
      HasSubstring(after(kQuery, protocol::FreshnessOk{LostTokenAt(10)}), "has another history"));
  EXPECT_EQ(after(kQuery, protocol::FreshnessOk{TokenAt(9)}), "never");
  EXPECT_TRUE(HasSubstring(
      after(kQuery, protocol::FreshnessOk{.position = TokenAt(10), .replica_chain = {64, "r"}}),
      "is itself fed by this replica"));
  EXPECT_TRUE(
      HasSubstring(after(kCredit, protocol::FeedOk{11, TokenAt(12)}), "a page that is refused"));
  const protocol::FeedChange delta{
      .index = 11, .key = Quoted("x"), .ttl_ms = 5, .base_mod_index = 4};
  EXPECT_TRUE(HasSubstring(after(kCredit, protocol::FeedOk{10, TokenAt(11), true, {delta}}),
                           "has dropped its copy"));
}

TEST_F(Subscribing, GivesUpAFeedThatDoesNotRenewItsFreshness) {
  const auto lasts = [&](const std::function<void()>& meanwhile) {
    ResetAndStart();
    StartMeasuring();
    CutOffFromLeader("a");
    Advance(1'000);
    meanwhile();
    EXPECT_TRUE(HasSubstring(AwaitNextEvent(), "or has no contact with a majority"));
    return ElapsedMs();
  };
  EXPECT_EQ(lasts([] {}), 1'750);
  EXPECT_EQ(lasts([&] { PushWrite("x"); }), 1'750);
  EXPECT_EQ(lasts([&] { Deliver(BytesArrived{LastSent(kStatus).connection}); }), 1'750);
  // The answers may be waiting behind pages, or in the socket of a paused replica.
  EXPECT_EQ(lasts([&] { SendOnFeed(protocol::FeedOk{10, TokenAt(11), /*is_caught_up=*/false}); }),
            2'500);
  EXPECT_EQ(lasts([&] { Deliver(BytesArrived{LastSent(kCredit).connection}); }), 2'500);
  EXPECT_EQ(lasts([&] { now_ = now_ + Ms(2'000); }), 4'500);
  // It reaches a leader, so it only lags.
  EXPECT_EQ(lasts([&] { scripts_["a"].replies.clear(); }), 10'250);
}

TEST_F(Subscribing, TakesAnyPageForProgressWhileAnAnswerIsAwaited) {
  Start();
  StartMeasuring();
  CutOffFromLeader("a");
  scripts_["a"].ignored_kinds = {kQuery};
  Advance(1'007);
  PushWrite("x");
  EXPECT_TRUE(HasSubstring(AwaitNextEvent(), "2507: "));
}

TEST_F(Subscribing, WaitsLongerForTheFirstPageAfterEachRound) {
  for (const RequestKind also_ignored : {kSubscribe, kQuery}) {
    scripts_["a"].ignored_kinds = {kSubscribe, also_ignored};
    Start();
    for (const int64_t ms : {1'500, 3'000, 6'000, 6'000}) {
      StartMeasuring();
      EXPECT_EQ(statistics().upstream, "");
      AwaitNextEvent();
      EXPECT_EQ(ElapsedMs(), ms);
      EXPECT_EQ(Resubscribed(), "a loads");
    }
  }
  scripts_["a"] = {.round_trip = Ms(50), .ignored_kinds = {kSubscribe}};
  Start();
  EXPECT_TRUE(HasSubstring(AwaitNextEvent(), "1750: "))
      << "one round trip for the status, and four more";
}

TEST_F(Subscribing, GivesBackTheMemoryOfDeletedKeys) {
  Start();
  protocol::FeedOk writes{10, TokenAt(11)}, deletes{11, TokenAt(12)};
  for (int i = 0; i < 20'000; ++i) {
    writes.changes.push_back({.index = 11, .key = Concat(i), .value = std::string(400, '1')});
    if (i % 4 != 0) deletes.changes.push_back({12, protocol::Change::Kind::kDelete, Concat(i)});
  }
  SendOnFeed(std::move(writes));
  SendOnFeed(std::move(deletes));
  EXPECT_TRUE(replica_->copy()->is_fragmented());
  Advance(200);
  EXPECT_FALSE(replica_->copy()->is_fragmented());
}

}  // namespace
}  // namespace tidemark::replica::scripted
