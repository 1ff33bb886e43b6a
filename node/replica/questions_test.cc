// When a replica asks about its freshness, and what each answer proves.
#include <vector>

#include "gtest/gtest.h"
#include "node/replica/freshness.h"

namespace tidemark::replica {
namespace {

class FreshnessQuestions : public ::testing::Test {
 protected:
  using Finding = Freshness::QueryResult;
  using enum server::ConfirmationStatus;

  static Duration Ms(int64_t ms) { return Duration::Millis(ms); }
  static protocol::Session At(uint64_t index) { return {7, index, 1, 11}; }

  // The copy is at index 10, and question 1 is open.
  FreshnessQuestions() {
    const protocol::FeedHeader header{.terms = {At(1)}};
    EXPECT_TRUE(
        copy_.Apply({.after_index = 10, .position = At(10), .header = header}, nullptr).ok());
    freshness_.SetUpstream(&upstream_);
    freshness_.MaybeSendQuery();
  }

  Time now() const { return store_.now(); }
  void Pass(int64_t ms) { store_.set_now(now() + Ms(ms)); }
  // Waits for the next question. Returns the microseconds until then, or -1 if none comes.
  int64_t Await() {
    const int64_t before = last();
    const Time start = now();
    for (freshness_.MaybeSendQuery(); last() == before; freshness_.MaybeSendQuery()) {
      if (freshness_.deadline() == Time::Never()) return -1;
      store_.set_now(freshness_.deadline());
    }
    return (now() - start).us;
  }
  int64_t last() const { return std::ssize(out_.requests); }
  const protocol::FeedRequest& query() const {
    return std::get<protocol::FeedRequest>(out_.requests.back().request.body);
  }
  Finding Answer(int64_t number, protocol::FreshnessOk answer = {
                                     .position = At(10), .age = Ms(0), .is_confirmed = true}) {
    const Finding finding = freshness_.HandleReply(number, std::move(answer));
    freshness_.OnCopyAdvanced(copy_);
    return finding;
  }
  void Reach(uint64_t index) {
    EXPECT_TRUE(copy_.Apply({copy_.position()->index, At(index)}, nullptr).ok());
    freshness_.OnCopyAdvanced(copy_);
  }

