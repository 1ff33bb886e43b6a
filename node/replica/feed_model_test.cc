// Random commands reach a chain of two copies through real feeds, which pause, resume and reload at
// random. After each page, a copy must show what the state has shown at that index.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/state_machine.h"
#include "node/replica/freshness.h"
#include "protocol/key_order.h"

namespace tidemark::replica {
namespace {

class FeedModel {
 public:
  explicit FeedModel(uint64_t seed) : random_(seed) {
    state_.BeginTerm(1, 1, 7);
    state_.Configure(1, 9, {.answer_bytes = 200});  // so a page loads three keys
    state_.RaiseLevel(2);
    state_.Apply(2, protocol::Command{.operation = protocol::RegisterWriter{"n1", 1, 1}});
    tiers_[0].store.set_keyspace(&state_);
    tiers_[1].prefix = OneIn(2) ? "" : R"("b")";
    tiers_[2].prefix = OneIn(2) ? tiers_[1].prefix : R"("b1")";
  }

  void Run() {
    for (int round = 0; round < 300 && !::testing::Test::HasFailure(); ++round) {
      Execute();
      for (Tier* const tier : {&tiers_[1], &tiers_[2]}) {
        if (OneIn(30)) Drop(tier);
        if (OneIn(10)) tier->subscribed = false;
        if (OneIn(3)) Pull(tier);
      }
    }
    for (Tier* const tier : {&tiers_[1], &tiers_[2]}) {
      for (int page = 0; page < 30; ++page) Pull(tier);
      ASSERT_TRUE(tier->copy->is_loaded());
      EXPECT_EQ(tier->copy->position()->index, state_.last_applied());
    }
  }

 private:
  struct Tier {
    std::string prefix;
    std::unique_ptr<LocalCopy> copy = std::make_unique<LocalCopy>();
    bool subscribed = false;
    bool takes_deltas = false;
    Options options;
    server::StoreView store{nullptr};
    server::ChangeHistory changes{1 << 20};
    server::ReplyBudget budget{SIZE_MAX, true};
    std::vector<protocol::Reply> replies;
    server::LinkThrottle share{&store};
    Freshness freshness{&options, &store, Incarnation(1), &share};
    server::Feeds feeds{
        "", &store, &changes, {&budget, server::RequestClass::kFeed, &replies}, &freshness};
  };

  bool OneIn(int64_t n) { return random_.Between(1, n) == 1; }

  protocol::Operation DrawOperation() {
    if (OneIn(4)) return protocol::Tick{static_cast<uint64_t>(random_.Between(1, 20))};
    using enum protocol::TxnOp::Kind;
    protocol::Txn txn;
    do {
      const std::string key = Concat("\"",
                                     OneIn(2)   ? "b"
                                     : OneIn(2) ? "a"
                                                : "c",
                                     random_.Between(8, 13), "\"");
      const std::string number = Concat(random_.Between(1, 200));
      if (OneIn(8)) return protocol::Write{key, "[0]", {}, 90};
      const protocol::TxnOp ops[] = {{kWrite, key, "[]"},
                                     {kDelete, key},
                                     {kSetTtl, key, number},
                                     {kAppend, key, number},
                                     {kAppend, key, "[]"}};
      txn.ops.push_back(ops[random_.Between(0, 4)]);
    } while (OneIn(2));
    return txn;
  }

  void Execute() {
    const protocol::LogIndex index = state_.last_applied() + 1;
    if (OneIn(40)) {
      state_.BeginTerm(index, index, 7);
    } else {
      protocol::Command command{.operation = DrawOperation()};
      if (!std::holds_alternative<protocol::Tick>(command.operation)) {
        command.id = {2, index, index};
      }
      state_.Apply(index, command);
      tiers_[0].changes.Add(std::move(command.operation), state_);
    }
    tiers_[0].store.set_applied_index(Index(index));
    shown_[index] = ItemsOf(state_);
  }

  static std::vector<protocol::PageItem> ItemsOf(const kv::Keyspace& keyspace) {
    std::vector<protocol::PageItem> items;
    for (const kv::Item* const item : keyspace.data().Select({}, 99)) {
      items.push_back(
          {std::string(item->key()), std::string(item->value()), keyspace.MetaOf(*item)});
    }
    return items;
  }

