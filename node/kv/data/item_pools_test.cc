#include "node/kv/data/item_pools.h"

#include <vector>

#include "gtest/gtest.h"

namespace tidemark::kv {
namespace {

TEST(ItemPools, MoveALargePoolOnlyIfItsGapsExceedATwelfthOfItsItems) {
  constexpr size_t kBlock = 1'024;
  ItemPools pools;
  std::vector<void*> blocks(13'000);
  for (void*& block : blocks) block = pools.PoolFor(0)->Allocate(kBlock);
  for (size_t i = 0; i < 900; ++i) pools.PoolFor(0)->Deallocate(blocks[i], kBlock);
  EXPECT_FALSE(pools.ShouldDefragment());
  for (size_t i = 900; i < 1'100; ++i) pools.PoolFor(0)->Deallocate(blocks[i], kBlock);
  EXPECT_TRUE(pools.ShouldDefragment());
}

}  // namespace
}  // namespace tidemark::kv
