#include "node/kv/data/item.h"

#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/data/block_pool.h"
#include "node/kv/hash.h"

namespace tidemark::kv {
namespace {

class ItemTest : public testing::Test {
 protected:
  Item* New(std::string_view key, std::string_view text) {
    return Item::New(&blocks_, key, text, 7);
  }
  // Appends in place if `element` fits, otherwise in a new item. Returns whether it was in place.
  bool Append(std::string_view element, Item** list) {
    if ((*list)->CanAppend(element, sizing_)) {
      (*list)->Append(element);
      return true;
    }
    Item* former = std::exchange(*list, Item::CopyAndAppend(&blocks_, **list, element, 7, sizing_));
    former->Delete(&blocks_);
    return false;
  }

  BlockPool blocks_;
  BlockSizing sizing_ = BlockSizing::kExact;
};

TEST_F(ItemTest, AppendingGivesTheTextAndTheHashOfWritingItWhole) {
  Item* grown = Item::NewList(&blocks_, "\"k\"", "0", 7, sizing_);
  std::string whole = "[0";
  for (int i = 0; i < 300; ++i) {
    const std::string element = std::string(static_cast<size_t>(i % 11), '9') + "1";
    Append(element, &grown);
    whole += "," + element;
    ASSERT_EQ(grown->value(), whole + "]");
    ASSERT_EQ(grown->Hash(), New("\"k\"", whole + "]")->Hash()) << grown->value();
  }
}

TEST_F(ItemTest, ListGrowthIsAmortized) {
  Item* list = Item::NewList(&blocks_, "1", "1", 7, sizing_);
  size_t copied = 0;
  for (int i = 0; i < 500'000; ++i) copied += Append("1", &list) ? 0 : list->value().size();
  EXPECT_LT(copied, 8 * list->value().size());
}

TEST_F(ItemTest, ALooseListGrowsByHalf) {
  sizing_ = BlockSizing::kWithSpare;
  Item* list = Item::NewList(&blocks_, "1", "1", 7, sizing_);
  size_t moves = 0;
  for (int i = 0; i < 100'000; ++i) moves += Append("1", &list) ? 0 : 1;
  EXPECT_LT(moves, 30u);
}

TEST_F(ItemTest, AssignReplacesTextAndHash) {
  Item* item = New("1", "[1,2,3,4,5,6,7,8,9]");
  ASSERT_TRUE(item->CanHold(3, false, BlockSizing::kWithSpare));
  item->Assign(HashText(0, "1"), "[7]");
  item->Append("8");
  EXPECT_EQ(item->key(), "1");
  EXPECT_EQ(item->value(), "[7,8]");
  EXPECT_EQ(item->epoch(), 7u);
  EXPECT_EQ(item->Hash(), New("1", "[7,8]")->Hash());
}

TEST_F(ItemTest, ALooseBlockIsReusedOnlyForAValueOfSimilarSize) {
  const Item* item = New("1", std::string(1000, '1'));
  EXPECT_TRUE(item->CanHold(1000, false, BlockSizing::kWithSpare));
  EXPECT_TRUE(item->CanHold(500, false, BlockSizing::kWithSpare));
  EXPECT_FALSE(item->CanHold(100, false, BlockSizing::kWithSpare));
  EXPECT_FALSE(item->CanHold(1200, false, BlockSizing::kWithSpare));
}

TEST_F(ItemTest, TheHashTellsKeysAndTextsApart) {
  EXPECT_NE(New("1", "2")->Hash(), New("2", "1")->Hash());
  EXPECT_NE(New("1", "2")->Hash(), New("1", "\"2\"")->Hash());
  for (size_t n = 1; n < 40; ++n) {
    const std::string zeros(n, '\0');
    EXPECT_NE(HashText(1, zeros), HashText(1, zeros + '\0')) << n;
    for (size_t at = 0; at < n; ++at) {
      std::string changed = zeros;
      changed[at] = 1;
      EXPECT_NE(HashText(1, zeros), HashText(1, changed)) << at << " of " << n;
    }
  }
}

// States are compared between processes, so the hash must not depend on the process.
TEST_F(ItemTest, TheHashIsTheSameInEveryProcess) {
  EXPECT_EQ(HashText(0, ""), 0x0u);
  EXPECT_EQ(HashText(7, "[1,2,3,4,5]"), 0xd9fefc72c5aacb54u);
}

TEST_F(ItemTest, BlocksAreReusedAndDoNotOverlap) {
  Random random(1);
  std::map<char*, size_t> taken;
  for (int i = 0; i < 20'000; ++i) {
    if (taken.empty() || random.Between(0, 2) > 0) {
      const size_t bytes = BlockPool::RoundUp(static_cast<size_t>(random.Between(8, 1500)));
      char* block = static_cast<char*>(blocks_.Allocate(bytes));
      const auto [at, is_new] = taken.emplace(block, bytes);
      ASSERT_TRUE(is_new);
      ASSERT_EQ(reinterpret_cast<uintptr_t>(block) % 8, 0u);
      ASSERT_TRUE(at == taken.begin() || std::prev(at)->first + std::prev(at)->second <= block);
      ASSERT_TRUE(std::next(at) == taken.end() || block + bytes <= std::next(at)->first);
    } else {
      const auto any = taken.lower_bound(taken.begin()->first + random.Between(0, 100'000));
      const auto at = any == taken.end() ? taken.begin() : any;
      blocks_.Deallocate(at->first, at->second);
      taken.erase(at);
    }
  }
}

TEST_F(ItemTest, ABlockWastesAQuarterAtMost) {
  for (size_t bytes = 32; bytes < 5000; ++bytes) {
    ASSERT_GE(BlockPool::RoundUp(bytes), bytes);
    ASSERT_LE(BlockPool::RoundUp(bytes), bytes + bytes / 4);
    ASSERT_EQ(BlockPool::RoundUp(BlockPool::RoundUp(bytes)), BlockPool::RoundUp(bytes));
  }
}

TEST_F(ItemTest, OnlyAListIsAList) {
  EXPECT_TRUE(IsList("[]"));
  EXPECT_TRUE(IsList("[[1]]"));
  for (const char* other : {"", "[", "]", "1", "null", "\"[]\"", "{\"a\":[]}"}) {
    EXPECT_FALSE(IsList(other)) << other;
  }
}

}  // namespace
}  // namespace tidemark::kv
