// Plays the disk to the workers: a log, a lock and snapshots that a test can block and break.
#ifndef TIDEMARK_NODE_DISK_WORKERS_TESTING_WORKERS_FIXTURE_H_
#define TIDEMARK_NODE_DISK_WORKERS_TESTING_WORKERS_FIXTURE_H_

#include <poll.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/overloaded.h"
#include "gtest/gtest.h"
#include "node/disk_workers/workers.h"

namespace tidemark::disk_workers {

// A test that has to wait longer than this fails.
inline constexpr std::chrono::seconds kTimeout(10);

// A gate that blocks threads while it is closed.
class Gate {
 public:
  void Close() { Set(false); }
  void Open() { Set(true); }
  void Pass() {
    std::unique_lock lock(mutex_);
    ++passing_;
    changed_.notify_all();
    changed_.wait(lock, [this] { return open_ || tickets_ > 0; });
    if (!open_) --tickets_;
    --passing_;
  }
  // Lets the blocked thread pass, and waits until it is blocked again.
  void PassOnce() {
    std::unique_lock lock(mutex_);
    ++tickets_;
    changed_.notify_all();
    EXPECT_TRUE(
        changed_.wait_for(lock, kTimeout, [this] { return tickets_ == 0 && passing_ > 0; }));
  }
  // Waits until a thread is blocked.
  void AwaitSomebody() {
    std::unique_lock lock(mutex_);
    EXPECT_TRUE(changed_.wait_for(lock, kTimeout, [this] { return passing_ > 0; }));
  }

 private:
  void Set(bool open) {
    const std::lock_guard lock(mutex_);
    open_ = open;
    changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  bool open_ = true;
  int passing_ = 0;
  int tickets_ = 0;
};

// The test reads the members only after the worker has answered or ended.
class FakeLog final : public storage::LogStore {
 public:
  void Append(const std::vector<server::Record>& records) override { appended += records.size(); }
  absl::Status Sync() override {
    gate.Pass();
    batches.push_back(std::exchange(appended, 0));
    return sync_status;
  }
  void NoteCommitted(Index index) override { noted = std::max(noted, index); }
  absl::Status WriteHint() override {
    const std::lock_guard lock(mutex_);
    if (noted.value() > (hints.empty() ? 0 : hints.back())) hints.push_back(noted.value());
    changed_.notify_all();
    return absl::OkStatus();
  }
  void AwaitHint(uint64_t committed) {
    std::unique_lock lock(mutex_);
    const auto written = [&] { return !hints.empty() && hints.back() == committed; };
    EXPECT_TRUE(changed_.wait_for(lock, kTimeout, written)) << committed;
  }
  uint64_t free_space() const override { return free; }
  bool full() const override { return disk_full; }
  absl::StatusOr<bool> MakeRoom() override {
    {
      const std::lock_guard lock(mutex_);
      ++looks_;
      changed_.notify_all();
    }
    if (parts_to_make == 0) return false;
    free += 100;
    return --parts_to_make > 0;
  }
  bool may_pause() const override { return ahead; }
  // Waits until the worker looks for room once more, which it does whenever it wakes up.
  void AwaitLook() {
    std::unique_lock lock(mutex_);
    const int before = looks_;
    EXPECT_TRUE(changed_.wait_for(lock, kTimeout, [&] { return looks_ > before; }));
  }
  absl::Status DropBelow(Index first) override {
    dropped_below.push_back(first.value());
    return absl::OkStatus();
  }

  Gate gate;
  uint64_t free = 1'000;
  bool disk_full = false;
  bool ahead = true;
  int parts_to_make = 0;
  absl::Status sync_status;
  size_t appended = 0;
  Index noted;
  std::vector<uint64_t> hints;  // hints that were written without records
  std::vector<size_t> batches;  // the number of records in each sync
  std::vector<uint64_t> dropped_below;

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int looks_ = 0;
};

// A lock that the test can make lost.
class FakeLock final : public storage::Lock {
 public:
  absl::Status Check() const override {
    return lost ? absl::FailedPreconditionError("the lock is gone") : absl::OkStatus();
  }

