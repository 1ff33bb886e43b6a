#include "node/storage/force_new_cluster.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/raft/terms.h"
#include "node/storage/testing/simulated_file_system.h"
#include "node/storage/testing/storage_testing.h"

namespace tidemark::storage {
namespace {

// Records what is appended.
class RecordingLogStore final : public LogStore {
 public:
  void Append(const std::vector<server::Record>& records) override {
    appended.append_range(records);
  }
  absl::Status Sync() override {
    if (sync_status.ok()) synced = appended.size();
    return sync_status;
  }
  void RecordCommitIndex(Index) override {}
  absl::Status WriteCommitHint() override { return absl::OkStatus(); }
  uint64_t free_space() const override { return space_bytes; }
  absl::StatusOr<bool> PreallocateStep() override {
    if (parts_to_prepare == 0) return false;
    space_bytes += 100;
    return --parts_to_prepare > 0;
  }
  absl::Status DropBelow(Index) override { return absl::OkStatus(); }

  std::vector<server::Record> appended;
  size_t synced = 0;
  absl::Status sync_status;
  uint64_t space_bytes = 1'000'000;
  int parts_to_prepare = 0;
};

raft::EntryRef EntryAt(uint64_t index, uint64_t term, decltype(raft::Entry::body) body) {
  return std::make_shared<raft::Entry>(raft::Entry{{Term(term), Index(index)}, std::move(body)});
}

raft::Configuration ThreeNodes() {
  return {ClusterId(0xc1),
          {Member{"n1", Incarnation(11)}, Member{"n2", Incarnation(22)},
           Member{"n3", Incarnation(33)}}};
}

class ForcedNewCluster : public testing::Test {
 protected:
  ForcedNewCluster() {
    storage_.incarnation = Incarnation(22);
    storage_.log = std::make_unique<RecordingLogStore>();
    storage_.recovered.hard_state = {Term(5), {"n3", Incarnation(33)}};
  }

  void RecoverLog() {
    storage_.recovered.log = {
        EntryAt(1, 1, raft::ConfigurationEntry{ThreeNodes(), raft::TermStamp(7)}),
        EntryAt(2, 4, raft::NoOp{raft::TermStamp(8)})};
  }
  absl::Status Force(uint32_t replaced = 0xc1) {
    return ForceNewCluster("n2", ClusterId(replaced), &random_, &storage_);
  }
  RecordingLogStore& log() { return static_cast<RecordingLogStore&>(*storage_.log); }
  const raft::Entry& LastEntry() const { return *storage_.recovered.log.back(); }
  const raft::ConfigurationEntry& LastConfiguration() const {
    return *ConfigurationIn(LastEntry());
  }

