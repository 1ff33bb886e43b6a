// Compares the ordered index with a sorted set, while its leaves split, merge and change prefixes.
#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/data/item_store.h"
#include "protocol/key_order.h"

namespace tidemark::kv {
namespace {

class OrderedFamilies {
 public:
  explicit OrderedFamilies(uint64_t seed) : random_(seed) {}

  ItemStore& data() { return data_; }

  void Add(int count) {
    while (count-- > 0) data_.Put(*keys_.insert(Key()).first, "1");
  }
  void KeepOneIn(uint64_t count) {
    std::erase_if(keys_, [&](const std::string& key) {
      if (Below(count) == 0) return false;
      EXPECT_TRUE(data_.Erase(key));
      return true;
    });
  }
  void Check() {
    ASSERT_TRUE(Scanned({}) == std::vector(keys_.begin(), keys_.end()));
    for (int i = 0; i < 30; ++i) {
      const std::string key = Key();
      ASSERT_TRUE(Scanned({.after = key}) == std::vector(keys_.upper_bound(key), keys_.end()));
      ASSERT_TRUE(Scanned({.end = key, .reverse = true}) ==
                  std::vector(std::reverse_iterator(keys_.lower_bound(key)), keys_.rend()));
    }
  }

 private:
  uint64_t Below(uint64_t n) { return random_.Next() % n; }

  // One family's prefix is the beginning of another's, and some keys end where a prefix does.
  std::string Key() {
    static constexpr std::array kFamilies = {"", "user:", "user:profile:picture:", "user:\\n",
                                             "session:0000000000000000:"};
    static constexpr std::array kEnds = {"", "", "", "\\\"", "/a/long/path/1", "/a/long/path/2"};
    const std::string number = Concat(Below(3'000)).substr(Below(50) == 0 ? 1 : 0);
    if (Below(8) == 0) return Concat(1, number);
    return Concat("\"", kFamilies[Below(kFamilies.size())], number, kEnds[Below(kEnds.size())],
                  "\"");
  }
  std::vector<std::string> Scanned(const protocol::Scan& scan) const {
    std::vector<std::string> keys;
    for (const Item* item : data_.Select(scan, SIZE_MAX)) keys.emplace_back(item->key());
    return keys;
  }

  Random random_;
  ItemStore data_;
  std::set<std::string, decltype(&protocol::KeyLess)> keys_{&protocol::KeyLess};
};

TEST(OrderedKeys, StayInOrderWhileTheyGrowAndShrink) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(Concat("seed ", seed));
    OrderedFamilies families(seed);
    if (seed % 2 == 0) {
      families.data().BeginLoad();
      families.Add(5'000);
      families.KeepOneIn(2);
      families.data().EndLoad();
    }
    for (const uint64_t kept : {2, 6, 30, 1'000'000, 4}) {
      families.Add(4'000);
      ASSERT_NO_FATAL_FAILURE(families.Check());
      families.KeepOneIn(kept);
      ASSERT_NO_FATAL_FAILURE(families.Check());
    }
  }
}

TEST(OrderedKeys, ALoadSortsTheFewKeysThatLackThePrefixOfTheOthers) {
  std::vector<std::string> keys;
  for (int i = 0; i < 5'000; ++i) keys.push_back(Concat("\"session:", i * 7 % 5'000, "\""));
  // A sample looks at none of these.
  keys[1] = "\"a:session:5\"";
  keys[2] = "\"z\"";
  keys[3] = "\"session:\"";
  keys[4] = "7";
  ItemStore data;
  data.BeginLoad();
  for (const std::string& key : keys) data.Put(key, "1");
  data.EndLoad();
  std::ranges::sort(keys, protocol::KeyLess);
  const std::vector<const Item*> items = data.Select({}, SIZE_MAX);
  ASSERT_EQ(items.size(), keys.size());
  for (size_t i = 0; i < keys.size(); ++i) ASSERT_EQ(items[i]->key(), keys[i]);
  for (const std::string& key : keys) ASSERT_TRUE(data.Erase(key));
}

}  // namespace
}  // namespace tidemark::kv
