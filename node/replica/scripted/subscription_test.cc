// How a replica loads, resumes and drops its copy, and when it gives up a feed.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

class Subscribing : public Fixture {
 protected:
  protocol::FeedOk PartOfALoad() const {
    return {.after = upstream_index_,
            .position = At(upstream_index_),
            .keys = {{.index = 3, .key = Quoted("k"), .value = "7"}},
            .header = header_};
  }
  // Waits for the next subscription.
  std::string Resubscribed() {
    if (Next(kSubscribe) == "never") return "never";
    const FeedRequest feed = Last(kSubscribe).feed();
    return Concat(Last(kSubscribe).upstream, feed.resumes ? " resumes" : "",
                  feed.loads ? " loads" : "", feed.after,
                  feed.since ? Concat(" at ", feed.since->index) : "");
  }
};

TEST_F(Subscribing, NamesThePrefixAndAcknowledgesPages) {
  options_.prefix = Quoted("x");
  Start();
  EXPECT_TRUE((Last(kSubscribe).feed() ==
               FeedRequest{.prefix = Quoted("x"), .loads = true, .deltas = true}));
  EXPECT_EQ(Last(kQuery).feed().prefix, Quoted("x"));
  EXPECT_EQ(All(kCredit).size(), 47);
  Push("x", std::string(500'000, '1'));
  const FeedRequest credit = Last(kCredit).feed();
  EXPECT_TRUE(credit.prefix == Quoted("x") && credit.received == 2 && credit.window > 2'000'000);
  EXPECT_EQ(NextEvent(), "0: follows a");
  EXPECT_EQ(NextEvent(), "0: has loaded 1 keys at index 10");
  EXPECT_EQ(NextEvent(20'000), "never");
}

TEST_F(Subscribing, ResumesALoadAfterItsLastKeyAndServesNothingUntilItEnds) {
  scripts_["a"].replies[kSubscribe] = PartOfALoad();
  Start();
  EXPECT_EQ(WhyNotReady(), "r1 is loading its copy");
  EXPECT_EQ(Try(Get("k")), "forwarded after 0");
  Next(kReport);
  EXPECT_TRUE(Last(kReport).feed().reports[0].loading);
  EXPECT_FALSE(Last(kReport).feed().reports[0].age_ms);
  scripts_.clear();
  upstream_index_ = 20;
  Break(Last(kCredit));
  EXPECT_EQ(Resubscribed(), "a resumes loads\"k\" at 10");
  EXPECT_EQ(Last(kProbe).request.session, At(10));
  EXPECT_TRUE(Last(kProbe).request.body == RequestBody(Get("")));
  EXPECT_EQ(Try(Get("k")), "7 after 0");
  Break(Last(kCredit));
  EXPECT_EQ(Resubscribed(), "a resumes at 10");
  EXPECT_EQ(statistics().loads, 1);
  EXPECT_EQ(statistics().upstream_changes, 2);
}

TEST_F(Subscribing, DropsTheCopyAtAVerdictAndLoadsWhatTheLeaderHasConfirmed) {
  for (const Reason reason :
       {Reason::kTokenOtherCluster, Reason::kTokenLostHistory, Reason::kTokenFromFuture}) {
    StartAnew();
    const int64_t below = Send(FeedRequest{.since = At(11)});
    Send(Poll(At(10), 5'000));
    scripts_["a"].replies[kProbe] = Error{.reason = reason};
    scripts_["a"].ignores = {kSubscribe};
    upstream_index_ = 8;
    Break(Last(kCredit));
    EXPECT_EQ(Resubscribed(), "a loads at 8");
    EXPECT_EQ(events_.back().kind, Event::Kind::kCopyDropped);
    EXPECT_TRUE(Last(kCheck).request.body == RequestBody(protocol::ReadRequest{Quoted("")}));
    EXPECT_EQ(replica_->copy(), nullptr);
    EXPECT_EQ(Result(below), "cancelled");
    EXPECT_EQ(ForwardReasons(), "no_copy=1");
  }
  EXPECT_EQ(discarded_, 3);
}

TEST_F(Subscribing, DropsAPartialCopyTooAndDoesNotLoopOnVerdicts) {
  scripts_["a"].replies[kSubscribe] = PartOfALoad();
  Start();
  const Error verdict{.reason = Reason::kTokenLostHistory};
  scripts_["a"].replies = {{kProbe, verdict}, {kCheck, verdict}};
  Break(Last(kCredit));
  EXPECT_EQ(Next(kSubscribe, 500), "never");
  scripts_.clear();
  EXPECT_EQ(Resubscribed(), "a loads at 10");
}

TEST_F(Subscribing, KeepsTheCopyIfAProbeFailsWithoutAVerdict) {
  scripts_["a"].ignores = {kProbe};
  Start();
  Break(Last(kCredit));
  Next(kProbe);
  Mark();
  EXPECT_EQ(NextEvent(), "3000: the upstream a does not answer");
  Next(kProbe);
  Mark();
  EXPECT_EQ(NextEvent(), "6000: the upstream a does not answer");
  Next(kProbe);
  Answer(Last(kProbe), Unavailable(Reason::kNoLeader));
  EXPECT_TRUE(Has(NextEvent(), "does not feed this replica: no"));
  Next(kProbe);
  Answer(Last(kProbe), protocol::RywReadOk());
  EXPECT_TRUE(Has(NextEvent(), "has sent no session token"));
  EXPECT_EQ(Times(kSubscribe), "");
  EXPECT_NE(replica_->copy(), nullptr);
}

TEST_F(Subscribing, ReloadsOnlyIfEveryUpstreamLacksTheChanges) {
  options_.upstreams = {"a", "b"};
  scripts_["a"].ignores = scripts_["b"].ignores = {kQuery};
  Start();
  const Error compacted = Unavailable(Reason::kCompacted);
  Feed(compacted);
  EXPECT_EQ(Resubscribed(), "b resumes at 10");
  EXPECT_GE(Elapsed(), 75) << "many replicas may come at once";
  Push("x");
  Feed(compacted);
  EXPECT_EQ(Resubscribed(), "a resumes at 11");
  Feed(compacted);
  upstream_index_ = 20;
  scripts_["b"].replies[kSubscribe] = PartOfALoad();
  EXPECT_EQ(Resubscribed(), "b loads at 11");
  Feed(protocol::FeedOk{.after = 20, .position = At(20)});
  EXPECT_EQ(Try(Get("x")), "1 after 0");
  Break(Last(kCredit));
  EXPECT_EQ(Resubscribed(), "a resumes loads\"k\" at 20");
  EXPECT_EQ(Try(Poll(At(19), 0)), "forwarded after 0");
  EXPECT_EQ(Try(Poll(At(20), 0)), "[] to 20 after 0");
  EXPECT_EQ(discarded_, 1);
}

TEST_F(Subscribing, ShowsNoChangeOfALoadToTheWatchersOfTheOldCopy) {
  Start();
  upstream_index_ = 20;
  scripts_["a"].replies[kSubscribe] = PartOfALoad();
  Feed(Unavailable(Reason::kCompacted));
  Next(kSubscribe);
  Feed(protocol::FeedOk{.after = 20,
                        .position = At(21),
                        .changes = {{.index = 21, .key = Quoted("x"), .value = "1"}}});
  EXPECT_EQ(Try(Poll(At(10), 0)), "[] to 10 after 0");
}

TEST_F(Subscribing, ReloadsAfterNoOtherErrorAndKeepsItsSubscribersIfItDoes) {
  Start();
  const int64_t below = Send(FeedRequest{.since = At(20)});
  upstream_index_ = 20;
  Feed(Unavailable(Reason::kOverloaded));
  EXPECT_EQ(Resubscribed(), "a resumes at 10");
  Feed(Unavailable(Reason::kCompacted));
  EXPECT_EQ(Resubscribed(), "a loads at 10");
  EXPECT_EQ(Result(below), "ok");
}

TEST_F(Subscribing, TakesNoOtherReplyForThatOfItsProbe) {
  scripts_["a"].ignores = {kProbe};
  Start();
  Break(Last(kCredit));
  Next(kProbe);
  Try(Put());
  Answer(Last(kForward), protocol::WriteOk(), At(11));
  EXPECT_EQ(Result(last_request_), "ok");
  EXPECT_EQ(Times(kSubscribe), "");
}

TEST_F(Subscribing, GivesASecondChanceOnlyToAFeedThatHasEnded) {
  options_.upstreams = {"a", "b"};
  for (const Reason reason : {Reason::kTimedOut, Reason::kCancelled, Reason::kBehind}) {
    Start();
    Feed(Unavailable(reason));
    EXPECT_EQ(events_.back().kind, Event::Kind::kUpstreamLost);
    EXPECT_EQ(Resubscribed(), reason == Reason::kBehind ? "b resumes at 10" : "a resumes at 10");
    EXPECT_LE(Elapsed(), 20);
  }
  for (const ErrorCode code : {ErrorCode::kNotSupported, ErrorCode::kMalformed}) {
    Start();
    Feed(Error{.code = code});
    EXPECT_EQ(events_.back().kind, Event::Kind::kMisconfigured);
  }
}

class Quarantine : public Subscribing {
 protected:
  // Ends the feed from "a", which then answers with `text`. Returns how the replica goes on.
  std::string AfterRefusal(const std::string& text) {
    options_.upstreams = {"a", "b"};
    StartAnew();
    Mark();
    const Error refusal{
        .code = ErrorCode::kUnavailable, .text = text, .reason = Reason::kStateDiverged};
    scripts_["a"].replies = {{kProbe, refusal}, {kCheck, refusal}, {kSubscribe, refusal}};
    Feed(Unavailable(Reason::kCancelled));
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
  Mark();
  const Error refusal{
      .code = ErrorCode::kUnavailable, .text = differs_, .reason = Reason::kStateDiverged};
  scripts_["b"].replies = {{kProbe, refusal}, {kCheck, refusal}};
  Kill("a");
  EXPECT_EQ(Resubscribed(), "c resumes at 10");
}

TEST_F(Quarantine, IsPassedOnToTheReplicasBelow) {
  Start();
  Send(FeedRequest{.loads = true});
  const int64_t credit = Send(FeedRequest{.kind = FeedRequest::Kind::kCredit});
  Feed(Error{.code = ErrorCode::kUnavailable, .text = differs_, .reason = Reason::kStateDiverged});
  EXPECT_EQ(Result(credit), "state_diverged");
  EXPECT_TRUE(Has(error().text, "data differs from that of other nodes"));
}

TEST_F(Subscribing, LeavesAnUpstreamThatSendsNonsense) {
  const auto after = [&](Kind asked, const ReplyBody& body) {
    scripts_["a"].ignores = {kQuery};
    Start();
    Mark();
    Answer(Last(asked), body);
    return NextEvent(0);
  };
  EXPECT_TRUE(Has(after(kQuery, protocol::WriteOk()), "nobody has asked for"));
  EXPECT_TRUE(Has(after(kCredit, protocol::FreshnessOk{At(10)}), "nobody has asked for"));
  EXPECT_TRUE(Has(after(kQuery, protocol::FreshnessOk{LostAt(10)}), "has another history"));
  EXPECT_EQ(after(kQuery, protocol::FreshnessOk{At(9)}), "never");
  EXPECT_TRUE(Has(after(kQuery, protocol::FreshnessOk{.position = At(10), .chain = {64, "r"}}),
                  "is itself fed by this replica"));
  EXPECT_TRUE(Has(after(kCredit, protocol::FeedOk{11, At(12)}), "a page that is refused"));
  const protocol::FeedChange delta{.index = 11, .key = Quoted("x"), .ttl_ms = 5, .base = 4};
  EXPECT_TRUE(
      Has(after(kCredit, protocol::FeedOk{10, At(11), true, {delta}}), "has dropped its copy"));
}

TEST_F(Subscribing, GivesUpAFeedThatDoesNotRenewItsFreshness) {
  const auto lasts = [&](const std::function<void()>& meanwhile) {
    StartAnew();
    Mark();
    CutOff("a");
    Advance(1'000);
    meanwhile();
    EXPECT_TRUE(Has(NextEvent(), "or has no contact with a majority"));
    return Elapsed();
  };
  EXPECT_EQ(lasts([] {}), 1'750);
  EXPECT_EQ(lasts([&] { Push("x"); }), 1'750);
  EXPECT_EQ(lasts([&] { Give(BytesArrived{Last(kStatus).connection}); }), 1'750);
  // The answers may be waiting behind pages, or in the socket of a paused replica.
  EXPECT_EQ(lasts([&] { Feed(protocol::FeedOk{10, At(11), /*complete=*/false}); }), 2'500);
  EXPECT_EQ(lasts([&] { Give(BytesArrived{Last(kCredit).connection}); }), 2'500);
  EXPECT_EQ(lasts([&] { now_ = now_ + Ms(2'000); }), 4'500);
  // It reaches a leader, so it only lags.
  EXPECT_EQ(lasts([&] { scripts_["a"].replies.clear(); }), 10'250);
}

TEST_F(Subscribing, TakesAnyPageForProgressWhileAnAnswerIsAwaited) {
  Start();
  Mark();
  CutOff("a");
  scripts_["a"].ignores = {kQuery};
  Advance(1'007);
  Push("x");
  EXPECT_TRUE(Has(NextEvent(), "2507: "));
}

TEST_F(Subscribing, WaitsLongerForTheFirstPageAfterEachRound) {
  for (const Kind also_ignored : {kSubscribe, kQuery}) {
    scripts_["a"].ignores = {kSubscribe, also_ignored};
    Start();
    for (const int64_t ms : {1'500, 3'000, 6'000, 6'000}) {
      Mark();
      EXPECT_EQ(statistics().upstream, "");
      NextEvent();
      EXPECT_EQ(Elapsed(), ms);
      EXPECT_EQ(Resubscribed(), "a loads");
    }
  }
  scripts_["a"] = {.round_trip = Ms(50), .ignores = {kSubscribe}};
  Start();
  EXPECT_TRUE(Has(NextEvent(), "1750: ")) << "one round trip for the status, and four more";
}

TEST_F(Subscribing, GivesBackTheMemoryOfDeletedKeys) {
  Start();
  protocol::FeedOk writes{10, At(11)}, deletes{11, At(12)};
  for (int i = 0; i < 20'000; ++i) {
    writes.changes.push_back({.index = 11, .key = Concat(i), .value = std::string(400, '1')});
    if (i % 4 != 0) deletes.changes.push_back({12, protocol::Change::Kind::kDelete, Concat(i)});
  }
  Feed(std::move(writes));
  Feed(std::move(deletes));
  EXPECT_TRUE(replica_->copy()->untidy());
  Advance(200);
  EXPECT_FALSE(replica_->copy()->untidy());
}

}  // namespace
}  // namespace tidemark::replica::scripted
