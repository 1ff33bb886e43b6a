#include "node/net/clients/compressed_reply.h"

#include <string>

#include "absl/strings/escaping.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "zstd.h"

namespace tidemark::net {
namespace {

std::string CompressedReplyOf(std::string line) {
  CompressReply(7, 0, &line);
  return line;
}

std::string ReplyWithFrame(const std::string& frame) {
  return Concat(R"({"type":"compressed","zstd":")", absl::Base64Escape(frame), R"("})");
}

std::string ZstdFrameOf(const std::string& plain) {
  std::string frame(ZSTD_compressBound(plain.size()), '\0');
  frame.resize(ZSTD_compress(frame.data(), frame.size(), plain.data(), plain.size(), 1));
  return frame;
}

TEST(CompressedReply, CompressingTheLastReplyInABufferIsLossless) {
  const std::string line(kMaxCompressedReplyBytes, 'x');
  std::string out = "earlier\n" + line;
  CompressReply(7, 8, &out);
  EXPECT_TRUE(out.starts_with("earlier\n{\"type\": \"compressed\", \"in_reply_to\": 7, "));
  EXPECT_LT(out.size(), 1'000u);
  EXPECT_TRUE(DecompressReply(out.substr(8)) == line);
}

TEST(CompressedReply, LeavesALineUncompressedIfItWouldGrowOrIsTooLong) {
  Random random(1);
  std::string noise;
  while (noise.size() < 10'000) noise.push_back(static_cast<char>(' ' + random.Next() % 95));
  for (const std::string& line : {noise, std::string(kMaxCompressedReplyBytes + 1, 'x')}) {
    EXPECT_TRUE(CompressedReplyOf(line) == line);
  }
}

TEST(CompressedReply, IsRejectedIfDamagedOrTooLargeWhenDecompressed) {
  const std::string frame = ZstdFrameOf(std::string(1'000, 'x'));
  ASSERT_TRUE(DecompressReply(ReplyWithFrame(frame)));
  for (const std::string& wrong :
       {frame.substr(0, frame.size() - 1), frame + frame, std::string("plain"), std::string(),
        ZstdFrameOf(std::string(kMaxCompressedReplyBytes + 1, 'x'))}) {
    EXPECT_FALSE(DecompressReply(ReplyWithFrame(wrong)).has_value()) << wrong.size();
  }
  for (const char* line : {"", "[]", "{}", R"({"zstd":1})", R"({"zstd":"*"})"}) {
    EXPECT_FALSE(DecompressReply(line).has_value()) << line;
  }
}

}  // namespace
}  // namespace tidemark::net
