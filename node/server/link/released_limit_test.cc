// Tests how releases up to 0.7 limited forwarded reads. That code is kept for rerunning recordings
// made by those releases.
#include <vector>

#include "gtest/gtest.h"
#include "node/server/link/released/read_window.h"
#include "node/server/link/released/token_bucket.h"

namespace tidemark::server {
namespace {

TEST(ForwardedReadsWindow, AdmitsInOrderAndGrowsWithSmallAnswers) {
  ReadWindow window;
  EXPECT_TRUE(window.Admit(1, 1));
  EXPECT_TRUE(window.Admit(1, 1)) << "a repetition has its place";
  EXPECT_FALSE(window.Admit(2, 1));
  EXPECT_FALSE(window.TakeNext());
  window.Answered(8);
  EXPECT_FALSE(window.Admit(3, 1));
  window.Remove(2);
  EXPECT_EQ(window.TakeNext(), 3u);
  window.Answered(8 << 20);
  EXPECT_FALSE(window.Admit(3, 1));
  window.Answered(8);
  EXPECT_EQ(window.bytes_in_flight(), 7u << 20);
  for (int i = 0; i < 100; ++i) window.Answered(8);
  for (uint64_t read = 2; read < 20; ++read) EXPECT_EQ(window.Admit(read, 1), read <= 16);
}

TEST(ForwardedReadsTokenBucket, QuorumCheckDelayDoesNotCountAsCongestion) {
  TokenBucket share;
  for (const bool confirmed : {false, true}) {
    share.Replied(Time(), Duration::Millis(confirmed ? 240 : 120), confirmed);
    EXPECT_FALSE(share.is_full());
  }
  share.Replied(Time(), Duration::Millis(240), /*confirmed=*/false);
  EXPECT_FALSE(share.Admits(Time(), 100'000));
  share.SnapshotArrived(100'000);
  EXPECT_TRUE(share.Admits(Time(), 100'000));
}

class ShrinkingWindow : public ::testing::Test {
 protected:
  ShrinkingWindow() {
    for (uint64_t read = 1; read <= 30; ++read) window_.Admit(read, 10);
    for (uint64_t read = 1; read <= 10; ++read) window_.Abandon(read, At(500));
  }
  static Time At(int64_t ms) { return Time() + Duration::Millis(ms); }
  std::vector<uint64_t> Admitted() {
    std::vector<uint64_t> reads;
    while (const std::optional<uint64_t> read = window_.TakeNext()) {
      EXPECT_TRUE(window_.Admit(*read, 10));
      reads.push_back(*read);
    }
    return reads;
  }

  ReadWindow window_;
};

TEST_F(ShrinkingWindow, TheNewestReadsAreAdmittedFirstAfterLateReplies) {
  EXPECT_TRUE(Admitted().empty());
  for (uint64_t read = 1; read <= 10; ++read) window_.AnsweredLate(read, 8, At(100));
  EXPECT_EQ(Admitted(), (std::vector<uint64_t>{30, 29, 28, 27}));
  window_.Answered(8);
  window_.Remove(30);
  EXPECT_EQ(Admitted(), (std::vector<uint64_t>{26, 25}));
}

TEST_F(ShrinkingWindow, QueuedReadsAreAdmittedOnceUnansweredReadsTimeOut) {
  window_.Expire(At(499));
  EXPECT_TRUE(Admitted().empty());
  window_.Expire(At(500));
  EXPECT_EQ(Admitted().size(), 4);
  window_.Expire(At(1'500));
  EXPECT_EQ(Admitted(), (std::vector<uint64_t>{11, 12, 13, 14, 15, 16}));
}

}  // namespace
}  // namespace tidemark::server
