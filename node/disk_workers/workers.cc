#include "node/disk_workers/workers.h"

#include <chrono>
#include <utility>
#include <variant>

namespace tidemark::disk_workers {
namespace {

Time SteadyNow() {
  return Time{std::chrono::steady_clock::now().time_since_epoch() / std::chrono::microseconds(1)};
}

}  // namespace

Workers::Workers(storage::LogStore* log, storage::SnapshotStore* snapshots,
                 const WorkersOptions& options)
    : options_(options),
      inbox_(options.wake_callback),
      log_worker_(log, options.directory_lock, options.target_free_bytes, &inbox_,
                  options.log_mode),
      snapshot_worker_(snapshots, &inbox_, options.snapshot_mode) {}

void Workers::Submit(server::Output* out) {
  if (log_read_throttle_.is_throttling()) log_read_throttle_.ThrottleReads(SteadyNow(), out);
  if (transfer_watch_.IsAffectedBy(*out) && transfer_watch_.DetectAbandonment(SteadyNow(), *out)) {
    snapshot_worker_.AbandonReceived();
  }
  if (!out->records.empty()) {
    submitted_batch_ = out->batch_number;
    log_worker_.Write(std::move(out->records), out->batch_number, out->durable_commit_index);
  } else {
    log_worker_.RecordCommitIndex(out->durable_commit_index);
  }
  log_worker_.DropBelow(out->first_needed_index);
  if (out->retained_snapshots) {
    snapshot_worker_.RetainForTransfer(*std::move(out->retained_snapshots));
  }
  if (out->snapshot_slice) snapshot_worker_.WriteSlice(storage::EncodeSlice(*out->snapshot_slice));
  if (out->replaced_state != nullptr) snapshot_worker_.DestroyState(std::move(out->replaced_state));
  for (server::LoadDecision& decision : out->load_decisions) {
    snapshot_worker_.SubmitLoadDecision(std::move(decision));
  }
  if (!out->snapshot_chunks.empty()) snapshot_worker_.SetSpareMemory(spare_memory_bytes_);
  for (raft::SnapshotChunk& chunk : out->snapshot_chunks) {
    snapshot_worker_.ReceiveChunk(std::move(chunk));
  }
  for (const raft::SnapshotRead& read : out->snapshot_reads) snapshot_worker_.Read(read);
  for (const raft::LogRead& read : out->log_reads) snapshot_worker_.Read(read);
}

std::vector<server::Input> Workers::Collect() {
  std::vector<server::Input> inputs = inbox_.Collect();
  for (const server::Input& input : inputs) {
    if (const auto* report = std::get_if<server::BatchPersisted>(&input)) {
      persisted_batch_ = report->batch_number;
    }
    if (const auto* entries_read = std::get_if<server::LogEntriesRead>(&input)) {
      log_read_throttle_.OnEntriesRead(*entries_read);
    }
  }
  return inputs;
}

bool Workers::has_inline_results() const {
  if (options_.log_mode == RunMode::kOwnThread) return false;
  return options_.snapshot_mode == RunMode::kOwnThread ? has_unsynced_records() : has_results();
}

}  // namespace tidemark::disk_workers
