#include "node/storage/snapshot/snapshot_draft.h"

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "node/storage/testing/simulated_file_system.h"

namespace tidemark::storage {
namespace {

// Fewer syncs would delay the log's syncs, and more would slow the snapshot down.
TEST(SnapshotDraftTest, IsSyncedAfterEveryTwoMebibytes) {
  SimulatedFileSystem files;
  ASSERT_TRUE(files.MakeDirectories("/data").ok());
  absl::StatusOr<SnapshotDraft> draft = SnapshotDraft::Create(&files, "/data/draft");
  ASSERT_TRUE(draft.ok()) << draft.status();
  const uint64_t earlier_syncs = files.sync_count();
  while (draft->bytes() < uint64_t{5} << 20) {
    ASSERT_TRUE(draft->Append(std::string(size_t{64} << 10, 'x')).ok());
    ASSERT_EQ(files.sync_count() - earlier_syncs, draft->bytes() / (uint64_t{2} << 20));
  }
}

TEST(SnapshotDraftTest, StartsWritingEachPartOnceThePartIsComplete) {
  constexpr uint64_t kPartBytes = uint64_t{256} << 10;
  SimulatedFileSystem files;
  ASSERT_TRUE(files.MakeDirectories("/data").ok());
  absl::StatusOr<SnapshotDraft> draft = SnapshotDraft::Create(&files, "/data/draft");
  ASSERT_TRUE(draft.ok()) << draft.status();
  for (const uint64_t bytes : {kPartBytes - 1, uint64_t{1}, uint64_t{100}, 3 * kPartBytes}) {
    ASSERT_TRUE(draft->Append(std::string(bytes, 'x')).ok());
    EXPECT_EQ(files.writeback_bytes(), draft->bytes() / kPartBytes * kPartBytes);
  }
}

}  // namespace
}  // namespace tidemark::storage
