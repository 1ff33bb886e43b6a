#include "harness/transcript/match/assign.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

// table[line][message] is 'x' if the two may be paired.
std::vector<size_t> Assigned(const std::vector<std::string>& table) {
  return Assign(table.size(), table[0].size(),
                [&](size_t line, size_t message) { return table[line][message] == 'x'; });
}

TEST(Assign, FindsAPartnerForEachLineIfThatIsPossible) {
  EXPECT_EQ(Assigned({"x..", ".x.", "..x"}), (std::vector<size_t>{0, 1, 2}));
  EXPECT_EQ(Assigned({"xxx", "x..", "xx."}), (std::vector<size_t>{2, 0, 1}))
      << "a line that takes any message leaves the first two to the others";
}

TEST(Assign, LeavesOutWhatFitsNothing) {
  EXPECT_EQ(Assigned({"...", "x..", "x.."}), (std::vector<size_t>{kNoPartner, 0, kNoPartner}));
  std::vector<size_t> partners = {kNoPartner, 0, kNoPartner};
  AssignRest(
      3, [](size_t, size_t message) { return message != 1; }, &partners);
  EXPECT_EQ(partners, (std::vector<size_t>{2, 0, kNoPartner}));
}

}  // namespace
}  // namespace tidemark::transcript
