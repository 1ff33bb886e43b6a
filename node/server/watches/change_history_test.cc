// Compares the history of changes, and the index of watchers, with simple models.
#include "node/server/watches/change_history.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/server/watches/watched_keys.h"
#include "protocol/key_order.h"

namespace tidemark::server {
namespace {

class RecordedChanges : public ::testing::Test {
 protected:
  using Kind = protocol::TxnOp::Kind;
  static constexpr size_t kHistoryBytes = 100'000;

  RecordedChanges() {
    state_.BeginTerm(1, 1, 7);
    state_.Configure(1, 9, Limits{.answer_bytes = 20'000});
    state_.RaiseLevel(2);
    state_.Apply(2, protocol::Command{.operation = protocol::RegisterWriter{"n1", 1, 1}});
  }

  void Apply(const protocol::Operation& operation) {
    const protocol::LogIndex index = state_.last_applied() + 1;
    state_.Apply(index, protocol::Command{.id = {2, index, index}, .operation = operation});
    history_.Add(protocol::Operation(operation), state_);
    history_.Trim();
    for (const kv::ChangedKey& one : state_.changed_keys()) {
      all_.push_back({index, one.kind, one.key, std::string(state_.Get(one.key).value_or(""))});
    }
  }
  protocol::ChangePage PageAfter(protocol::LogIndex after, const protocol::Watch& watch = {}) {
    size_t visited = 0;
    return history_.ReadPage(watch, after, state_, state_.last_applied(), &visited);
  }
  static std::string TextOf(size_t bytes) { return Concat("\"", std::string(bytes, 'v'), "\""); }

  kv::StateMachine state_;
  ChangeHistory history_{kHistoryBytes};
  std::vector<protocol::Change> all_;
};

TEST_F(RecordedChanges, ALongValueIsKeptAndCountedLikeOthers) {
  state_.Configure(3, 9, Limits());
  Apply(protocol::Write{"a", "1"});
  Apply(protocol::Write{"b", TextOf(70'000)});
  Apply(protocol::Write{"c", TextOf(70'000), {.must_exist = true}});  // is refused
  Apply(protocol::Write{"d", "2"});
  EXPECT_EQ(PageAfter(3).changes, all_);
  Apply(protocol::Write{"e", TextOf(70'000)});
  EXPECT_EQ(history_.compacted_index(), 5u);
}

TEST_F(RecordedChanges, RaisingTheHistoryLimitKeepsMoreOverwrittenValues) {
  const auto renew_and_replace = [this] {
    Apply(protocol::Txn{{{Kind::kSetTtl, "a", "1000"}}});
    Apply(protocol::Write{"a", TextOf(5'000)});
  };
  Apply(protocol::Write{"a", TextOf(5'000)});
  renew_and_replace();
  history_.SetMaxBytes(20 * kHistoryBytes);
  for (int i = 0; i < 150; ++i) renew_and_replace();
  EXPECT_EQ(history_.compacted_index(), 0u);
  history_.SetMaxBytes(kHistoryBytes);
  history_.Trim();
  EXPECT_FALSE(history_.is_over_limit());
  EXPECT_GT(history_.compacted_index(), 280u);
}

TEST_F(RecordedChanges, DiscardingTheStateMachineEmptiesTheHistory) {
  Apply(protocol::Write{"a", TextOf(5'000)});
  Apply(protocol::Txn{{{Kind::kSetTtl, "a", "1000"}}});
  auto state = std::make_shared<kv::StateMachine>();
  const std::weak_ptr<kv::StateMachine> observed = state;
  state = history_.RetireWith(std::move(state));
  EXPECT_EQ(state, observed.lock());
  EXPECT_TRUE(PageAfter(2).changes.empty());
  history_.ResetAfter(state_.last_applied());
  state.reset();
  EXPECT_TRUE(observed.expired());
}

TEST_F(RecordedChanges, ATransactionShowsTheValuesThatItLeaves) {
  Apply(protocol::Txn{{{Kind::kWrite, "b", "1"}, {Kind::kWrite, "a", "2"}}});
  Apply(protocol::Txn{
      {{Kind::kWrite, "a", "3"}, {Kind::kWrite, "a", "4"}, {Kind::kWrite, "b", "5"}}});
  Apply(protocol::Txn{{{Kind::kWrite, "c", "6"}, {Kind::kAdd, "a", "1"}}});
  ASSERT_EQ(all_.size(), 6u);
  EXPECT_EQ(PageAfter(2).changes, all_);
}

TEST_F(RecordedChanges, PagesHaveEachChangeOnce) {
  Random random(1);
  const auto below = [&random](uint64_t bound) { return random.Next() % bound; };
  for (int round = 0; round < 3'000; ++round) {
    const std::string key = Concat(below(4));
    const std::string element = Concat(round, std::string(below(200), '0'));
    if (state_.Get(key).value_or("").size() > 5'000) {
      Apply(protocol::Delete{key});
    } else if (below(30) == 0) {
      Apply(protocol::Write{key, Concat("[", TextOf(below(3'000)), "]")});
    } else if (below(30) == 0) {
      Apply(protocol::Txn{
          {{Kind::kWrite, key, Concat("[", TextOf(4'000), "]")}, {Kind::kAppend, key, "1"}}});
    } else {
      Apply(protocol::Txn{{{Kind::kAppend, key, element}, {Kind::kAppend, Concat(below(4)), "1"}}});
    }
    if (round % 50 != 0) continue;
    const protocol::Watch watch{.key = below(2) == 0 ? key : "", .limit = 1 + below(9)};
    protocol::LogIndex after =
        history_.compacted_index() + below(state_.last_applied() - history_.compacted_index());
    std::vector<protocol::Change> expected;
    std::ranges::copy_if(all_, std::back_inserter(expected), [&](const auto& one) {
      return one.index > after && (watch.key.empty() || one.key == key);
    });
    std::vector<protocol::Change> got;
    for (protocol::ChangePage page; !page.complete; after = page.since.index) {
      page = PageAfter(after, watch);
      got.append_range(page.changes);
    }
    ASSERT_TRUE(got == expected) << round;
  }
  EXPECT_GT(history_.compacted_index(), 2'000u);
}

TEST_F(RecordedChanges, AnAppendDoesNotCostACopyOfItsList) {
  Apply(protocol::Write{"1", Concat("[", TextOf(10'000), "]")});
  for (int i = 0; i < 1'000; ++i) Apply(protocol::Txn{{{Kind::kAppend, "1", "1"}}});
  EXPECT_EQ(history_.compacted_index(), 0u);
}

TEST_F(RecordedChanges, RenewalsShareAValueThatOutlivesItsKey) {
  Apply(protocol::Write{"1", TextOf(10'000)});
  for (int i = 0; i < 500; ++i) Apply(protocol::Txn{{{Kind::kSetTtl, "1", "1000"}}});
  EXPECT_EQ(history_.copied_bytes(), 0u);
  Apply(protocol::Write{"1", TextOf(11'000)});
  EXPECT_EQ(history_.copied_bytes(), 10'002u);
  ASSERT_EQ(history_.compacted_index(), 0u);
  EXPECT_TRUE(PageAfter(100).changes.front().value == TextOf(10'000));
}

TEST_F(RecordedChanges, OverwritingManyRenewedValuesCopiesABoundedAmount) {
  protocol::Txn renewal, overwriting;
  for (int i = 0; i < 100; ++i) {
    Apply(protocol::Write{Concat(i), TextOf(15'000)});
    renewal.ops.push_back({Kind::kSetTtl, Concat(i), "1000"});
    overwriting.ops.push_back({Kind::kWrite, Concat(i), "1"});
  }
  state_.BeginSnapshot();
  Apply(renewal);
  EXPECT_EQ(state_.extra_work(), 0u);
  for (std::vector<kv::StatePart> parts; state_.NextSnapshotParts(100'000, &parts);) continue;
  const protocol::LogIndex renewed = state_.last_applied();
  EXPECT_LT(history_.compacted_index(), renewed);
  Apply(overwriting);
  EXPECT_LT(history_.copied_bytes(), 3 * kHistoryBytes);
  EXPECT_FALSE(history_.is_over_limit());
  ASSERT_EQ(history_.compacted_index(), renewed);
  EXPECT_EQ(PageAfter(renewed).changes.size(), 100u);
}

TEST_F(RecordedChanges, APageIsBoundedAndAnEntryThatIsTooLargeHasNoValues) {
  Apply(protocol::Write{"1", Concat("[", TextOf(15'000), "]")});
  Apply(protocol::Write{"2", Concat("[", TextOf(15'000), "]")});
  Apply(protocol::Txn{{{Kind::kAppend, "1", "1"}, {Kind::kAppend, "2", "1"}}});
  EXPECT_EQ(PageAfter(0).changes.size(), 1u);
  EXPECT_EQ(PageAfter(0, {.keys_only = true}).changes.size(), 4u);
  const auto write = protocol::Change::Kind::kWrite;
  EXPECT_EQ(PageAfter(4).changes,
            (std::vector<protocol::Change>{{5, write, "1"}, {5, write, "2"}}));
}

// A page ends after 100,000 changes, even if none of them was selected. Wherever that is, the next
// page goes on with the entry that was not looked at, and no transaction is split.
TEST_F(RecordedChanges, APageThatGivesUpSkipsNothing) {
  ChangeHistory history(size_t{16} << 20);
  const auto apply = [&](const protocol::Operation& operation) {
    const protocol::LogIndex index = state_.last_applied() + 1;
    state_.Apply(index, protocol::Command{.id = {2, index, index}, .operation = operation});
    history.Add(protocol::Operation(operation), state_);
  };
  for (int i = 0; i < 100'002; ++i) apply(protocol::Write{"1", "0"});
  apply(protocol::Txn{{{Kind::kWrite, "1", "0"}, {Kind::kWrite, "2", "7"}}});
  apply(protocol::Write{"2", "8"});
  const protocol::LogIndex last = state_.last_applied();
  const auto write = protocol::Change::Kind::kWrite;
  for (protocol::LogIndex start = 2; start <= 6; ++start) {
    std::vector<protocol::Change> got;
    int pages = 0;
    protocol::ChangePage page;
    for (protocol::LogIndex after = start; !page.complete; after = page.since.index, ++pages) {
      size_t visited = 0;
      page = history.ReadPage({.key = "2"}, after, state_, last, &visited);
      got.append_range(page.changes);
    }
    EXPECT_EQ(pages, 2) << start;
    EXPECT_EQ(got,
              (std::vector<protocol::Change>{{last - 1, write, "2", "7"}, {last, write, "2", "8"}}))
        << start;
  }
}

TEST_F(RecordedChanges, AChangeCostsItsKeyItsValueAnd24Bytes) {
  const std::string value = TextOf(73);  // with the key, 100 bytes
  for (size_t i = 0; i < kHistoryBytes / 100; ++i) Apply(protocol::Write{"1", value});
  EXPECT_EQ(history_.compacted_index(), 0u);
  Apply(protocol::Write{"1", value});
  EXPECT_GT(history_.compacted_index(), 0u);
  EXPECT_LE(history_.compacted_index(), 2 + kHistoryBytes / 100 / 8) << "an eighth goes at a time";
}

TEST_F(RecordedChanges, TheLastEntryStaysHoweverLargeItIs) {
  state_.Configure(3, 9, Limits());
  Apply(protocol::Write{"1", "1"});
  Apply(protocol::Write{"2", TextOf(2 * kHistoryBytes)});
  ASSERT_EQ(history_.compacted_index(), 4u);
  EXPECT_EQ(PageAfter(4).changes, std::vector{all_.back()});
}

TEST(WatchedKeys, MatchesALinearSearch) {
  Random random(2);
  const auto key = [&random] {
    std::string text;
    for (uint64_t i = random.Next() % 5; i > 0; --i) text += random.Next() % 2 == 0 ? '1' : '2';
    return random.Next() % 4 == 0 ? "1" + text : Concat("\"", text, "\"");
  };
  WatchedKeys index;
  std::map<uint64_t, protocol::Watch> watches;
  for (int round = 0; round < 20'000; ++round) {
    const uint64_t number = random.Next() % 24;
    if (const auto known = watches.extract(number)) {
      index.Remove(known.mapped(), number);
    } else {
      const std::string text = number == 0 ? "" : key();
      const bool is_prefix = number % 2 == 0 && protocol::IsStringKey(text);
      watches[number] = is_prefix ? protocol::Watch{.prefix = text} : protocol::Watch{.key = text};
      index.Add(watches[number], number);
    }
    const std::string changed = key();
    std::vector<uint64_t> expected;
    for (const auto& [watcher_number, watch] : watches) {
      const bool by_prefix = watch.prefix.empty() || protocol::HasKeyPrefix(changed, watch.prefix);
      if (watch.key.empty() ? by_prefix : watch.key == changed) expected.push_back(watcher_number);
    }
    std::vector<uint64_t> found = index.Find(changed);
    std::ranges::sort(found);
    ASSERT_EQ(found, expected) << round;
  }
}

}  // namespace
}  // namespace tidemark::server
