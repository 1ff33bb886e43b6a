#include "node/net/http/url.h"

#include <string>

#include "gtest/gtest.h"

namespace tidemark::http {
namespace {

std::string UnescapedOrError(std::string_view escaped, PlusSign plus) {
  std::string text = "left over";
  return PercentDecode(escaped, plus, &text).empty() ? text : "error";
}

TEST(UrlEscapes, APlusSignDecodesToASpaceOnlyIfItIsNotEscaped) {
  EXPECT_EQ(UnescapedOrError("+a%2B+%2b%2Fb++", PlusSign::kMeansSpace), " a+ +/b  ");
  EXPECT_EQ(UnescapedOrError("+a%2B+%2b%2Fb++", PlusSign::kLiteral), "+a+++/b++");
  EXPECT_EQ(UnescapedOrError("%2525", PlusSign::kMeansSpace), "%25");
  EXPECT_EQ(UnescapedOrError("", PlusSign::kMeansSpace), "");
}

TEST(UrlEscapes, InvalidUtf8AndBadEscapesAreRejectedAtAnyOffset) {
  for (size_t before = 0; before < 20; ++before) {
    const std::string start(before, 'a');
    EXPECT_EQ(UnescapedOrError(start + "%C3%BCzzz", PlusSign::kMeansSpace), start + "üzzz");
    for (const char* wrong : {"%C3zzz", "\xC3zzz", "%", "%4", "%4z", "%+4"}) {
      EXPECT_EQ(UnescapedOrError(start + wrong, PlusSign::kMeansSpace), "error") << start << wrong;
    }
  }
}

}  // namespace
}  // namespace tidemark::http
