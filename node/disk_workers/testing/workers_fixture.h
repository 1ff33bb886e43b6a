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
  void Close() { SetOpen(false); }
  void Open() { SetOpen(true); }
  void WaitToPass() {
    std::unique_lock lock(mutex_);
    ++blocked_count_;
    changed_.notify_all();
    changed_.wait(lock, [this] { return is_open_ || passes_left_ > 0; });
    if (!is_open_) --passes_left_;
    --blocked_count_;
  }
  // Lets the blocked thread pass, and waits until it is blocked again.
  void LetOneThrough() {
    std::unique_lock lock(mutex_);
    ++passes_left_;
    changed_.notify_all();
    EXPECT_TRUE(changed_.wait_for(lock, kTimeout,
                                  [this] { return passes_left_ == 0 && blocked_count_ > 0; }));
  }
  // Waits until a thread is blocked.
  void AwaitBlockedThread() {
    std::unique_lock lock(mutex_);
    EXPECT_TRUE(changed_.wait_for(lock, kTimeout, [this] { return blocked_count_ > 0; }));
  }

 private:
  void SetOpen(bool open) {
    const std::lock_guard lock(mutex_);
    is_open_ = open;
    changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_open_ = true;
  int blocked_count_ = 0;
  int passes_left_ = 0;
};

// The test reads the members only after the worker has answered or ended.
class FakeLog final : public storage::LogStore {
 public:
  void Append(const std::vector<server::Record>& records) override {
    unsynced_record_count += records.size();
  }
  absl::Status Sync() override {
    gate.WaitToPass();
    records_per_sync.push_back(std::exchange(unsynced_record_count, 0));
    return sync_status;
  }
  void RecordCommitIndex(Index index) override { commit_index = std::max(commit_index, index); }
  absl::Status WriteCommitHint() override {
    const std::lock_guard lock(mutex_);
    if (commit_index.value() > (commit_hints.empty() ? 0 : commit_hints.back())) {
      commit_hints.push_back(commit_index.value());
    }
    changed_.notify_all();
    return absl::OkStatus();
  }
  void AwaitHint(uint64_t expected_index) {
    std::unique_lock lock(mutex_);
    const auto is_written = [&] {
      return !commit_hints.empty() && commit_hints.back() == expected_index;
    };
    EXPECT_TRUE(changed_.wait_for(lock, kTimeout, is_written)) << expected_index;
  }
  uint64_t free_space() const override { return free_bytes; }
  bool is_disk_full() const override { return disk_full; }
  absl::StatusOr<bool> PreallocateStep() override {
    {
      const std::lock_guard lock(mutex_);
      ++preallocate_call_count_;
      changed_.notify_all();
    }
    if (preallocation_steps_left == 0) return false;
    free_bytes += 100;
    return --preallocation_steps_left > 0;
  }
  bool can_pause_preallocation() const override { return is_preallocated_ahead; }
  // Waits until the worker calls PreallocateStep once more, which it does whenever it wakes up.
  void AwaitPreallocateCall() {
    std::unique_lock lock(mutex_);
    const int before = preallocate_call_count_;
    EXPECT_TRUE(
        changed_.wait_for(lock, kTimeout, [&] { return preallocate_call_count_ > before; }));
  }
  absl::Status DropBelow(Index first_index) override {
    dropped_below.push_back(first_index.value());
    return absl::OkStatus();
  }

  Gate gate;
  uint64_t free_bytes = 1'000;
  bool disk_full = false;
  bool is_preallocated_ahead = true;
  int preallocation_steps_left = 0;
  absl::Status sync_status;
  size_t unsynced_record_count = 0;
  Index commit_index;
  std::vector<uint64_t> commit_hints;  // hints that were written without records
  std::vector<size_t> records_per_sync;
  std::vector<uint64_t> dropped_below;

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int preallocate_call_count_ = 0;
};

