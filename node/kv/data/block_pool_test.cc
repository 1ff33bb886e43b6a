#include "node/kv/data/block_pool.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <vector>

#include "gtest/gtest.h"

namespace tidemark::kv {
namespace {

class BlocksTest : public testing::Test {
 protected:
  static constexpr size_t kAll = size_t{4} << 20;

  // Takes blocks of `bytes` bytes, which together have kAll.
  std::vector<char*> Fill(size_t bytes) {
    std::vector<char*> taken;
    for (size_t sum = 0; sum + bytes <= kAll; sum += bytes) {
      taken.push_back(static_cast<char*>(blocks_.Allocate(bytes)));
      std::fill_n(taken.back(), bytes, 'x');
    }
    return taken;
  }
  void GiveAll(const std::vector<char*>& taken, size_t bytes) {
    for (char* block : taken) blocks_.Deallocate(block, bytes);
  }

  BlockPool blocks_;
};

TEST_F(BlocksTest, FreedMemoryServesSmallerBlocks) {
  GiveAll(Fill(1024), 1024);
  const size_t chunks = blocks_.chunk_count();
  for (const size_t bytes : {512, 256, 64, 16}) {
    GiveAll(Fill(bytes), bytes);
    EXPECT_EQ(blocks_.chunk_count(), chunks) << bytes;
  }
}

// The sizes do not divide each other, so something is left over of each block that is divided.
TEST_F(BlocksTest, BlocksDoNotOverlap) {
  GiveAll(Fill(960), 960);
  const size_t chunks = blocks_.chunk_count();
  std::vector<char*> taken = Fill(200);
  EXPECT_LE(blocks_.chunk_count(), chunks + 4);
  std::ranges::sort(taken);
  for (size_t i = 1; i < taken.size(); ++i) ASSERT_GE(taken[i] - taken[i - 1], 200);
}

TEST_F(BlocksTest, LargePoolsGrowByHugePages) {
  for (int i = 0; i < 20; ++i) Fill(1024);
  const size_t chunks = blocks_.chunk_count();
  for (int i = 0; i < 4; ++i) Fill(1024);
  EXPECT_LE(blocks_.chunk_count(), chunks + 8);
}

TEST(ExpectingPool, LeavesNoHugePagePartlyUnused) {
  constexpr size_t kExpected = size_t{5} << 20;
  BlockPool blocks(kExpected);
  while (blocks.used_bytes() < kExpected) blocks.Allocate(1024);
  EXPECT_LE(blocks.chunk_count(), 10u);
  EXPECT_LE(blocks.allocated_bytes(), kExpected + (256 << 10));
}

}  // namespace
}  // namespace tidemark::kv
