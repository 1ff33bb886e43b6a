// When a subscriber sends credits, and which window it asks for.
#include "node/replica/feed_credits.h"

#include "gtest/gtest.h"
#include "protocol/feed.h"

namespace tidemark::replica {
namespace {

TEST(FeedCredits, CoverARoundTripAndAreRenewedInBatches) {
  FeedCredits credits;
  const Duration round_trip = Duration::Millis(10);
  EXPECT_EQ(credits.TakeDueCredits(round_trip, false), 20 + 47);
  for (int page = 1; page <= 64; ++page) {
    credits.OnPageReceived(Time(), 1, round_trip);
    EXPECT_EQ(credits.TakeDueCredits(round_trip, false), page % 32 == 0 ? 32 : 0);
  }
}

TEST(FeedCredits, NeverExceedTheLimitOfTheUpstream) {
  FeedCredits credits;
  EXPECT_EQ(credits.TakeDueCredits(Duration::Millis(900), false), protocol::kMaxFeedCredits - 1);
  EXPECT_EQ(credits.TakeDueCredits(Duration(), true), 0);
  credits.OnPageReceived(Time(), 1, Duration());
  EXPECT_EQ(credits.TakeDueCredits(Duration(), true), 1);
}

TEST(FeedCredits, AreAlsoSentToAcknowledgeOrToHurry) {
  FeedCredits credits;
  credits.TakeDueCredits(Duration::Millis(100), false);
  for (int page = 1; page <= 4; ++page) {
    credits.OnPageReceived(Time(), protocol::kMinFeedWindowBytes / 4, Duration());
    EXPECT_EQ(credits.TakeDueCredits(Duration(), false), 1 - page % 2);
  }
  EXPECT_EQ(credits.TakeDueCredits(Duration(), true), 1);
  EXPECT_EQ(credits.TakeDueCredits(Duration(), true), 0);
}

TEST(FeedCredits, AskForFourTimesWhatARecentRoundTripHasBrought) {
  FeedCredits credits;
  const auto window_after = [&](int64_t at_us, size_t bytes) {
    credits.OnPageReceived(Time{at_us}, bytes, Duration{100});
    return credits.window_bytes();
  };
  EXPECT_EQ(window_after(0, 1 << 18), 0);
  EXPECT_EQ(window_after(99, 1 << 18), 2 << 20);
  EXPECT_EQ(window_after(100, 1), 2 << 20);
  EXPECT_EQ(window_after(200, 1), 0);
  EXPECT_EQ(window_after(200, 5 << 20), protocol::kMaxFeedWindowBytes);
}

}  // namespace
}  // namespace tidemark::replica