// A lock that the test can make lost.
class FakeLock final : public storage::DirectoryLock {
 public:
  absl::Status CheckStillHeld() const override {
    return is_lost ? absl::FailedPreconditionError("the lock is gone") : absl::OkStatus();
  }

  std::atomic<bool> is_lost = false;
};

class FakeSnapshotStore final : public storage::SnapshotStore {
 public:
  absl::Status BeginSnapshot(const raft::Snapshot& snapshot) override {
    gate.WaitToPass();
    current_snapshot = snapshot;
    calls.push_back("begin");
    return LastCallStatus();
  }
  absl::Status AppendState(std::string_view state) override {
    gate.WaitToPass();
    current_snapshot.file_bytes += state.size();
    calls.push_back("add");
    return LastCallStatus();
  }
  absl::StatusOr<raft::Snapshot> FinishSnapshot() override {
    calls.push_back("finish");
    if (absl::Status status = LastCallStatus(); !status.ok()) return status;
    return current_snapshot;
  }
  void AbandonSnapshot() override { calls.push_back("abandon"); }
  void AbandonReceived() override { calls.push_back("abandon received"); }
  absl::StatusOr<raft::EntryBatch> ReadEntries(Index /*first*/) override {
    return absl::UnavailableError("too many open files");
  }
  absl::StatusOr<raft::SnapshotChunk> ReadChunk(const raft::SnapshotRead& read) override {
    if (absl::Status status = LastCallStatus(); !status.ok()) return status;
    return raft::SnapshotChunk{read.snapshot, read.offset, std::string(read.bytes, 'b')};
  }
  void RetainForTransfer(std::vector<raft::Snapshot> /*snapshots*/) override {
    calls.push_back("keep");
  }
  absl::Status ReceiveChunk(const raft::SnapshotChunk& /*chunk*/) override {
    calls.push_back("receive");
    return LastCallStatus();
  }
  void SetSpareMemory(uint64_t /*bytes*/) override {}
  absl::StatusOr<bool> FitsInMemory(const raft::Snapshot& /*snapshot*/) override { return true; }
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> InstallReceived(
      const raft::Snapshot&) override {
    calls.push_back("install");
    if (absl::Status status = LastCallStatus(); !status.ok()) return status;
    return std::make_shared<kv::StateMachine>();
  }

  absl::Status LastCallStatus() {
    const auto failure = failures_by_call_number.find(calls.size());
    return failure == failures_by_call_number.end() ? absl::OkStatus() : failure->second;
  }

  Gate gate;
  raft::Snapshot current_snapshot;
  std::vector<std::string> calls;
  std::map<size_t, absl::Status> failures_by_call_number;
};

inline server::Output OutputWithRecords(uint64_t batch_number, size_t count) {
  server::Output out;
  out.batch_number = batch_number;
  for (size_t i = 0; i < count; ++i) {
    out.records.emplace_back(server::WriterRegistrationRecord{i + 1});
  }
  return out;
}

inline raft::Snapshot SnapshotAt(uint64_t index, uint64_t bytes = 0) {
  return {.last_included = {Term(1), Index(index)}, .configuration = {}, .file_bytes = bytes};
}

inline server::Output OutputWithSlice(uint64_t index, bool is_first, bool is_last) {
  server::Output out;
  out.snapshot_slice = server::SnapshotSlice{
      .snapshot = SnapshotAt(index), .is_first = is_first, .is_last = is_last};
  out.snapshot_slice->parts.emplace_back(kv::KeyPart{"key", "value"});
  return out;
}

inline server::Output OutputWithChunk(const raft::Snapshot& snapshot, uint64_t offset,
                                      size_t bytes) {
  server::Output out;
  out.snapshot_chunks.push_back({snapshot, offset, std::string(bytes, 'p')});
  return out;
}

