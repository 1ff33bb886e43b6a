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

std::string Text(const Limits& limits) {
  std::string text;
  for (const Limit one : {Limit::kLine, Limit::kKey, Limit::kValue, Limit::kAnswer}) {
    ConcatTo(&text, text.empty() ? "" : ", ", NameOf(one), " ", limits.Of(one));
  }
  return text;
}

std::string Message(const absl::Status& status) { return std::string(status.message()); }

bool WinsBootstrap(const server::Event& event) {
  const auto* const of_raft = std::get_if<raft::Event>(&event);
  return of_raft != nullptr && std::holds_alternative<raft::BootstrapsCluster>(*of_raft);
}

}  // namespace

LocalNode::LocalNode(const server::Options& options, std::unique_ptr<NodeStart> start,
                     storage::NodeStorage storage, disk_workers::Runs runs, Time now,
                     FrontEnd* front_end, disk_workers::Announce announce, uint64_t log_bytes_per_s)
    : options_(options),
      start_(std::move(start)),
      runs_(runs),
      front_end_(front_end),
      announce_(std::move(announce)),
      log_bytes_per_s_(log_bytes_per_s) {
  TM_ASSERT(start_ != nullptr && front_end_ != nullptr);
  Make(std::move(storage), now);
}

LocalNode::~LocalNode() = default;

void LocalNode::Make(storage::NodeStorage storage, Time now) {
  TM_ASSERT(storage.log != nullptr && storage.snapshots != nullptr);
  storage_ = std::move(storage);
  if (had_data()) ForbidBootstrap();
  const server::StartParameters parameters = start_->DrawParameters(storage_.incarnation);
  // Enough free disk space for any record: every record fits into half a segment.
  const uint64_t enough_space = start_->options().storage.segment_bytes / 2 + raft::kReservedSpace;
  const disk_workers::WorkersOptions work{.log = runs_,
                                          .snapshots = runs_,
                                          .enough_space = enough_space,
                                          .lock = storage_.lock.get(),
                                          .announce = announce_,
                                          .log_bytes_per_s = log_bytes_per_s_};
  BeginRecording(parameters, now);
  workers_ =
      std::make_unique<disk_workers::Workers>(storage_.log.get(), storage_.snapshots.get(), work);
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
      Concat(start_->node_id(),
             " does not bootstrap a cluster, because it has belonged to one: it waits for the "
             "leader. To found a new cluster, give it another or an empty --data-dir"));
}

void LocalNode::BeginRecording(const server::StartParameters& parameters, Time now) {
  const recorder::Options& options = start_->options().recording;
  if (options.path.empty()) return;
  if (recorder_ == nullptr) {
    recorder_ = std::make_unique<recorder::Recorder>(storage::PosixFileSystem(), options,
                                                     start_->node_id());
  }
  recorder_->Started({options_, parameters, now}, storage_.recovered, storage_.snapshots.get());
}

void LocalNode::CheckRecording() {
  if (recorder_ == nullptr || recorder_->status().ok()) return;
  front_end_->Log(
      logging::Level::kWarning,
      Concat(start_->node_id(), " goes on without recording: ", Message(recorder_->status())));
  recorder_.reset();
}

void LocalNode::Begin(Time now) {
  for (const std::string& notice : storage_.notices) {
    front_end_->Log(logging::Level::kWarning, notice);
  }
  if (start_->options().directory.empty()) {
    front_end_->Log(
        logging::Level::kInfo,
        Concat(start_->node_id(),
               " keeps its data only in memory, because it was started without --data-dir: the "
               "data is lost when the process ends"));
  } else if (!start_->is_replay()) {
    std::error_code ignored;
    const std::filesystem::path own = std::filesystem::path(start_->options().directory) /
                                      storage::DirectoryName(start_->node_id());
    front_end_->Log(logging::Level::kInfo,
                    Concat(start_->node_id(), " keeps its data in ",
                           std::filesystem::absolute(own, ignored).string()));
  }
  if (restored()) {
    front_end_->Log(logging::Level::kInfo,
                    Concat(start_->node_id(), " has ", restored()->description,
                           ". A cluster begins with it when all its nodes have the same backup and "
                           "run with --bootstrap"));
  }
  AdoptLimits();
  TakeFromDisk(now);
}

void LocalNode::Step(Time now, absl::Span<server::Input> inputs) {
  if (!open()) return;
  // Save the recording if an assertion fails, to keep the inputs that caused it. The hook is
  // installed per step, because steps may run on different threads.
  std::optional<AbortReport> saves;
  if (recorder_ != nullptr) saves.emplace([this] { SaveRecording(); });
  now_ = now;
  host_->Step(now, inputs);
  CheckRecording();
  if (open() && founding_) return BeginAsFounder(now);
  if (open() && restored() && server().applied()) RemoveRestored();
  if (open()) AdoptLimits();
  if (open() && host_->over()) BeginAfterRollback(now);
  if (open() && JoinsWithoutItsData()) BeginAfterRemoval(now);
  if (open() && server().must_restart() && !host_->rolled_back()) BeginAfterFailedLoad(now);
}

void LocalNode::BeforeStep(absl::Span<const server::Input> inputs) {
  if (recorder_ != nullptr) recorder_->StepBegins(now_, inputs);
  if (!restored()) return;
  for (const server::Input& input : inputs) {
    const auto* const request = std::get_if<protocol::ClientRequest>(&input);
    if (request != nullptr) unanswered_.push_back(*request);
  }
}

