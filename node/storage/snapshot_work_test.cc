// Tests what a node is told about the chunks of a snapshot that it receives, also if the disk is
// full.
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "node/kv/state_machine.h"
#include "node/storage/snapshot/snapshot_task_runner.h"

namespace tidemark::storage {
namespace {

raft::Snapshot SnapshotOf(uint64_t bytes) {
  raft::Snapshot snapshot;
  snapshot.last_included = {Term(3), Index(40)};
  snapshot.file_bytes = bytes;
  return snapshot;
}

// A store with room for a limited number of chunks, and with or without room to install them.
class LittleStore final : public SnapshotStore {
 public:
  absl::Status BeginSnapshot(const raft::Snapshot& /*snapshot*/) override {
    return absl::OkStatus();
  }
  absl::Status AppendState(std::string_view /*state*/) override { return absl::OkStatus(); }
  absl::StatusOr<raft::Snapshot> FinishSnapshot() override { return SnapshotOf(1); }
  void AbandonSnapshot() override {}
  void AbandonReceived() override { ++abandoned; }
  absl::StatusOr<raft::EntryBatch> ReadEntries(Index /*first*/) override {
    return absl::UnavailableError("too many open files");
  }
  absl::StatusOr<raft::SnapshotChunk> ReadChunk(const raft::SnapshotRead& /*read*/) override {
    return absl::NotFoundError("");
  }
  void RetainForTransfer(std::vector<raft::Snapshot> /*snapshots*/) override {}
  absl::Status ReceiveChunk(const raft::SnapshotChunk& /*chunk*/) override {
    if (space_for_chunks == 0) return absl::ResourceExhaustedError("full");
    --space_for_chunks;
    return absl::OkStatus();
  }
  void SetSpareMemory(uint64_t /*bytes*/) override {}
  absl::StatusOr<bool> FitsInMemory(const raft::Snapshot& /*snapshot*/) override { return fits; }
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> InstallReceived(
      const raft::Snapshot&) override {
    if (!space_to_install) return absl::ResourceExhaustedError("full");
    return std::make_shared<kv::StateMachine>();
  }

  int space_for_chunks = 0;
  bool space_to_install = true;
  bool fits = true;
  int abandoned = 0;
};

class SnapshotPieces : public testing::Test {
 protected:
  // Receives the chunk at `offset`, which has ten bytes of thirty.
  std::vector<server::Input> Receive(uint64_t offset) {
    std::vector<server::Input> news;
    const raft::SnapshotChunk chunk{SnapshotOf(30), offset, std::string(10, 'x')};
    EXPECT_TRUE(work_.RunTask(chunk, &news).ok());
    return news;
  }
  static bool Refuses(const server::Input& news) {
    const auto* written = std::get_if<server::ChunkWritten>(&news);
    return written != nullptr && !written->had_space;
  }

  LittleStore store_;
  SnapshotTaskRunner work_{&store_};
};

TEST_F(SnapshotPieces, ThatFindNoRoomAreRefusedAndSoIsEachBehindThem) {
  store_.space_for_chunks = 1;
  EXPECT_FALSE(Refuses(Receive(0).at(0)));
  for (const uint64_t offset : {10, 20}) {
    const std::vector<server::Input> news = Receive(offset);
    ASSERT_EQ(news.size(), 1u) << "nobody answers for the piece at " << offset;
    EXPECT_TRUE(Refuses(news[0]));
  }
}

TEST_F(SnapshotPieces, AreNotWrittenBehindOneThatWasRefusedThoughThereIsRoomAgain) {
  EXPECT_TRUE(Refuses(Receive(0).at(0)));
  store_.space_for_chunks = 3;
  EXPECT_TRUE(Refuses(Receive(10).at(0)));
  EXPECT_EQ(store_.space_for_chunks, 3);
}

TEST_F(SnapshotPieces, AreTakenAgainOnceTheSnapshotBeginsAnew) {
  EXPECT_TRUE(Refuses(Receive(0).at(0)));
  store_.space_for_chunks = 3;
  EXPECT_FALSE(Refuses(Receive(0).at(0)));
  EXPECT_FALSE(Refuses(Receive(10).at(0)));
  const std::vector<server::Input> last = Receive(20);
  ASSERT_EQ(last.size(), 2u);
  EXPECT_NE(std::get<server::SnapshotReceived>(last[1]).machine, nullptr);
}

TEST_F(SnapshotPieces, ThatAreWrittenAndFindNoRoomToBeInstalledAreRefusedBehindTheLast) {
  store_.space_for_chunks = 3;
  store_.space_to_install = false;
  Receive(0);
  Receive(10);
  const std::vector<server::Input> last = Receive(20);
  ASSERT_EQ(last.size(), 2u);
  EXPECT_FALSE(Refuses(last[0]));
  EXPECT_TRUE(Refuses(last[1]));
}

class SnapshotThatDoesNotFitInMemory : public SnapshotPieces {
 protected:
  SnapshotThatDoesNotFitInMemory() {
    store_.space_for_chunks = 4;
    store_.fits = false;
    Receive(0);
    Receive(10);
    EXPECT_TRUE(std::holds_alternative<server::SnapshotStored>(Receive(20).at(1)));
  }

  std::vector<server::Input> Decide(bool load) {
    std::vector<server::Input> news;
    EXPECT_TRUE(work_.RunTask(server::LoadDecision{SnapshotOf(30), load}, &news).ok());
    return news;
  }
  bool Loads() { return std::get<server::SnapshotReceived>(Decide(true).at(0)).machine != nullptr; }
};

TEST_F(SnapshotThatDoesNotFitInMemory, IsLoadedOnceTheNodeDecidesToLoadIt) { EXPECT_TRUE(Loads()); }

TEST_F(SnapshotThatDoesNotFitInMemory, IsDeletedIfTheNodeDoesNotNeedIt) {
  EXPECT_TRUE(Decide(false).empty());
  EXPECT_EQ(store_.abandoned, 1);
}

TEST_F(SnapshotThatDoesNotFitInMemory, FailsToLoadOnAFullDisk) {
  store_.space_to_install = false;
  EXPECT_FALSE(Loads());
}

TEST_F(SnapshotThatDoesNotFitInMemory, FailsToLoadAfterItsTransferWasAbandoned) {
  std::vector<server::Input> news;
  ASSERT_TRUE(work_.RunTask(AbandonTransferTask{}, &news).ok());
  EXPECT_FALSE(Loads());
}

TEST_F(SnapshotThatDoesNotFitInMemory, IsNotConfusedWithTheNextTransfer) {
  Receive(0);
  Decide(false);
  EXPECT_EQ(store_.abandoned, 0);
  EXPECT_FALSE(Loads());
}

}  // namespace
}  // namespace tidemark::storage
