// Runs a node on a local directory: owns the storage, the disk threads and the NodeHost. The front
// end (stdin/stdout or the network) supplies inputs and the time, and delivers messages and
// replies.
#ifndef TIDEMARK_NODE_HOST_LOCAL_NODE_H_
#define TIDEMARK_NODE_HOST_LOCAL_NODE_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/time.h"
#include "node/disk_workers/workers.h"
#include "node/host/node_host.h"
#include "node/host/node_starter.h"
#include "node/logging/notice.h"
#include "node/recorder/recorder.h"
#include "node/server/io.h"
#include "node/server/options.h"
#include "node/server/server.h"
#include "node/storage/node_storage.h"
#include "protocol/limits.h"

namespace tidemark::host {

// The callbacks from LocalNode to its front end. They are called only within Start, Step and
// ProcessDiskResults.
class FrontEnd {
 public:
  virtual ~FrontEnd() = default;

  // Emit() and Log() write to the operator's log: the node's events, and messages about its
  // directory.
  virtual void Emit(const server::Event& event) = 0;
  virtual void Log(logging::Level level, std::string text) = 0;
  virtual void Send(server::PeerMessage message) = 0;
  virtual void SendReply(protocol::Reply&& reply) = 0;
  // Reports the cluster's limits, which replace those from the node's flags.
  virtual void AdoptLimits(const Limits& limits) = 0;
  // Returns false once the process should exit. The node then performs no more work.
  virtual bool is_running() const { return true; }
};

class LocalNode final : private Ports {
 public:
  // `storage` is the result of starter->Open(). `run_mode` selects whether disk work runs inline or
  // on threads. `front_end` must outlive this object. `wake_callback`, if set, replaces wake_fd():
  // see disk_workers::Inbox. Throws std::system_error if a thread or file descriptor cannot be
  // created.
  LocalNode(const server::Options& options, std::unique_ptr<NodeStarter> starter,
            storage::NodeStorage storage, disk_workers::RunMode run_mode, Time now,
            FrontEnd* front_end, disk_workers::WakeCallback wake_callback = nullptr,
            uint64_t log_read_bytes_per_s = 0);
  ~LocalNode() override;

  // Must be called once, before anything else. Performs the server's startup work.
  void Start(Time now);
  // Like NodeHost::Step, but may restart the node. After a restart, server() refers to a new
  // object. There are three kinds of restart:
  // - The node starts with an empty directory if its storage was rolled back and it may rejoin. The
  //   same happens if the node has the --join flag, and the cluster removed it while it was down or
  //   catching up.
  // - The node starts from the new cluster's first snapshot if it has bootstrapped that cluster
  //   from a backup.
  // - The node starts from its own disk if it dropped its keys to load a received snapshot, and the
  //   load failed.
  void Step(Time now, std::span<server::Input> inputs);
  // Returns whether the next Step() may restart the node, which stops the disk threads. A restart
  // first waits for the disk, so it is known at least one step ahead.
  bool may_restart() const {
    return restored_backup() || server().raft().lost_entry() || server().raft().removal_index() ||
           !server().has_keys();
  }

  // Writes out the recording of the node's inputs and outputs. The front end must call this before
  // it emits the node's output, and before it blocks.
  void SaveRecording() {
    if (recorder_ != nullptr) recorder_->Flush();
  }

  // Not OK if the node has stopped. The process must then end with ExitStatusOf(status()). The
  // message tells the operator what to do.
  const absl::Status& status() const { return status_; }
  const server::Server& server() const { return host_->server(); }
  // Returns whether the node once had other data, and so must not bootstrap
  // (NodeStarter::had_former_data).
  bool had_former_data() const { return starter_->had_former_data(); }
  // Returns the restored backup that awaits the bootstrap, if any (NodeStarter::restored_backup).
  const std::optional<backup::RestoredBackup>& restored_backup() const {
    return starter_->restored_backup();
  }
  // Returns when to call Step() next if no input arrives earlier.
  Time deadline() const { return host_->deadline(); }

  // Whether the disk threads have results for ProcessDiskResults to pass to the node. Check this
  // before waiting for wake_fd() to become readable. This function and the public ones below it
  // require that status() is OK.
  bool has_disk_results() const { return workers_->has_results(); }
  int wake_fd() const { return workers_->wake_fd(); }
  void ProcessDiskResults(Time now);
  // Returns whether log records are still being written or synced.
  bool is_disk_busy() const { return workers_->has_unsynced_records(); }
  void set_spare_memory(uint64_t bytes) { workers_->set_spare_memory(bytes); }
  uint64_t loading_bytes() const { return storage_.snapshots->loading_bytes(); }
  disk_workers::LogReadThrottle& log_read_throttle() { return workers_->log_read_throttle(); }

 private:
  void CreateServerAndWorkers(storage::NodeStorage storage, Time now);
  void ForbidBootstrap();
  // Returns the disk's completions as inputs. Sets status() if the disk has failed.
  std::vector<server::Input> CollectFromDisk();
  void AdoptLimits();
  void RestartAfterRollback(Time now);
  bool ShouldRejoinEmpty() const;
  void RestartAfterRemoval(Time now);
  void RestartAfterFailedLoad(Time now);
  void RestartAsFounder(Time now);
  void RemoveRestoredBackup();
  void CloseStorage();
  // Restarts the server on the storage in `opened_storage`, or sets status() if opening failed.
  void RestartWithStorage(absl::StatusOr<storage::NodeStorage> opened_storage, Time now);
  void BeginRecording(const server::StartParameters& parameters, Time now);
  // If the recorder has failed, logs a warning and continues without recording.
  void StopRecordingIfFailed();

  void Emit(const server::Event& event) override {
    if (!founding_entry_) front_end_->Emit(event);
  }
  void Submit(server::Output* out) override {
    if (!founding_entry_) workers_->Submit(out);
  }
  std::vector<server::Input> CollectInlineResults() override;
  void Send(server::PeerMessage message) override {
    if (!founding_entry_) front_end_->Send(std::move(message));
  }
  void SendReply(protocol::Reply&& reply) override;
  void BeforeStep(std::span<const server::Input> inputs) override;
  void AfterStep(const server::Output& out) override;
  bool is_running() const override { return status_.ok() && front_end_->is_running(); }

  server::Options options_;
  const std::unique_ptr<NodeStarter> starter_;
  const disk_workers::RunMode run_mode_;
  FrontEnd* const front_end_;
  const disk_workers::WakeCallback wake_callback_;
  // Limits log reads from disk for lagging peers; 0: no limit.
  const uint64_t log_read_bytes_per_s_;

  storage::NodeStorage storage_;  // its field `recovered` has been moved to the server
  std::unique_ptr<disk_workers::Workers> workers_;
  std::unique_ptr<NodeHost> host_;
  std::unique_ptr<recorder::Recorder> recorder_;  // null: nothing is recorded
  Time now_;                                      // the current step's time
  std::optional<Limits> adopted_limits_;          // the cluster's limits, once known
  absl::Status status_;
  // The new cluster's first log entry. Set if this node has just won the bootstrap election and
  // must start the cluster from a restored backup. Meanwhile messages and disk writes are dropped,
  // because the entry without the backup would start an empty cluster.
  raft::EntryRef founding_entry_;
  // Unanswered client requests. Kept only while a restored backup awaits the bootstrap, so that
  // they can be resubmitted after the server restarts from that backup.
  std::deque<protocol::ClientRequest> unanswered_requests_;
};

}  // namespace tidemark::host

#endif  // TIDEMARK_NODE_HOST_LOCAL_NODE_H_
