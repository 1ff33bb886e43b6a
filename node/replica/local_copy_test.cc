// Which pages a copy takes. They come from outside.
#include "node/replica/local_copy.h"

#include <functional>
#include <optional>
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
    const FeedOk load{.after_index = 100,
                      .position = InFirstTerm(100),
                      .keys = {{.index = 95, .key = "1", .value = "1"}},
                      .ends_load = true,
                      .header = protocol::FeedHeader{.terms = {InFirstTerm(1)}}};
    EXPECT_TRUE(copy_.Apply(load, nullptr).ok());
  }

  LocalCopy copy_;
};

TEST_F(ReplicaCopy, CoversItsHistoryUpToItsPosition) {
  EXPECT_TRUE(copy_.Includes(InFirstTerm(1)));
  EXPECT_TRUE(copy_.Includes(InFirstTerm(100)));
  EXPECT_FALSE(copy_.Includes(InFirstTerm(101)));
  EXPECT_FALSE(copy_.Includes(InSecondTerm(95)));
  EXPECT_FALSE(copy_.Includes({kClusterOfPages + 1, 95, 1, 11}));
}

TEST_F(ReplicaCopy, TakesNoTermsThatLackItsPosition) {
  FeedOk page{.after_index = 100,
              .position = InSecondTerm(105),
              .header = protocol::FeedHeader{.terms = {InFirstTerm(1), InSecondTerm(90)}}};
  EXPECT_FALSE(copy_.Apply(page, nullptr).ok());
  EXPECT_FALSE(copy_.Includes(InSecondTerm(95)));
  page.header->terms[1] = InSecondTerm(101);
  EXPECT_TRUE(copy_.Apply(page, nullptr).ok());
  EXPECT_TRUE(copy_.Includes(InSecondTerm(105)));
}