  Options options_;
  LocalCopy copy_;
  server::StoreView store_{&copy_};
  Output out_;
  OutputPort port_{&out_};
  Upstream upstream_{0, "", &port_};
  server::LinkThrottle share_{&store_};
  Freshness freshness_{&options_, &store_, Incarnation(5), &share_};
};

TEST_F(FreshnessQuestions, ComeFourTimesWithinTheBoundAndAtMostEightAreOpen) {
  for (const auto& [bound, ms] : {std::pair{1'000, 250}, {1, 10}, {9'000, 1'000}, {0, 1'000}}) {
    options_.max_staleness = Ms(bound);
    EXPECT_EQ(Await(), ms * 1'000);
    EXPECT_TRUE(query().max_age == Ms(ms) && !query().wants_confirmation);
  }
  for (int i = 0; i < 9; ++i) Await();
  EXPECT_EQ(last(), 8);
}

TEST_F(FreshnessQuestions, FollowTheSmallestBoundOfTheLastFiveSeconds) {
  freshness_.KeepFreshFor(Ms(8'000));
  EXPECT_EQ(Await(), 250'000);
  freshness_.KeepFreshFor(Ms(100));
  EXPECT_EQ(Await(), 25'000);
  freshness_.KeepFreshFor(Ms(100));
  Pass(4'975);
  freshness_.KeepFreshFor(Ms(400));
  Await();
  EXPECT_EQ(query().max_age, Ms(25));
  EXPECT_EQ(Await(), 250'000);
  freshness_.KeepFreshFor(Ms(400));
  EXPECT_EQ(Await(), 100'000);
}

TEST_F(FreshnessQuestions, ComeEarlyOnlyForATimeThatNoneHasAskedFor) {
  for (const int64_t ago : {30, 10, 20}) freshness_.RequestFreshAsOf(now() - Ms(ago));
  EXPECT_EQ(Await(), 1'000);
  EXPECT_EQ(query().max_age, Ms(11));
  const Time asked_for = now() - Ms(11);
  freshness_.ConfirmFreshAsOf(freshness_.CurrentStepTime());
  Await();
  freshness_.RequestFreshAsOf(asked_for);
  EXPECT_EQ(Await(), 250'000);
  Pass(40);
  Answer(last());
  freshness_.RequestFreshAsOf(now() - Ms(40));
  EXPECT_EQ(Await(), 210'000) << "the copy is that fresh";
  freshness_.RequestFreshAsOf(now());
  EXPECT_EQ(Await(), 20'000) << "half a round trip";
  freshness_.RequestFreshAsOf(now());
  Pass(900);
  Await();
  EXPECT_EQ(query().max_age, Ms(250));
}

TEST_F(FreshnessQuestions, ForConfirmationsOverlapFourToAnAnswer) {
  const auto confirm = [&] {
    EXPECT_EQ(freshness_.ConfirmFreshAsOf(freshness_.CurrentStepTime()), kPending);
    freshness_.ConfirmFreshAsOf({now(), 1});
    const int64_t us = Await();
    EXPECT_TRUE(query().wants_confirmation);
    return us;
  };
  EXPECT_EQ(confirm(), 250);
  Pass(40);
  Answer(2, {.is_confirmed = true});
  EXPECT_EQ(confirm(), 0);
  EXPECT_EQ(confirm(), 10'000);
  for (const int64_t number : {1, 3, 4}) Answer(number);
  EXPECT_EQ(confirm(), 0);
  EXPECT_EQ(Await(), 250'000);
  EXPECT_FALSE(query().wants_confirmation);
}

TEST_F(FreshnessQuestions, ConfirmOnlyIfBothSidesSaySo) {
  const server::StepTime arrival = freshness_.CurrentStepTime();
  Await();
  Answer(2);
  Answer(1, {At(10), Ms(0)});
  EXPECT_EQ(freshness_.ConfirmFreshAsOf(arrival), kPending);
  Await();
  Answer(3, {At(10), Ms(0)});
  EXPECT_EQ(freshness_.ConfirmFreshAsOf(arrival), kUnavailable);
  for (const int64_t number : {4, 5}) {
    EXPECT_EQ(Await(), 250'000);
    Answer(number);
    EXPECT_EQ(freshness_.ConfirmFreshAsOf(arrival), kConfirmed);
  }
}

TEST_F(FreshnessQuestions, AreAskedAgainAtANewUpstream) {
  const server::StepTime arrival = freshness_.CurrentStepTime();
  freshness_.ConfirmFreshAsOf(arrival);
  freshness_.RequestFreshAsOf(arrival.time);
  Await();
  Pass(2);
  Answer(2, {.replica_chain = {"above"}});
  freshness_.SetUpstream(&upstream_);
  EXPECT_FALSE(freshness_.IsPendingQuery(1));
  EXPECT_EQ(freshness_.round_trip(), Duration());
  EXPECT_EQ(freshness_.ConfirmFreshAsOf(arrival), kPending);
  freshness_.RequestFreshAsOf(arrival.time);
  EXPECT_EQ(Await(), 0);
  EXPECT_TRUE(query().wants_confirmation && query().max_age == now() - arrival.time);
  protocol::FreshnessOk own;
  freshness_.DescribeSource(&own);
  EXPECT_EQ(own.replica_chain.size(), 1);
  freshness_.SetUpstream(&upstream_);
  Await();
  Answer(last());
  freshness_.SetUpstream(&upstream_);
  EXPECT_EQ(Await(), 0);
  EXPECT_TRUE(freshness_.is_renewing()) << "a move back has no gap";
}

TEST_F(FreshnessQuestions, ProveTheTimeOfTheQuestionLessTheAgeOnceTheCopyHasThePosition) {
  for (int i = 0; i < 4; ++i) Await();
  Answer(3, {At(12), Ms(30)});
  Answer(4, {{7, 12, 1, 99}, Ms(0)});
  Reach(11);
  EXPECT_FALSE(freshness_.FreshAsOf());
  Reach(12);
  Answer(1);
  EXPECT_EQ(freshness_.FreshAsOf(), Time() + Ms(470));
  EXPECT_EQ(freshness_.fresh_index(), 12);
  Answer(5, {At(13), Ms(0)});
  freshness_.Reset();
  Reach(13);
  EXPECT_FALSE(freshness_.FreshAsOf());
}

TEST_F(FreshnessQuestions, OfALongLagKeepTheOldestAndTheNewestAnswers) {
  for (uint64_t index = 11; index <= 110; ++index, Await()) Answer(last(), {At(index), Ms(0)});
  for (const auto& [reached, proved] : {std::pair{11, 11}, {78, 42}, {79, 79}, {110, 110}}) {
    Reach(reached);
    EXPECT_EQ(freshness_.fresh_index(), proved);
  }
}

TEST_F(FreshnessQuestions, RenewOnlyByAnAgeThatWasAskedFor) {
  EXPECT_FALSE(freshness_.is_renewing());
  for (const std::optional<Duration> age :
       {std::optional<Duration>(), {Ms(-1)}, {protocol::kAnyAge}, {Ms(251)}}) {
    EXPECT_EQ(Answer(last(), {At(10), age}), Finding::kTooOld);
    EXPECT_EQ(freshness_.FreshAsOf().has_value(), age == Ms(251));
    Await();
  }
  EXPECT_EQ(freshness_.outage_at(), Time() + Ms(1'000));
  Await();
  Await();
  EXPECT_EQ(Answer(5, {At(10), Ms(250)}), Finding::kRenewed);
  EXPECT_EQ(freshness_.waiting_since(), now() - Ms(250));
  Answer(7);
  EXPECT_FALSE(freshness_.is_awaiting_reply());
}

TEST_F(FreshnessQuestions, MeasureTheRoundTripWithoutTheUpstreamsWait) {
  const auto answer_after = [&](int64_t ms, int64_t waited_ms) {
    Await();
    Pass(ms);
    Answer(last(), {.waited = Ms(waited_ms)});
    return std::vector{freshness_.round_trip().ToMillis(), freshness_.min_round_trip().ToMillis(),
                       freshness_.late_after().ToMillis()};
  };
  using Figures = std::vector<int64_t>;
  EXPECT_EQ(answer_after(100, 20), (Figures{80, 80, 250}));
  EXPECT_EQ(answer_after(160, -5), (Figures{90, 80, 340}));
  EXPECT_EQ(answer_after(900, 5'000), (Figures{78, 0, 700}));
  freshness_.SetUpstream(nullptr);
  EXPECT_EQ(freshness_.round_trip().ToMillis(), 78);
  freshness_.SetUpstream(&upstream_);
  EXPECT_EQ(answer_after(600, 0), (Figures{600, 600, 1'000}));
}

TEST_F(FreshnessQuestions, NameTheChainSoThatACycleProvesNothing) {
  Answer(1, {.level = 3, .leader = "n2", .replica_chain = {"above"}});
  protocol::FreshnessOk own{At(10), Ms(0)};
  freshness_.DescribeSource(&own);
  EXPECT_TRUE(own.level == 3 && own.leader == "n2");
  EXPECT_EQ(own.replica_chain, (std::vector<std::string>{"0000000000000005", "above"}));
  Await();
  EXPECT_EQ(Answer(2, own), Finding::kCycle);
  EXPECT_FALSE(freshness_.FreshAsOf());
  EXPECT_FALSE(freshness_.IsCycle({.replica_chain = {63, "above"}}));
  Pass(750);
  freshness_.DescribeSource(&own);
  EXPECT_EQ(own.leader, "");
}

}  // namespace
}  // namespace tidemark::replica
