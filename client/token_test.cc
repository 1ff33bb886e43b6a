#include "client/token.h"

#include <string>

#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

constexpr Token kToken{0x9f3a1c20, 12, 2, 0x5be1c09a};

TEST(Token, AsText) {
  EXPECT_EQ(ToText(kToken), "9f3a1c20:12:2:5be1c09a");
  EXPECT_EQ(ToText(Token{1, 1, 1, 0}), "00000001:1:1:00000000");
  EXPECT_EQ(*ParseToken("9f3a1c20:12:2:5be1c09a"), kToken);
  EXPECT_EQ(*ParseToken("00000001:9007199254740991:1:00000000"), (Token{1, kMaxIndex, 1, 0}));
}

TEST(Token, WithAnIndexBeyondIt) {
  const SessionPosition seen(kToken, 15);
  EXPECT_EQ(ToText(seen), "9f3a1c20:12-15:2:5be1c09a");
  EXPECT_EQ(*ParseToken("9f3a1c20:12-15:2:5be1c09a"), seen);
  EXPECT_EQ(SessionPosition(kToken, 11), SessionPosition(kToken));
  EXPECT_EQ(
      ParseToken("9f3a1c20:12-9:2:5be1c09a").status().message(),
      "in a session such as 9f3a1c20:12-15:2:5be1c09a the second index must be a number above "
      "the first one, 12, and at most 2^53-1, not \"9\"");
  EXPECT_EQ(ParseToken("9f3a1c20:12-15:2:5be1c0").status().message(),
            ParseToken("9f3a1c20:12:2:5be1c0").status().message());
}

TEST(Token, SeveralAreOneWord) {
  const Token later{0x9f3a1c20, 15, 3, 0xc0ffee};
  const SessionPosition seen({later, Token{0x9f3a1c20, 9, 2, 0x5be1c09a}, kToken});
  const std::string text = "2+9f3a1c20:12:2:5be1c09a+9f3a1c20:15:3:00c0ffee";
  EXPECT_EQ(ToText(seen), text);
  EXPECT_EQ(*ParseToken(text), seen);
  EXPECT_EQ(*ParseToken("2+9f3a1c20:12:2:5be1c09a+9f3a1c20:15-17:3:00c0ffee"),
            SessionPosition(seen.tokens, 17));
  for (size_t size = 0; size < text.size(); ++size) {
    EXPECT_FALSE(ParseToken(text.substr(0, size)).ok()) << "cut off after " << size;
  }
}

TEST(Token, NothingElseIsOne) {
  for (const char* text : {
           "",
           ":",
           ":::",
           "9f3a1c20:12:2",
           "9f3a1c20:12:2:5be1c09a:",
           ":9f3a1c20:12:2:5be1c09a",
           "9f3a1c2:12:2:5be1c09a",
           "9F3A1C20:12:2:5be1c09a",
           "9f3a1c2g:12:2:5be1c09a",
           "0x9f3a1c:12:2:5be1c09a",
           "9f3a1c20:0:2:5be1c09a",
           "9f3a1c20:012:2:5be1c09a",
           "9f3a1c20:+12:2:5be1c09a",
           "9f3a1c20:-12:2:5be1c09a",
           "9f3a1c20:1e3:2:5be1c09a",
           "9f3a1c20:9007199254740992:2:5be1c09a",
           "9f3a1c20:99999999999999999999:2:5be1c09a",
           "9f3a1c20:12:0:5be1c09a",
           "9f3a1c20:12::5be1c09a",
           "9f3a1c20:12:2:5be1c09",
           "9f3a1c20:12:2:5be1c09a0",
           "9f3a1c20: 12:2:5be1c09a",
           "9f3a1c20:12-:2:5be1c09a",
           "9f3a1c20:12-12:2:5be1c09a",
           "9f3a1c20:12-015:2:5be1c09a",
           "9f3a1c20:12-15-16:2:5be1c09a",
           "9f3a1c20:12-15",
           "9f3a1c20:12-9007199254740992:2:5be1c09a",
           "9f3a1c20:12-99999999999999999999:2:5be1c09a",
           "9f3a1c20:-15:2:5be1c09a",
           "+",
           "0+",
           "1+9f3a1c20:12:2:5be1c09a",
           "9f3a1c20:12:2:5be1c09a+9f3a1c20:15:3:00c0ffee",
           "3+9f3a1c20:12:2:5be1c09a+9f3a1c20:15:3:00c0ffee",
           "2+9f3a1c20:12:2:5be1c09a+9f3a1c20:15:3:00c0ffee+",
           "2+9f3a1c20:12-99:2:5be1c09a+9f3a1c20:15:3:00c0ffee",
       }) {
    EXPECT_FALSE(ParseToken(text).ok()) << text;
  }
}

}  // namespace
}  // namespace tidemark::client