// Describes an input in a few words; "?" stands for one that no disk gives.
inline std::string DescribeInput(const server::Input& input) {
  return std::visit(
      Overloaded{[](const server::BatchPersisted& persisted) {
                   return "persisted " + std::to_string(persisted.batch_number);
                 },
                 [](const server::FreeSpaceReport& free_space) {
                   return "room " + std::to_string(free_space.bytes) + " behind " +
                          std::to_string(free_space.batch_number) +
                          (free_space.is_full ? " on a full disk" : "");
                 },
                 [](const server::SliceAccepted&) -> std::string { return "slice taken"; },
                 [](const server::SnapshotTaken& taken) -> std::string {
                   return taken.snapshot ? "snapshot taken" : "no room for the snapshot";
                 },
                 [](const server::SnapshotChunkRead& chunk_read) {
                   return "read " + std::to_string(chunk_read.chunk.bytes.size());
                 },
                 [](const server::ChunkWritten& written) {
                   return written.had_space ? "written to " + std::to_string(written.end_offset)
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
                 [](const server::NodeStopping&) -> std::string { return "?"; },
                 [](const server::SnapshotStored&) -> std::string { return "stored"; },
                 [](const server::Backpressure&) -> std::string { return "?"; },
                 [](const server::ChangeHistoryLimit&) -> std::string { return "?"; },
                 [](const server::Fenced&) -> std::string { return "?"; },
                 [](const server::ClientLeft&) -> std::string { return "?"; },
                 [](const server::LogEntriesRead& entries_read) { return entries_read.problem; },
                 [](const server::NodeDraining&) -> std::string { return "?"; }},
      input);
}

class WorkersTest : public ::testing::Test {
 protected:
  // If a test fails before it opens a gate, the workers must end all the same.
  ~WorkersTest() override {
    log_.gate.Open();
    snapshots_.gate.Open();
  }

  void StartWorkers(RunMode run_mode, uint64_t target_free_bytes = 0) {
    StartWorkers({run_mode, run_mode, target_free_bytes});
  }
  // The thread that looks at the lock wakes up for that, and the others only if they are woken.
  void StartWorkersWithLock(RunMode run_mode) {
    StartWorkers({run_mode, run_mode, /*target_free_bytes=*/0, &lock_});
  }
  void StartWorkers(const WorkersOptions& options) {
    workers_.reset();  // the last ones still use the log
    workers_ = std::make_unique<Workers>(&log_, &snapshots_, options);
  }
  void Submit(server::Output out) { workers_->Submit(&out); }
  std::vector<std::string> Collect() {
    std::vector<std::string> descriptions;
    for (const server::Input& input : workers_->Collect()) {
      descriptions.push_back(DescribeInput(input));
    }
    return descriptions;
  }
  // Collects what the workers wake this thread for, until `is_done`.
  void CollectUntil(absl::FunctionRef<bool(const std::vector<std::string>&)> is_done) {
    const auto deadline = std::chrono::steady_clock::now() + kTimeout;
    for (std::vector<std::string> descriptions; !is_done(descriptions); descriptions = Collect()) {
      pollfd fd{workers_->wake_fd(), POLLIN, 0};
      ASSERT_TRUE(workers_->has_results() ||
                  poll(&fd, 1, kTimeout / std::chrono::milliseconds(1)) == 1);
      ASSERT_LT(std::chrono::steady_clock::now(), deadline);
    }
  }
  // Collects until the last input is `last_description`.
  void CollectUntil(const std::string& last_description) {
    CollectUntil([&](const auto& descriptions) {
      return !descriptions.empty() && descriptions.back() == last_description;
    });
  }
  void AwaitPersisted(uint64_t batch_number) {
    CollectUntil([&](const auto&) { return workers_->is_persisted(batch_number); });
  }
  void AwaitFailure() {
    CollectUntil([&](const auto&) { return !workers_->status().ok(); });
  }

  FakeLog log_;
  FakeSnapshotStore snapshots_;
  FakeLock lock_;
  std::unique_ptr<Workers> workers_;
};

inline const absl::Status kDiskFullError = absl::ResourceExhaustedError("full");
inline const absl::Status kDiskIoError = absl::InternalError("fdatasync of x: Input/output error");

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_TESTING_WORKERS_FIXTURE_H_