  std::atomic<bool> lost = false;
};

class FakeSnapshots final : public storage::SnapshotStore {
 public:
  absl::Status Begin(const raft::Snapshot& snapshot) override {
    gate.Pass();
    begun = snapshot;
    calls.push_back("begin");
    return next_status();
  }
  absl::Status Add(std::string_view state) override {
    gate.Pass();
    begun.bytes += state.size();
    calls.push_back("add");
    return next_status();
  }
  absl::StatusOr<raft::Snapshot> Finish() override {
    calls.push_back("finish");
    if (absl::Status status = next_status(); !status.ok()) return status;
    return begun;
  }
  void Abandon() override { calls.push_back("abandon"); }
  void AbandonReceived() override { calls.push_back("abandon received"); }
  absl::StatusOr<raft::SentEntries> ReadEntries(Index /*first*/) override {
    return absl::UnavailableError("too many open files");
  }
  absl::StatusOr<raft::SnapshotChunk> Read(const raft::SnapshotRead& read) override {
    if (absl::Status status = next_status(); !status.ok()) return status;
    return raft::SnapshotChunk{read.snapshot, read.offset, std::string(read.bytes, 'b')};
  }
  void Keep(std::vector<raft::Snapshot> /*snapshots*/) override { calls.push_back("keep"); }
  absl::Status Receive(const raft::SnapshotChunk& /*chunk*/) override {
    calls.push_back("receive");
    return next_status();
  }
  void SetSpareMemory(uint64_t /*bytes*/) override {}
  absl::StatusOr<bool> Fits(const raft::Snapshot& /*snapshot*/) override { return true; }
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> Install(const raft::Snapshot&) override {
    calls.push_back("install");
    if (absl::Status status = next_status(); !status.ok()) return status;
    return std::make_shared<kv::StateMachine>();
  }

  absl::Status next_status() {
    const auto failure = failures.find(calls.size());
    return failure == failures.end() ? absl::OkStatus() : failure->second;
  }

