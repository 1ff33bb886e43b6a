// Tests what is written where a crash has left a batch half written.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/storage_testing.h"
#include "node/storage/wal/frame.h"

namespace tidemark::storage {
namespace {

void Store(SimulatedNode* node, const std::vector<server::Record>& records) {
  const absl::StatusOr<NodeStorage> storage = node->Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  storage->log->Append(records);
  ASSERT_EQ(storage->log->Sync(), absl::OkStatus());
}

// The machine stops while entries 2 and 3 are written. Only a part of entry 2 is on disk, but all
// of entry 3. Another leader's entry 2 is as long as the first one, so entry 3 would follow it.
TEST(TornBatch, DoesNotComeBackBehindWhatTakesItsPlace) {
  constexpr size_t kValueBytes = 2 * kSectorBytes;
  SimulatedNode node;
  Store(&node, {EntryRecord(1, 1)});
  Store(&node, {EntryRecord(2, 1, std::string(kValueBytes, '7')), EntryRecord(3, 1)});
  const std::string path = SimulatedNode::SegmentPath(1);
  std::string bytes = node.files.ReadContents(path);
  std::fill_n(bytes.begin() + kSectorBytes, kSectorBytes, '\0');
  node.files.SetContents(path, bytes);

  const server::Record other = EntryRecord(2, 1, std::string(kValueBytes, '8'));
  Store(&node, {other});
  const absl::StatusOr<NodeStorage> storage = node.Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ(ToComparableState(storage->recovered), StateAfterRecords({EntryRecord(1, 1), other}));
}

}  // namespace
}  // namespace tidemark::storage
