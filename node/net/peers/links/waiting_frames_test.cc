#include "node/net/peers/links/waiting_frames.h"

#include <cstdint>
#include <string>

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

constexpr size_t kLongFrame = 100'000;

class WaitingFramesTest : public ::testing::Test {
 protected:
  bool Add(uint64_t number, size_t bytes) {
    return frames_.Add(ForwardId{false, 1, number}, bytes, number);
  }
  bool AddEntries(uint64_t number, size_t bytes) { return frames_.Add({}, bytes, number); }
  uint64_t Next() { return frames_.TakeNext(); }
  // The numbers of all frames, in the order in which they are sent.
  std::string All() {
    std::string numbers;
    while (!frames_.empty()) numbers += std::to_string(Next());
    return numbers;
  }

  WaitingFrames<uint64_t> frames_{6 * kLongFrame};
};

TEST_F(WaitingFramesTest, ShortFramesWaitForAtMostOneLongFrame) {
  EXPECT_TRUE(Add(1, kLongFrame));
  EXPECT_TRUE(Add(2, kLongFrame));
  EXPECT_EQ(Next(), 1u);
  EXPECT_TRUE(Add(3, 100));
  EXPECT_TRUE(Add(4, 100));
  EXPECT_TRUE(Add(5, 10'000));
  EXPECT_EQ(All(), "3542");
  EXPECT_EQ(frames_.bytes(), 0u);
}

TEST_F(WaitingFramesTest, ShortFramesCannotStarveALongFrame) {
  EXPECT_TRUE(Add(1, kLongFrame));
  EXPECT_TRUE(Add(2, kLongFrame));
  for (uint64_t number = 3; number < 60; ++number) {
    EXPECT_TRUE(Add(number, 4'000));
    if (Next() == 2) return;
  }
  FAIL() << "the second long frame was overtaken 57 times";
}

TEST_F(WaitingFramesTest, RepliesGetAThirdOfTheBandwidthWhenCompetingWithLogEntries) {
  for (uint64_t number = 1; number <= 6; ++number) EXPECT_TRUE(AddEntries(number, kLongFrame));
  for (uint64_t number = 7; number <= 9; ++number) EXPECT_TRUE(Add(number, kLongFrame));
  EXPECT_EQ(All(), "172384596");
}

TEST_F(WaitingFramesTest, AnIdleQueueDoesNotAccumulateBandwidthCredit) {
  for (uint64_t number = 1; number <= 6; ++number) EXPECT_TRUE(AddEntries(number, kLongFrame));
  for (uint64_t number = 1; number <= 4; ++number) EXPECT_EQ(Next(), number);
  for (uint64_t number = 7; number <= 9; ++number) EXPECT_TRUE(Add(number, kLongFrame));
  EXPECT_EQ(All(), "75689");
}

TEST_F(WaitingFramesTest, AFullQueueOfLongFramesDoesNotBlockOtherTraffic) {
  EXPECT_TRUE(Add(1, kLongFrame));
  EXPECT_TRUE(Add(2, kLongFrame));
  EXPECT_TRUE(Add(3, kLongFrame));
  EXPECT_FALSE(Add(4, kLongFrame));
  EXPECT_TRUE(Add(4, 100)) << "the long frame was not kept, so its id may come again";
  EXPECT_TRUE(AddEntries(5, 7 * kLongFrame));
  EXPECT_FALSE(AddEntries(6, 100));
}

TEST_F(WaitingFramesTest, AnEmptyQueueTakesAFrameOfAnySize) {
  EXPECT_TRUE(Add(1, 100 * kLongFrame));
  EXPECT_FALSE(Add(2, kLongFrame));
}

TEST_F(WaitingFramesTest, ContainsReportsWhetherARequestOrReplyIsStillQueued) {
  const ForwardId answer{true, 1, 2};
  EXPECT_TRUE(Add(2, 100));
  EXPECT_TRUE(frames_.Contains({false, 1, 2}));
  EXPECT_FALSE(frames_.Contains(answer));
  EXPECT_TRUE(frames_.Add(answer, 1, 3));
  EXPECT_EQ(Next(), 2u);
  EXPECT_FALSE(frames_.Contains({false, 1, 2}));
  EXPECT_TRUE(frames_.Contains(answer));
}

}  // namespace
}  // namespace tidemark::net
