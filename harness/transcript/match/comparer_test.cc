#include "harness/transcript/match/comparer.h"

#include <cstddef>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

TEST(Comparer, OnlyALineWithoutAPartnerGetsAMessageThatIsLeftOver) {
  const auto reply = [](int id) {
    return Concat(R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": )", id, "}}");
  };
  const Script script =
      ParseScript(Concat(R"({"start": ["n1"]})", "\n", reply(1), "\n", reply(2))).value();
  EXPECT_EQ(
      LineComparer(script, MatchMode::kJson).MatchLinesToMessages({1, 2}, {reply(3), reply(1)}),
      (std::vector<size_t>{1, 0}));
}

}  // namespace
}  // namespace tidemark::transcript
