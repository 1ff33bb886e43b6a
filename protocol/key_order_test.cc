#include "protocol/key_order.h"

#include <cstddef>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/json.h"
#include "gtest/gtest.h"

namespace tidemark::protocol {
namespace {

std::string KeyOfString(std::string_view text) {
  std::string key;
  json::AppendQuoted(text, &key);
  return key;
}

TEST(KeyOrder, OrdersStringsByTheirBytesAndNotByTheirEscapes) {
  const std::vector<std::string> pieces = {std::string(1, '\0'),
                                           "\1",
                                           "\b",
                                           "\t",
                                           "\n",
                                           "\f",
                                           "\r",
                                           "\x1f",
                                           " ",
                                           "!",
                                           "\"",
                                           "/",
                                           "0",
                                           "\\",
                                           "]",
                                           "n",
                                           "u",
                                           "\x7f",
                                           "\u00e9",
                                           "\u2028",
                                           "\uffff",
                                           "\U0001f600"};
  std::mt19937 random(1);
  const auto longer = [&](std::string text) {
    for (size_t more = random() % 4; more > 0; --more) text += pieces[random() % pieces.size()];
    return text;
  };
  for (int round = 0; round < 20'000; ++round) {
    const std::string common = longer("");
    const std::string a = longer(common);
    const std::string b = longer(common);
    ASSERT_EQ(KeyLess(KeyOfString(a), KeyOfString(b)), a < b) << KeyOfString(a) << KeyOfString(b);
    ASSERT_EQ(CompareKeys(KeyOfString(a), KeyOfString(b)) == 0, a == b);
    ASSERT_EQ(HasKeyPrefix(KeyOfString(a), KeyOfString(b)), a.starts_with(b));
  }
}

TEST(KeyOrder, PutsOtherKeysBehindStringsAndSortsNaturalNumbers) {
  const std::vector<std::string_view> keys = {R"("")", R"("zzz")", "2", "9", "10", "[]", "100"};
  for (size_t i = 0; i < keys.size(); ++i) {
    for (size_t j = 0; j < keys.size(); ++j) EXPECT_EQ(KeyLess(keys[i], keys[j]), i < j);
  }
  EXPECT_FALSE(HasKeyPrefix("2", R"("")"));
}

}  // namespace
}  // namespace tidemark::protocol
