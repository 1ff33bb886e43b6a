#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "node/wire/peer/frame.h"

namespace tidemark::wire {
namespace {

std::string NoteOf(const std::string& text, uint8_t version = kOldestPeerVersion) {
  std::string frame;
  AppendNote(text, version, &frame);
  return frame;
}

TEST(Note, CarriesAnyTextAndIsNoMessageForTheCore) {
  for (const std::string& text : {std::string(), std::string("a\0\xff\n", 4)}) {
    const std::string frame = NoteOf(text);
    EXPECT_EQ(FrameLength(frame, 100).value(), frame.size());
    EXPECT_EQ(DecodeNote(frame), text);
    EXPECT_FALSE(DecodeFrame(frame).ok());
  }
}

TEST(Note, IsRefusedIfItIsChangedOrCutOrTooOld) {
  const std::string frame = NoteOf("tidemark_keys 1\n");
  for (size_t i = 0; i < frame.size(); ++i) {
    std::string changed = frame;
    changed[i] ^= 1;
    EXPECT_EQ(DecodeNote(changed), std::nullopt) << i;
    EXPECT_EQ(DecodeNote(frame.substr(0, i)), std::nullopt) << i;
  }
  EXPECT_EQ(DecodeNote(NoteOf("", kOldestPeerVersion - 1)), std::nullopt);
}

}  // namespace
}  // namespace tidemark::wire
