// A machine's disk: the node's own storage on a simulated file system, which a crash may leave in
// any state that its syncs allow. It also remembers, in a simple form, what the node has promised,
// so that it can judge what comes back after a crash.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_MACHINES_SIMULATED_DISK_H_
#define TIDEMARK_VERIFICATION_SIMULATION_MACHINES_SIMULATED_DISK_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/random.h"
#include "node/host/node_starter.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "node/server/io.h"
#include "node/server/server.h"
#include "node/storage/node_storage.h"
#include "node/storage/snapshot/snapshot_task_runner.h"
#include "node/storage/testing/simulated_file_system.h"

namespace tidemark::simulation {

// The sum of a node's records.
struct Memory {
  raft::HardState hard_state;
  server::WriterNumber writer_number;
  raft::LogPosition base;
  std::vector<Term> terms;  // of the entries after `base`
  raft::NewIncarnation new_incarnation;

  void Keep(const server::Record& record);
  void KeepEntry(const raft::Entry& entry);
  // The snapshot replaces the log up to its own position.
  void Rest(raft::LogPosition snapshot);
  bool Holds(raft::LogPosition at) const;
  raft::LogPosition last() const;
};

// What a node is started with.
struct Started {
  server::StartParameters parameters;
  server::Recovered recovered;
};

class SimulatedDisk {
 public:
  // `segment_bytes`: the size of the log's segments.
  explicit SimulatedDisk(uint64_t segment_bytes);
  // As in storage::Options.
  void set_resident_log_bytes(uint64_t bytes) { resident_log_bytes_ = bytes; }
  // From the next Open on, the node has no memory for a second copy of its state. So it must drop
  // its keys before it loads a received snapshot, which is called loading in place.
  void set_loads_in_place() { loads_in_place_ = true; }
  // Deletes the received snapshot that is waiting to be loaded in place, so that the load fails.
  void LoseStoredSnapshot();

  // The incarnation to which the data belongs, including what is written but not synced yet. Zero
  // until a node has been started on the disk.
  Incarnation incarnation() const { return incarnation_; }
  // What was synced, so that the node may have promised it.
  const Memory& durable() const { return durable_; }
  // Entries that are part of a snapshot count too.
  bool Holds(raft::LogPosition at) const;

  // Starts a node on the disk, as every front end does (host::NodeStart). All random numbers of the
  // start come from `seed`. Sets `problem` if something that was synced is missing, if more comes
  // back than was ever written, or if the node refuses to start; open() is false then.
  Started Open(const storage::Owner& owner, uint64_t seed, std::string* problem);
  bool open() const { return storage_.log != nullptr; }

  // Writes the records of the step `sequence`. The log may drop everything before `log_first`.
  void Write(uint64_t sequence, std::vector<server::Record> records, Index log_first);
  // Notes how far the log is known to be committed. Returns true if no hint was waiting to be
  // written before.
  bool NoteCommitted(Index committed);
  // Writes that hint on its own, without a sync. REQUIRES: the disk is open and idle.
  void WriteHint();
  bool syncing() const { return syncing_ > 0; }
  bool idle() const { return unsynced_.empty(); }
  // Begins a sync of everything that was written so far. There is only one at a time.
  void BeginSync();
  // Ends the sync; returns the inputs for the node.
  std::vector<server::Input> EndSync();

  // Starts the work on snapshots that `out` asks for. Returns true if the node must get an input
  // when it is done.
  bool BeginWork(const server::Output& out);
  // Ends the work that was begun first.
  std::vector<server::Input> EndWork();

  // Fills the disk except for `left` bytes, until Free is called. A node cannot start on a full
  // disk, so Open makes as much room as that takes, as an operator would.
  void Fill(uint64_t left);
  void Free();
  bool filled() const { return filled_; }
  // Returns how much room there is for the log. REQUIRES: the disk is open and !syncing().
  server::FreeSpace CheckFreeSpace();

  // The process or the machine has crashed. Any part of what was not synced may survive.
  void Crash(Random* random);
  // Returns a copy of the disk in a state in which a crash at this moment could leave it.
  SimulatedDisk Copy(Random* random) const;
  // Runs --force-new-cluster on the disk while no node runs. Returns what its log has then, of
  // which the last entry is a configuration with `owner` as the only member; nullopt if the disk
  // knows of no cluster. `problem` is set as by Open.
  std::optional<server::Recovered> Force(const storage::Owner& owner, uint64_t seed,
                                         std::string* problem);
  // For tests: silently puts another disk in its place while the node runs.
  void Forget() { files_ = std::make_unique<storage::SimulatedFileSystem>(); }

 private:
  struct Unsynced {
    uint64_t sequence = 0;
    std::vector<server::Record> records;
  };
  struct Work {
    uint64_t syncs = 0;  // how many syncs of the file system it takes
    std::vector<server::Input> news;
  };

  void Remember(const server::Recovered& recovered);
  // `replaced`: the cluster that the start replaces by a new one.
  host::NodeStart StartOf(const storage::Owner& owner, uint64_t seed,
                          std::optional<ClusterId> replaced) const;
  absl::Status OpenStorage(host::NodeStart* start);
  void Close();
  void MakeRoom();
  void Do(const storage::SnapshotTask& task, Work* work);
  void NoteInstalled(const server::Input& news);
  // Returns what is wrong with the recovered data; empty if nothing is.
  std::string Judge(const server::Recovered& recovered) const;

  Incarnation incarnation_;
  uint64_t segment_bytes_;
  uint64_t resident_log_bytes_ = 0;
  bool loads_in_place_ = false;
  bool filled_ = false;
  uint64_t synced_ = 0;  // the last sequence of this boot that is on disk
  std::unique_ptr<storage::SimulatedFileSystem> files_;
  storage::NodeStorage storage_;  // open while the node is up
  std::optional<storage::SnapshotWork> snapshot_work_;

  Memory durable_;
  raft::LogPosition snapshot_;  // a snapshot at least as new as this is on disk
  std::deque<Unsynced> unsynced_;
  size_t syncing_ = 0;  // how many of them the current sync covers
  uint64_t syncs_ = 0;  // how many syncs of the file system the current sync takes
  Index log_first_;
  Index committed_;
  Index hinted_;  // written in this boot, on its own or with records
  std::deque<Work> work_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MACHINES_SIMULATED_DISK_H_
