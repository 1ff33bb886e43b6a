// A disk in memory, on which everything is durable as soon as it is written.
#ifndef TIDEMARK_NODE_SERVER_TESTING_MEMORY_DISK_H_
#define TIDEMARK_NODE_SERVER_TESTING_MEMORY_DISK_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/kv/state_machine.h"
#include "node/kv/writers/writer_registry.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "node/server/io.h"

namespace tidemark::server::testing {

class MemoryDisk {
 public:
  explicit MemoryDisk(Incarnation incarnation) : incarnation_(incarnation) {}

  // The incarnation to which the data belongs.
  Incarnation incarnation() const;
  // Returns what the node finds after a crash.
  RecoveredState Recover();
  const std::optional<raft::Snapshot>& snapshot() const { return snapshot_; }
  // Makes the disk forget later registrations than this one.
  void RollBackRegistration(WriterRegistrationRecord registration) {
    records_.emplace_back(registration);
  }
  // Changes the value that the last write in the log has written.
  void ForgeLastWrite(const std::string& value);

  // Carries out what `out` contains for the disk. Returns the inputs for the node.
  std::vector<Input> Perform(const Output& out);
  // Resume ends a hang and returns the inputs for the node, like Perform. Crash loses what was not
  // written during the hang.
  std::vector<Input> Resume();
  void Crash() {
    unwritten_records_.clear();
    retained_snapshots_.clear();
  }
  bool reports_full = true;  // if there is no room: the disk is full, not just making more
  bool is_hung = false;  // acknowledges nothing, and loses in a crash what it was given meanwhile
  bool stores_commit_hints = false;  // remembers the commit index for the next start
  bool delays_slice_acks = false;    // reports that it has taken a slice only with the next call
  kv::WriterLimits writer_limits;    // of the states that it returns
  // The bytes for which there is room; nullopt: unlimited. Reported with the next step.
  std::optional<uint64_t> free_bytes;
  bool is_low_on_space = false;  // is reported with the room
  bool snapshots_fit = true;
  bool is_log_readable = true;
  bool two_states_fit = true;  // if false, the node must drop its keys to load a snapshot
  // If true, a node that has dropped its keys waits for LoadReceivedSnapshot.
  bool snapshot_loads_hang = false;
  // Loads the snapshot that was received, and returns the inputs for the node.
  std::vector<Input> LoadReceivedSnapshot();
  void DamageReceivedSnapshot() {
    incoming_snapshot_.bytes.resize(incoming_snapshot_.bytes.size() / 2);
  }

 private:
  struct IncomingSnapshot {
    raft::Snapshot snapshot;
    std::string bytes;
  };

  static constexpr size_t kMinRecordsToCompact = 1'000;

  // Returns the result of all records, without the snapshot.
  RecoveredState ReplayRecords() const;
  // Replaces the records by the fewest with the same result.
  void Compact();
  void WriteSnapshotPart(const SnapshotSlice& slice, std::vector<Input>* results);
  void WriteSnapshotPart(const raft::SnapshotChunk& chunk, std::vector<Input>* results);
  void Read(const raft::SnapshotRead& read, std::vector<Input>* results) const;
  LogEntriesRead Read(const raft::LogRead& read) const;
  void Install(const raft::Snapshot& snapshot, std::string bytes);
  void RetainSnapshots(const std::vector<raft::Snapshot>& snapshots);

  Incarnation incarnation_;
  void Write(const Output& out, std::vector<Input>* results);

  // `records` are on disk.
  void UpdateLastIndex(const std::vector<Record>& records);

  std::vector<Record> records_;
  Index last_index_;    // of the log
  Index commit_index_;  // from the last output
  size_t compaction_threshold_ = kMinRecordsToCompact;
  std::vector<Record> unwritten_records_;
  uint64_t unwritten_batch_number_ = 0;
  Index first_needed_index_;
  std::optional<raft::Snapshot> snapshot_;
  std::string snapshot_bytes_;
  // The snapshots that are being sent, with their contents. A crash deletes them.
  std::vector<std::pair<raft::Snapshot, std::string>> retained_snapshots_;
  std::optional<uint64_t> reported_free_bytes_;
  std::string partial_snapshot_;
  std::vector<Input> delayed_results_;
  IncomingSnapshot incoming_snapshot_;
};

}  // namespace tidemark::server::testing

#endif  // TIDEMARK_NODE_SERVER_TESTING_MEMORY_DISK_H_
