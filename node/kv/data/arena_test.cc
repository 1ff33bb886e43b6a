// Tests that the memory of deleted keys comes back, and that nobody notices when items move.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/data/item_store.h"
#include "node/kv/snapshot/snapshot_slice.h"

namespace tidemark::kv {

using protocol::LogIndex;
using protocol::Scan;

namespace {

class MovingItems : public testing::Test {
 protected:
  static constexpr size_t kKeys = 20'000;

  struct Stored {
    std::string text;
    KeyVersion version;
  };

  static std::string KeyAt(size_t number) { return Concat("\"", 100'000 + number, "\""); }

  void Put(size_t number, size_t bytes) {
    const Stored stored{Concat(++index_, std::string(bytes, '0')),
                        {index_, 0, number % 20 == 0 ? 1 + random_.Next() % 100 : 0}};
    data_.Put(KeyAt(number), stored.text, stored.version);
    model_[KeyAt(number)] = stored;
  }
  void Erase(size_t number) {
    ASSERT_EQ(data_.Erase(KeyAt(number)), model_.erase(KeyAt(number)) > 0);
  }
  void Fill(size_t bytes = 200) {
    for (size_t number = 0; number < kKeys; ++number) Put(number, bytes);
  }
  void KeepEveryTenth() {
    for (size_t number = 0; number < kKeys; ++number) {
      if (number % 10 != 0) Erase(number);
    }
  }
  // Returns the number of slices.
  size_t DefragmentAll() {
    size_t slices = 0;
    for (; data_.is_fragmented(); ++slices) data_.Defragment();
    return slices;
  }

  // The keys that expire, in that order.
  std::vector<std::string> Due() const {
    std::vector<std::pair<uint64_t, std::string>> due;
    for (const auto& [key, stored] : model_) {
      if (stored.version.expires()) due.emplace_back(stored.version.deadline_ms, key);
    }
    std::ranges::sort(due);
    std::vector<std::string> keys;
    keys.reserve(due.size());
    for (const auto& [deadline, key] : due) keys.push_back(key);
    return keys;
  }

  void ExpectOrder(bool reverse) {
    std::vector<std::string> keys;
    keys.reserve(model_.size());
    for (const auto& [key, stored] : model_) keys.push_back(key);
    if (reverse) std::ranges::reverse(keys);
    Scan scan;
    scan.reverse = reverse;
    const std::vector<const Item*> items = data_.Select(scan, SIZE_MAX);
    ASSERT_EQ(items.size(), keys.size());
    for (size_t i = 0; i < keys.size(); ++i) ASSERT_EQ(items[i]->key(), keys[i]);
    // One of these pages ends where the moved items do.
    for (size_t max = 1; max <= keys.size(); ++max) {
      const KeyCount counted = data_.CountKeys(scan, max);
      ASSERT_EQ(counted.count, max);
      ASSERT_EQ(counted.last, items[max - 1]);
      ASSERT_EQ(counted.has_more, max < keys.size());
    }
    ASSERT_EQ(data_.Select(scan, keys.size() / 2).size(), keys.size() / 2);
  }

  void ExpectAsTheModel() {
    ItemStore direct;
    for (const auto& [key, stored] : model_) {
      ASSERT_EQ(data_.Get(key), stored.text);
      direct.Put(key, stored.text, stored.version);
    }
    ASSERT_EQ(data_.hash(), direct.hash());
    ExpectOrder(/*reverse=*/false);
    ExpectOrder(/*reverse=*/true);
    ItemStore fork(&data_);
    for (const std::string& key : Due()) {
      ASSERT_EQ(fork.FirstExpiring(ExpiryQueue::kHasDeadline)->key(), key);
      fork.Erase(key);
    }
    ASSERT_EQ(fork.FirstExpiring(ExpiryQueue::kHasDeadline), nullptr);
  }

  Random random_{1};
  LogIndex index_ = 0;
  ItemStore data_;
  std::map<std::string, Stored> model_;
};

TEST_F(MovingItems, DefragmentationFreesMemoryIncrementally) {
  Fill(1'500);
  EXPECT_FALSE(data_.is_fragmented());
  const size_t held = data_.pooled_bytes();
  KeepEveryTenth();
  EXPECT_GT(DefragmentAll(), 3u);
  EXPECT_LE(data_.pooled_bytes(), held / 6);
  ExpectAsTheModel();
}

TEST_F(MovingItems, DefragmentationNeedsLittleFurtherMemory) {
  Fill(1'000);
  for (size_t number = 0; number < kKeys; number += 4) Erase(number);
  const size_t held = data_.pooled_bytes();
  while (data_.is_fragmented()) {
    data_.Defragment();
    ASSERT_LT(data_.pooled_bytes(), held + held / 8);
  }
  EXPECT_LT(data_.pooled_bytes(), held * 7 / 8);
}

// Nobody calls Defragment while a start replays the log.
TEST_F(MovingItems, GrowingValuesCloseTheirOwnGapsDuringALoad) {
  data_.BeginLoad();
  for (size_t bytes = 900; bytes <= 1'500; bytes += 200) {
    Fill(bytes);
    EXPECT_LT(data_.pooled_bytes(), data_.memory_use().live_bytes * 7 / 5) << bytes;
  }
  data_.EndLoad();
  KeepEveryTenth();
  ExpectAsTheModel();
}

TEST_F(MovingItems, MemoryUseCountsOldValuesUntilTheyAreFreed) {
  data_.Put("\"a\"", std::string(1'000, '1'));
  data_.BeginSnapshot();
  data_.Put("\"a\"", "2");
  data_.Put("\"a\"", std::string(5'000, '3'));
  EXPECT_NEAR(data_.memory_use().pinned_bytes, 1'100, 100);
  data_.EndSnapshot();
  while (data_.is_fragmented()) data_.Defragment();
  EXPECT_EQ(data_.memory_use().pinned_bytes, 0u);
}

TEST_F(MovingItems, PresentMemoryLeavesOutWhatACopyRetains) {
  Put(1, 1'200);
  const MemoryUse small = data_.memory_use();
  EXPECT_GT(small.live_bytes, data_.bytes());
  data_.BeginSnapshot();
  Put(1, 2'000);
  Put(1, 1'200);
  EXPECT_EQ(data_.memory_use().live_bytes, small.live_bytes);
  Erase(1);
  EXPECT_EQ(data_.memory_use().live_bytes, 0u);
}

// Otherwise a restarted leader would admit more than its followers hold.
TEST_F(MovingItems, EqualDataTakesEqualMemoryWhateverItsHistory) {
  const std::string key = KeyAt(0);
  data_.Put(key, "[]");
  for (int i = 0; i < 20'000; ++i) {
    const std::string digits(1 + random_.Next() % (size_t{2} << random_.Next() % 16), '1');
    const uint64_t kind = random_.Next() % 4;
    if (kind == 0) {
      data_.Put(key, Concat("[", digits, "]"), {++index_, random_.Next() % 2, 0});
    } else if (kind == 1) {
      data_.SetExpiry(*data_.FindItem(key), {++index_, 5, 0});
    } else {
      data_.Append(key, digits, ++index_);
    }
    ItemStore loaded;
    loaded.Put(key, data_.FindItem(key)->value(), data_.FindItem(key)->version());
    ASSERT_EQ(data_.memory_use().live_bytes, loaded.memory_use().live_bytes) << i;
    ASSERT_EQ(data_.hash(), loaded.hash()) << i;
  }
}

TEST_F(MovingItems, ACopyKeepsTheFormerLifetimeOfAMovedItem) {
  Fill(Item::kLongValueBytes);
  KeepEveryTenth();
  data_.BeginSnapshot();
  for (const auto& [key, stored] : model_) data_.SetExpiry(*data_.FindItem(key), {++index_, 5, 0});
  EXPECT_GT(DefragmentAll(), 0u);
  std::vector<StatePart> parts;
  for (bool all = false; !all;) {
    SnapshotSlice slice(20'000, &parts);
    all = data_.NextSnapshotParts(&slice);
    for (const StatePart& part : std::exchange(parts, {})) {
      ASSERT_EQ(std::get<KeyPart>(part).version.ttl_ms, 0u);
    }
  }
}

TEST_F(MovingItems, StayReadableAndWritableDuringDefragmentation) {
  Fill();
  Put(10, 50'000);
  KeepEveryTenth();
  ASSERT_TRUE(data_.is_fragmented());
  while (data_.is_fragmented()) {
    data_.Defragment();
    for (int i = 0; i < 200; ++i) {
      Put(random_.Next() % kKeys / 5 * 5, random_.Next() % 400);
      Erase(random_.Next() % kKeys / 5 * 5);
    }
    ASSERT_NO_FATAL_FAILURE(ExpectAsTheModel());
  }
}

TEST_F(MovingItems, DefragmentationDoesNotDisturbACopy) {
  Fill();
  KeepEveryTenth();
  const size_t held = data_.pooled_bytes();
  const std::map<std::string, Stored> copied = model_;
  data_.BeginSnapshot();
  size_t parts_seen = 0;
  for (bool all = false; !all;) {
    if (parts_seen > 0) DefragmentAll();
    // Something else takes the memory that the items had.
    const std::vector<std::string> others(20, std::string(250'000, '\x7f'));
    for (int i = 0; i < 100; ++i) Put(random_.Next() % kKeys / 10 * 10, 300);
    std::vector<StatePart> parts;
    SnapshotSlice slice(20'000, &parts);
    all = data_.NextSnapshotParts(&slice);
    for (const StatePart& part : parts) {
      const auto& key = std::get<KeyPart>(part);
      ASSERT_EQ(key.value, copied.at(std::string(key.key)).text);
    }
    parts_seen += parts.size();
  }
  data_.EndSnapshot();
  EXPECT_EQ(parts_seen, copied.size());
  EXPECT_LT(data_.pooled_bytes(), held / 2);
  ExpectAsTheModel();
}

TEST_F(MovingItems, MemoryRetainedForACopyIsFreed) {
  Fill();
  data_.BeginSnapshot();
  for (size_t number = 0; number < kKeys; ++number) Erase(number);
  data_.EndSnapshot();
  EXPECT_GT(DefragmentAll(), 0u);
  EXPECT_EQ(data_.pooled_bytes(), 0u);
}

TEST_F(MovingItems, DoNotDisturbAFork) {
  Fill();
  KeepEveryTenth();
  ItemStore fork(&data_);
  size_t passed = 0;
  for (const std::string& key : Due()) {
    ASSERT_EQ(fork.FirstExpiring(ExpiryQueue::kHasDeadline)->key(), key);
    fork.Erase(key);
    if (++passed != 100) continue;
    EXPECT_GT(DefragmentAll(), 0u);
    // Something else takes the memory that the items had.
    const std::vector<std::string> others(100, std::string(200'000, '\x7f'));
    ASSERT_NE(fork.FirstExpiring(ExpiryQueue::kHasDeadline), nullptr) << others.size();
  }
}

}  // namespace
}  // namespace tidemark::kv
