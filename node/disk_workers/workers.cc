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
      inbox_(options.announce),
      log_(log, options.lock, options.enough_space, &inbox_, options.log),
      snapshots_(snapshots, &inbox_, options.snapshots) {}

void Workers::Submit(server::Output* out) {
  if (pace_.active()) pace_.Apply(SteadyNow(), out);
  if (transfer_.Concerns(*out) && transfer_.IsAbandoned(SteadyNow(), *out)) {
    snapshots_.AbandonReceived();
  }
  if (!out->records.empty()) {
    submitted_ = out->sequence;
    log_.Write(std::move(out->records), out->sequence, out->committed);
  } else {
    log_.NoteCommitted(out->committed);
  }
  log_.DropBelow(out->log_first);
  if (out->kept_snapshots) snapshots_.Keep(*std::move(out->kept_snapshots));
  if (out->slice) snapshots_.Take(storage::Encode(*out->slice));
  if (out->replaced_state != nullptr) snapshots_.Free(std::move(out->replaced_state));
  for (server::LoadDecision& decision : out->load_decisions) snapshots_.Decide(std::move(decision));
  if (!out->snapshot_chunks.empty()) snapshots_.SetSpareMemory(spare_memory_);
  for (raft::SnapshotChunk& chunk : out->snapshot_chunks) snapshots_.Receive(std::move(chunk));
  for (const raft::SnapshotRead& read : out->snapshot_reads) snapshots_.Read(read);
  for (const raft::LogRead& read : out->log_reads) snapshots_.Read(read);
}

std::vector<server::Input> Workers::Collect() {
  std::vector<server::Input> inputs = inbox_.Collect();
  for (const server::Input& input : inputs) {
    if (const auto* done = std::get_if<server::Persisted>(&input)) persisted_ = done->sequence;
    if (const auto* found = std::get_if<server::LogEntries>(&input)) pace_.Answered(*found);
  }
  return inputs;
}

bool Workers::settling() const {
  if (options_.log == Runs::kInThread) return false;
  return options_.snapshots == Runs::kInThread ? busy() : ready();
}

}  // namespace tidemark::disk_workers
