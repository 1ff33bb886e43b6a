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
  Recovered Recover();
  const std::optional<raft::Snapshot>& snapshot() const { return snapshot_; }
  // Makes the disk forget later openings than this one.
  void Forget(WriterNumber but) { records_.emplace_back(but); }
  // Changes the value that the last write in the log has written.
  void Forge(const std::string& value);

  // Carries out what `out` contains for the disk. Returns the inputs for the node.
  std::vector<Input> Perform(const Output& out);
  // Resume ends a hang and returns the inputs for the node, like Perform. Crash loses what was not
  // written during the hang.
  std::vector<Input> Resume();
  void Crash() {
    unwritten_.clear();
    kept_.clear();
  }
  bool full = true;    // if there is no room: the disk is full, not just making more
  bool hangs = false;  // acknowledges nothing, and loses in a crash what it was given meanwhile
  bool hints = false;  // remembers for the next start which entries were known to be committed
  bool slow = false;   // reports that it has taken a slice only with the next call
  kv::WriterLimits writers;  // of the states that it returns
  // The bytes for which there is room; nullopt: unlimited. Reported with the next step.
  std::optional<uint64_t> free_space;
  bool scarce = false;  // is reported with the room
  bool snapshots_fit = true;
  bool log_readable = true;
  bool two_states_fit = true;  // if false, the node must drop its keys to load a snapshot
  bool loads_hang = false;     // if true, a node that has dropped its keys waits for a call to Load
  // Loads the snapshot that was received, and returns the inputs for the node.
  std::vector<Input> Load();
  void DamageReceived() { arriving_.bytes.resize(arriving_.bytes.size() / 2); }

 private:
  struct Arriving {
    raft::Snapshot snapshot;
    std::string bytes;
  };

  static constexpr size_t kFewRecords = 1'000;

  // Returns the result of all records, without the snapshot.
  Recovered Sum() const;
  // Replaces the records by the fewest with the same result.
  void Compact();
  void Take(const StateSlice& slice, std::vector<Input>* news);
  void Take(const raft::SnapshotChunk& chunk, std::vector<Input>* news);
  void Read(const raft::SnapshotRead& read, std::vector<Input>* news) const;
  LogEntries Read(const raft::LogRead& read) const;
  void Install(const raft::Snapshot& snapshot, std::string bytes);
  void KeepSent(const std::vector<raft::Snapshot>& snapshots);

  Incarnation incarnation_;
  void Write(const Output& out, std::vector<Input>* news);

  // `records` are on disk.
  void NoteEnd(const std::vector<Record>& records);

  std::vector<Record> records_;
  Index last_;       // of the log
  Index committed_;  // from the last output
  size_t compact_at_ = kFewRecords;
  std::vector<Record> unwritten_;
  uint64_t unwritten_sequence_ = 0;
  Index log_first_;
  std::optional<raft::Snapshot> snapshot_;
  std::string snapshot_bytes_;
  // The snapshots that are being sent, with their contents. A crash deletes them.
  std::vector<std::pair<raft::Snapshot, std::string>> kept_;
  std::optional<uint64_t> reported_space_;
  std::string taking_;
  std::vector<Input> late_;
  Arriving arriving_;
};

}  // namespace tidemark::server::testing

#endif  // TIDEMARK_NODE_SERVER_TESTING_MEMORY_DISK_H_
