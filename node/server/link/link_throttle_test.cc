#include "node/server/link/link_throttle.h"

#include <string>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::server {
namespace {

using Cause = LinkThrottle::Cause;

class ReadThrottling : public ::testing::Test {
 protected:
  static constexpr int64_t kLink = 1'000'000;  // bytes a second
  static constexpr int64_t kEntryBytes = 1'000;
  static constexpr int64_t kStepMs = 100;

  ReadThrottling() {
    Pass(1'000);
    idle_.AddSample(store_.now(), Duration::Millis(80));
  }

  void Pass(int64_t ms) { store_.set_now(store_.now() + Duration::Millis(ms)); }
  void Probe(bool queued) {
    const Duration took = Duration::Millis(queued ? 500 : 80);
    share_.OnProbeReply(store_.now() - took, took, idle_,
                        static_cast<uint64_t>(written_ / kEntryBytes));
  }
  LinkThrottle::ReadCost CostOf(const std::string& word, Cause cause = Cause::kLocalLag) const {
    const std::string key = Concat("\"", word, "\"");
    return share_.CostOf(KeyRead{&key}, cause);
  }
  // Returns whether the read was forwarded. Otherwise the read waits.
  bool Ask(const std::string& key, Cause cause = Cause::kLocalLag) {
    const LinkThrottle::ReadCost cost = CostOf(key, cause);
    if (!share_.AdmitOrQueue(++last_read_, cost, store_.now())) return false;
    share_.OnRequestSent(last_read_, cost);
    return true;
  }
  // Like Ask, but a forwarded read is answered at once, and a read that would wait is cancelled.
  bool Fetch(const std::string& key, int64_t bytes, Cause cause = Cause::kLocalLag) {
    const bool is_forwarded = Ask(key, cause);
    is_forwarded ? share_.OnAnswerReceived(last_read_, {bytes}) : share_.CancelWaiting(last_read_);
    return is_forwarded;
  }
  int FillWindow(const std::string& key, Cause cause = Cause::kLocalLag) {
    int sent = 0;
    while (Ask(key, cause)) ++sent;
    share_.CancelWaiting(last_read_);
    return sent;
  }

  // Simulates a link that carries answers to reads first, and then as many log entries as fit.
  // Throttled readers try to use half of the bandwidth. Unthrottled readers use `chosen_percent` of
  // the bandwidth. Returns the percentage of the bandwidth that the throttled readers got.
  int64_t Run(int64_t seconds, int64_t writes_percent, int64_t chosen_percent = 0) {
    constexpr int64_t kSpace = kLink * kStepMs / 1'000;
    int64_t answered = 0;
    for (int64_t step = 0; step < seconds * 1'000 / kStepMs; ++step) {
      Pass(kStepMs);
      written_ += kSpace * writes_percent / 100;
      int64_t left = kSpace;
      for (int64_t percent = 0; percent < chosen_percent; ++percent, left -= kSpace / 100) {
        EXPECT_TRUE(Fetch("chosen", kSpace / 100, Cause::kClientChoice));
      }
      for (int i = 0; has_readers_ && i < 10 && Fetch("page", kSpace / 20); ++i) {
        left -= kSpace / 20;
        answered += kSpace / 20;
      }
      const int64_t fed = std::min(left, written_ - fed_);
      fed_ += fed;
      share_.OnEntriesArrived(fed, static_cast<uint64_t>(fed_ / kEntryBytes), true);
      Probe(fed_ < written_);
    }
    return answered * 100 / seconds / kLink;
  }
  // Creates a large backlog, and runs until the readers have used up their allowance for bursts.
  void ImportAfterWritesOf(int64_t writes_percent) {
    Run(10, writes_percent);
    written_ += 100 * kLink;
    has_readers_ = true;
    Run(5, writes_percent);
  }

  const kv::Keyspace nothing_{};
  StoreView store_{&nothing_};
  LinkThrottle share_{&store_};
  IdleRoundTrip idle_;
  uint64_t last_read_ = 0;
  int64_t written_ = 0;
  int64_t fed_ = 0;
  bool has_readers_ = false;
};

class ReadThrottlingUnderWrites : public ReadThrottling,
                                  public ::testing::WithParamInterface<int> {};
INSTANTIATE_TEST_SUITE_P(Percent, ReadThrottlingUnderWrites, ::testing::Values(0, 10, 33, 40));

TEST_P(ReadThrottlingUnderWrites, ReadsGetAThirdOfTheBandwidthThatWritesLeaveFree) {
  ImportAfterWritesOf(GetParam());
  EXPECT_NEAR(static_cast<double>(Run(20, GetParam())), (100 - GetParam()) / 3.0, 1.5);
}

TEST_F(ReadThrottling, ReadsGetASmallerShareOfFreeBandwidthUnderHeavyWrites) {
  ImportAfterWritesOf(60);
  EXPECT_NEAR(static_cast<double>(Run(20, 60)), 40 * 0.15, 1.5);
}

TEST_F(ReadThrottling, ReadsGetAMinimumBandwidthEvenIfWritesFillTheLink) {
  ImportAfterWritesOf(100);
  EXPECT_EQ(Run(20, 100), 3);
}

TEST_F(ReadThrottling, ReadsGetLittleBandwidthWhenHeavyWritesStartSuddenly) {
  Run(10, 0);
  written_ += 2 * kLink;
  has_readers_ = true;
  Run(12, 80);
  ASSERT_LT(fed_, written_);
  EXPECT_LE(Run(3, 80), 8);
}

TEST_F(ReadThrottling, ReadBandwidthIsNotLimitedWithoutABacklog) {
  has_readers_ = true;
  EXPECT_EQ(Run(10, 10), 50);
}

TEST_F(ReadThrottling, DelayedReplicationThrottlesReadsIfTheNetworkIsTheBottleneck) {
  written_ = 100 * kLink;
  Probe(/*queued=*/false);
  for (const bool link_limits : {false, true}) {
    Pass(1'500);
    share_.OnEntriesArrived(kEntryBytes, 1, link_limits);
    EXPECT_TRUE(Fetch("large", kLink));
    EXPECT_EQ(Fetch("large", kLink) && Fetch("large", kLink), !link_limits);
  }
}

TEST_F(ReadThrottling, ThrottlingContinuesWhileRepliesKeepArriving) {
  Probe(/*queued=*/true);
  for (int second = 0; second < 5; ++second) {
    Pass(1'000);
    Fetch("small", 200);
  }
  EXPECT_TRUE(Fetch("large", kLink));
  EXPECT_FALSE(Fetch("large", kLink));
  Pass(3'000);
  EXPECT_TRUE(Fetch("large", kLink)) << "a silent link has no queue";
}

TEST_F(ReadThrottling, ALargeReplyDelaysTheNextLargeReadButNotSmallReads) {
  ImportAfterWritesOf(10);
  has_readers_ = false;
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(Fetch("large", kLink));
    EXPECT_FALSE(Fetch("large", kLink));
    for (int key = 0; key < 20; ++key) EXPECT_TRUE(Fetch(Concat("small", key), 200));
    Run(4, 10);
  }
}

TEST_F(ReadThrottling, UnthrottledReadsCannotStarveThrottledReads) {
  ImportAfterWritesOf(10);
  EXPECT_NEAR(static_cast<double>(Run(20, 10, /*chosen_percent=*/10)), 20, 1.5);
  EXPECT_NEAR(static_cast<double>(Run(20, 10, /*chosen_percent=*/50)), 7.5, 1.5);
}

TEST_F(ReadThrottling, EachReasonForForwardingHasItsOwnInFlightLimit) {
  EXPECT_EQ(FillWindow("a", Cause::kClientChoice), 32);
  EXPECT_TRUE(Ask("a", Cause::kOnlyUpstream));
  EXPECT_TRUE(Ask("a", Cause::kLocalLag));
}

TEST_F(ReadThrottling, ReadsQueuedTooLongOnALaggingNodeAreForwardedLast) {
  for (const Cause cause : {Cause::kLocalLag, Cause::kOnlyUpstream}) {
    FillWindow("a", cause);
    const uint64_t first = last_read_ + 1;
    for (int i = 0; i < 4; ++i) {
      EXPECT_FALSE(Ask("a", cause));
      Pass(900);
    }
    share_.MarkAllLost();
    std::vector<uint64_t> order;
    while (const std::optional<uint64_t> next = share_.TakeReleasedRead()) {
      order.push_back(*next - first);
    }
    EXPECT_EQ(order, cause == Cause::kLocalLag ? (std::vector<uint64_t>{2, 3, 1, 0})
                                               : (std::vector<uint64_t>{0, 1, 2, 3}));
  }
}

TEST_F(ReadThrottling, TheInFlightLimitGrowsWithFastRepliesAndShrinksWithSlowOnes) {
  const auto round = [this](int64_t takes_ms) {
    const uint64_t first = last_read_ + 1;
    const int sent = FillWindow("a");
    Pass(takes_ms);
    for (uint64_t read = first; read < last_read_; ++read) share_.OnAnswerReceived(read, {8 << 10});
    return sent;
  };
  for (const int expected : {32, 64, 128, 256}) EXPECT_EQ(round(100), expected);
  for (const int expected : {512, 256, 128, 64, 32, 32}) EXPECT_EQ(round(700), expected);
}

TEST_F(ReadThrottling, UnansweredReadsStopCountingAsInFlightOnceTheLinkIsIdle) {
  FillWindow("a", Cause::kOnlyUpstream);
  EXPECT_FALSE(Ask("a", Cause::kOnlyUpstream));
  Pass(2'000);
  Probe(/*queued=*/true);
  Pass(kStepMs);
  EXPECT_FALSE(share_.TakeReleasedRead());
  EXPECT_TRUE(share_.MayBeQueued(1));
  Probe(/*queued=*/false);
  share_.OnPartialAnswer();
  Pass(kStepMs);
  EXPECT_FALSE(share_.TakeReleasedRead());
  Pass(1'000);
  EXPECT_EQ(share_.TakeReleasedRead(), last_read_);
  EXPECT_FALSE(share_.MayBeQueued(1));
}

TEST_F(ReadThrottling, UnderCongestionSimilarReadsWaitUntilOneReplyRevealsTheirSize) {
  Probe(/*queued=*/true);
  int sent = 0;
  for (int key = 0; key < 20; ++key) sent += Ask(Concat("doc/", key)) ? 1 : 0;
  EXPECT_EQ(sent, 2);
  EXPECT_TRUE(Ask("other")) << "only similar reads wait";
  share_.OnAnswerReceived(1, {kLink});
  EXPECT_EQ(CostOf("doc/2").bytes, kLink);
}

TEST_F(ReadThrottling, ReplySizeIsPredictedFromEarlierRepliesToSimilarQueries) {
  const auto may_be_large = [this](const char* key) { return CostOf(key).estimate.may_be_large; };
  EXPECT_TRUE(may_be_large("user/1"));
  Fetch("user/1", 200);
  EXPECT_FALSE(may_be_large("user/2"));
  Fetch("user/2", kLink);
  EXPECT_FALSE(may_be_large("user/1"));
  EXPECT_TRUE(may_be_large("user/2"));
  EXPECT_TRUE(may_be_large("user/3"));
}

TEST_F(ReadThrottling, OneLargeReplyBarelyRaisesTheSizeEstimateOfSimilarQueries) {
  for (int key = 0; key < 5; ++key) Fetch(Concat("user/", key), 200);
  Fetch("user/9", kLink);
  EXPECT_EQ(CostOf("user/9").bytes, kLink);
  EXPECT_LT(CostOf("user/10").bytes, 1'000);
  for (int key = 0; key < 5; ++key) Fetch(Concat("image/", key), kLink);
  EXPECT_EQ(CostOf("image/10").bytes, kLink);
  Pass(30'000);
  EXPECT_EQ(CostOf("user/9").bytes, CostOf("other").bytes) << "guesses are forgotten";
}

}  // namespace
}  // namespace tidemark::server