TEST_F(ReplicaCopy, IsNotChangedByAPageThatNoCorrectUpstreamSends) {
  const FeedOk good{.after_index = 100,
                    .position = InFirstTerm(102),
                    .changes = {{.index = 101, .key = "1", .value = "2"},
                                {.index = 102, .key = "2", .value = "3"}}};
  const std::vector<std::function<void(FeedOk*)>> faults = {
      [](FeedOk* page) { page->after_index = 99; },
      [](FeedOk* page) { page->position = InFirstTerm(99); },
      [](FeedOk* page) { page->position = InSecondTerm(102); },
      [](FeedOk* page) { page->changes[0].index = 100; },
      [](FeedOk* page) { page->changes[1].index = 103; },
      [](FeedOk* page) { std::swap(page->changes[0], page->changes[1]); },
      [](FeedOk* page) { page->changes[1].value.clear(); },
      [](FeedOk* page) { page->changes[1].key.clear(); },
      [](FeedOk* page) { page->changes[1].ttl_ms = page->changes[1].deadline_ms = 5; },
      [](FeedOk* page) { page->ticks.push_back({101, UINT64_MAX}); },
      [](FeedOk* page) { page->changes[1].kind = protocol::Change::Kind::kDelete; },
      [](FeedOk* page) { page->changes[1].key.resize(kMaxLimits.key_bytes + 1); },
      [](FeedOk* page) { page->changes[1].value.resize(kMaxLimits.value_bytes + 1); },
      [](FeedOk* page) { page->changes[1].ttl_ms = protocol::kMaxTtlMs + 1; },
      [](FeedOk* page) { page->changes[1].deadline_ms = UINT64_MAX; },
      [](FeedOk* page) { page->ticks.push_back({103}); },
      [](FeedOk* page) { page->ticks.push_back({100}); },
      [](FeedOk* page) { page->ticks = {{102}, {101}}; },
      [](FeedOk* page) { page->keys = page->changes; },
      [](FeedOk* page) { page->header = {.terms = {InFirstTerm(1)}, .limits = {.line_bytes = 1}}; },
      [](FeedOk* page) { page->header = {.terms = {InFirstTerm(1)}, .clock_ms = UINT64_MAX}; },
      [](FeedOk* page) { page->header = {.terms = {InFirstTerm(1), InSecondTerm(1)}}; },
      [](FeedOk* page) { page->header.emplace().terms = {InFirstTerm(1), InFirstTerm(2)}; }};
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

// It has loaded the keys 1 to 5, of which 2 and 5 are lists, and 3 is a number.
class LoadingCopy : public ::testing::Test {
 protected:
  using Changes = std::vector<protocol::FeedChange>;
  using Code = absl::StatusCode;

  static protocol::FeedChange Of(uint64_t index, const char* key, const char* value,
                                 uint64_t base = 0, uint64_t ttl_ms = 0) {
    return {.index = index, .key = key, .value = value, .ttl_ms = ttl_ms, .base_mod_index = base};
  }
  static protocol::FeedChange Deletion(uint64_t index, const char* key) {
    return {index, protocol::Change::Kind::kDelete, key};
  }
  // Applies the second page to a new copy.
  Code Apply(const Changes& changes, const Changes& keys = {},
             const std::vector<protocol::FeedTick>& ticks = {}) {
    const FeedOk first{.after_index = 10,
                       .position = InFirstTerm(10),
                       .keys = {Of(9, "2", "[1]"), Of(9, "3", "1"), Of(9, "5", "[1]")},
                       .header = protocol::FeedHeader{.terms = {InFirstTerm(1)}}};
    EXPECT_TRUE(copy_.emplace().Apply(first, nullptr).ok());
    return copy_->Apply({10, InFirstTerm(20), false, changes, ticks, keys}, nullptr).code();
  }

  std::optional<LocalCopy> copy_;
};

TEST_F(LoadingCopy, IgnoresADeltaOnlyForAMissingKeyBeyondItsLastOne) {
  EXPECT_EQ(Apply({Of(11, "4", "[2]", 9)}), Code::kDataLoss);
  EXPECT_EQ(Apply({Deletion(11, "5"), Of(12, "5", "", 11, 50)}), Code::kDataLoss);
  EXPECT_EQ(Apply({Of(11, "6", "[1]"), Of(12, "6", "[2]", 9)}), Code::kDataLoss);
  EXPECT_EQ(Apply({Of(11, "10", "[2]", 9), Of(12, "10", "[3]", 11)}), Code::kOk);
  EXPECT_FALSE(copy_->data().Get("10"));
  EXPECT_EQ(copy_->last_loaded_key(), "5");
}

TEST_F(LoadingCopy, AppliesADeltaOnlyToItsVersionAndAppendsOnlyToAList) {
  EXPECT_EQ(Apply({Of(11, "2", "[2]", 8)}), Code::kDataLoss);
  EXPECT_EQ(Apply({Of(11, "2", "[2]", 10)}), Code::kDataLoss);
  EXPECT_EQ(Apply({Of(11, "2", "[2]", 9), Of(12, "2", "[3]", 9)}), Code::kDataLoss);
  EXPECT_EQ(Apply({Of(11, "3", "[2]", 9)}), Code::kDataLoss);
  EXPECT_EQ(Apply({Of(11, "2", "1"), Of(12, "2", "[2]", 11)}), Code::kDataLoss);
  Changes huge = {Of(11, "2", "[", 9)};
  huge[0].value.resize(kMaxLimits.value_bytes, ']');
  EXPECT_EQ(Apply(huge), Code::kDataLoss);
  EXPECT_EQ(Apply({Of(11, "2", "[2]", 9),
                   {.index = 11, .key = "3", .deadline_ms = 70, .base_mod_index = 9},
                   Of(12, "2", "[3,4]", 11)}),
            Code::kOk);
  EXPECT_EQ(copy_->data().Get("2"), "[1,2,3,4]");
  EXPECT_TRUE((copy_->MetaOf(*copy_->data().FindItem("3")) == protocol::KeyMeta{11, 11, 70}));
}

TEST_F(LoadingCopy, RefusesMalformedDeltasAndKeys) {
  const protocol::FeedChange deleting{11, protocol::Change::Kind::kDelete, "2", "[2]", 0, 0, 9};
  for (const auto& delta : {Of(11, "2", "", 9), Of(11, "2", "[]", 9), Of(11, "2", "123", 9),
                            Of(11, "2", "[2]", 11), deleting}) {
    EXPECT_EQ(Apply({delta}), Code::kInvalidArgument) << delta.value;
  }
  EXPECT_EQ(Apply({Of(11, "2", "[2]", 9), Deletion(11, "2")}), Code::kInvalidArgument);
  for (const auto& key :
       {Of(21, "6", "1"), Of(9, "6", "[1]", 8), Of(9, "", "1"), Deletion(9, "6")}) {
    EXPECT_EQ(Apply({}, {key}), Code::kInvalidArgument) << key.value;
  }
  EXPECT_EQ(Apply({}, {Of(20, "6", "1", 0, protocol::kMaxTtlMs)}), Code::kOk);
}

TEST_F(LoadingCopy, FixesDeadlinesExactlyAsFarAsATickSays) {
  const Changes expiring = {Of(11, "9", "1", 0, 50), Of(12, "2", "1", 0, 50),
                            Of(12, "3", "1", 0, 50), Of(13, "1", "1", 0, 50)};
  for (const auto& [unfixed_key, fixed] : {std::pair{"", 1}, {"2", 1}, {"3", 2}, {"4", 3}}) {
    ASSERT_EQ(Apply(expiring, {}, {{20, 700, 12, unfixed_key}}), Code::kOk);
    for (int i = 0; i < 4; ++i) {
      EXPECT_EQ(copy_->data().FindItem(expiring[i].key)->version().deadline_ms,
                i < fixed ? 750 : 0);
    }
  }
  const protocol::FeedHeader ahead{.terms = {InFirstTerm(1)}, .clock_ms = 900};
  EXPECT_TRUE(
      copy_->Apply({.after_index = 20, .position = InFirstTerm(21), .header = ahead}, nullptr)
          .ok());
  EXPECT_EQ(copy_->clock_ms(), 700);
}

}  // namespace
}  // namespace tidemark::replica
