// Compares scans with a sorted list of the keys.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/testing/store.h"
#include "protocol/key_order.h"

namespace tidemark::kv {

using protocol::CommandResult;
using protocol::Delete;
using protocol::Done;
using protocol::HasKeyPrefix;
using protocol::KeyLess;
using protocol::KeyMeta;
using protocol::Page;
using protocol::PageItem;
using protocol::Scan;
using protocol::Write;

namespace {

class Scanned {
 public:
  explicit Scanned(uint64_t seed) : random_(seed), common_(Below(3) * 11, 'p') {}

  uint64_t Below(uint64_t n) { return random_.Next() % n; }
  Store& store() { return store_; }

  // Values have all sizes, so that items are moved.
  void Change() {
    const std::string key = Key();
    if (Below(4) == 0) {
      store_.Execute(Delete{key});
      keys_.erase(key);
    } else {
      store_.Execute(Write{key, keys_[key] = std::string(Below(80) + 1, '7')});
    }
  }

  void Check() {
    Scan scan{.limit = Below(300) + 1, .reverse = Below(2) == 0};
    if (Below(2) == 0) scan.prefix = Text(2);
    if (scan.prefix.empty() && Below(2) == 0) scan.start = Key();
    if (scan.prefix.empty() && Below(2) == 0) scan.end = Key();
    if (Below(3) == 0) scan.after = Key();
    std::vector<PageItem> expected;
    for (const auto& [key, value] : keys_) {
      if (Selects(scan, key)) expected.push_back({key, value, {}});
    }
    if (scan.reverse) std::ranges::reverse(expected);
    Scan count = scan;
    count.count_only = true;
    ASSERT_EQ(store_->Scan(count), (Page{{}, expected.size(), ""}));
    std::vector<PageItem> found;
    do {
      const Page page = store_->Scan(scan);
      ASSERT_EQ(page.count, std::min(scan.limit, expected.size() - found.size()));
      found.append_range(page.items);
      ASSERT_EQ(page.next_key.empty(), found.size() == expected.size());
      scan.after = page.next_key;
    } while (!scan.after.empty());
    ASSERT_EQ(found, expected);
  }

 private:
  static bool Selects(const Scan& scan, const std::string& key) {
    if (!scan.prefix.empty() && !HasKeyPrefix(key, scan.prefix)) return false;
    if (!scan.start.empty() && KeyLess(key, scan.start)) return false;
    if (!scan.end.empty() && !KeyLess(key, scan.end)) return false;
    return scan.after.empty() ||
           (scan.reverse ? KeyLess(key, scan.after) : KeyLess(scan.after, key));
  }

  std::string Text(uint64_t max_pieces) {
    static const char* const kPieces[] = {"a",   "b",    "!",      "é", "0123456789ab",
                                          "\\n", "\\\"", "\\u0000"};
    std::string text = "\"" + (Below(4) == 0 ? "" : common_);
    for (uint64_t n = Below(max_pieces + 1); n > 0; --n) {
      text += kPieces[Below(Below(4) == 0 ? 8 : 5)];
    }
    return text + "\"";
  }
  std::string Key() {
    if (Below(6) > 0) return Text(5);
    const std::string number = std::to_string(Below(200));
    return Below(2) == 0 ? number : "[" + std::string(Below(3) * 130, '1') + number + "]";
  }

  Random random_;
  std::string common_;
  Store store_;
  std::map<std::string, std::string, decltype(&KeyLess)> keys_{&KeyLess};
};

TEST(OrderedScans, MatchASortedList) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Scanned scanned(seed);
    for (int round = 0; round < 6; ++round) {
      if (round == 4) scanned.store()->BeginSnapshot();
      for (uint64_t n = scanned.Below(1500); n > 0; --n) scanned.Change();
      if (round == 2) scanned.store().ReloadFromSnapshot();
      for (int i = 0; i < 10; ++i) ASSERT_NO_FATAL_FAILURE(scanned.Check());
    }
  }
}

TEST(OrderedScans, FillAPageUpToTheLargestAnswer) {
  Store store(kKeyVersionsLevel, {.answer_bytes = 300});
  store.Execute(Write{"1", std::string(400, '7'), {}, 50});
  for (const char* key : {"2", "3", "4"}) store.Execute(Write{key, std::string(100, '7')});
  EXPECT_EQ(store->Scan({}).next_key, "1") << "a page has a key, however large";
  EXPECT_EQ(store->Scan({.after = "1"}).next_key, "3");
  EXPECT_EQ(store->Scan({.keys_only = true}).count, 4u);
  EXPECT_EQ(store->Scan({.limit = 1, .keys_only = true, .meta = true}),
            (Page{{{"1", "", KeyMeta{3, Store::kStamp, 50}}}, 1, "1"}));
}

TEST(OrderedScans, CountByPages) {
  Store store;
  for (int i = 0; i < 250'010; ++i) store.Execute(Write{std::to_string(i), "1"});
  EXPECT_EQ(store->Scan({.count_only = true}), (Page{{}, 250'000, "249999"}));
  EXPECT_EQ(store->Scan({.after = "249999", .count_only = true}), (Page{{}, 10, ""}));
}

// Only a faulty peer sends such keys, but no input stops a node.
TEST(OrderedScans, KeepTextsApartThatAreNotCanonical) {
  Store store;
  const std::vector<std::string> keys = {
      "\"A\"", "\"\\u0041\"", "\"\\u-001\"", "\"\xff\"", "\"A'", "\"", "", "1"};
  for (const std::string& key : keys) store.Execute(Write{key, "1"});
  store.ReloadFromSnapshot();
  EXPECT_EQ(store->Scan({.count_only = true}).count, keys.size());
  for (const std::string& key : keys) EXPECT_EQ(store.Execute(Delete{key}), CommandResult(Done{}));
  EXPECT_EQ(store->Scan({}), Page());
}

}  // namespace
}  // namespace tidemark::kv
