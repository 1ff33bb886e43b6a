#include "node/host/local_node.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <system_error>
#include <utility>
#include <variant>

#include "common/base/abort_report.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/host/exit_status.h"
#include "node/kv/state_machine.h"
#include "node/storage/largest_entry.h"
#include "node/storage/wal/identity.h"

namespace tidemark::host {
namespace {

std::string FormatLimits(const Limits& limits) {
  std::string text;
  for (const Limit limit : {Limit::kLine, Limit::kKey, Limit::kValue, Limit::kAnswer}) {
    ConcatTo(&text, text.empty() ? "" : ", ", NameOf(limit), " ", limits.BytesFor(limit));
  }
  return text;
}

std::string StatusText(const absl::Status& status) { return std::string(status.message()); }

bool IsBootstrapWin(const server::Event& event) {
  const auto* const raft_event = std::get_if<raft::Event>(&event);
  return raft_event != nullptr && std::holds_alternative<raft::BootstrappingCluster>(*raft_event);
}

}  // namespace

LocalNode::LocalNode(const server::Options& options, std::unique_ptr<NodeStarter> starter,
                     storage::NodeStorage storage, disk_workers::RunMode run_mode, Time now,
                     FrontEnd* front_end, disk_workers::WakeCallback wake_callback,
                     uint64_t log_read_bytes_per_s)
    : options_(options),
      starter_(std::move(starter)),
      run_mode_(run_mode),
      front_end_(front_end),
      wake_callback_(std::move(wake_callback)),
      log_read_bytes_per_s_(log_read_bytes_per_s) {
  TM_ASSERT(starter_ != nullptr && front_end_ != nullptr);
  CreateServerAndWorkers(std::move(storage), now);
}

LocalNode::~LocalNode() = default;

void LocalNode::CreateServerAndWorkers(storage::NodeStorage storage, Time now) {
  TM_ASSERT(storage.log != nullptr && storage.snapshots != nullptr);
  storage_ = std::move(storage);
  if (had_former_data()) ForbidBootstrap();
  const server::StartParameters parameters =
      starter_->GenerateStartParameters(storage_.incarnation);
  // Enough free disk space for any record: every record fits into half a segment.
  const uint64_t target_free_bytes =
      starter_->options().storage.segment_bytes / 2 + raft::kReservedDiskBytes;
  const disk_workers::WorkersOptions worker_options{.log_mode = run_mode_,
                                                    .snapshot_mode = run_mode_,
                                                    .target_free_bytes = target_free_bytes,
                                                    .directory_lock = storage_.lock.get(),
                                                    .wake_callback = wake_callback_,
                                                    .log_read_bytes_per_s = log_read_bytes_per_s_};
  BeginRecording(parameters, now);
  workers_ = std::make_unique<disk_workers::Workers>(storage_.log.get(), storage_.snapshots.get(),
                                                     worker_options);
  Ports* const ports = this;
  host_ =
      std::make_unique<NodeHost>(options_, parameters, std::move(storage_.recovered), now, ports);
}

// Disables bootstrapping for an empty node that once had data. With the flags of its first start,
// it would otherwise found a second cluster.
void LocalNode::ForbidBootstrap() {
  const bool has_data = !storage_.recovered.log.empty() || storage_.recovered.snapshot;
  if (has_data || !std::exchange(options_.raft.may_bootstrap, false)) return;
  storage_.notices.push_back(
      Concat(starter_->node_id(),
             " does not bootstrap a cluster, because it has belonged to one: it waits for the "
             "leader. To found a new cluster, give it another or an empty --data-dir"));
}

void LocalNode::BeginRecording(const server::StartParameters& parameters, Time now) {
  const recorder::Options& options = starter_->options().recording;
  if (options.path.empty()) return;
  if (recorder_ == nullptr) {
    recorder_ = std::make_unique<recorder::Recorder>(storage::PosixFileSystem(), options,
                                                     starter_->node_id());
  }
  recorder_->RecordStart({options_, parameters, now}, storage_.recovered, storage_.snapshots.get());
}

void LocalNode::StopRecordingIfFailed() {
  if (recorder_ == nullptr || recorder_->status().ok()) return;
  front_end_->Log(
      logging::Level::kWarning,
      Concat(starter_->node_id(), " goes on without recording: ", StatusText(recorder_->status())));
  recorder_.reset();
}

void LocalNode::Start(Time now) {
  for (const std::string& notice : storage_.notices) {
    front_end_->Log(logging::Level::kWarning, notice);
  }
  if (starter_->options().directory.empty()) {
    front_end_->Log(
        logging::Level::kInfo,
        Concat(starter_->node_id(),
               " keeps its data only in memory, because it was started without --data-dir: the "
               "data is lost when the process ends"));
  } else if (!starter_->is_deterministic()) {
    std::error_code ignored;
    const std::filesystem::path node_dir = std::filesystem::path(starter_->options().directory) /
                                           storage::DirectoryName(starter_->node_id());
    front_end_->Log(logging::Level::kInfo,
                    Concat(starter_->node_id(), " keeps its data in ",
                           std::filesystem::absolute(node_dir, ignored).string()));
  }
  if (restored_backup()) {
    front_end_->Log(logging::Level::kInfo,
                    Concat(starter_->node_id(), " has ", restored_backup()->description,
                           ". A cluster begins with it when all its nodes have the same backup and "
                           "run with --bootstrap"));
  }
  AdoptLimits();
  ProcessDiskResults(now);
}

void LocalNode::Step(Time now, std::span<server::Input> inputs) {
  if (!is_running()) return;
  // Save the recording if an assertion fails, to keep the inputs that caused it. The hook is
  // installed per step, because steps may run on different threads.
  std::optional<AbortReport> save_on_abort;
  if (recorder_ != nullptr) save_on_abort.emplace([this] { SaveRecording(); });
  now_ = now;
  host_->Step(now, inputs);
  StopRecordingIfFailed();
  if (is_running() && founding_entry_) return RestartAsFounder(now);
  if (is_running() && restored_backup() && server().applied_index()) RemoveRestoredBackup();
  if (is_running()) AdoptLimits();
  if (is_running() && host_->is_rollback_recorded()) RestartAfterRollback(now);
  if (is_running() && ShouldRejoinEmpty()) RestartAfterRemoval(now);
  if (is_running() && server().must_restart() && !host_->is_rolled_back()) {
    RestartAfterFailedLoad(now);
  }
}

void LocalNode::BeforeStep(std::span<const server::Input> inputs) {
  if (recorder_ != nullptr) recorder_->RecordInputs(now_, inputs);
  if (!restored_backup()) return;
  for (const server::Input& input : inputs) {
    const auto* const request = std::get_if<protocol::ClientRequest>(&input);
    if (request != nullptr) unanswered_requests_.push_back(*request);
  }
}

void LocalNode::AfterStep(const server::Output& out) {
  if (recorder_ != nullptr) recorder_->RecordOutput(out);
  if (restored_backup() && std::ranges::any_of(out.events, IsBootstrapWin)) {
    founding_entry_ = server().raft().log().At(Index(1));
  }
}

void LocalNode::SendReply(protocol::Reply&& reply) {
  if (!unanswered_requests_.empty()) {
    const auto request =
        std::ranges::find(unanswered_requests_, reply.to, &protocol::ClientRequest::from);
    if (request != unanswered_requests_.end()) unanswered_requests_.erase(request);
  }
  front_end_->SendReply(std::move(reply));
}

void LocalNode::ProcessDiskResults(Time now) {
  std::vector<server::Input> results = CollectFromDisk();
  Step(now, results);
}

std::vector<server::Input> LocalNode::CollectInlineResults() {
  return workers_->has_inline_results() ? CollectFromDisk() : std::vector<server::Input>();
}

std::vector<server::Input> LocalNode::CollectFromDisk() {
  TM_ASSERT(workers_ != nullptr);
  std::vector<server::Input> inputs = workers_->Collect();
  const absl::Status disk_status = workers_->status();
  if (disk_status.ok()) return inputs;
  const bool is_lock_lost = absl::IsFailedPrecondition(disk_status);
  status_ = WithExitStatus(
      kExitDiskFailed,
      absl::Status(
          disk_status.code(),
          Concat(starter_->node_id(), " stops: ", StatusText(disk_status),
                 ". Nothing that was not on disk has been acknowledged; ",
                 is_lock_lost
                     ? "put the directory back as it was, if no other process uses it, then start "
                       "the node again"
                     : "check the disk, then start the node again")));
  return {};
}

void LocalNode::AdoptLimits() {
  const kv::StateMachine& state = server().machine();
  if (state.history().empty() || adopted_limits_ == state.limits()) return;
  const Limits& limits = *(adopted_limits_ = state.limits());
  front_end_->AdoptLimits(limits);
  if (limits != options_.raft.limits) {
    front_end_->Log(
        logging::Level::kWarning,
        Concat(starter_->node_id(), " was started with ", FormatLimits(options_.raft.limits),
               ", but its cluster has ", FormatLimits(limits),
               ", which it uses. Start it with the cluster's limits to avoid this message"));
  }
  if (starter_->options().directory.empty()) return;
  const absl::Status fit_status =
      storage::CheckSegmentsFitLimits(limits, starter_->options().storage);
  if (fit_status.ok()) return;
  status_ = WithExitStatus(
      kExitStorage, absl::Status(fit_status.code(),
                                 Concat(starter_->node_id(), " stops: ", StatusText(fit_status))));
}

// Restarts or stops a node whose storage was rolled back, once the RollbackRecord record is on
// disk.
void LocalNode::RestartAfterRollback(Time now) {
  TM_ASSERT(!host_->has_unsent_durable_messages() && server().raft().lost_entry());
  const server::RollbackRecord rollback{*server().raft().lost_entry()};
  CloseStorage();
  RestartWithStorage(starter_->OpenAfterRollback(rollback), now);
}

// Returns whether to restart with an empty directory and rejoin. That happens if the node has
// --join, started with old data, and was removed from the cluster while down or catching up. The
// removal must be on disk first. A node that was removed while up to date stays removed: its --join
// is left over from an earlier join.
bool LocalNode::ShouldRejoinEmpty() const {
  const raft::Raft& raft = server().raft();
  return raft.removal_index() && !raft.was_up_to_date() && starter_->options().cluster_to_join &&
         !storage_.is_new && !is_disk_busy();
}

void LocalNode::RestartAfterRemoval(Time now) {
  CloseStorage();
  RestartWithStorage(starter_->Open(), now);
}

// Restarts a node that dropped its keys to make room for a received snapshot, and then failed to
// load that snapshot. The node's own snapshot and log are still on disk, so this is an ordinary
// start.
void LocalNode::RestartAfterFailedLoad(Time now) {
  server::Input stopping = server::NodeStopping{};
  host_->Step(now, std::span(&stopping, 1));
  CloseStorage();
  RestartWithStorage(starter_->Reopen(), now);
}

// Restarts the server from the restored backup, and resubmits the unanswered requests. That is safe
// because none of them has reached a log.
void LocalNode::RestartAsFounder(Time now) {
  const raft::EntryRef first_entry = std::exchange(founding_entry_, nullptr);
  std::vector<server::Input> requests(std::make_move_iterator(unanswered_requests_.begin()),
                                      std::make_move_iterator(unanswered_requests_.end()));
  unanswered_requests_.clear();
  std::string text = Concat(starter_->node_id(), " bootstraps cluster ");
  AppendHex(ConfigurationIn(*first_entry)->configuration.cluster.value(), 8, &text);
  front_end_->Log(logging::Level::kInfo, Concat(text, " from ", restored_backup()->description));
  workers_.reset();
  RestartWithStorage(starter_->OpenAsFounder(*first_entry, &storage_), now);
  Step(now, requests);
}

// Removes the restored backup once the node has a cluster's data. Warns if the node joined a
// running cluster instead of using the backup.
void LocalNode::RemoveRestoredBackup() {
  const std::vector<kv::ParentCluster>& parents = server().machine().history().parents();
  if (parents.empty() || parents.back() != restored_backup()->parent) {
    front_end_->Log(logging::Level::kWarning,
                    Concat(starter_->node_id(), " has joined a running cluster, and does not use ",
                           restored_backup()->description,
                           ". To restore it, stop all nodes and restore it for each of them"));
  }
  unanswered_requests_.clear();
  // If the removal fails, the next start retries it.
  starter_->RemoveRestoredBackup().IgnoreError();
}

void LocalNode::CloseStorage() {
  workers_.reset();
  storage_ = {};
}

void LocalNode::RestartWithStorage(absl::StatusOr<storage::NodeStorage> opened_storage, Time now) {
  TM_ASSERT(workers_ == nullptr);
  status_ = opened_storage.status();
  if (!status_.ok()) return;
  adopted_limits_.reset();
  CreateServerAndWorkers(*std::move(opened_storage), now);
  Start(now);
}

}  // namespace tidemark::host
