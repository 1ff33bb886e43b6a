// What the history of changes puts into a page of a feed.
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/server/watches/change_history.h"

namespace tidemark::server {
namespace {

class FeedPages : public ::testing::Test {
 protected:
  void Write(protocol::LogIndex index, size_t keys = 1, size_t bytes = 1) {
    history_.Add(std::vector(keys,
                             protocol::FeedChange{
                                 .index = index, .key = "1", .value = std::string(bytes, '1')}),
                 state_);
  }
  // It fixes all deadlines.
  void Tick(protocol::LogIndex index) { history_.Add({index, 0, index}); }
  protocol::FeedOk After(protocol::LogIndex index, const std::string& prefix = "") const {
    protocol::FeedOk page{.after_index = index};
    size_t visited = 0;
    page.position.index = history_.FillFeedPage(prefix, true, state_, 99, &page, &visited).value();
    return page;
  }
  std::string TicksAfter(protocol::LogIndex index) const {
    std::string text;
    for (const protocol::FeedTick& tick : After(index).ticks) ConcatTo(&text, tick.index, " ");
    return text;
  }

  kv::Keyspace state_;
  ChangeHistory history_{1 << 20};
};

TEST_F(FeedPages, NameNoKeyOutsideThePrefixInATick) {
  using Ticks = std::vector<protocol::FeedTick>;
  const Ticks all = {{5, 70, 3, R"("m1")"}, {6, 80, 6}};
  for (const protocol::FeedTick& tick : all) history_.Add(tick);
  EXPECT_EQ(After(0).ticks, all);
  EXPECT_EQ(After(0, R"("m")").ticks, all);
  EXPECT_EQ(After(0, R"("a")").ticks, (Ticks{{5, 70, 4}, all[1]}));
  EXPECT_EQ(After(0, R"("z")").ticks, (Ticks{{5, 70, 3}, all[1]}));
}

TEST_F(FeedPages, LeaveOutOnlyTicksThatHaveFixedNoDeadlineAndPrecedeNoChange) {
  for (const int index : {1, 2, 3, 4}) Tick(index);
  EXPECT_EQ(TicksAfter(0), "1 4 ");
  Write(4);
  for (const int index : {5, 6, 7}) Tick(index);
  Write(8);
  history_.Add({9, 0, 8, "1"});
  for (const int index : {10, 11, 12}) Tick(index);
  EXPECT_EQ(TicksAfter(1), "4 5 7 9 10 12 ");
}

TEST_F(FeedPages, EndAfterAWholeEntryAndHaveOnlyTheirOwnTicks) {
  Tick(1);
  Write(1, 3, 200'000);
  Tick(2);
  Write(3, 3, 200'000);
  EXPECT_EQ(After(0).changes.size(), 3);
  EXPECT_TRUE(After(0).position.index == 1 && !After(0).is_caught_up);
  EXPECT_EQ(TicksAfter(0), "1 ");
  history_.Trim();
  EXPECT_EQ(history_.compacted_index(), 1);
  EXPECT_EQ(TicksAfter(1), "2 ");
  EXPECT_TRUE(After(1).position.index == 99 && After(1).is_caught_up);
}

TEST_F(FeedPages, LookAtABoundedNumberOfChanges) {
  for (const int index : {1, 2, 3}) Write(index, 50'000);
  EXPECT_EQ(After(0, R"("other")").position.index, 2);
}

TEST_F(FeedPages, HaveNothingOfAHistoryThatWasReplaced) {
  Write(1, 1, 2 << 20);
  Tick(2);
  history_.ResetAfter(0);
  EXPECT_TRUE(After(0).changes.empty() && After(0).ticks.empty() && !history_.is_over_limit());
  Tick(1);
  Tick(2);
  ChangeHistory other(1'000);
  other.ResetAfter(4);
  other.Add({5, 0, 5});
  history_.MoveFrom(&other);
  Tick(6);
  EXPECT_EQ(history_.compacted_index(), 4);
  EXPECT_EQ(TicksAfter(4), "5 6 ");
}

}  // namespace
}  // namespace tidemark::server
