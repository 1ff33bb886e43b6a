// Runs a node on a directory of this machine: owns the storage, the threads that work on it, and
// the NodeHost. The front end (a pipe, a network) brings requests, messages and the time, and
// delivers messages and replies.
#ifndef TIDEMARK_NODE_HOST_LOCAL_NODE_H_
#define TIDEMARK_NODE_HOST_LOCAL_NODE_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "common/base/time.h"
#include "node/disk_workers/workers.h"
#include "node/host/node_host.h"
#include "node/host/node_start.h"
#include "node/logging/notice.h"
#include "node/recorder/recorder.h"
#include "node/server/io.h"
#include "node/server/options.h"
#include "node/server/server.h"
#include "node/storage/node_storage.h"
#include "protocol/limits.h"

namespace tidemark::host {

// Called only by LocalNode, within Begin, Step and TakeFromDisk.
class FrontEnd {
 public:
  virtual ~FrontEnd() = default;

  // For the operator: what happened to the node, and lines about its directory.
  virtual void Emit(const server::Event& event) = 0;
  virtual void Log(logging::Level level, std::string text) = 0;
  virtual void Send(server::PeerMessage message) = 0;
  virtual void SendReply(protocol::Reply&& reply) = 0;
  // These are the cluster's limits. They replace those that the node was started with.
  virtual void AdoptLimits(const Limits& limits) = 0;
  // Returns false once the process is to end. Nothing more is carried out then.
  virtual bool open() const { return true; }
};

class LocalNode final : private Ports {
 public:
  // `storage` is the result of start->Open(). `runs` says where the work on the disk is done.
  // `front_end` must outlive this object. Throws std::system_error if the system refuses a thread
  // or a file descriptor. `announce` replaces wake_fd(), see disk_workers::Inbox.
  LocalNode(const server::Options& options, std::unique_ptr<NodeStart> start,
            storage::NodeStorage storage, disk_workers::Runs runs, Time now, FrontEnd* front_end,
            disk_workers::Announce announce = nullptr, uint64_t log_bytes_per_s = 0);
  ~LocalNode() override;

  // Must be called once, before anything else. Carries out what the server does at its start.
  void Begin(Time now);
  // Like NodeHost::Step, but may restart the node. After a restart, server() refers to a new
  // object. There are three kinds of restart:
  // - The node starts with an empty directory if its storage was rolled back and it may rejoin. The
  //   same happens if the node has the --join flag, and the cluster removed it while it was down.
  // - The node starts from the new cluster's first snapshot if it has bootstrapped that cluster
  //   from a backup.
  // - The node starts from its own disk if it dropped its keys to load a received snapshot, and the
  //   load failed.
  void Step(Time now, absl::Span<server::Input> inputs);
  // Whether the next call of Step may restart the node, which stops the disk threads. A restart is
  // always known in advance, because the node waits for the disk between detecting the reason and
  // restarting.
  bool may_begin_again() const {
    return restored() || server().raft().lost_entry() || server().raft().removed_at() ||
           !server().has_keys();
  }

  // The front end must call this before it lets out what the node has sent, and before it waits.
  void SaveRecording() {
    if (recorder_ != nullptr) recorder_->Save();
  }

  // Not OK if the node has stopped. The process must then end with ExitStatusOf(status()). The
  // message tells the operator what to do.
  const absl::Status& status() const { return status_; }
  const server::Server& server() const { return host_->server(); }
  // See NodeStart::had_data.
  bool had_data() const { return start_->had_data(); }
  // See NodeStart::restored.
  const std::optional<backup::Restored>& restored() const { return start_->restored(); }
  // When to call Step again if nothing happens before.
  Time deadline() const { return host_->deadline(); }

  // Whether the disk threads have results for TakeFromDisk to pass to the node. Check this before
  // waiting for wake_fd() to become readable. This function and the next five require that status()
  // is OK.
  bool disk_ready() const { return workers_->ready(); }
  int wake_fd() const { return workers_->wake_fd(); }
  void TakeFromDisk(Time now);
  // Whether records are on their way to the disk.
  bool disk_busy() const { return workers_->busy(); }
  void set_spare_memory(uint64_t bytes) { workers_->set_spare_memory(bytes); }
  uint64_t loading_bytes() const { return storage_.snapshots->loading_bytes(); }
  disk_workers::LogReadPace& log_read_pace() { return workers_->pace(); }

 private:
  void Make(storage::NodeStorage storage, Time now);
  void ForbidBootstrap();
  // Returns what the disk has done. If the disk has failed, sets status().
  std::vector<server::Input> CollectFromDisk();
  void AdoptLimits();
  void BeginAfterRollback(Time now);
  bool JoinsWithoutItsData() const;
  void BeginAfterRemoval(Time now);
  void BeginAfterFailedLoad(Time now);
  void BeginAsFounder(Time now);
  void RemoveRestored();
  void CloseStorage();
  // Goes on as another incarnation with the storage that was opened, or sets status().
  void ResetIncarnation(absl::StatusOr<storage::NodeStorage> opened, Time now);
  void BeginRecording(const server::StartParameters& parameters, Time now);
  // Once nothing more can be recorded: says so, and goes on without a recording.
  void CheckRecording();

  void Emit(const server::Event& event) override {
    if (!founding_) front_end_->Emit(event);
  }
  void Submit(server::Output* out) override {
    if (!founding_) workers_->Submit(out);
  }
  std::vector<server::Input> Settled() override;
  void Send(server::PeerMessage message) override {
    if (!founding_) front_end_->Send(std::move(message));
  }
  void SendReply(protocol::Reply&& reply) override;
  void BeforeStep(absl::Span<const server::Input> inputs) override;
  void AfterStep(const server::Output& out) override;
  bool open() const override { return status_.ok() && front_end_->open(); }

  server::Options options_;
  const std::unique_ptr<NodeStart> start_;
  const disk_workers::Runs runs_;
  FrontEnd* const front_end_;
  const disk_workers::Announce announce_;
  const uint64_t log_bytes_per_s_;  // see disk_workers::LogReadPace

  storage::NodeStorage storage_;  // `recovered` has been moved to the server
  std::unique_ptr<disk_workers::Workers> workers_;
  std::unique_ptr<NodeHost> host_;
  std::unique_ptr<recorder::Recorder> recorder_;  // null: nothing is recorded
  Time now_;                                      // of the current step
  std::optional<Limits> adopted_limits_;          // the cluster's
  absl::Status status_;
  // The first entry of a bootstrap that the server has won with a restored backup. Nothing of it
  // may leave this node or reach its log: it would begin an empty cluster.
  raft::EntryRef founding_;
  // While the node may still found a restored cluster: the requests for its next server.
  std::deque<protocol::ClientRequest> unanswered_;
};

}  // namespace tidemark::host

#endif  // TIDEMARK_NODE_HOST_LOCAL_NODE_H_
