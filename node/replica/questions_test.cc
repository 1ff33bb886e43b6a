// When a replica asks about its freshness, and what each answer proves.
#include <vector>

#include "gtest/gtest.h"
#include "node/replica/freshness.h"

namespace tidemark::replica {
namespace {

class FreshnessQuestions : public ::testing::Test {
 protected:
  using Finding = Freshness::Finding;
  using enum server::Confirmation;

  static Duration Ms(int64_t ms) { return Duration::Millis(ms); }
  static protocol::Session At(uint64_t index) { return {7, index, 1, 11}; }

  // The copy is at index 10, and question 1 is open.
  FreshnessQuestions() {
    const protocol::FeedHeader header{.terms = {At(1)}};
    EXPECT_TRUE(copy_.Apply({.after = 10, .position = At(10), .header = header}, nullptr).ok());
    freshness_.Use(&upstream_);
    freshness_.Advance();
  }

  Time now() const { return store_.now(); }
  void Pass(int64_t ms) { store_.set_now(now() + Ms(ms)); }
  // Waits for the next question. Returns the microseconds until then, or -1 if none comes.
  int64_t Await() {
    const int64_t before = last();
    const Time start = now();
    for (freshness_.Advance(); last() == before; freshness_.Advance()) {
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
                                     .position = At(10), .age = Ms(0), .confirmed = true}) {
    const Finding finding = freshness_.Answered(number, std::move(answer));
    freshness_.TakeCovered(copy_);
    return finding;
  }
  void Reach(uint64_t index) {
    EXPECT_TRUE(copy_.Apply({copy_.position()->index, At(index)}, nullptr).ok());
    freshness_.TakeCovered(copy_);
  }

