// Which pages a copy takes. They come from outside.
#include "node/replica/copy.h"

#include <functional>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::replica {
namespace {

using protocol::FeedOk;
using protocol::Session;

constexpr uint32_t kClusterOfPages = 7;
constexpr Session InFirstTerm(uint64_t index) { return {kClusterOfPages, index, 1, 11}; }
constexpr Session InSecondTerm(uint64_t index) { return {kClusterOfPages, index, 2, 22}; }

class ReplicaCopy : public ::testing::Test {
 protected:
  ReplicaCopy() {
    const FeedOk load{.after = 100,
                      .position = InFirstTerm(100),
                      .keys = {{.index = 95, .key = "1", .value = "1"}},
                      .loaded = true,
                      .header = protocol::FeedHeader{.terms = {InFirstTerm(1)}}};
    EXPECT_TRUE(copy_.Apply(load, nullptr).ok());
  }

  Copy copy_;
};

TEST_F(ReplicaCopy, CoversItsHistoryUpToItsPosition) {
  EXPECT_TRUE(copy_.Covers(InFirstTerm(1)));
  EXPECT_TRUE(copy_.Covers(InFirstTerm(100)));
  EXPECT_FALSE(copy_.Covers(InFirstTerm(101)));
  EXPECT_FALSE(copy_.Covers(InSecondTerm(95)));
  EXPECT_FALSE(copy_.Covers({kClusterOfPages + 1, 95, 1, 11}));
}

TEST_F(ReplicaCopy, TakesNoTermsThatLackItsPosition) {
  FeedOk page{.after = 100,
              .position = InSecondTerm(105),
              .header = protocol::FeedHeader{.terms = {InFirstTerm(1), InSecondTerm(90)}}};
  EXPECT_FALSE(copy_.Apply(page, nullptr).ok());
  EXPECT_FALSE(copy_.Covers(InSecondTerm(95)));
  page.header->terms[1] = InSecondTerm(101);
  EXPECT_TRUE(copy_.Apply(page, nullptr).ok());
  EXPECT_TRUE(copy_.Covers(InSecondTerm(105)));
}

TEST_F(ReplicaCopy, IsNotChangedByAPageThatNoCorrectUpstreamSends) {
  const FeedOk good{.after = 100,
                    .position = InFirstTerm(102),
                    .changes = {{.index = 101, .key = "1", .value = "2"},
                                {.index = 102, .key = "2", .value = "3"}}};
  const std::vector<std::function<void(FeedOk*)>> faults = {
      [](FeedOk* page) { page->after = 99; },
      [](FeedOk* page) { page->position = InFirstTerm(99); },
      [](FeedOk* page) { page->position = InSecondTerm(102); },
      [](FeedOk* page) { page->changes[0].index = 100; },
      [](FeedOk* page) { page->changes[1].index = 103; },
      [](FeedOk* page) { std::swap(page->changes[0], page->changes[1]); },
      [](FeedOk* page) { page->changes[1].value.clear(); },
      [](FeedOk* page) { page->changes[1].key.clear(); },
      [](FeedOk* page) { page->changes[1].ttl_ms = page->changes[1].deadline_ms = 5; },
      [](FeedOk* page) {
        page->ticks.push_back({101, UINT64_MAX});
      },
      [](FeedOk* page) { page->keys = page->changes; },
      [](FeedOk* page) {
        page->header.emplace().terms = {InFirstTerm(1), InFirstTerm(1)};
      }};
  for (size_t i = 0; i < faults.size(); ++i) {
    FeedOk page = good;
    faults[i](&page);
    EXPECT_FALSE(copy_.Apply(page, nullptr).ok()) << i;
    ASSERT_EQ(copy_.position(), InFirstTerm(100)) << i;
    ASSERT_EQ(copy_.data().Get("1"), "1") << i;
  }
  EXPECT_TRUE(copy_.Apply(good, nullptr).ok());
  EXPECT_EQ(copy_.data().Get("1"), "2");
}

}  // namespace
}  // namespace tidemark::replica
