#include "verification/simulation/machines/simulated_disk.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/storage/force_new_cluster.h"

namespace tidemark::simulation {
namespace {

constexpr uint64_t kUnlimited = ~uint64_t{0};

std::string ToText(raft::LogPosition position) {
  return Concat(position.index.value(), " of term ", position.term.value());
}

std::string ToText(const DurableState& state) {
  return Concat("term ", state.hard_state.term.value(), ", a vote for \"",
                state.hard_state.voted_for.id, "\", writer number ",
                state.writer_registration.number, ", a log up to ", ToText(state.last()));
}

DurableState DurableStateOf(const server::RecoveredState& recovered) {
  DurableState state{recovered.hard_state,
                     recovered.writer_registration,
                     recovered.log_base,
                     {},
                     recovered.new_incarnation};
  for (const raft::EntryRef& entry : recovered.log) {
    state.entry_terms.push_back(entry->position.term);
  }
  return state;
}

bool HaveSamePromises(const DurableState& a, const DurableState& b) {
  return a.hard_state == b.hard_state && a.writer_registration == b.writer_registration &&
         a.last() == b.last() && a.new_incarnation == b.new_incarnation;
}

}  // namespace

void DurableState::Apply(const server::Record& record) {
  std::visit(Overloaded{[this](const raft::EntryRef& entry) { ApplyEntry(*entry); },
                        [this](const raft::HardState& state) { hard_state = state; },
                        [this](const raft::LogBase& log_base) {
                          base = log_base.position;
                          entry_terms.clear();
                        },
                        [this](const server::WriterRegistrationRecord& registration) {
                          writer_registration = registration;
                        },
                        [this](const raft::NewIncarnation& incarnation_record) {
                          new_incarnation = incarnation_record;
                          hard_state = {};
                        },
                        // These records keep no promise.
                        [](const server::QuarantineRecord&) {}, [](const server::CommitHint&) {},
                        [](const server::RollbackRecord&) {}, [](const server::RemovalRecord&) {}},
             record);
}

void DurableState::ApplyEntry(const raft::Entry& entry) {
  TM_ASSERT(entry.position.index > base.index);
  const uint64_t offset = entry.position.index.value() - base.index.value() - 1;
  TM_ASSERT(offset <= entry_terms.size());
  entry_terms.resize(offset);
  entry_terms.push_back(entry.position.term);
}

void DurableState::ApplySnapshot(raft::LogPosition snapshot) {
  if (snapshot.index <= base.index || Contains(snapshot)) return;
  base = snapshot;
  entry_terms.clear();
}

bool DurableState::Contains(raft::LogPosition position) const {
  if (position.index <= base.index) {
    return true;  // The entry is committed, or the log would not begin after it.
  }
  const uint64_t offset = position.index.value() - base.index.value() - 1;
  return offset < entry_terms.size() && entry_terms[offset] == position.term;
}

raft::LogPosition DurableState::last() const {
  if (entry_terms.empty()) return base;
  return {entry_terms.back(), base.index.Plus(entry_terms.size())};
}

SimulatedDisk::SimulatedDisk(uint64_t segment_bytes)
    : segment_bytes_(segment_bytes), files_(std::make_unique<storage::SimulatedFileSystem>()) {
  files_->set_defer_syncs(true);
}

bool SimulatedDisk::Contains(raft::LogPosition position) const {
  return position.index <= durable_snapshot_position_.index || durable_.Contains(position);
}

host::NodeStarter SimulatedDisk::MakeNodeStarter(const storage::DirectoryOwner& owner,
                                                 uint64_t seed,
                                                 std::optional<ClusterId> replaced_cluster) const {
  host::StartOptions options;
  options.directory = "disk";
  options.storage.segment_bytes = segment_bytes_;
  options.storage.resident_log_bytes = resident_log_bytes_;
  options.force_new_cluster = replaced_cluster;
  options.seed = seed;
  options.finishes_force = false;  // verification/restore has the clusters that skip indexes
  return {files_.get(), std::move(options), owner, /*entropy=*/nullptr};
}

absl::Status SimulatedDisk::OpenStorage(host::NodeStarter* starter) {
  TM_ASSERT(!is_open());
  absl::StatusOr<storage::NodeStorage> opened = starter->Open();
  files_->CompleteSyncs();
  if (!opened.ok()) return opened.status();
  storage_ = *std::move(opened);
  return absl::OkStatus();
}

NodeStartState SimulatedDisk::Open(const storage::DirectoryOwner& owner, uint64_t seed,
                                   std::string* problem) {
  last_synced_batch_ = 0;
  commit_index_ = written_commit_hint_ = Index();
  host::NodeStarter starter = MakeNodeStarter(owner, seed, /*replaced_cluster=*/std::nullopt);
  absl::Status open_status = OpenStorage(&starter);
  if (is_filled_ && absl::IsResourceExhausted(open_status)) {
    Unfill();
    open_status = OpenStorage(&starter);
  }
  if (!open_status.ok()) {
    *problem = std::string(open_status.message());
    return {};
  }
  snapshot_task_runner_.emplace(storage_.snapshots.get());
  if (loads_in_place_) storage_.snapshots->SetSpareMemory(0);
  NodeStartState start_state{starter.GenerateStartParameters(storage_.incarnation),
                             std::move(storage_.recovered)};
  *problem = CheckRecovered(start_state.recovered);
  ResetDurableState(start_state.recovered);
  return start_state;
}

void SimulatedDisk::ResetDurableState(const server::RecoveredState& recovered) {
  unsynced_batches_.clear();
  incarnation_ = storage_.incarnation;
  durable_ = DurableStateOf(recovered);
  if (recovered.snapshot) durable_snapshot_position_ = recovered.snapshot->last_included;
}

SimulatedDisk SimulatedDisk::CrashedCopy(Random* random) const {
  SimulatedDisk copy(segment_bytes_);
  copy.incarnation_ = incarnation_;
  copy.log_modified_at_us_ = log_modified_at_us_;
  *copy.files_ = *files_;
  copy.files_->Crash(random);
  copy.Unfill();
  copy.durable_ = durable_;
  copy.durable_snapshot_position_ = durable_snapshot_position_;
  copy.unsynced_batches_ = unsynced_batches_;
  copy.first_needed_index_ = first_needed_index_;
  return copy;
}

std::optional<server::RecoveredState> SimulatedDisk::ForceNewCluster(
    const storage::DirectoryOwner& owner, uint64_t seed, std::string* problem) {
  const ClusterId replaced_cluster = storage::ClusterOf(Open(owner, seed, problem).recovered);
  Close();
  if (!problem->empty() || !replaced_cluster) return std::nullopt;
  host::NodeStarter starter = MakeNodeStarter(owner, seed, replaced_cluster);
  const absl::Status force_status = OpenStorage(&starter);
  if (!force_status.ok()) {
    *problem = std::string(force_status.message());
    return std::nullopt;
  }
  server::RecoveredState recovered = std::move(storage_.recovered);
  ResetDurableState(recovered);
  Close();
  return recovered;
}

void SimulatedDisk::Close() {
  snapshot_task_runner_.reset();
  storage_ = {};
}

// Everything that was synced must be there. Of the records that were never synced, only a prefix
// may be there.
std::string SimulatedDisk::CheckRecovered(const server::RecoveredState& recovered) const {
  const raft::LogPosition snapshot =
      recovered.snapshot ? recovered.snapshot->last_included : raft::LogPosition();
  if (snapshot < durable_snapshot_position_) {
    return Concat("a snapshot up to ", ToText(durable_snapshot_position_),
                  " was on disk, but after the restart there is one up to ", ToText(snapshot));
  }
  DurableState actual = DurableStateOf(recovered);
  actual.ApplySnapshot(snapshot);
  DurableState expected = durable_;
  const auto matches_recovered = [&] {
    DurableState with_snapshot = expected;
    with_snapshot.ApplySnapshot(snapshot);
    return HaveSamePromises(with_snapshot, actual);
  };
  if (matches_recovered()) return "";
  for (const UnsyncedBatch& batch : unsynced_batches_) {
    for (const server::Record& record : batch.records) {
      expected.Apply(record);
      if (matches_recovered()) return "";
    }
  }
  return Concat("the node had synced ", ToText(durable_),
                ", but found after the restart: ", ToText(actual));
}

void SimulatedDisk::Write(uint64_t batch_number, std::vector<server::Record> records,
                          Index first_needed_index) {
  first_needed_index_ = std::max(first_needed_index_, first_needed_index);
  for (const server::Record& record : records) {
    const auto* new_incarnation = std::get_if<raft::NewIncarnation>(&record);
    if (new_incarnation != nullptr) incarnation_ = new_incarnation->incarnation;
  }
  if (!records.empty()) unsynced_batches_.push_back({batch_number, std::move(records)});
}

bool SimulatedDisk::RecordCommitIndex(Index commit_index) {
  const bool was_hint_current = commit_index_ == written_commit_hint_;
  commit_index_ = std::max(commit_index_, commit_index);
  return was_hint_current && commit_index_ > written_commit_hint_;
}

void SimulatedDisk::WriteCommitHint() {
  TM_ASSERT(is_idle() && storage_.log != nullptr);
  storage_.log->RecordCommitIndex(commit_index_);
  TM_ASSERT(storage_.log->WriteCommitHint().ok());
  written_commit_hint_ = commit_index_;
}

void SimulatedDisk::BeginSync() {
  TM_ASSERT(!is_syncing());
  TM_ASSERT(!unsynced_batches_.empty());
  syncing_batch_count_ = unsynced_batches_.size();
  for (const UnsyncedBatch& batch : unsynced_batches_) storage_.log->Append(batch.records);
  storage_.log->RecordCommitIndex(commit_index_);
  const absl::Status sync_status = storage_.log->Sync();
  TM_ASSERT(sync_status.ok());
  PreallocateLog();
  file_sync_count_ = files_->sync_count();
}

void SimulatedDisk::PreallocateLog() {
  for (bool has_more = true; has_more;) {
    const absl::StatusOr<bool> step_result = storage_.log->PreallocateStep();
    TM_ASSERT(step_result.ok());
    has_more = *step_result;
  }
}

std::vector<server::Input> SimulatedDisk::EndSync() {
  TM_ASSERT(is_syncing());
  files_->CompleteSyncs(file_sync_count_);
  uint64_t batch_number = 0;
  for (; syncing_batch_count_ > 0; --syncing_batch_count_) {
    batch_number = unsynced_batches_.front().batch_number;
    for (const server::Record& record : unsynced_batches_.front().records) durable_.Apply(record);
    unsynced_batches_.pop_front();
  }
  TM_ASSERT(storage_.log->DropBelow(first_needed_index_).ok());
  std::vector<server::Input> results;
  last_synced_batch_ = batch_number;
  results.emplace_back(server::BatchPersisted{batch_number});
  results.emplace_back(server::FreeSpaceReport{batch_number, storage_.log->free_space(),
                                               storage_.log->is_disk_full()});
  return results;
}

bool SimulatedDisk::BeginSnapshotWork(const server::Output& out) {
  SnapshotWork work;
  if (out.retained_snapshots) RunTask(storage::RetainSnapshotsTask{*out.retained_snapshots}, &work);
  if (out.snapshot_slice) {
    RunTask(storage::EncodeSlice(*out.snapshot_slice), &work);
    if (!out.snapshot_slice->is_abandoned) work.results.emplace_back(server::SliceAccepted{});
  }
  for (const server::LoadDecision& decision : out.load_decisions) RunTask(decision, &work);
  for (const raft::SnapshotChunk& chunk : out.snapshot_chunks) RunTask(chunk, &work);
  for (const raft::SnapshotRead& read : out.snapshot_reads) RunTask(read, &work);
  for (const raft::LogRead& read : out.log_reads) RunTask(read, &work);
  if (work.results.empty()) return false;
  work.file_sync_count = files_->sync_count();
  pending_snapshot_work_.push_back(std::move(work));
  return true;
}

std::vector<server::Input> SimulatedDisk::EndSnapshotWork() {
  SnapshotWork work = std::move(pending_snapshot_work_.front());
  pending_snapshot_work_.pop_front();
  files_->CompleteSyncs(work.file_sync_count);
  for (const server::Input& result : work.results) RecordDurableSnapshot(result);
  return std::move(work.results);
}

void SimulatedDisk::RecordDurableSnapshot(const server::Input& result) {
  const auto record_snapshot = [this](const raft::Snapshot& snapshot) {
    durable_snapshot_position_ = std::max(durable_snapshot_position_, snapshot.last_included);
  };
  std::visit(
      Overloaded{[&](const server::SnapshotTaken& taken) {
                   if (taken.snapshot) record_snapshot(*taken.snapshot);
                 },
                 [&](const server::SnapshotReceived& installed) {
                   // A null `machine` means that the load failed. This disk never corrupts
                   // data, so a load can fail only on a node that drops its keys before
                   // loading.
                   TM_ASSERT(installed.machine != nullptr || loads_in_place_);
                   if (installed.machine != nullptr) record_snapshot(installed.snapshot);
                 },
                 // These install nothing.
                 [](const server::SliceAccepted&) {}, [](const server::SnapshotChunkRead&) {},
                 [](const server::LogEntriesRead&) {}, [](const server::ChunkWritten&) {},
                 [](const server::BatchPersisted&) {}, [](const server::FreeSpaceReport&) {},
                 [](const server::DeadlinePassed&) {}, [](const protocol::ClientRequest&) {},
                 [](const server::PeerMessage&) {}, [](const server::PeerConnected&) {},
                 [](const server::PeerDisconnected&) {}, [](const server::TransferLeadership&) {},
                 [](const server::NodeStopping&) {}, [](const server::ClientLeft&) {},
                 [](const server::NodeDraining&) {}, [](const server::ChangeHistoryLimit&) {},
                 [](const server::SnapshotStored&) {}, [](const server::Backpressure&) {},
                 [](const server::Fenced&) {}},
      result);
}

void SimulatedDisk::RunTask(const storage::SnapshotTask& task, SnapshotWork* work) {
  TM_ASSERT(snapshot_task_runner_->RunTask(task, &work->results).ok());
}

void SimulatedDisk::LoseReceivedSnapshot() {
  SnapshotWork ignored;
  RunTask(storage::AbandonTransferTask{}, &ignored);
}

void SimulatedDisk::Fill(uint64_t free_bytes) {
  is_filled_ = true;
  files_->set_capacity_bytes(files_->used_bytes() + free_bytes);
}

void SimulatedDisk::Unfill() {
  is_filled_ = false;
  files_->set_capacity_bytes(kUnlimited);
}

server::FreeSpaceReport SimulatedDisk::CheckFreeSpace() {
  TM_ASSERT(storage_.log != nullptr && !is_syncing());
  PreallocateLog();
  return {last_synced_batch_, storage_.log->free_space(), storage_.log->is_disk_full()};
}

void SimulatedDisk::Crash(Random* random) {
  storage_ = {};
  pending_snapshot_work_.clear();
  syncing_batch_count_ = 0;
  files_->Crash(random);
}

}  // namespace tidemark::simulation
