#include "common/json/object_writer.h"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include "common/base/concat.h"
#include "common/json/integer.h"
#include "common/json/json.h"
#include "gtest/gtest.h"

namespace tidemark::json {
namespace {

std::string WithMember(std::string_view text) {
  std::string out;
  ObjectWriter object(&out);
  object.String("a", text);
  object.Close();
  return out;
}

std::string Quoted(std::string_view text) {
  std::string out;
  AppendQuoted(text, &out);
  return out;
}

TEST(ObjectWriter, EscapesEachByteWhereverItStands) {
  for (size_t size = 0; size < 20; ++size) {
    EXPECT_EQ(WithMember(std::string(size, 'x')),
              Concat("{\"a\": \"", std::string(size, 'x'), "\"}"));
    for (size_t at = 0; at < size; ++at) {
      for (int byte = 0; byte < 256; ++byte) {
        std::string text(size, 'x');
        text[at] = static_cast<char>(byte);
        ASSERT_EQ(WithMember(text), Concat("{\"a\": ", Quoted(text), "}")) << size << " " << at;
      }
    }
  }
}

template <typename Integer>
void ExpectWrittenInDecimal(Integer number) {
  char text[kMaxDigits];
  ASSERT_EQ(std::string(text, WriteInteger(number, text)), std::to_string(number));
}

TEST(ObjectWriter, WritesIntegersOfAllSizes) {
  // Each half of eight digits is split by itself.
  for (int64_t half = 0; half < 10'000; ++half) {
    for (const int64_t number : {half, half * 10'000, half * 10'001, half * 10'000 + 9'999}) {
      ExpectWrittenInDecimal(number);
    }
  }
  for (int64_t power = 1; power < std::numeric_limits<int64_t>::max() / 10; power *= 10) {
    for (const int64_t number : {power - 1, power, -power}) ExpectWrittenInDecimal(number);
  }
  ExpectWrittenInDecimal(-1);
  ExpectWrittenInDecimal(std::numeric_limits<int64_t>::min());
  ExpectWrittenInDecimal(std::numeric_limits<uint64_t>::max());
}

TEST(ObjectWriter, WritesTextsOfAllSizes) {
  std::string expected = "before {";
  std::string out = "before ";
  ObjectWriter object(&out);
  for (size_t size = 0; size < 1000; size += 7) {
    const std::string text = std::string(size, 'y') + (size % 3 == 0 ? "\n" : "");
    object.String("quoted", text);
    object.CaseLabel("word", std::string(size, 'z'));
    ConcatTo(&expected, size == 0 ? "" : ", ", "\"quoted\": ", Quoted(text), ", \"word\": \"",
             std::string(size, 'z'), "\"");
  }
  object.Close();
  EXPECT_EQ(out, expected + "}");
}

TEST(ObjectWriter, NestsObjects) {
  std::string out;
  ObjectWriter object(&out);
  object.Open("empty");
  object.Close();
  object.Open("numbers");
  object.Integer("low", std::numeric_limits<int64_t>::min());
  object.Open("deeper");
  object.Integer("high", std::numeric_limits<uint64_t>::max());
  object.Close();
  object.Hex("bits", 0x5be1c09a, 8);
  object.Close();
  object.Begin("appended")->append("[1]");
  object.Value("spaced", R"({"a":[1,"x,y"]})");
  object.Value("plain", R"("x,y")");
  object.Strings("none", {});
  object.Close();
  EXPECT_EQ(out, R"({"empty": {}, "numbers": {"low": -9223372036854775808, "deeper": )"
                 R"({"high": 18446744073709551615}, "bits": "5be1c09a"}, "appended": [1], )"
                 R"("spaced": {"a": [1, "x,y"]}, "plain": "x,y", "none": []})");
}

}  // namespace
}  // namespace tidemark::json