  Random random_{1};
  NodeStorage storage_;
};

TEST_F(ForcedNewCluster, IsOfThisNodeAlone) {
  RecoverLog();
  ASSERT_TRUE(Force().ok());
  EXPECT_EQ(LastEntry().position, (raft::LogPosition{Term(5), Index(3)}));
  const Member self{"n2", storage_.incarnation};
  const raft::ConfigurationEntry& entry = LastConfiguration();
  EXPECT_EQ(entry.configuration.members, std::vector<raft::ConfiguredMember>{self});
  EXPECT_TRUE(entry.configuration.cluster);
  EXPECT_NE(entry.configuration.cluster, ClusterId(0xc1));
  EXPECT_TRUE(entry.stamp);
  EXPECT_EQ(storage_.recovered.hard_state, (raft::HardState{Term(5), self}));
}

// The entries in the log were accepted under these limits.
TEST_F(ForcedNewCluster, RepeatsTheLimits) {
  RecoverLog();
  raft::ConfigurationEntry bootstrap{ThreeNodes(), raft::TermStamp(7)};
  bootstrap.configuration.limits = {500, 600, 700, 800};
  storage_.recovered.log[0] = EntryAt(1, 1, bootstrap);
  ASSERT_TRUE(Force().ok());
  EXPECT_EQ(LastConfiguration().configuration.limits, bootstrap.configuration.limits);
}

// With the former members it would need the votes of nodes that are lost.
TEST_F(ForcedNewCluster, EndsAChangeOfMembersKeepsAddressesAndListsTheNodesToFence) {
  RecoverLog();
  raft::ConfigurationEntry change{ThreeNodes(), raft::TermStamp(7)};
  change.configuration.former = raft::FormerMembers{ThreeNodes().members};
  change.configuration.removed = {{Member{"n4", Incarnation(44)}}};
  change.configuration.members[1].peer_address = "n2:7412";
  change.configuration.members[1].client_address = "n2:7411";
  storage_.recovered.log[0] = EntryAt(1, 1, change);
  ASSERT_TRUE(Force().ok());
  const raft::Configuration& forced = LastConfiguration().configuration;
  EXPECT_FALSE(forced.former);
  std::vector<Member> to_fence = change.configuration.removed->members;
  for (const auto& member : change.configuration.members) to_fence.push_back(member.node);
  EXPECT_EQ(forced.removed, raft::RemovedMembers{to_fence});
  EXPECT_EQ(forced.members[0].peer_address, "n2:7412");
  EXPECT_EQ(forced.members[0].client_address, "n2:7411");
}

TEST_F(ForcedNewCluster, NamesWhatItTakesThePlaceOf) {
  RecoverLog();
  ASSERT_TRUE(Force().ok());
  ASSERT_TRUE(LastConfiguration().predecessor.has_value());
  EXPECT_EQ(*LastConfiguration().predecessor,
            (raft::PredecessorCluster{ClusterId(0xc1), {Term(4), Index(2)}}));
}

// The flag may have been left in a service's unit file.
TEST_F(ForcedNewCluster, IsForcedOnce) {
  RecoverLog();
  ASSERT_TRUE(Force().ok());
  const size_t appended = log().appended.size();
  ASSERT_TRUE(Force().ok());
  EXPECT_EQ(log().appended.size(), appended);
  EXPECT_EQ(storage_.recovered.log.size(), 3u);
  ASSERT_EQ(storage_.notices.size(), 2u);
  EXPECT_NE(storage_.notices[1].find("no new cluster was forced"), std::string::npos);
}

TEST_F(ForcedNewCluster, ReplacesNoOtherThanItNames) {
  RecoverLog();
  ASSERT_TRUE(Force(0xc2).ok());
  EXPECT_TRUE(log().appended.empty());
  EXPECT_EQ(storage_.notices.size(), 1u);
}

TEST_F(ForcedNewCluster, IsRefusedWithoutAnIdAndSaysWhichToGive) {
  RecoverLog();
  const absl::Status refused = Force(0);
  EXPECT_TRUE(absl::IsInvalidArgument(refused)) << refused;
  EXPECT_NE(refused.message().find("--force-new-cluster=000000c1"), absl::string_view::npos);
  EXPECT_TRUE(log().appended.empty());
}

TEST_F(ForcedNewCluster, IsOnDiskBeforeAnythingIsSaid) {
  RecoverLog();
  ASSERT_TRUE(Force().ok());
  ASSERT_EQ(log().synced, 3u);
  EXPECT_EQ(std::get<raft::NewIncarnation>(log().appended[0]), storage_.recovered.new_incarnation);
  EXPECT_EQ(std::get<raft::HardState>(log().appended[1]), storage_.recovered.hard_state);
  EXPECT_EQ(std::get<raft::EntryRef>(log().appended[2]), storage_.recovered.log.back());
}

TEST_F(ForcedNewCluster, TrustsTheStateItIsMadeOf) {
  RecoverLog();
  storage_.recovered.quarantine = {Index(2)};
  ASSERT_TRUE(Force().ok());
  EXPECT_EQ(storage_.recovered.quarantine, server::QuarantineRecord());
  EXPECT_NE(storage_.notices[0].find("The quarantine of n2 has ended"), std::string::npos);
}

TEST_F(ForcedNewCluster, TakesAMemoryThatHasRolledBack) {
  RecoverLog();
  storage_.recovered.rolled_back = {{Term(4), Index(9)}};
  ASSERT_TRUE(Force().ok());
  EXPECT_EQ(storage_.recovered.rolled_back, server::RollbackRecord());
}

// Its data may be all that is left.
TEST_F(ForcedNewCluster, TakesANodeThatWasRemoved) {
  RecoverLog();
  storage_.recovered.removal = {Index(9)};
  ASSERT_TRUE(Force().ok());
  EXPECT_EQ(storage_.recovered.removal, server::RemovalRecord());
}

TEST_F(ForcedNewCluster, TellsWhatToDoNext) {
  RecoverLog();
  ASSERT_TRUE(Force().ok());
  ASSERT_EQ(storage_.notices.size(), 1u);
  const std::string& notice = storage_.notices[0];
  for (const char* output : {"in place of 000000c1", "up to entry 2",
                             "--force-new-cluster=000000c1 has no effect here from now on",
                             "Let n1, n3 join with empty directories"}) {
    EXPECT_NE(notice.find(output), std::string::npos) << output << " is missing in: " << notice;
  }
}

TEST_F(ForcedNewCluster, GoesOnBehindASnapshot) {
  storage_.recovered.snapshot = raft::Snapshot{{Term(4), Index(100)}, ThreeNodes(), 1, 1};
  storage_.recovered.log_base = {Term(4), Index(100)};
  ASSERT_TRUE(Force().ok());
  EXPECT_EQ(LastEntry().position, (raft::LogPosition{Term(5), Index(101)}));
}

TEST_F(ForcedNewCluster, IsOfALaterTermThanTheLogsLastEntry) {
  RecoverLog();
  storage_.recovered.log.push_back(EntryAt(3, 9, raft::NoOp{raft::TermStamp(9)}));
  ASSERT_TRUE(Force().ok());
  EXPECT_EQ(LastEntry().position.term, Term(10));
}

TEST_F(ForcedNewCluster, NeedsAClusterThatWas) {
  EXPECT_TRUE(absl::IsFailedPrecondition(Force()));
  storage_.recovered.log = {EntryAt(1, 1, raft::NoOp{raft::TermStamp(7)})};
  EXPECT_TRUE(absl::IsFailedPrecondition(Force()));
  EXPECT_TRUE(log().appended.empty());
}

TEST_F(ForcedNewCluster, PreparesTheRoomThatItNeeds) {
  RecoverLog();
  log().space_bytes = 0;
  log().parts_to_prepare = 1'000;
  ASSERT_TRUE(Force().ok());
  EXPECT_EQ(log().synced, 3u);
}

TEST_F(ForcedNewCluster, DoesNothingOnAFullDisk) {
  RecoverLog();
  log().space_bytes = 0;
  EXPECT_TRUE(absl::IsResourceExhausted(Force()));
  EXPECT_TRUE(log().appended.empty());
  EXPECT_EQ(storage_.recovered.log.size(), 2u);
}

TEST_F(ForcedNewCluster, IsNotSaidToBeWhatTheDiskRefused) {
  RecoverLog();
  log().sync_status = absl::UnknownError("cannot sync");
  EXPECT_EQ(Force(), log().sync_status);
  EXPECT_TRUE(storage_.notices.empty());
  EXPECT_EQ(storage_.recovered.hard_state.voted_for.id, "n3");
  EXPECT_EQ(storage_.incarnation, Incarnation(22));
}

// The node forgets how it voted in the terms that its log does not contain.
TEST_F(ForcedNewCluster, IsOfAnotherIncarnation) {
  RecoverLog();
  storage_.recovered.hard_state.term = Term(uint64_t{1} << 60);
  ASSERT_TRUE(Force().ok());
  EXPECT_EQ(LastEntry().position.term, Term(5));
  EXPECT_NE(storage_.incarnation, Incarnation(22));
  EXPECT_EQ(storage_.recovered.new_incarnation, raft::NewIncarnation{storage_.incarnation});
}

TEST_F(ForcedNewCluster, NeedsATermInWhichANodeCanLead) {
  RecoverLog();
  storage_.recovered.log.push_back(
      EntryAt(3, raft::kMaxTerm.value() - 1, raft::NoOp{raft::TermStamp(9)}));
  EXPECT_TRUE(absl::IsFailedPrecondition(Force()));
  EXPECT_TRUE(log().appended.empty());
  storage_.recovered.log.back() =
      EntryAt(3, raft::kMaxTerm.value() - 2, raft::NoOp{raft::TermStamp(9)});
  EXPECT_TRUE(Force().ok());
}

// The same on a (simulated) disk.
class ForcedNewClusterOnDisk : public testing::Test {
 protected:
  static NodeStorage Open(SimulatedFileSystem* files) {
    absl::StatusOr<NodeStorage> storage = OpenNodeStorage(
        files, "data", {"n2", {"n1", "n2", "n3"}}, Incarnation(22), {.segment_bytes = 16'384});
    EXPECT_TRUE(storage.ok()) << storage.status();
    return *std::move(storage);
  }
  absl::Status Force(NodeStorage* storage) {
    return ForceNewCluster("n2", ClusterId(0xc1), &random_, storage);
  }
  void StoreLog(NodeStorage* storage) {
    storage->log->Append({raft::HardState{Term(5), {"n3", Incarnation(33)}},
                          EntryAt(1, 1, raft::ConfigurationEntry{ThreeNodes(), raft::TermStamp(7)}),
                          EntryAt(2, 4, raft::NoOp{raft::TermStamp(8)})});
    ASSERT_TRUE(storage->log->Sync().ok());
  }

  Random random_{1};
  SimulatedFileSystem files_;
};

TEST_F(ForcedNewClusterOnDisk, IsThereAfterACrash) {
  {
    NodeStorage survivor = Open(&files_);
    EXPECT_TRUE(absl::IsFailedPrecondition(Force(&survivor)));
    StoreLog(&survivor);
  }
  server::RecoveredState output;
  {
    NodeStorage forced = Open(&files_);
    ASSERT_TRUE(Force(&forced).ok());
    output = std::move(forced.recovered);
  }
  files_.Crash(&random_);
  const NodeStorage again = Open(&files_);
  EXPECT_EQ(again.recovered.hard_state, output.hard_state);
  EXPECT_EQ(again.recovered.new_incarnation, output.new_incarnation);
  EXPECT_EQ(again.incarnation, output.hard_state.voted_for.incarnation);
  ASSERT_EQ(again.recovered.log.size(), 3u);
  EXPECT_EQ(*ConfigurationIn(*again.recovered.log.back()), *ConfigurationIn(*output.log.back()));
  EXPECT_EQ(again.recovered.log.back()->position, output.log.back()->position);
}

// The operator starts the node once more with the same flags. Otherwise the node would belong to
// the new cluster and refuse to start, because its directory would still be marked.
TEST_F(ForcedNewClusterOnDisk, IsCompleteAfterACrashAndASecondStart) {
  const server::RollbackRecord mark{{Term(4), Index(9)}};
  const server::QuarantineRecord quarantine{Index(2)};
  {
    NodeStorage survivor = Open(&files_);
    StoreLog(&survivor);
    survivor.log->Append({mark, quarantine, server::RemovalRecord{Index(9)}});
    ASSERT_TRUE(survivor.log->Sync().ok());
  }
  {
    NodeStorage forced = Open(&files_);
    files_.StartTrace();
    ASSERT_TRUE(Force(&forced).ok());
  }
  size_t begun = 0;
  size_t done = 0;
  files_.EnumerateCrashes(&random_, [&](size_t, SimulatedFileSystem* after) {
    NodeStorage again = Open(after);
    const bool forced = again.recovered.log.size() == 3;
    begun += !forced && again.recovered.new_incarnation.incarnation;
    done += forced;
    // The mark stays as long as the directory belongs to the old cluster.
    EXPECT_EQ(again.recovered.rolled_back, forced ? server::RollbackRecord() : mark);
    EXPECT_EQ(again.recovered.quarantine, forced ? server::QuarantineRecord() : quarantine);
    ASSERT_TRUE(Force(&again).ok());
    EXPECT_EQ(again.recovered.log.size(), 3u);
    EXPECT_EQ(again.recovered.rolled_back, server::RollbackRecord());
    EXPECT_EQ(again.recovered.quarantine, server::QuarantineRecord());
    EXPECT_EQ(again.recovered.removal, server::RemovalRecord());
  });
  EXPECT_GT(begun, 0u);
  EXPECT_GT(done, 0u);
}

// The segment with the mark is dropped later, and a new segment must not repeat it.
TEST_F(ForcedNewClusterOnDisk, IsNotMarkedByLaterSegments) {
  NodeStorage storage = Open(&files_);
  StoreLog(&storage);
  storage.log->Append({server::RollbackRecord{{Term(4), Index(9)}}});
  ASSERT_TRUE(storage.log->Sync().ok());
  storage = {};
  storage = Open(&files_);
  ASSERT_TRUE(Force(&storage).ok());
  for (uint64_t index = 4; index < 40; ++index) {
    storage.log->Append({EntryRecord(index, 5, std::string(1'000, '7'))});
    ASSERT_TRUE(storage.log->Sync().ok());
  }
  storage = {};
  EXPECT_EQ(Open(&files_).recovered.rolled_back, server::RollbackRecord());
}

}  // namespace
}  // namespace tidemark::storage