void LocalNode::AfterStep(const server::Output& out) {
  if (recorder_ != nullptr) recorder_->StepEnds(out);
  if (restored() && std::ranges::any_of(out.events, WinsBootstrap)) {
    founding_ = server().raft().log().At(Index(1));
  }
}

void LocalNode::SendReply(protocol::Reply&& reply) {
  if (!unanswered_.empty()) {
    const auto request = std::ranges::find(unanswered_, reply.to, &protocol::ClientRequest::from);
    if (request != unanswered_.end()) unanswered_.erase(request);
  }
  front_end_->SendReply(std::move(reply));
}

void LocalNode::TakeFromDisk(Time now) {
  std::vector<server::Input> done = CollectFromDisk();
  Step(now, absl::MakeSpan(done));
}

std::vector<server::Input> LocalNode::Settled() {
  return workers_->settling() ? CollectFromDisk() : std::vector<server::Input>();
}

std::vector<server::Input> LocalNode::CollectFromDisk() {
  TM_ASSERT(workers_ != nullptr);
  std::vector<server::Input> inputs = workers_->Collect();
  const absl::Status failed = workers_->status();
  if (failed.ok()) return inputs;
  const bool lost = absl::IsFailedPrecondition(failed);
  status_ = EndsWith(
      kExitDiskFailed,
      absl::Status(
          failed.code(),
          Concat(start_->node_id(), " stops: ", Message(failed),
                 ". Nothing that was not on disk has been acknowledged; ",
                 lost ? "put the directory back as it was, if no other process uses it, then start "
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
        Concat(start_->node_id(), " was started with ", Text(options_.raft.limits),
               ", but its cluster has ", Text(limits),
               ", which it uses. Start it with the cluster's limits to avoid this message"));
  }
  if (start_->options().directory.empty()) return;
  const absl::Status holds = storage::HoldsEntriesOf(limits, start_->options().storage);
  if (holds.ok()) return;
  status_ =
      EndsWith(kExitStorage,
               absl::Status(holds.code(), Concat(start_->node_id(), " stops: ", Message(holds))));
}

// Restarts or stops a node whose storage was rolled back, once the RolledBack record is on disk.
void LocalNode::BeginAfterRollback(Time now) {
  TM_ASSERT(!host_->holds() && server().raft().lost_entry());
  const server::RolledBack mark{*server().raft().lost_entry()};
  CloseStorage();
  ResetIncarnation(start_->OpenAnew(mark), now);
}

// Returns whether to restart with an empty directory and rejoin. That happens if the node has
// --join, started with old data, and was removed from the cluster while down or catching up. The
// removal must be on disk first. A node that was removed while up to date stays removed: its --join
// is left over from an earlier join.
bool LocalNode::JoinsWithoutItsData() const {
  const raft::Raft& raft = server().raft();
  return raft.removed_at() && !raft.was_up_to_date() && start_->options().join && !storage_.fresh &&
         !disk_busy();
}

void LocalNode::BeginAfterRemoval(Time now) {
  CloseStorage();
  ResetIncarnation(start_->Open(), now);
}

// Restarts a node that dropped its keys to make room for a received snapshot, and then failed to
// load that snapshot. The node's own snapshot and log are still on disk, so this is an ordinary
// start.
void LocalNode::BeginAfterFailedLoad(Time now) {
  server::Input stopping = server::Stopping{};
  host_->Step(now, absl::MakeSpan(&stopping, 1));
  CloseStorage();
  ResetIncarnation(start_->Reopen(), now);
}

// Restarts the server from the restored backup, and resubmits the unanswered requests. That is safe
// because none of them has reached a log.
void LocalNode::BeginAsFounder(Time now) {
  const raft::EntryRef first = std::exchange(founding_, nullptr);
  std::vector<server::Input> requests(std::make_move_iterator(unanswered_.begin()),
                                      std::make_move_iterator(unanswered_.end()));
  unanswered_.clear();
  std::string text = Concat(start_->node_id(), " bootstraps cluster ");
  AppendHex(ConfigurationIn(*first)->configuration.cluster.value(), 8, &text);
  front_end_->Log(logging::Level::kInfo, Concat(text, " from ", restored()->description));
  workers_.reset();
  ResetIncarnation(start_->OpenAsFounder(*first, &storage_), now);
  Step(now, absl::MakeSpan(requests));
}

// Removes the restored backup once the node has a cluster's data. Warns if the node joined a
// running cluster instead of using the backup.
void LocalNode::RemoveRestored() {
  const std::vector<kv::Parent>& parents = server().machine().history().parents();
  if (parents.empty() || parents.back() != restored()->parent) {
    front_end_->Log(logging::Level::kWarning,
                    Concat(start_->node_id(), " has joined a running cluster, and does not use ",
                           restored()->description,
                           ". To restore it, stop all nodes and restore it for each of them"));
  }
  unanswered_.clear();
  // If the removal fails, the next start retries it.
  start_->RemoveRestored().IgnoreError();
}

void LocalNode::CloseStorage() {
  workers_.reset();
  storage_ = {};
}

void LocalNode::ResetIncarnation(absl::StatusOr<storage::NodeStorage> opened, Time now) {
  TM_ASSERT(workers_ == nullptr);
  status_ = opened.status();
  if (!status_.ok()) return;
  adopted_limits_.reset();
  Make(*std::move(opened), now);
  Begin(now);
}

}  // namespace tidemark::host
