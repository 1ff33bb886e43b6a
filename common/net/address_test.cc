#include "common/net/address.h"

#include <cstdint>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

using ::testing::HasSubstr;

constexpr uint16_t kDefaultPort = 7;

// Firewalls and the addresses in old configurations rely on them.
static_assert(kClientPort == 7411 && kPeerPort == 7412);

TEST(AddressTest, HasAHostAndAPort) {
  const auto parse = [](const char* text) { return ParseAddress(text, kDefaultPort).value(); };
  EXPECT_EQ(parse("n1.example:81"), (Address{"n1.example", 81}));
  EXPECT_EQ(parse("n1.example"), (Address{"n1.example", kDefaultPort}));
  EXPECT_EQ(parse("[::1]:81"), (Address{"::1", 81}));
  EXPECT_EQ(parse("[::1]"), (Address{"::1", kDefaultPort}));
  EXPECT_EQ(parse("127.0.0.1:0"), (Address{"127.0.0.1", 0}));
}

TEST(AddressTest, AnErrorSaysWhatWasExpected) {
  const auto error = [](const char* text) {
    const absl::StatusOr<Address> parsed = ParseAddress(text, kDefaultPort);
    return parsed.ok() ? "none" : std::string(parsed.status().message());
  };
  EXPECT_THAT(error(""), HasSubstr("expected HOST:PORT"));
  EXPECT_THAT(error(":81"), HasSubstr("expected HOST:PORT"));
  EXPECT_THAT(error("::1"), HasSubstr("in brackets"));
  EXPECT_THAT(error("[::1"), HasSubstr("there must be a ] after the number"));
  EXPECT_THAT(error(std::string(254, 'a').c_str()), HasSubstr("at most 253 bytes"));
  EXPECT_EQ(error(std::string(253, 'a').c_str()), "none");
  for (const char* text : {"a\n:81", "\xff:81"}) {
    EXPECT_THAT(error(text), HasSubstr("no control characters")) << text;
  }
  for (const char* text : {"a:", "a:b", "a:-1", "a:65536", "[::1]81", "a:1x"}) {
    EXPECT_THAT(error(text), HasSubstr("from 0 to 65535")) << text;
  }
}

TEST(AddressTest, ASchemeIsNamedAsTheFault) {
  for (const std::string scheme : {"http://", "HTTPS://", "tcp://"}) {
    for (const char* rest : {"db1", "db1:7411/", "[::1]:7411"}) {
      EXPECT_THAT(ProblemWithMemberAddress(scheme + rest), HasSubstr("without " + scheme));
    }
  }
}

TEST(AddressTest, NoSpellingOfAWildcardIsAMembersAddress) {
  for (const char* text : {"0.0.0.0", "0.0.0.0:81", "0:81", "000.0.0.0", "[::]:81", "::", "[::0]",
                           "[0:0:0:0:0:0:0:0]", "[::ffff:0.0.0.0]:81", "[::%1]"}) {
    EXPECT_THAT(ProblemWithMemberAddress(text), HasSubstr("every machine's own")) << text;
  }
  for (const char* text : {"", "10.0.0.0", "[::1]:81", "0.example", "db1:0"}) {
    EXPECT_EQ(ProblemWithMemberAddress(text), "") << text;
  }
}

TEST(AddressTest, ToStringIsTheInverseOfParseAddress) {
  for (const char* text : {"n1.example:81", "[::1]:81"}) {
    EXPECT_EQ(ToString(ParseAddress(text, kDefaultPort).value()), text);
  }
}

TEST(AddressTest, WhoListensEverywhereIsReachedAtItsHost) {
  EXPECT_EQ(ReachableAddress({"10.0.0.1", 81}, "n1.example"), (Address{"10.0.0.1", 81}));
  for (const char* everywhere : {"0.0.0.0", "::"}) {
    EXPECT_EQ(ReachableAddress({everywhere, 81}, "n1.example"), (Address{"n1.example", 81}));
  }
}

}  // namespace
}  // namespace tidemark::net
