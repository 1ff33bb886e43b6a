#include "node/storage/snapshot/open_snapshots.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/state_machine.h"
#include "node/raft/snapshot.h"
#include "node/storage/testing/simulated_file_system.h"
#include "node/wire/disk/state_codec.h"
#include "protocol/command.h"
#include "xxhash.h"

namespace tidemark::storage {
namespace {

constexpr char kDirectory[] = "data/n1";
constexpr char kTaking[] = "data/n1/snapshot.taking";
constexpr char kReceiving[] = "data/n1/snapshot.receiving";

// A snapshot, the hash of its state, and the state's bytes.
struct Sample {
  raft::Snapshot snapshot;
  uint64_t hash = 0;
  std::string state;
};

std::string BytesOf(kv::StateMachine* machine) {
  std::string bytes;
  std::vector<kv::StatePart> parts;
  machine->BeginSnapshot();
  for (bool more = true; more;) {
    parts.clear();
    more = machine->NextSnapshotParts(1'000, &parts);
    for (const kv::StatePart& part : parts) wire::AppendStatePart(part, &bytes);
  }
  return bytes;
}

// The state after entry `index`: a registration and writes. Its values can hardly be compressed.
Sample SampleUpTo(uint64_t index, size_t value_bytes = 20) {
  kv::StateMachine machine;
  Random random(index);
  machine.BeginTerm(1, 1, 0xabc);
  machine.Configure(1, 0xc1, Limits());
  machine.Apply(2, {{0, 0, 0}, protocol::RegisterWriter{"n1", 11, 1}});
  for (uint64_t i = 3; i <= index; ++i) {
    std::string value;
    while (value.size() < value_bytes) value += std::to_string(random.Next());
    machine.Apply(i, {{2, i, i}, protocol::Write{'"' + std::to_string(i) + '"', value}});
  }
  raft::Snapshot snapshot;
  snapshot.last_included = {Term(1), Index(index)};
  snapshot.configuration = {ClusterId(0xc1), {Member{"n1", Incarnation(11)}}};
  return {snapshot, machine.Hash(), BytesOf(&machine)};
}

uint64_t IndexOf(const raft::Snapshot& snapshot) { return snapshot.last_included.index.value(); }

absl::Status BeginAndAdd(SnapshotStore* store, const Sample& sample) {
  absl::Status status = store->BeginSnapshot(sample.snapshot);
  for (size_t at = 0; status.ok() && at < sample.state.size(); at += 700) {
    status = store->AppendState(std::string_view(sample.state).substr(at, 700));
  }
  return status;
}

absl::StatusOr<raft::Snapshot> Take(SnapshotStore* store, const Sample& sample) {
  absl::Status added = BeginAndAdd(store, sample);
  if (!added.ok()) return added;
  return store->FinishSnapshot();
}

// The complete file as one chunk, written by a separate store.
raft::SnapshotChunk FileOf(const Sample& sample) {
  SimulatedFileSystem files;
  EXPECT_TRUE(files.MakeDirectories(kDirectory).ok());
  absl::StatusOr<OpenedSnapshots> opened = OpenSnapshots(&files, kDirectory);
  EXPECT_TRUE(opened.ok());
  absl::StatusOr<raft::Snapshot> taken = Take(opened->store.get(), sample);
  EXPECT_TRUE(taken.ok()) << taken.status();
  absl::StatusOr<raft::SnapshotChunk> chunk =
      opened->store->ReadChunk({*taken, 0, taken->file_bytes});
  EXPECT_TRUE(chunk.ok()) << chunk.status();
  return *chunk;
}

absl::Status Receive(SnapshotStore* store, const raft::SnapshotChunk& file, size_t chunk_bytes,
                     size_t from = 0) {
  for (size_t at = from; at < file.bytes.size(); at += chunk_bytes) {
    absl::Status received =
        store->ReceiveChunk({file.snapshot, at, file.bytes.substr(at, chunk_bytes)});
    if (!received.ok()) return received;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<kv::StateMachine>> ReceiveAndInstall(
    SnapshotStore* store, const raft::SnapshotChunk& file) {
  absl::Status received = Receive(store, file, 300);
  if (!received.ok()) return received;
  return store->InstallReceived(file.snapshot);
}

class SnapshotFiles : public testing::Test {
 protected:
  SnapshotFiles() {
    EXPECT_TRUE(files_.MakeDirectories(kDirectory).ok());
    Open();
  }

  // Reopens the store, as after a restart of the process.
  void Open() {
    opened_ = {};
    absl::StatusOr<OpenedSnapshots> opened = OpenSnapshots(&files_, kDirectory);
    ASSERT_TRUE(opened.ok()) << opened.status();
    opened_ = *std::move(opened);
  }
  SnapshotStore* store() { return opened_.store.get(); }
  void Install(const Sample& sample) {
    ASSERT_TRUE(Take(store(), sample).ok());
    ASSERT_TRUE(files_.SyncDirectory(kDirectory).ok());
  }
  std::vector<std::string> Names() const { return *files_.List(kDirectory); }

  SimulatedFileSystem files_;
  OpenedSnapshots opened_;
};

// The index and the state's hash of the snapshot that was found; zeros if there is none.
struct Found {
  uint64_t index = 0;
  uint64_t hash = 0;
  bool operator==(const Found&) const = default;
};
Found FoundIn(FileSystem* files) {
  absl::StatusOr<OpenedSnapshots> opened = OpenSnapshots(files, kDirectory);
  EXPECT_TRUE(opened.ok()) << opened.status();
  if (!opened.ok() || !opened->snapshot) return {};
  return {IndexOf(*opened->snapshot), opened->machine->Hash()};
}
Found FoundOf(const Sample& sample) { return {IndexOf(sample.snapshot), sample.hash}; }

TEST_F(SnapshotFiles, NothingIsThereAtFirst) {
  EXPECT_EQ(opened_.snapshot, std::nullopt);
  EXPECT_EQ(opened_.machine, nullptr);
  EXPECT_TRUE(opened_.notices.empty());
}

TEST_F(SnapshotFiles, WhatWasTakenIsThereAfterAStart) {
  const Sample sample = SampleUpTo(20);
  absl::StatusOr<raft::Snapshot> taken = Take(store(), sample);
  ASSERT_TRUE(taken.ok()) << taken.status();
  Open();
  EXPECT_EQ(opened_.snapshot, *taken);
  ASSERT_NE(opened_.machine, nullptr);
  EXPECT_EQ(opened_.machine->Hash(), sample.hash);
  EXPECT_EQ(BytesOf(opened_.machine.get()), sample.state);
  EXPECT_TRUE(opened_.notices.empty());
}

TEST_F(SnapshotFiles, ALaterOneReplacesAnEarlierOne) {
  Install(SampleUpTo(20));
  Install(SampleUpTo(30));
  EXPECT_EQ(Names(), std::vector<std::string>{"snapshot-000000000000001e-0000000000000001"});
  EXPECT_EQ(FoundIn(&files_), FoundOf(SampleUpTo(30)));
}

TEST_F(SnapshotFiles, AnEarlierOneNeverReplacesALaterOne) {
  absl::StatusOr<raft::Snapshot> later = Take(store(), SampleUpTo(30));
  ASSERT_TRUE(later.ok());
  EXPECT_EQ(*Take(store(), SampleUpTo(20)), *later);
  const absl::StatusOr<std::shared_ptr<kv::StateMachine>> received =
      ReceiveAndInstall(store(), FileOf(SampleUpTo(25)));
  ASSERT_TRUE(received.ok()) << received.status();
  EXPECT_EQ((*received)->Hash(), SampleUpTo(25).hash);
  EXPECT_EQ(Names().size(), 1u);
  EXPECT_EQ(FoundIn(&files_), FoundOf(SampleUpTo(30)));
}

TEST_F(SnapshotFiles, WhatIsAbandonedLeavesNothing) {
  Install(SampleUpTo(20));
  ASSERT_TRUE(BeginAndAdd(store(), SampleUpTo(30)).ok());
  store()->AbandonSnapshot();
  EXPECT_FALSE(files_.Exists(kTaking));
  EXPECT_EQ(FoundIn(&files_), FoundOf(SampleUpTo(20)));
}

TEST_F(SnapshotFiles, BeginningAgainDropsWhatWasBegun) {
  ASSERT_TRUE(BeginAndAdd(store(), SampleUpTo(50)).ok());
  ASSERT_TRUE(Take(store(), SampleUpTo(20)).ok());
  EXPECT_EQ(FoundIn(&files_), FoundOf(SampleUpTo(20)));
}

TEST_F(SnapshotFiles, LeftoversAreRemovedAtAStart) {
  Install(SampleUpTo(20));
  ASSERT_TRUE(BeginAndAdd(store(), SampleUpTo(30)).ok());
  const raft::SnapshotChunk file = FileOf(SampleUpTo(40));
  ASSERT_TRUE(store()->ReceiveChunk({file.snapshot, 0, file.bytes.substr(0, 100)}).ok());
  Open();
  EXPECT_EQ(Names().size(), 1u);
  EXPECT_EQ(opened_.notices.size(), 2u);
  EXPECT_EQ(IndexOf(*opened_.snapshot), 20u);
}

TEST_F(SnapshotFiles, LookingChangesNothing) {
  Install(SampleUpTo(20));
  ASSERT_TRUE(BeginAndAdd(store(), SampleUpTo(30)).ok());
  const std::vector<std::string> before = Names();
  const uint64_t operations = files_.operation_count();
  absl::StatusOr<LoadedSnapshot> loaded = ReadNewestSnapshot(&files_, kDirectory);
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_EQ(IndexOf(*loaded->snapshot), 20u);
  EXPECT_EQ(Names(), before);
  EXPECT_EQ(files_.operation_count(), operations);
}

// --- From node to node --------------------------------------------------------------------------

TEST_F(SnapshotFiles, WhatIsReadHereIsInstalledThere) {
  const Sample sample = SampleUpTo(60);
  absl::StatusOr<raft::Snapshot> taken = Take(store(), sample);
  ASSERT_TRUE(taken.ok());
  SimulatedFileSystem there;
  ASSERT_TRUE(there.MakeDirectories(kDirectory).ok());
  absl::StatusOr<OpenedSnapshots> receiver = OpenSnapshots(&there, kDirectory);
  ASSERT_TRUE(receiver.ok());
  for (uint64_t at = 0; at < taken->file_bytes; at += 100) {
    absl::StatusOr<raft::SnapshotChunk> chunk = store()->ReadChunk({*taken, at, 100});
    ASSERT_TRUE(chunk.ok()) << chunk.status();
    ASSERT_EQ(chunk->bytes.size(), std::min<uint64_t>(100, taken->file_bytes - at));
    ASSERT_TRUE(receiver->store->ReceiveChunk(*chunk).ok());
  }
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> machine =
      receiver->store->InstallReceived(*taken);
  ASSERT_TRUE(machine.ok()) << machine.status();
  EXPECT_EQ((*machine)->Hash(), sample.hash);
  EXPECT_EQ(FoundIn(&there), FoundOf(sample));
  EXPECT_TRUE(receiver->store->ReadChunk({*taken, 0, 1}).ok());
}

TEST_F(SnapshotFiles, TheFormerOneCanBeReadOnUntilTheNext) {
  absl::StatusOr<raft::Snapshot> first = Take(store(), SampleUpTo(20));
  ASSERT_TRUE(first.ok());
  Install(SampleUpTo(30));
  EXPECT_EQ(store()->ReadChunk({*first, 0, first->file_bytes})->bytes,
            FileOf(SampleUpTo(20)).bytes);
  Install(SampleUpTo(40));
  EXPECT_TRUE(absl::IsNotFound(store()->ReadChunk({*first, 0, 1}).status()));
}

TEST_F(SnapshotFiles, OneThatIsBeingSentCanBeReadForAsLongAsItIs) {
  absl::StatusOr<raft::Snapshot> first = Take(store(), SampleUpTo(20));
  ASSERT_TRUE(first.ok());
  store()->RetainForTransfer({*first});
  for (const uint64_t index : {30, 40, 50, 60}) Install(SampleUpTo(index));
  EXPECT_EQ(store()->ReadChunk({*first, 0, first->file_bytes})->bytes,
            FileOf(SampleUpTo(20)).bytes);
  EXPECT_EQ(FoundIn(&files_), FoundOf(SampleUpTo(60))) << "a start does not see it";
  store()->RetainForTransfer({});
  EXPECT_TRUE(absl::IsNotFound(store()->ReadChunk({*first, 0, 1}).status()));
}

TEST_F(SnapshotFiles, AfterAStartASendingGoesOn) {
  absl::StatusOr<raft::Snapshot> taken = Take(store(), SampleUpTo(20));
  ASSERT_TRUE(taken.ok());
  Open();
  EXPECT_TRUE(store()->ReadChunk({*taken, 50, 100}).ok());
  raft::Snapshot other = *taken;
  ++other.checksum;
  EXPECT_TRUE(absl::IsNotFound(store()->ReadChunk({other, 50, 100}).status()));
}

TEST_F(SnapshotFiles, AfterAStartAReceivingBeginsAnew) {
  const raft::SnapshotChunk file = FileOf(SampleUpTo(40));
  ASSERT_TRUE(store()->ReceiveChunk({file.snapshot, 0, file.bytes.substr(0, 100)}).ok());
  Open();
  EXPECT_TRUE(ReceiveAndInstall(store(), file).ok());
  EXPECT_EQ(FoundIn(&files_), FoundOf(SampleUpTo(40)));
}

TEST_F(SnapshotFiles, ThePiecesOfAnotherOneDropTheFirst) {
  const raft::SnapshotChunk one = FileOf(SampleUpTo(60));
  ASSERT_TRUE(store()->ReceiveChunk({one.snapshot, 0, one.bytes.substr(0, 900)}).ok());
  EXPECT_TRUE(ReceiveAndInstall(store(), FileOf(SampleUpTo(20))).ok());
  EXPECT_EQ(FoundIn(&files_), FoundOf(SampleUpTo(20)));
}

TEST_F(SnapshotFiles, ADamagedOneIsRefusedBeforeTheNodeDropsItsKeys) {
  raft::SnapshotChunk file = FileOf(SampleUpTo(40));
  file.bytes[file.bytes.size() / 2] ^= 1;
  store()->SetSpareMemory(0);
  ASSERT_TRUE(store()->ReceiveChunk(file).ok());
  EXPECT_TRUE(absl::IsDataLoss(store()->FitsInMemory(file.snapshot).status()));
}

TEST_F(SnapshotFiles, OneIsSyncedBeforeTheNodeDropsItsKeys) {
  const raft::SnapshotChunk file = FileOf(SampleUpTo(40));
  store()->SetSpareMemory(0);
  ASSERT_TRUE(store()->ReceiveChunk(file).ok());
  files_.FailNext();
  EXPECT_FALSE(store()->FitsInMemory(file.snapshot).ok());
}

// A loader that had begun would have ended at the damage, and so would fit.
TEST_F(SnapshotFiles, NothingIsLoadedFromArrivingPiecesWithoutSpareMemory) {
  const raft::SnapshotChunk file = FileOf(SampleUpTo(20, 100'000));
  store()->SetSpareMemory(0);
  ASSERT_TRUE(store()->ReceiveChunk({file.snapshot, 0, file.bytes.substr(0, 100)}).ok());
  files_.SetContents(kReceiving, std::string(100, 'x'));
  ASSERT_TRUE(Receive(store(), file, 100'000, 100).ok());
  EXPECT_FALSE(store()->FitsInMemory(file.snapshot).value_or(true));
}

TEST(SnapshotFilesOfTheSystem, AreTakenReadAndFoundAgain) {
  const std::string directory = std::string(testing::TempDir()) + "/snapshots";
  std::filesystem::remove_all(directory);
  FileSystem* files = PosixFileSystem();
  ASSERT_TRUE(files->MakeDirectories(directory).ok());
  absl::StatusOr<OpenedSnapshots> opened = OpenSnapshots(files, directory);
  ASSERT_TRUE(opened.ok()) << opened.status();
  absl::StatusOr<raft::Snapshot> first = Take(opened->store.get(), SampleUpTo(20));
  ASSERT_TRUE(first.ok()) << first.status();
  const Sample sample = SampleUpTo(30);
  ASSERT_TRUE(ReceiveAndInstall(opened->store.get(), FileOf(sample)).ok());
  EXPECT_EQ(opened->store->ReadChunk({*first, 0, first->file_bytes})->bytes,
            FileOf(SampleUpTo(20)).bytes);
  EXPECT_EQ(files->List(directory)->size(), 1u);
  opened = OpenSnapshots(files, directory);
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_EQ(opened->machine->Hash(), sample.hash);
}

// --- Snapshots that are not what the sender announced --------------------------------------------

class BadSnapshot : public SnapshotFiles {
 protected:
  BadSnapshot() { Install(SampleUpTo(20)); }

  // The snapshot must be refused. After that, a correct one must be accepted.
  void ExpectRefused(raft::SnapshotChunk file) {
    const absl::Status refused = ReceiveAndInstall(store(), file).status();
    EXPECT_TRUE(absl::IsDataLoss(refused)) << refused;
    EXPECT_EQ(refused.message().find("does not start"), std::string::npos)
        << refused << "\nNothing is wrong with this node.";
    EXPECT_FALSE(files_.Exists(kReceiving));
    EXPECT_EQ(FoundIn(&files_), FoundOf(SampleUpTo(20)));
    EXPECT_TRUE(ReceiveAndInstall(store(), FileOf(SampleUpTo(40))).ok());
    EXPECT_EQ(FoundIn(&files_), FoundOf(SampleUpTo(40)));
  }
  // The sender's own file is wrong, so its checksum matches.
  void ExpectRefusedWithChecksum(raft::SnapshotChunk file) {
    file.snapshot.file_bytes = file.bytes.size();
    file.snapshot.checksum = XXH3_64bits(file.bytes.data(), file.bytes.size());
    ExpectRefused(file);
  }
};

TEST_F(BadSnapshot, WithAnotherChecksum) {
  raft::SnapshotChunk file = FileOf(SampleUpTo(30));
  ++file.snapshot.checksum;
  ExpectRefused(file);
}

TEST_F(BadSnapshot, WithAChangedByte) {
  raft::SnapshotChunk file = FileOf(SampleUpTo(30));
  file.bytes[200] ^= 1;
  ExpectRefused(file);
}

TEST_F(BadSnapshot, OfAnotherLength) {
  raft::SnapshotChunk file = FileOf(SampleUpTo(30));
  file.bytes.pop_back();
  ExpectRefused(file);
}

TEST_F(BadSnapshot, OfAnotherPlace) {
  raft::SnapshotChunk file = FileOf(SampleUpTo(30));
  file.snapshot.last_included.index = Index(31);
  ExpectRefused(file);
}

TEST_F(BadSnapshot, OfAnotherConfiguration) {
  raft::SnapshotChunk file = FileOf(SampleUpTo(30));
  file.snapshot.configuration.cluster = ClusterId(0xc2);
  ExpectRefused(file);
}

TEST_F(BadSnapshot, DamagedAtTheSender) {
  raft::SnapshotChunk file = FileOf(SampleUpTo(30));
  file.bytes[200] ^= 1;
  ExpectRefusedWithChecksum(file);
}

TEST_F(BadSnapshot, OfAnotherFormat) {
  raft::SnapshotChunk file = FileOf(SampleUpTo(30));
  file.bytes = "something else altogether, and long enough to be a header";
  ExpectRefusedWithChecksum(file);
}

TEST_F(BadSnapshot, WithAStateThatIsNone) {
  Sample sample = SampleUpTo(30);
  sample.state.resize(sample.state.size() / 2);
  ExpectRefused(FileOf(sample));
}

TEST_F(BadSnapshot, WhoseStateGoesFurtherThanItSays) {
  Sample sample = SampleUpTo(30);
  sample.snapshot.last_included.index = Index(29);
  ExpectRefused(FileOf(sample));
}

// --- Damage on this node's disk -----------------------------------------------------------------

class DamagedSnapshotFile : public SnapshotFiles {
 protected:
  DamagedSnapshotFile() {
    Install(SampleUpTo(30));
    path_ = std::string(kDirectory) + "/" + Names()[0];
    bytes_ = files_.ReadContents(path_);
  }

  void ExpectDamage(const std::string& bytes, const std::string& what) {
    files_.SetContents(path_, bytes);
    const absl::Status status = OpenSnapshots(&files_, kDirectory).status();
    ASSERT_TRUE(absl::IsDataLoss(status)) << what << ": " << status;
    const std::string named = path_ + " is damaged at byte ";
    ASSERT_EQ(std::string(status.message()).substr(0, named.size()), named) << what;
    ASSERT_EQ(files_.ReadContents(path_), bytes) << what;
  }

  std::string path_;
  std::string bytes_;
};

TEST_F(DamagedSnapshotFile, EveryFlippedBitKeepsTheNodeFromStarting) {
  ASSERT_LE(bytes_.size(), 4096u);
  for (size_t bit = 0; bit < bytes_.size() * 8; ++bit) {
    std::string changed = bytes_;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << bit % 8));
    ExpectDamage(changed, "bit " + std::to_string(bit));
    if (HasFatalFailure()) return;
  }
}

// Another thread reads such a file ahead.
TEST_F(DamagedSnapshotFile, ALargeOneIsReadWholeOrNotAtAll) {
  const Sample large = SampleUpTo(60, 100'000);
  Install(large);
  EXPECT_EQ(FoundIn(&files_), FoundOf(large));
  path_ = std::string(kDirectory) + "/" + Names()[0];
  bytes_ = files_.ReadContents(path_);
  for (const size_t at : {bytes_.size() / 10, bytes_.size() / 2, bytes_.size() - 1}) {
    std::string changed = bytes_;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    ExpectDamage(changed, "a bit of byte " + std::to_string(at));
    ExpectDamage(bytes_.substr(0, at), std::to_string(at) + " bytes");
  }
}

TEST_F(DamagedSnapshotFile, EveryCutKeepsTheNodeFromStarting) {
  for (size_t size = 0; size < bytes_.size(); ++size) {
    ExpectDamage(bytes_.substr(0, size), std::to_string(size) + " bytes");
    if (HasFatalFailure()) return;
  }
}

TEST_F(DamagedSnapshotFile, AnEarlierOneIsNotTakenInItsPlace) {
  const std::string earlier = "data/n1/snapshot-0000000000000014-0000000000000001";
  files_.SetContents(earlier, FileOf(SampleUpTo(20)).bytes);
  ExpectDamage(bytes_.substr(0, 100), "cut");
  EXPECT_TRUE(files_.Exists(earlier));
}

TEST_F(DamagedSnapshotFile, ARenamedOneIsNotWhatItsNameSays) {
  const std::string renamed = "data/n1/snapshot-000000000000001f-0000000000000001";
  files_.SetContents(renamed, bytes_);
  const absl::Status status = OpenSnapshots(&files_, kDirectory).status();
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
  EXPECT_NE(status.message().find(renamed), std::string::npos) << status;
}

// --- Crashes and failures -----------------------------------------------------------------------

// After a crash there must be either the complete earlier snapshot or the complete later one. It
// must be the later one if that was reported as installed.
class CrashedSnapshot : public SnapshotFiles {
 protected:
  CrashedSnapshot() {
    Install(earlier_);
    files_.StartTrace();
  }

  void ExpectOneOfThem() {
    Random random(1);
    const size_t done = files_.trace_size();
    ASSERT_GT(done, 5u);
    size_t crashes = 0;
    files_.EnumerateCrashes(&random, [&](size_t point, SimulatedFileSystem* after) {
      ++crashes;
      const Found found = FoundIn(after);
      const bool expected =
          found == FoundOf(later_) || (found == FoundOf(earlier_) && point < done);
      EXPECT_TRUE(expected) << "crash after operation " << point << ": found " << found.index;
      // After a start has found one of them, a crash must not bring back the other.
      after->Crash(&random);
      EXPECT_EQ(FoundIn(after), found) << "second crash, after operation " << point;
    });
    EXPECT_GT(crashes, done);
  }

  const Sample earlier_ = SampleUpTo(20);
  const Sample later_ = SampleUpTo(60, 60);
};

TEST_F(CrashedSnapshot, WhileItWasTaken) {
  ASSERT_TRUE(Take(store(), later_).ok());
  ExpectOneOfThem();
}

TEST_F(CrashedSnapshot, WhileItWasReceived) {
  ASSERT_TRUE(ReceiveAndInstall(store(), FileOf(later_)).ok());
  ExpectOneOfThem();
}

TEST_F(SnapshotFiles, ABrokenDiskIsNeverSaidToHaveOne) {
  const Sample earlier = SampleUpTo(20);
  const Sample later = SampleUpTo(60, 60);
  const raft::SnapshotChunk file = FileOf(later);
  Install(earlier);
  const SimulatedFileSystem before = files_;
  for (const bool receive : {false, true}) {
    for (uint64_t n = 1;; ++n) {
      files_ = before;
      Open();
      files_.FailAt(n);
      const absl::Status status =
          receive ? ReceiveAndInstall(store(), file).status() : Take(store(), later).status();
      if (status.ok()) {
        files_.FailAt(1'000'000);
        break;
      }
      EXPECT_FALSE(absl::IsResourceExhausted(status) || absl::IsDataLoss(status)) << status;
      opened_ = {};
      Random random(n);
      files_.Crash(&random);
      const Found found = FoundIn(&files_);
      EXPECT_TRUE(found == FoundOf(earlier) || found == FoundOf(later)) << "operation " << n;
    }
    EXPECT_EQ(FoundIn(&files_), FoundOf(later));
  }
}

TEST_F(SnapshotFiles, AFullDiskKeepsTheEarlierOneAndLetsTheLaterBeBegunAgain) {
  const Sample earlier = SampleUpTo(20);
  const Sample later = SampleUpTo(400, 100);
  const raft::SnapshotChunk file = FileOf(later);
  ASSERT_GT(file.bytes.size(), 20'000u);
  for (const bool receive : {false, true}) {
    files_ = SimulatedFileSystem();
    ASSERT_TRUE(files_.MakeDirectories(kDirectory).ok());
    Open();
    Install(earlier);
    const uint64_t used = files_.used_bytes();
    const auto try_it = [&] {
      return receive ? ReceiveAndInstall(store(), file).status() : Take(store(), later).status();
    };
    for (const uint64_t more : {0, 4'096, 16'384}) {
      files_.set_capacity_bytes(used + more);
      EXPECT_TRUE(absl::IsResourceExhausted(try_it())) << more;
      EXPECT_EQ(files_.used_bytes(), used);
      EXPECT_EQ(Names().size(), 1u);
    }
    EXPECT_EQ(FoundIn(&files_), FoundOf(earlier));
    files_.set_capacity_bytes(used + 1'000'000);
    EXPECT_TRUE(try_it().ok());
    EXPECT_EQ(FoundIn(&files_), FoundOf(later));
  }
}

// Their files have no names any more, but take space as long as they are open.
TEST_F(SnapshotFiles, AFullDiskEndsTheSendingOfFormerOnes) {
  std::vector<raft::SnapshotRead> reads;
  for (const uint64_t index : {20, 30, 40}) {
    absl::StatusOr<raft::Snapshot> taken = Take(store(), SampleUpTo(index));
    ASSERT_TRUE(taken.ok()) << taken.status();
    reads.push_back({*taken, 0, taken->file_bytes});
    store()->RetainForTransfer({reads[0].snapshot});
  }
  for (const raft::SnapshotRead& read : reads) EXPECT_TRUE(store()->ReadChunk(read).ok());
  const Sample next = SampleUpTo(50, 2'000);
  ASSERT_EQ(store()->BeginSnapshot(next.snapshot), absl::OkStatus());
  files_.set_capacity_bytes(0);
  store()->AppendState(next.state).IgnoreError();  // it may only be buffered
  EXPECT_TRUE(absl::IsResourceExhausted(store()->FinishSnapshot().status()));
  EXPECT_TRUE(absl::IsNotFound(store()->ReadChunk(reads[0]).status()));
  EXPECT_TRUE(absl::IsNotFound(store()->ReadChunk(reads[1]).status()));
  EXPECT_TRUE(store()->ReadChunk(reads[2]).ok());
}

TEST_F(SnapshotFiles, WhatIsUnderWayWhenTheDiskIsFullIsRefusedToo) {
  const Sample sample = SampleUpTo(400, 100);
  const raft::SnapshotChunk file = FileOf(sample);
  files_.set_capacity_bytes(files_.used_bytes());
  ASSERT_TRUE(store()->BeginSnapshot(sample.snapshot).ok() == false);
  EXPECT_TRUE(absl::IsResourceExhausted(store()->AppendState("more")));
  EXPECT_TRUE(absl::IsResourceExhausted(store()->FinishSnapshot().status()));
  ASSERT_FALSE(store()->ReceiveChunk({file.snapshot, 0, file.bytes.substr(0, 300)}).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(
      store()->ReceiveChunk({file.snapshot, 300, file.bytes.substr(300, 300)})));
}

TEST_F(SnapshotFiles, AnAbandonedTransferLeavesNothingAndCanBeginAgain) {
  SnapshotStore* const snapshots = opened_.store.get();
  const raft::SnapshotChunk file = FileOf(SampleUpTo(50));
  ASSERT_EQ(snapshots->ReceiveChunk({file.snapshot, 0, file.bytes.substr(0, 300)}),
            absl::OkStatus());
  snapshots->AbandonReceived();
  EXPECT_FALSE(files_.Exists(kReceiving));
  EXPECT_TRUE(absl::IsResourceExhausted(Receive(snapshots, file, 300, /*from=*/300)));
  EXPECT_EQ(ReceiveAndInstall(snapshots, file).status(), absl::OkStatus());
}

TEST_F(SnapshotFiles, OneThatIsKeptForABackupDoesNotMakeTheNextFail) {
  const absl::StatusOr<raft::Snapshot> kept = Take(store(), SampleUpTo(50, 2'000));
  ASSERT_TRUE(kept.ok());
  store()->RetainForTransfer({*kept});
  files_.set_capacity_bytes(files_.used_bytes() + kept->file_bytes * 3 / 2);
  ASSERT_EQ(Take(store(), SampleUpTo(51, 2'000)).status(), absl::OkStatus());
  EXPECT_TRUE(store()->ReadChunk({*kept, 0, 1}).ok());
  // A real disk would count the open file, but the simulated one counts only files with names.
  files_.set_capacity_bytes(files_.used_bytes() + kept->file_bytes / 2);
  ASSERT_EQ(store()->BeginSnapshot(SampleUpTo(52).snapshot), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(store()->ReadChunk({*kept, 0, 1}).status()));
}

TEST_F(SnapshotFiles, TheFormerOneIsGivenUpIfTheNextNeedsItsRoom) {
  SnapshotStore* const snapshots = opened_.store.get();
  const absl::StatusOr<raft::Snapshot> former = Take(snapshots, SampleUpTo(50, 2'000));
  ASSERT_TRUE(former.ok());
  files_.set_capacity_bytes(files_.used_bytes() + former->file_bytes * 3 / 2);
  ASSERT_EQ(Take(snapshots, SampleUpTo(51, 2'000)).status(), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(snapshots->ReadChunk({*former, 0, 1}).status()));
}

}  // namespace
}  // namespace tidemark::storage