  static void Drop(Tier* tier) {
    tier->copy = std::make_unique<LocalCopy>();
    tier->subscribed = false;
  }

  // Takes one page, if there is one.
  void Pull(Tier* tier) {
    Tier& above = tier[-1];
    if (&above != &tiers_[0] && !above.copy->is_loaded()) return;
    const LocalCopy& copy = *tier->copy;
    if (!std::exchange(tier->subscribed, true)) {
      tier->takes_deltas = !OneIn(4);
      above.feeds.Add({}, {.prefix = tier->prefix,
                           .since = copy.position(),
                           .is_resuming = copy.position().has_value(),
                           .is_loading = !copy.is_loaded(),
                           .after_key = copy.last_loaded_key(),
                           .accepts_deltas = tier->takes_deltas});
    }
    above.feeds.Add({}, {.kind = protocol::FeedRequest::Kind::kCredit,
                         .prefix = tier->prefix,
                         .received_pages = 9'999});
    above.replies.clear();
    above.store.set_now(above.store.now() + Duration::Millis(1));
    above.feeds.SendDueReplies();
    if (above.replies.empty()) return;
    if (const auto* const page = std::get_if<protocol::FeedOk>(&above.replies[0].body)) {
      return Take(*page, tier);
    }
    EXPECT_LT(copy.position().value().index, above.changes.compacted_index());
    Drop(tier);
  }

  void Take(const protocol::FeedOk& page, Tier* tier) {
    LocalCopy& copy = *tier->copy;
    const bool loads = !copy.is_loaded();
    const protocol::LogIndex index = page.position.index;
    EXPECT_TRUE(tier->takes_deltas ||
                std::ranges::none_of(page.changes, &protocol::FeedChange::base_mod_index));
    ASSERT_EQ(copy.Apply(page, loads ? nullptr : &tier->changes), absl::OkStatus());
    if (loads) tier->changes.ResetAfter(index);
    tier->store.set_keyspace(&copy);
    tier->store.set_applied_index(Index(index));

    std::vector<protocol::PageItem> expected = shown_.at(index);
    std::erase_if(expected, [&](const protocol::PageItem& item) {
      if (!tier->prefix.empty() && !protocol::HasKeyPrefix(item.key, tier->prefix)) return true;
      return !copy.is_loaded() && item.key > copy.last_loaded_key() && !copy.data().Get(item.key);
    });
    EXPECT_TRUE(ItemsOf(copy) == expected) << "at index " << index;
    if (loads) return;
    const std::unique_ptr<LocalCopy> clone = copy.Clone();
    EXPECT_TRUE(ItemsOf(*clone) == expected && clone->limits() == state_.limits() &&
                clone->is_loaded());
    EXPECT_EQ(ChangesOf(*tier, tier->prefix, page), ChangesOf(tiers_[0], tier->prefix, page));
  }

  // What watchers get for the entries of `fed`.
  static std::string ChangesOf(const Tier& tier, const std::string& prefix,
                               const protocol::FeedOk& fed) {
    std::string text;
    size_t visited = 0;
    for (protocol::LogIndex after = fed.after_index; after < fed.position.index;) {
      const protocol::ChangePage page = tier.changes.ReadPage(
          {.prefix = prefix, .keys_only = !prefix.empty()}, after, tier.store.keyspace(),
          tier.store.applied_index().value(), &visited);
      for (const protocol::Change& one : page.changes) {
        if (one.index <= fed.position.index) {
          ConcatTo(&text, one.index, ":", static_cast<int>(one.kind), one.key, one.value, " ");
        }
      }
      after = page.since.index;
    }
    return text;
  }

  Random random_;
  kv::StateMachine state_;
  Tier tiers_[3];  // the first one is the node
  std::map<protocol::LogIndex, std::vector<protocol::PageItem>> shown_;
};

TEST(FedCopies, ShowWhatTheStateHasShownAtTheirPosition) {
  for (uint64_t seed = 1; seed <= 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(Concat("seed ", seed));
    FeedModel(seed).Run();
  }
}

}  // namespace
}  // namespace tidemark::replica
