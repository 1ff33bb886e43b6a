#include "node/kv/data/item_pools.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::kv {
namespace {

// An ItemPools whose first pool is so fragmented that writes must help to defragment it. The class
// pretends that each hash table holds `items_of_table` items.
class GappyPools {
 public:
  explicit GappyPools(size_t items_of_table)
      : work_of_part_(items_of_table * ItemPools::WorkOf(kItemBytes) / kPartsPerTable) {
    std::vector<void*> blocks(4'096);
    for (void*& block : blocks) block = pools_.Of(0)->Take(kItemBytes);
    for (void* block : blocks) pools_.Of(0)->Give(block, kItemBytes);
  }

  // Calls MoveSome once and returns the work done. Checks that parts move in order, each only once.
  size_t MoveSome() {
    const size_t before = moved_parts_;
    pools_.MoveSome([&](size_t table, BlockPool* /*to*/, BlockPool* from) {
      const size_t first = moved_parts_;
      for (size_t part = table * kPartsPerTable; part < (table + 1) * kPartsPerTable; ++part) {
        if (!pools_.IsMoving(part)) continue;
        EXPECT_EQ(part, moved_parts_++);
        EXPECT_EQ(pools_.Of(part), from);
      }
      return (moved_parts_ - first) * work_of_part_;
    });
    return (moved_parts_ - before) * work_of_part_;
  }
  size_t WorkOwedFor(int writes) {
    size_t work = 0;
    for (; writes > 0; --writes) {
      for (size_t owed = pools_.MovesOwedFor(kItemBytes); owed > 0; --owed) work += MoveSome();
    }
    return work;
  }
  size_t LargestMove() {
    size_t most = 0;
    while (pools_.WantsToMove()) most = std::max(most, MoveSome());
    return most;
  }

 private:
  static constexpr size_t kItemBytes = 256;

  const size_t work_of_part_;
  ItemPools pools_;
  size_t moved_parts_ = 0;
};

TEST(Defragmentation, WorkPerWriteDoesNotGrowWithTheNumberOfKeys) {
  const size_t with_a_million_keys = GappyPools(250).WorkOwedFor(3'000);
  EXPECT_GT(with_a_million_keys, 0u);
  EXPECT_LT(GappyPools(2'500).WorkOwedFor(3'000), with_a_million_keys * 5 / 4);
}

TEST(Defragmentation, WorkPerCallDoesNotGrowWithTheNumberOfKeys) {
  const size_t with_a_million_keys = GappyPools(250).LargestMove();
  for (const size_t items : {2'500, 10'000})
    EXPECT_LT(GappyPools(items).LargestMove(), with_a_million_keys * 3 / 2) << items;
}

}  // namespace
}  // namespace tidemark::kv
