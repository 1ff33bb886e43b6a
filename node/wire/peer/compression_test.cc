#include <string>

#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/wire/peer/frame.h"
#include "node/wire/testing/sealed_frame.h"

namespace tidemark::wire {
namespace {

class CompressedFrame : public ::testing::Test {
 protected:
  CompressedFrame() {
    AppendNote(std::string(5'000, 'a'), kNewestPeerVersion, &plain_);
    std::string stream = "earlier" + plain_;
    EXPECT_TRUE(CompressFrame(7, &stream));
    EXPECT_TRUE(stream.starts_with("earlier"));
    compressed_ = stream.substr(7);
  }

  std::string plain_;
  std::string compressed_;
};

TEST_F(CompressedFrame, ContainsTheWholeFrame) {
  EXPECT_FALSE(IsCompressed(plain_));
  ASSERT_TRUE(IsCompressed(compressed_));
  EXPECT_EQ(FrameLength(compressed_, 100).value(), compressed_.size());
  EXPECT_EQ(DecompressFrame(compressed_, plain_.size()).value(), plain_);
}

TEST_F(CompressedFrame, IsRefusedIfItWouldExceedTheLimit) {
  EXPECT_FALSE(DecompressFrame(compressed_, plain_.size() - 1).ok());
}

TEST_F(CompressedFrame, IsRefusedIfItIsChangedOrCut) {
  for (size_t i = 14; i < compressed_.size(); ++i) {
    std::string changed = compressed_;
    changed[i] ^= 1;
    EXPECT_FALSE(DecompressFrame(changed, 10'000).ok()) << i;
    EXPECT_FALSE(DecompressFrame(WithValidChecksum(compressed_.substr(0, i)), 10'000).ok()) << i;
  }
}

TEST_F(CompressedFrame, IsNotMadeOfRandomBytes) {
  Random random(1);
  std::string text(5'000, ' ');
  for (char& c : text) c = static_cast<char>(random.Next());
  std::string frame;
  AppendNote(text, kNewestPeerVersion, &frame);
  EXPECT_FALSE(CompressFrame(0, &frame));
  EXPECT_EQ(DecodeNote(frame), text);
}

}  // namespace
}  // namespace tidemark::wire
