#include "client/writer.h"

#include <string>

#include "common/base/parse_number.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

std::string OnceOf(const Writer& writer, const WriteId& id) {
  std::string once;
  writer.AppendOnce(id, &once);
  return once;
}

TEST(Writer, SeqsCountUp) {
  Writer writer;
  EXPECT_FALSE(writer.is_open());
  writer.Open(37, 0xab);
  EXPECT_TRUE(writer.is_open());
  EXPECT_EQ(writer.Begin().seq, 1u);
  EXPECT_EQ(writer.Begin().seq, 2u);
  writer.Close(36);
  EXPECT_TRUE(writer.is_open()) << "that client id was not in use";
  writer.Close(37);
  EXPECT_FALSE(writer.is_open());
}

TEST(Writer, ReportsTheFirstUnanswered) {
  Writer writer;
  writer.Open(37, 0xab);
  const WriteId first = writer.Begin();
  const WriteId second = writer.Begin();
  EXPECT_EQ(OnceOf(writer, second),
            R"({"client": 37, "seq": 2, "key": "00000000000000ab", "first_unanswered": 1})");
  writer.Settle(first);
  EXPECT_EQ(OnceOf(writer, second),
            R"({"client": 37, "seq": 2, "key": "00000000000000ab", "first_unanswered": 2})");
}

TEST(Writer, WritesOfAnEarlierClientIdDoNotCount) {
  Writer writer;
  writer.Open(37, 0xab);
  const WriteId earlier = writer.Begin();
  writer.Open(50, 0xcd);
  const WriteId now = writer.Begin();
  EXPECT_EQ(now.seq, 1u);
  writer.Settle(earlier);
  EXPECT_EQ(OnceOf(writer, now),
            R"({"client": 50, "seq": 1, "key": "00000000000000cd", "first_unanswered": 1})");
}

TEST(Writer, FindsTheTagsOfItsOwnWrites) {
  Writer writer;
  writer.Open(37, 0xab);
  const WriteId earlier = writer.Begin();
  writer.Open(50, 0xcd);
  EXPECT_EQ(writer.Find(37, 1), earlier);
  EXPECT_NE(writer.Find(37, 2)->tag, earlier.tag);
  EXPECT_NE(writer.Find(50, 1)->tag, earlier.tag);
  EXPECT_EQ(writer.Find(38, 1), std::nullopt) << "it belongs to another client";
}

// The new cluster counts from the beginning, so the current client id is the lowest.
TEST(Writer, KeepsTheKeyInUse) {
  Writer writer;
  for (uint64_t client = 100; client < 200; ++client) writer.Open(client, client);
  writer.Open(3, 0xab);
  EXPECT_NE(writer.Find(3, 1), std::nullopt);
  EXPECT_EQ(writer.Find(100, 1), std::nullopt);
  EXPECT_EQ(writer.Begin().writer, 3u);
}

TEST(Hex16, IsExactlySixteenDigits) {
  EXPECT_EQ(ParseHex("fedcba9876543210", 16), 0xfedcba9876543210u);
  for (const char* bad : {"", "ab", "FEDCBA9876543210", "fedcba98765432100", "0xfedcba98765432"}) {
    EXPECT_EQ(ParseHex(bad, 16), std::nullopt) << bad;
  }
}

}  // namespace
}  // namespace tidemark::client
