#include "node/kv/data/item_pools.h"

#include <cstddef>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::kv {
namespace {

// Returns the work of the moves that 3,000 writes owe while the gaps are urgent.
size_t WorkOwedWithTablesOf(size_t items) {
  constexpr size_t kItemBytes = 256;
  ItemPools pools;
  std::vector<void*> blocks(4'096);
  for (void*& block : blocks) block = pools.Of(0)->Take(kItemBytes);
  for (void* block : blocks) pools.Of(0)->Give(block, kItemBytes);
  size_t work = 0;
  const auto move = [&](size_t /*table*/, BlockPool* /*to*/, BlockPool* /*from*/) {
    work += items * ItemPools::WorkOf(kItemBytes);
    return items * ItemPools::WorkOf(kItemBytes);
  };
  for (int write = 0; write < 3'000; ++write) {
    for (size_t owed = pools.MovesOwedFor(kItemBytes); owed > 0; --owed) pools.MoveSome(move);
  }
  return work;
}

TEST(OwedMoves, DoNotGrowWithTheTables) {
  const size_t with_a_million_keys = WorkOwedWithTablesOf(250);
  EXPECT_GT(with_a_million_keys, 0u);
  EXPECT_LT(WorkOwedWithTablesOf(2'500), with_a_million_keys * 5 / 4);
}

}  // namespace
}  // namespace tidemark::kv
