#include "node/net/peers/waiting_frames.h"

#include <cstdint>
#include <string>

#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

constexpr size_t kLongFrame = 100'000;

class WaitingFramesTest : public ::testing::Test {
 protected:
  bool Add(uint64_t number, size_t bytes) {
    return frames_.Add({false, 1, number}, std::string(bytes, static_cast<char>('0' + number)));
  }
  // Returns the number of the next frame.
  uint64_t Next() {
    std::string frame;
    frames_.MoveNext(&frame);
    return static_cast<uint64_t>(frame.at(0) - '0');
  }

  WaitingFrames frames_{3 * kLongFrame};
};

TEST_F(WaitingFramesTest, ShortOnesOvertakeLongOnes) {
  EXPECT_TRUE(Add(1, kLongFrame));
  EXPECT_TRUE(Add(2, 100));
  EXPECT_TRUE(Add(3, kLongFrame));
  EXPECT_TRUE(Add(4, 100));
  EXPECT_EQ(Next(), 2u);
  EXPECT_EQ(Next(), 4u);
  EXPECT_EQ(Next(), 1u);
  EXPECT_EQ(Next(), 3u);
  EXPECT_TRUE(frames_.empty());
  EXPECT_EQ(frames_.bytes(), 0u);
}

TEST_F(WaitingFramesTest, ALongOneIsSentHoweverManyShortOnesCome) {
  EXPECT_TRUE(Add(1, kLongFrame));
  for (uint64_t number = 2; number < 60; ++number) {
    EXPECT_TRUE(Add(number, 4'000));
    if (Next() == 1) return;
  }
  FAIL() << "it was overtaken 58 times";
}

TEST_F(WaitingFramesTest, LongOnesTakeNoRoomFromShortOnes) {
  EXPECT_TRUE(Add(1, kLongFrame));
  EXPECT_TRUE(Add(2, kLongFrame));
  EXPECT_TRUE(Add(3, kLongFrame));
  EXPECT_FALSE(Add(4, kLongFrame));
  EXPECT_TRUE(Add(4, 100)) << "it was not kept, so it may come again";
}

TEST_F(WaitingFramesTest, KnowsWhatItHas) {
  const ExchangeId answer{true, 1, 2};
  EXPECT_TRUE(Add(2, 100));
  EXPECT_TRUE(frames_.Contains({false, 1, 2}));
  EXPECT_FALSE(frames_.Contains(answer));
  EXPECT_TRUE(frames_.Add(answer, "x"));
  EXPECT_EQ(Next(), 2u);
  EXPECT_FALSE(frames_.Contains({false, 1, 2}));
  EXPECT_TRUE(frames_.Contains(answer));
}

}  // namespace
}  // namespace tidemark::net
