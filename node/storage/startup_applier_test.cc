// Tests a start that applies most of a long log while it reads it.
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/storage/largest_entry.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/storage_testing.h"

namespace tidemark::storage {
namespace {

class LongLog : public testing::Test {
 protected:
  static constexpr uint64_t kResident = 2'000;
  static constexpr uint64_t kLast = 300;

  LongLog() : storage_(*node_.Open()) {}

  static server::Record Configuring(uint64_t index, uint64_t term, const char* second) {
    raft::ConfigurationEntry body;
    body.configuration = {ClusterId(0xc1),
                          {Member{"n1", Incarnation(11)}, Member{second, Incarnation(22)}}};
    if (index == 1) body.stamp = raft::TermStamp(kStamp);
    return std::make_shared<const raft::Entry>(
        raft::Entry{{Term(term), Index(index)}, std::move(body)});
  }
  // Term 2 begins at 100, and entry 150 changes the members. Each other entry writes its own key.
  void Fill(uint64_t committed) {
    for (uint64_t i = 1; i <= kLast; ++i) {
      const uint64_t term = i < 100 ? 1 : 2;
      const protocol::Command write{{1, i, i}, protocol::Write{Concat(i), std::string(300, '7')}};
      server::Record record = EntryRecord(i, term, write);
      if (i == 1 || i == 150) record = Configuring(i, term, i == 1 ? "n2" : "n3");
      if (i == 100) record = TermStartRecord(i, term);
      storage_.log->Append({record});
      if (i - 1 <= committed) storage_.log->RecordCommitIndex(Index(i - 1));
      ASSERT_EQ(storage_.log->Sync(), absl::OkStatus());
    }
  }
  void Snapshot(uint64_t term, uint64_t index, std::vector<kv::TermRun> terms) {
    const raft::LogPosition at{Term(term), Index(index)};
    ASSERT_EQ(TakeSnapshot(storage_.snapshots.get(), at, std::move(terms)), absl::OkStatus());
  }
  absl::Status Restart(uint64_t resident = kResident) {
    storage_ = {};
    absl::StatusOr<NodeStorage> opened = OpenNodeStorage(
        &node_.files, "data", {"n1", {"n1"}}, SimulatedNode::kIncarnation, {0, resident});
    if (!opened.ok()) return opened.status();
    storage_ = *std::move(opened);
    return absl::OkStatus();
  }

  SimulatedNode node_;
  NodeStorage storage_;
  const server::RecoveredState& found_ = storage_.recovered;
};

TEST_F(LongLog, IsAppliedUpToItsLastPart) {
  Fill(kLast);
  ASSERT_EQ(Restart(), absl::OkStatus());
  EXPECT_LT(found_.log.size(), 12u);
  EXPECT_EQ(found_.log.front()->position.index, found_.applied_index().Next());
  EXPECT_EQ(found_.log.back()->position.index, Index(kLast));
  EXPECT_EQ(found_.log_base.term, Term(2));
  EXPECT_EQ(found_.machine->last_applied(), found_.applied_index().value());
  EXPECT_EQ(found_.machine->history().terms().size(), 2u);
  EXPECT_GT(found_.applied_during_recovery.bytes, 280 * 300u);
  ASSERT_TRUE(LatestConfiguration(found_));
  EXPECT_NE(LatestConfiguration(found_)->Find("n3"), nullptr);
}

TEST_F(LongLog, IsAppliedOnlyAsFarAsItIsCommitted) {
  Fill(120);
  ASSERT_EQ(Restart(), absl::OkStatus());
  EXPECT_EQ(found_.applied_index(), Index(120));
  EXPECT_EQ(found_.log.size(), kLast - 120);
  EXPECT_NE(found_.applied_during_recovery.configuration->Find("n2"), nullptr);
}

TEST_F(LongLog, IsAppliedBehindTheSnapshotOnly) {
  Fill(kLast);
  Snapshot(2, 200, {{1, 1, kStamp}, {100, 2, kStamp}});
  ASSERT_EQ(Restart(), absl::OkStatus());
  EXPECT_GT(found_.applied_index(), Index(280));
  EXPECT_EQ(found_.machine->last_applied(), found_.applied_index().value());
  EXPECT_LT(found_.applied_during_recovery.bytes, 100 * 400u);
  EXPECT_FALSE(found_.applied_during_recovery.configuration);
}

TEST_F(LongLog, IsRefusedBesideASnapshotOfAnotherHistory) {
  Fill(kLast);
  Snapshot(2, 200, {{1, 1, kStamp}, {100, 2, kStamp + 1}});
  const absl::Status whole = Restart(0);
  EXPECT_TRUE(absl::IsDataLoss(whole)) << whole;
  EXPECT_EQ(Restart(), whole);
}

// It is large enough for a second thread, both to apply the entries and to sort the keys.
TEST(LargeLog, LeavesTheKeysInOrderAfterWritesAndDeletes) {
  constexpr uint64_t kEntries = 30'000;
  constexpr uint64_t kWriter = 2;
  SimulatedNode node;
  const auto open = [&] {
    return OpenNodeStorage(&node.files, "data", {"n1", {"n1"}}, SimulatedNode::kIncarnation,
                           {.segment_bytes = 2 << 20, .resident_log_bytes = 2'000});
  };
  Random random(1);
  std::vector<server::Record> records = {
      TermStartRecord(1, 1),
      EntryRecord(kWriter, 1, {{}, protocol::RegisterWriter{"n1", 11, 1, 7}})};
  std::vector<std::pair<std::string, bool>> changes(records.size());
  for (uint64_t index = kWriter + 1; index <= kEntries; ++index) {
    const std::string key = Concat("\"a/long/common/prefix/", random.Next() % 40'000, "\"");
    const bool deletes = random.Next() % 4 == 0;
    protocol::Command command{{kWriter, index, index, 7}, protocol::Delete{key}};
    if (!deletes) command.operation = protocol::Write{key, std::string(100, '7')};
    records.push_back(EntryRecord(index, 1, command));
    changes.emplace_back(key, deletes);
  }
  absl::StatusOr<NodeStorage> storage = open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  storage->log->Append(records);
  storage->log->RecordCommitIndex(Index(kEntries));
  ASSERT_EQ(storage->log->Sync(), absl::OkStatus());
  *storage = {};
  storage = open();
  ASSERT_TRUE(storage.ok()) << storage.status();

  std::set<std::string> expected;
  changes.resize(storage->recovered.applied_index().value());
  for (const auto& [key, deletes] : changes) {
    if (deletes) expected.erase(key);
    if (!deletes && !key.empty()) expected.insert(key);
  }
  ASSERT_GT(expected.size(), 12'000u);
  std::vector<std::string> found;
  for (const kv::Item* item : storage->recovered.machine->data().Select({}, kEntries)) {
    found.emplace_back(item->key());
  }
  EXPECT_TRUE(found == std::vector(expected.begin(), expected.end()));
}

TEST_F(LongLog, IsLeftToANodeThatKeepsAllOfIt) {
  Fill(kLast);
  ASSERT_EQ(Restart(), absl::OkStatus());
  ASSERT_EQ(Restart(0), absl::OkStatus());
  EXPECT_EQ(found_.log.size(), kLast);
  EXPECT_EQ(found_.machine, nullptr);
}

}  // namespace
}  // namespace tidemark::storage
