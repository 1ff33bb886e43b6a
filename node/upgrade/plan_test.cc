#include "node/upgrade/plan.h"

#include <cstdint>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::upgrade {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

old::NodeData NodeWith(const std::string& name, uint64_t entries) {
  const Incarnation first(1);
  old::NodeData node{.path = name, .identity = {{name, first}, {"n1", "n2", "n3"}}};
  node.last_entry = {Term(entries > 0 ? 1 : 0), Index(entries)};
  if (entries > 0) node.configuration = {1, 0xc1, {{"n1", first}, {"n2", first}, {"n3", first}}};
  return node;
}

class Source : public testing::Test {
 protected:
  std::string Chosen() {
    const absl::StatusOr<const old::NodeData*> source = ChooseSource(nodes_, {}, &warnings_);
    return source.ok() ? (*source)->path : std::string(source.status().message());
  }

  std::vector<old::NodeData> nodes_ = {NodeWith("n1", 9), NodeWith("n2", 8), NodeWith("n3", 7)};
  std::vector<std::string> warnings_;
};

TEST_F(Source, IsNotUnderQuarantine) {
  nodes_[0].is_quarantined = true;
  EXPECT_EQ(Chosen(), "n2");
  EXPECT_THAT(warnings_, testing::ElementsAre(HasSubstr("n1 is under quarantine")));
  nodes_.pop_back();
  EXPECT_THAT(Chosen(), HasSubstr("no directory of n3"));
}

TEST_F(Source, IsUnderQuarantineIfNobodyElseHasData) {
  nodes_ = {NodeWith("n1", 0), NodeWith("n2", 8), NodeWith("n3", 0)};
  for (const int emptied : {0, 2}) nodes_[emptied].identity.owner.incarnation = Incarnation(2);
  nodes_[1].is_quarantined = true;
  EXPECT_EQ(Chosen(), "n2");
  EXPECT_THAT(warnings_, Contains(HasSubstr("may be lost")));
}

TEST_F(Source, IsEmptyOnlyIfAllNodesAre) {
  nodes_ = {NodeWith("n1", 0), NodeWith("n2", 0), NodeWith("n3", 0)};
  EXPECT_EQ(Chosen(), "n1");
  EXPECT_THAT(warnings_, IsEmpty());
  nodes_.pop_back();
  EXPECT_THAT(Chosen(), HasSubstr("no directory of n3"));
}

TEST_F(Source, IsEnoughIfItWasForcedToBeTheOnlyVoter) {
  nodes_.resize(1);
  nodes_[0].configuration.voters.resize(1);
  EXPECT_EQ(Chosen(), "n1");
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST(NewLimits, AreTheUsualOnesForUsualData) {
  EXPECT_TRUE(ChooseLimits({.segment_bytes = 64 << 20}, {{"1", "2"}}, {}).value() == Limits());
}

TEST(NewLimits, CannotHoldEveryList) {
  const Keys keys = {{"\"list\"", std::string(kMaxLimits.value_bytes + 1, '[')}};
  EXPECT_THAT(std::string(ChooseLimits({}, keys, {}).status().message()),
              HasSubstr("key \"list\" needs a max_value_bytes of 67108865"));
}

}  // namespace
}  // namespace tidemark::upgrade
