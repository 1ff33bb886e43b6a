// Connects the event loop with its storage. Submit accepts the disk work of one Server::Step, and
// Collect returns the results as inputs for a later step.
#ifndef TIDEMARK_NODE_DISK_WORKERS_WORKERS_H_
#define TIDEMARK_NODE_DISK_WORKERS_WORKERS_H_

#include <cstdint>
#include <functional>
#include <vector>

#include "absl/status/status.h"
#include "node/disk_workers/inbox.h"
#include "node/disk_workers/log_read_throttle.h"
#include "node/disk_workers/log_worker.h"
#include "node/disk_workers/snapshot_worker.h"
#include "node/disk_workers/transfer_watch.h"
#include "node/server/io.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/snapshot_store.h"
#include "node/storage/wal/log_store.h"

namespace tidemark::disk_workers {

struct WorkersOptions {
  // Whether log work and snapshot work run on their own threads. With kOwnThread, Submit returns at
  // once.
  RunMode log_mode = RunMode::kInline;
  RunMode snapshot_mode = RunMode::kInline;
  uint64_t target_free_bytes = 0;
  const storage::DirectoryLock* directory_lock = nullptr;  // must outlive the workers
  WakeCallback wake_callback = nullptr;                    // signals new results; see Inbox
  uint64_t log_read_bytes_per_s = 0;  // limits log reads for peers; 0: no limit
};

// Runs a node's disk work. Only one thread at a time may use this object. The destructor ends the
// worker threads, and drops the work that they have not begun.
class Workers {
 public:
  // The stores must outlive this object.
  Workers(storage::LogStore* log, storage::SnapshotStore* snapshots, const WorkersOptions& options);
  ~Workers() { Stop(); }

  // Tells both threads to end after the work that they have begun. The destructor waits for that.
  void Stop() {
    log_worker_.Stop();
    snapshot_worker_.Stop();
  }

  // Moves all disk work from `out` to the workers: log writes, reads and truncation, the commit
  // index, and snapshot tasks.
  void Submit(server::Output* out);
  // Limits the memory used to load a snapshot while the snapshot is still being received. The limit
  // applies to the snapshot chunks submitted from now on. See
  // storage::SnapshotStore::SetSpareMemory.
  void set_spare_memory(uint64_t bytes) { spare_memory_bytes_ = bytes; }

  // Returns the results of disk work finished since the last call. Call this when wake_fd() is
  // readable or has_results() is true.
  std::vector<server::Input> Collect();
  bool has_results() const { return inbox_.has_results(); }
  int wake_fd() const { return inbox_.wake_fd(); }
  // Whether Collect has reported the records with this `batch_number` as durable.
  bool is_persisted(uint64_t batch_number) const { return batch_number <= persisted_batch_; }
  // Whether any submitted records have not yet been reported as durable by Collect.
  bool has_unsynced_records() const { return persisted_batch_ < submitted_batch_; }
  // Whether Submit has done work synchronously, whose results must be collected before anything
  // else happens. False if the log has its own thread.
  bool has_inline_results() const;
  LogReadThrottle& log_read_throttle() { return log_read_throttle_; }

  // Returns an error if the disk has failed. The node must then stop, and must not send messages
  // that depend on records not yet reported as durable.
  absl::Status status() const { return inbox_.status(); }

 private:
  const WorkersOptions options_;
  uint64_t submitted_batch_ = 0;
  uint64_t persisted_batch_ = 0;
  uint64_t spare_memory_bytes_ = UINT64_MAX;
  LogReadThrottle log_read_throttle_{options_.log_read_bytes_per_s};
  TransferWatch transfer_watch_;
  Inbox inbox_;
  LogWorker log_worker_;
  SnapshotWorker snapshot_worker_;
};

}  // namespace tidemark::disk_workers

#endif  // TIDEMARK_NODE_DISK_WORKERS_WORKERS_H_
