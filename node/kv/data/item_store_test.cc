// Tests ItemStore with many keys: spreading them over tables, and copying them while they change.
#include "node/kv/data/item_store.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/hash.h"
#include "node/kv/snapshot/snapshot_slice.h"

namespace tidemark::kv {
namespace {

using Map = std::map<std::string, std::string>;

// Makes the same changes to a ItemStore and to a map.
class Changer {
 public:
  explicit Changer(uint64_t seed) : random_(seed), keys_(Below(5) < 2 ? 40 : 4000) {}

  uint64_t Below(uint64_t n) { return random_.Next() % n; }

  void Change() {
    const std::string key = std::to_string(Below(keys_));
    const uint64_t what = Below(8);
    if (what < 2) return Erase(key);
    if (what < 5) return Put(key, std::string(Below(60) + 1, '7'));
    if (map_.contains(key) && !IsList(map_[key])) return Put(key, "[]");
    Append(key, std::to_string(Below(1000)));
  }

  ItemStore& data() { return data_; }
  const Map& map() const { return map_; }

 private:
  void Put(const std::string& key, const std::string& text) {
    data_.Put(key, text);
    map_[key] = text;
  }
  void Append(const std::string& key, const std::string& element) {
    data_.Append(key, element);
    std::string& list = map_.try_emplace(key, "[]").first->second;
    list.pop_back();
    list += (list.size() > 1 ? "," : "") + element + "]";
  }
  void Erase(const std::string& key) { ASSERT_EQ(data_.Erase(key), map_.erase(key) > 0) << key; }

  Random random_;
  uint64_t keys_;
  ItemStore data_;
  Map map_;
};

void ExpectSame(const ItemStore& data, const Map& map) {
  ASSERT_EQ(data.size(), map.size());
  ItemStore fresh;
  for (const auto& [key, text] : map) {
    ASSERT_EQ(data.Get(key), text) << key;
    fresh.Put(key, text);
  }
  ASSERT_EQ(data.hash(), fresh.hash());
}

// Collects what a copy returns.
class Given {
 public:
  // Returns true when there is no more.
  bool Take(size_t bytes, ItemStore* data) {
    std::vector<StatePart> parts;
    SnapshotSlice slice(bytes, &parts);
    const bool all = data->NextSnapshotParts(&slice);
    for (const StatePart& part : parts) {
      const auto& one = std::get<KeyPart>(part);
      keys_.emplace_back(one.key, one.value);
    }
    return all;
  }

  void Expect(const Map& map) const {
    Map given;
    uint64_t last = 0;
    for (const auto& [key, text] : keys_) {
      given.emplace(key, text);
      ASSERT_GE(HashText(0, key), last) << "out of order";
      last = HashText(0, key);
    }
    ASSERT_EQ(keys_.size(), given.size()) << "a key came twice";
    ASSERT_EQ(given, map);
  }

 private:
  std::vector<std::pair<std::string, std::string>> keys_;
};

// Makes several copies while keys change. Returns how many were completed.
int CopyAgainAndAgain(uint64_t seed) {
  Changer changer(seed);
  for (uint64_t n = changer.Below(6000); n > 0; --n) changer.Change();
  int whole = 0;
  for (uint64_t copies = 0; copies < 6; ++copies) {
    const Map frozen = changer.map();
    Given given;
    changer.data().BeginSnapshot();
    const uint64_t changes = changer.Below(60);
    const size_t bytes = changer.Below(6000) + 1;
    bool all = false;
    while (!all && changer.Below(400) > 0) {
      all = given.Take(bytes, &changer.data());
      for (uint64_t n = 0; n < changes; ++n) changer.Change();
    }
    changer.data().EndSnapshot();
    if (all) given.Expect(frozen);
    whole += all ? 1 : 0;
    ExpectSame(changer.data(), changer.map());
    if (testing::Test::HasFatalFailure()) return whole;
  }
  return whole;
}

TEST(DataTest, CopyIsAPointInTimeView) {
  int whole = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    whole += CopyAgainAndAgain(seed);
    if (HasFatalFailure()) return;
  }
  EXPECT_GT(whole, 120);
}

// Writes, renews and deletes long and short values. The keys share a few hash tables and one memory
// pool, as in a large store. So slices end within a table, and deletions leave enough gaps for
// defragmentation.
class Renewer {
 public:
  using Versions = std::map<std::string, std::pair<std::string, KeyVersion>>;

  explicit Renewer(uint64_t seed) : random_(seed) {
    for (int number = 0; keys_.size() < 300; ++number) {
      const std::string key = std::to_string(number);
      if (HashText(0, key) >> 56 == 0) keys_.push_back(key);
    }
  }