  Options options_;
  Copy copy_;
  server::StoreView store_{&copy_};
  Output out_;
  OutputPort port_{&out_};
  Upstream upstream_{0, "", &port_};
  server::LinkShare share_{&store_};
  Freshness freshness_{&options_, &store_, Incarnation(5), &share_};
};

TEST_F(FreshnessQuestions, ComeFourTimesWithinTheBoundAndAtMostEightAreOpen) {
  for (const auto& [bound, ms] : {std::pair{1'000, 250}, {1, 10}, {9'000, 1'000}, {0, 1'000}}) {
    options_.max_staleness = Ms(bound);
    EXPECT_EQ(Await(), ms * 1'000);
    EXPECT_TRUE(query().max_age == Ms(ms) && !query().confirm);
  }
  for (int i = 0; i < 9; ++i) Await();
  EXPECT_EQ(last(), 8);
}

TEST_F(FreshnessQuestions, FollowTheSmallestBoundOfTheLastFiveSeconds) {
  freshness_.Expect(Ms(8'000));
  EXPECT_EQ(Await(), 250'000);
  freshness_.Expect(Ms(100));
  EXPECT_EQ(Await(), 25'000);
  freshness_.Expect(Ms(100));
  Pass(4'975);
  freshness_.Expect(Ms(400));
  Await();
  EXPECT_EQ(query().max_age, Ms(25));
  EXPECT_EQ(Await(), 250'000);
  freshness_.Expect(Ms(400));
  EXPECT_EQ(Await(), 100'000);
}

TEST_F(FreshnessQuestions, ComeEarlyOnlyForATimeThatNoneHasAskedFor) {
  for (const int64_t ago : {30, 10, 20}) freshness_.WantFreshAsOf(now() - Ms(ago));
  EXPECT_EQ(Await(), 1'000);
  EXPECT_EQ(query().max_age, Ms(11));
  const Time asked_for = now() - Ms(11);
  freshness_.Confirm(freshness_.Arrival());
  Await();
  freshness_.WantFreshAsOf(asked_for);
  EXPECT_EQ(Await(), 250'000);
  Pass(40);
  Answer(last());
  freshness_.WantFreshAsOf(now() - Ms(40));
  EXPECT_EQ(Await(), 210'000) << "the copy is that fresh";
  freshness_.WantFreshAsOf(now());
  EXPECT_EQ(Await(), 20'000) << "half a round trip";
  freshness_.WantFreshAsOf(now());
  Pass(900);
  Await();
  EXPECT_EQ(query().max_age, Ms(250));
}

TEST_F(FreshnessQuestions, ForConfirmationsOverlapFourToAnAnswer) {
  const auto confirm = [&] {
    EXPECT_EQ(freshness_.Confirm(freshness_.Arrival()), kPending);
    freshness_.Confirm({now(), 1});
    const int64_t us = Await();
    EXPECT_TRUE(query().confirm);
    return us;
  };
  EXPECT_EQ(confirm(), 250);
  Pass(40);
  Answer(2, {.confirmed = true});
  EXPECT_EQ(confirm(), 0);
  EXPECT_EQ(confirm(), 10'000);
  for (const int64_t number : {1, 3, 4}) Answer(number);
  EXPECT_EQ(confirm(), 0);
  EXPECT_EQ(Await(), 250'000);
  EXPECT_FALSE(query().confirm);
}

TEST_F(FreshnessQuestions, ConfirmOnlyIfBothSidesSaySo) {
  const server::StepTime arrival = freshness_.Arrival();
  Await();
  Answer(2);
  Answer(1, {At(10), Ms(0)});
  EXPECT_EQ(freshness_.Confirm(arrival), kPending);
  Await();
  Answer(3, {At(10), Ms(0)});
  EXPECT_EQ(freshness_.Confirm(arrival), kUnavailable);
  for (const int64_t number : {4, 5}) {
    EXPECT_EQ(Await(), 250'000);
    Answer(number);
    EXPECT_EQ(freshness_.Confirm(arrival), kConfirmed);
  }
}

TEST_F(FreshnessQuestions, AreAskedAgainAtANewUpstream) {
  const server::StepTime arrival = freshness_.Arrival();
  freshness_.Confirm(arrival);
  freshness_.WantFreshAsOf(arrival.at);
  Await();
  Pass(2);
  Answer(2, {.chain = {"above"}});
  freshness_.Use(&upstream_);
  EXPECT_FALSE(freshness_.Asked(1));
  EXPECT_EQ(freshness_.round_trip(), Duration());
  EXPECT_EQ(freshness_.Confirm(arrival), kPending);
  freshness_.WantFreshAsOf(arrival.at);
  EXPECT_EQ(Await(), 0);
  EXPECT_TRUE(query().confirm && query().max_age == now() - arrival.at);
  protocol::FreshnessOk own;
  freshness_.DescribeSource(&own);
  EXPECT_EQ(own.chain.size(), 1);
  freshness_.Use(&upstream_);
  Await();
  Answer(last());
  freshness_.Use(&upstream_);
  EXPECT_EQ(Await(), 0);
  EXPECT_TRUE(freshness_.renews()) << "a move back has no gap";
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
  EXPECT_EQ(freshness_.index(), 12);
  Answer(5, {At(13), Ms(0)});
  freshness_.Forget();
  Reach(13);
  EXPECT_FALSE(freshness_.FreshAsOf());
}

TEST_F(FreshnessQuestions, OfALongLagKeepTheOldestAndTheNewestAnswers) {
  for (uint64_t index = 11; index <= 110; ++index, Await()) Answer(last(), {At(index), Ms(0)});
  for (const auto& [reached, proved] : {std::pair{11, 11}, {78, 42}, {79, 79}, {110, 110}}) {
    Reach(reached);
    EXPECT_EQ(freshness_.index(), proved);
  }
}

TEST_F(FreshnessQuestions, RenewOnlyByAnAgeThatWasAskedFor) {
  EXPECT_FALSE(freshness_.renews());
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
  EXPECT_EQ(freshness_.unrenewed_since(), now() - Ms(250));
  Answer(7);
  EXPECT_FALSE(freshness_.awaits_answer());
}

TEST_F(FreshnessQuestions, MeasureTheRoundTripWithoutTheUpstreamsWait) {
  const auto answer_after = [&](int64_t ms, int64_t waited_ms) {
    Await();
    Pass(ms);
    Answer(last(), {.waited = Ms(waited_ms)});
    return std::vector{freshness_.round_trip().ToMillis(),
                       freshness_.shortest_round_trip().ToMillis(),
                       freshness_.late_after().ToMillis()};
  };
  using Figures = std::vector<int64_t>;
  EXPECT_EQ(answer_after(100, 20), (Figures{80, 80, 250}));
  EXPECT_EQ(answer_after(160, -5), (Figures{90, 80, 340}));
  EXPECT_EQ(answer_after(900, 5'000), (Figures{78, 0, 700}));
  freshness_.Use(nullptr);
  EXPECT_EQ(freshness_.round_trip().ToMillis(), 78);
  freshness_.Use(&upstream_);
  EXPECT_EQ(answer_after(600, 0), (Figures{600, 600, 1'000}));
}

TEST_F(FreshnessQuestions, NameTheChainSoThatACycleProvesNothing) {
  Answer(1, {.level = 3, .leader = "n2", .chain = {"above"}});
  protocol::FreshnessOk own{At(10), Ms(0)};
  freshness_.DescribeSource(&own);
  EXPECT_TRUE(own.level == 3 && own.leader == "n2");
  EXPECT_EQ(own.chain, (std::vector<std::string>{"0000000000000005", "above"}));
  Await();
  EXPECT_EQ(Answer(2, own), Finding::kCycle);
  EXPECT_FALSE(freshness_.FreshAsOf());
  EXPECT_FALSE(freshness_.IsCycle({.chain = {63, "above"}}));
  Pass(750);
  freshness_.DescribeSource(&own);
  EXPECT_EQ(own.leader, "");
}

}  // namespace
}  // namespace tidemark::replica