  Gate gate;
  raft::Snapshot begun;
  std::vector<std::string> calls;
  std::map<size_t, absl::Status> failures;  // by the number of the call
};

inline server::Output WithRecords(uint64_t sequence, size_t count) {
  server::Output out;
  out.sequence = sequence;
  for (size_t i = 0; i < count; ++i) out.records.emplace_back(server::WriterNumber{i + 1});
  return out;
}

inline raft::Snapshot At(uint64_t index, uint64_t bytes = 0) {
  return {.last_included = {Term(1), Index(index)}, .configuration = {}, .bytes = bytes};
}

inline server::Output WithSlice(uint64_t index, bool first, bool last) {
  server::Output out;
  out.slice = server::StateSlice{.snapshot = At(index), .first = first, .last = last};
  out.slice->parts.emplace_back(kv::KeyPart{"key", "value"});
  return out;
}

inline server::Output WithChunk(const raft::Snapshot& snapshot, uint64_t offset, size_t bytes) {
  server::Output out;
  out.snapshot_chunks.push_back({snapshot, offset, std::string(bytes, 'p')});
  return out;
}

// Describes an input in a few words; "?" stands for one that no disk gives.
inline std::string Word(const server::Input& input) {
  return std::visit(
      Overloaded{[](const server::Persisted& done) {
                   return "persisted " + std::to_string(done.sequence);
                 },
                 [](const server::FreeSpace& free_space) {
                   return "room " + std::to_string(free_space.bytes) + " behind " +
                          std::to_string(free_space.sequence) +
                          (free_space.full ? " on a full disk" : "");
                 },
                 [](const server::SliceAccepted&) -> std::string { return "slice taken"; },
                 [](const server::SnapshotTaken& taken) -> std::string {
                   return taken.snapshot ? "snapshot taken" : "no room for the snapshot";
                 },
                 [](const server::SnapshotBytes& bytes) {
                   return "read " + std::to_string(bytes.chunk.bytes.size());
                 },
                 [](const server::ChunkWritten& written) {
                   return written.had_space ? "written to " + std::to_string(written.end)
                                            : "no room for the piece";
                 },
                 [](const server::SnapshotReceived& received) {
                   return received.machine != nullptr ? "installed"
                                                      : "not installed: " + received.problem;
                 },
                 [](const protocol::ClientRequest&) -> std::string { return "?"; },
                 [](const server::PeerMessage&) -> std::string { return "?"; },
                 [](const server::PeerConnected&) -> std::string { return "?"; },
                 [](const server::PeerDisconnected&) -> std::string { return "?"; },
                 [](const server::DeadlinePassed&) -> std::string { return "?"; },
                 [](const server::TransferLeadership&) -> std::string { return "?"; },
                 [](const server::Stopping&) -> std::string { return "?"; },
                 [](const server::SnapshotStored&) -> std::string { return "stored"; },
                 [](const server::Backpressure&) -> std::string { return "?"; },
                 [](const server::HistorySize&) -> std::string { return "?"; },
                 [](const server::Fenced&) -> std::string { return "?"; },
                 [](const server::ClientLeft&) -> std::string { return "?"; },
                 [](const server::LogEntries& found) { return found.problem; },
                 [](const server::Draining&) -> std::string { return "?"; }},
      input);
}

class WorkersTest : public ::testing::Test {
 protected:
  // If a test fails before it opens a gate, the workers must end all the same.
  ~WorkersTest() override {
    log_.gate.Open();
    snapshots_.gate.Open();
  }

  void Make(Runs runs, uint64_t enough_space = 0) { Make({runs, runs, enough_space}); }
  // The thread that looks at the lock wakes up for that, and the others only if they are woken.
  void MakeWithLock(Runs runs) { Make({runs, runs, /*enough_space=*/0, &lock_}); }
  void Make(const WorkersOptions& options) {
    workers_.reset();  // the last ones still use the log
    workers_ = std::make_unique<Workers>(&log_, &snapshots_, options);
  }
  void Submit(server::Output out) { workers_->Submit(&out); }
  std::vector<std::string> Collect() {
    std::vector<std::string> words;
    for (const server::Input& input : workers_->Collect()) words.push_back(Word(input));
    return words;
  }
  // Collects what the workers wake this thread for, until `done`.
  void CollectUntil(absl::FunctionRef<bool(const std::vector<std::string>&)> done) {
    const auto give_up = std::chrono::steady_clock::now() + kTimeout;
    for (std::vector<std::string> words; !done(words); words = Collect()) {
      pollfd fd{workers_->wake_fd(), POLLIN, 0};
      ASSERT_TRUE(workers_->ready() || poll(&fd, 1, kTimeout / std::chrono::milliseconds(1)) == 1);
      ASSERT_LT(std::chrono::steady_clock::now(), give_up);
    }
  }
  // Collects until the last input is `last`.
  void CollectUntil(const std::string& last) {
    CollectUntil([&](const auto& words) { return !words.empty() && words.back() == last; });
  }
  void AwaitPersisted(uint64_t sequence) {
    CollectUntil([&](const auto&) { return workers_->persisted(sequence); });
  }
  void AwaitFailure() {
    CollectUntil([&](const auto&) { return !workers_->status().ok(); });
  }

  FakeLog log_;
  FakeSnapshots snapshots_;
  FakeLock lock_;
  std::unique_ptr<Workers> workers_;
};

inline const absl::Status kFull = absl::ResourceExhaustedError("full");
inline const absl::Status kBroken = absl::InternalError("fdatasync of x: Input/output error");

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_TESTING_WORKERS_FIXTURE_H_