  // Returns how many steps of defragmentation were done during the copy.
  int CopyWhileChanging() {
    for (const std::string& key : keys_) Put(key);
    const Versions frozen = model_;
    Versions copied;
    int steps = 0;
    data_.BeginSnapshot();
    const uint64_t changes = Below(60);
    for (bool all = false; !all;) {
      std::vector<StatePart> parts;
      SnapshotSlice slice(Below(8'000), &parts);
      all = data_.NextSnapshotParts(&slice);
      for (const StatePart& part : parts) {
        const auto& one = std::get<KeyPart>(part);
        copied[std::string(one.key)] = {std::string(one.value), one.version};
      }
      for (uint64_t n = 0; n < changes; ++n) Change(keys_[Below(keys_.size())]);
      if (Below(3) > 0 || !data_.is_fragmented()) continue;
      const size_t pooled = data_.pooled_bytes();
      data_.Defragment();
      steps += data_.pooled_bytes() != pooled ? 1 : 0;
    }
    data_.EndSnapshot();
    EXPECT_TRUE(copied == frozen);
    return steps;
  }

 private:
  uint64_t Below(uint64_t n) { return random_.Next() % n; }

  void Put(const std::string& key) {
    const uint64_t bytes = Below(4) == 0 ? Item::kLongValueBytes - 2 + Below(4) : 1 + Below(6'000);
    const KeyVersion version{++index_, Below(2), 0};
    model_[key] = {std::string(bytes, static_cast<char>('1' + Below(9))), version};
    data_.Put(key, model_[key].first, version);
  }
  void Change(const std::string& key) {
    const uint64_t what = Below(4);
    if (what == 0) return Put(key);
    if (!model_.contains(key)) return;
    if (what == 1) {
      model_.erase(key);
      EXPECT_TRUE(data_.Erase(key));
      return;
    }
    model_[key].second = {++index_, 1 + Below(1'000), 0};
    data_.SetExpiry(*data_.FindItem(key), model_[key].second);
  }

  Random random_;
  std::vector<std::string> keys_;
  uint64_t index_ = 0;
  ItemStore data_;
  Versions model_;
};

TEST(DataTest, CopyKeepsTheVersionsOfValuesThatAreRenewedMeanwhile) {
  int steps = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Renewer renewer(seed);
    for (int copies = 0; copies < 4; ++copies) steps += renewer.CopyWhileChanging();
  }
  EXPECT_GT(steps, 20);
}

TEST(DataTest, ASliceIsOfAboutTheSizeThatIsAskedFor) {
  ItemStore data;
  for (int i = 0; i < 5000; ++i) data.Put("key" + std::to_string(i), std::string(100, '1'));
  data.BeginSnapshot();
  for (bool all = false; !all;) {
    std::vector<StatePart> parts;
    SnapshotSlice slice(10'000, &parts);
    all = data.NextSnapshotParts(&slice);
    EXPECT_GE(parts.size(), all ? 0u : 90u);
    EXPECT_LE(parts.size(), 100u);
  }
}

// Otherwise a node that is written to would grow until it is killed.
TEST(DataTest, TheMemoryOfFormerValuesIsUsedAgain) {
  for (const bool copies : {false, true}) {
    SCOPED_TRACE(copies ? "replaced during copies" : "replaced at other times");
    ItemStore data;
    size_t held = 0;
    for (size_t round = 0; round < 100; ++round) {
      if (copies) data.BeginSnapshot();
      for (size_t key = 0; key < 100; ++key) {
        data.Put(std::to_string(key), std::string((round * 97 + key) % 900 + 1, '1'));
        if (key % 4 == 0) data.Erase(std::to_string(key));
      }
      if (copies) data.EndSnapshot();
      if (round == 10) held = data.pooled_bytes();
    }
    EXPECT_LE(data.pooled_bytes(), held + 16 * (32 << 10)) << "32 KiB for each pool";
  }
}

// If values are large, a single table is copied in several slices.
TEST(DataTest, LargeValuesComeOneByOne) {
  Changer changer(1);
  for (int i = 0; i < 20; ++i) changer.data().Put("k" + std::to_string(i), std::string(5000, '1'));
  changer.data().BeginSnapshot();
  int slices = 0;
  for (bool all = false; !all; ++slices) {
    std::vector<StatePart> parts;
    SnapshotSlice slice(1000, &parts);
    all = changer.data().NextSnapshotParts(&slice);
    EXPECT_LE(parts.size(), 1u);
  }
  EXPECT_GE(slices, 20);
}

TEST(DataTest, ForkGrowsWithoutChangingItsBase) {
  ItemStore base;
  for (int i = 0; i < 100; ++i) base.Put(std::to_string(i), "1");
  ItemStore fork(&base);
  for (int i = 50; i < 3000; ++i) fork.Put(std::to_string(i), "2");
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(fork.Erase(std::to_string(i)));
  EXPECT_EQ(fork.size(), 2990u);
  EXPECT_EQ(fork.Get("5"), std::nullopt);
  EXPECT_EQ(fork.Get("10"), "1");
  EXPECT_EQ(fork.Get("50"), "2");
  EXPECT_EQ(base.size(), 100u);
  EXPECT_EQ(base.Get("5"), "1");
}

TEST(DataDeathTest, CopyingAForkOrCopyingTwiceAborts) {
  ItemStore base;
  ItemStore fork(&base);
  EXPECT_DEATH(fork.BeginSnapshot(), "base_ == nullptr");
  base.BeginSnapshot();
  EXPECT_DEATH(base.BeginSnapshot(), "snapshot_");
}

TEST(ForkOfData, SizesItsItemsAsItsBaseDoes) {
  for (const BlockSizing sizing : {BlockSizing::kExact, BlockSizing::kWithSpare}) {
    ItemStore base;
    base.set_sizing(sizing);
    ItemStore fork(&base);
    fork.Append("1", std::string(3'000, '1'));
    EXPECT_EQ(fork.CanAppendInPlace(*fork.FindItem("1"), std::string(1'400, '1')),
              sizing == BlockSizing::kWithSpare);
  }
}

TEST(AppendInPlace, IsNotForAListThatABaseOrASnapshotStillNeeds) {
  ItemStore data;
  data.Append("1", std::string(3'000, '1'));
  const Item& list = *data.FindItem("1");
  EXPECT_TRUE(data.CanAppendInPlace(list, "2"));
  EXPECT_FALSE(ItemStore(&data).CanAppendInPlace(list, "2"));
  data.BeginSnapshot();
  EXPECT_FALSE(data.CanAppendInPlace(list, "2"));
}

}  // namespace
}  // namespace tidemark::kv
