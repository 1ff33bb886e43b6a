#include "node/storage/snapshot/snapshot_task_runner.h"

#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "node/kv/state_machine.h"
#include "node/wire/disk/state_codec.h"

namespace tidemark::storage {

EncodedSlice EncodeSlice(const server::SnapshotSlice& slice) {
  EncodedSlice encoded{slice.snapshot, slice.is_first, slice.is_last, slice.is_abandoned, ""};
  // Reserve the whole size first, because growing the string would copy large values again.
  constexpr size_t kKeyPartOverheadBytes = 40;
  size_t bytes = 0;
  for (const kv::StatePart& part : slice.parts) {
    const auto* const key = std::get_if<kv::KeyPart>(&part);
    if (key != nullptr) bytes += kKeyPartOverheadBytes + key->key.size() + key->value.size();
  }
  encoded.state.reserve(bytes);
  for (const kv::StatePart& part : slice.parts) wire::AppendStatePart(part, &encoded.state);
  return encoded;
}

absl::Status SnapshotTaskRunner::RunTask(const SnapshotTask& task,
                                         std::vector<server::Input>* results) {
  return std::visit([&](const auto& alternative) { return Execute(alternative, results); }, task);
}

absl::Status SnapshotTaskRunner::Execute(const EncodedSlice& slice,
                                         std::vector<server::Input>* results) {
  if (slice.is_abandoned) {
    store_->AbandonSnapshot();
    return absl::OkStatus();
  }
  if (slice.is_first) ran_out_of_space_ = false;
  if (!ran_out_of_space_) {
    absl::Status write_status = WriteSlice(slice);
    ran_out_of_space_ = absl::IsResourceExhausted(write_status);
    if (!write_status.ok() && !ran_out_of_space_) return write_status;
  }
  if (slice.is_last) {
    results->emplace_back(server::SnapshotTaken{std::exchange(finished_snapshot_, std::nullopt)});
  }
  return absl::OkStatus();
}

absl::Status SnapshotTaskRunner::WriteSlice(const EncodedSlice& slice) {
  if (slice.is_first) {
    if (absl::Status begin_status = store_->BeginSnapshot(slice.snapshot); !begin_status.ok()) {
      return begin_status;
    }
  }
  if (absl::Status append_status = store_->AppendState(slice.state);
      !append_status.ok() || !slice.is_last) {
    return append_status;
  }
  absl::StatusOr<raft::Snapshot> snapshot = store_->FinishSnapshot();
  if (!snapshot.ok()) return snapshot.status();
  finished_snapshot_ = *std::move(snapshot);
  return absl::OkStatus();
}

absl::Status SnapshotTaskRunner::Execute(const raft::SnapshotChunk& chunk,
                                         std::vector<server::Input>* results) {
  if (chunk.offset == 0) refused_snapshot_ = awaiting_load_decision_ = std::nullopt;
  if (refused_snapshot_ == chunk.snapshot) {
    RefuseChunks(chunk.snapshot, results);
    return absl::OkStatus();
  }
  absl::Status receive_status = store_->ReceiveChunk(chunk);
  if (absl::IsResourceExhausted(receive_status)) {
    RefuseChunks(chunk.snapshot, results);
    return absl::OkStatus();
  }
  if (!receive_status.ok()) return receive_status;
  results->emplace_back(server::ChunkWritten{chunk.snapshot, chunk.end_offset()});
  if (chunk.end_offset() < chunk.snapshot.file_bytes) return absl::OkStatus();
  return InstallIfFitsInMemory(chunk.snapshot, results);
}

absl::Status SnapshotTaskRunner::InstallIfFitsInMemory(const raft::Snapshot& snapshot,
                                                       std::vector<server::Input>* results) {
  const absl::StatusOr<bool> fits_in_memory = store_->FitsInMemory(snapshot);
  if (fits_in_memory.ok() && !*fits_in_memory) {
    awaiting_load_decision_ = snapshot;
    results->emplace_back(server::SnapshotStored{snapshot});
    return absl::OkStatus();
  }
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> machine =
      fits_in_memory.ok() ? store_->InstallReceived(snapshot) : fits_in_memory.status();
  if (machine.ok()) {
    results->emplace_back(server::SnapshotReceived{snapshot, *std::move(machine), ""});
    return absl::OkStatus();
  }
  if (absl::IsResourceExhausted(machine.status())) {
    RefuseChunks(snapshot, results);
    return absl::OkStatus();
  }
  if (!absl::IsDataLoss(machine.status())) return machine.status();
  results->emplace_back(
      server::SnapshotReceived{snapshot, nullptr, std::string(machine.status().message())});
  return absl::OkStatus();
}

// Loads or deletes the received snapshot, as `decision` says. A result is reported even if the load
// fails on a full disk, because the node has already dropped its keys and is waiting.
absl::Status SnapshotTaskRunner::Execute(const server::LoadDecision& decision,
                                         std::vector<server::Input>* results) {
  const bool is_stored = awaiting_load_decision_ == decision.snapshot;
  if (is_stored) awaiting_load_decision_.reset();
  if (!decision.should_load) {
    if (is_stored) store_->AbandonReceived();
    return absl::OkStatus();
  }
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> machine =
      is_stored ? store_->InstallReceived(decision.snapshot)
                : absl::DataLossError("its file is gone");
  absl::Status status = machine.status();
  if (!status.ok() && !absl::IsDataLoss(status) && !absl::IsResourceExhausted(status)) {
    return status;
  }
  results->emplace_back(server::SnapshotReceived{
      decision.snapshot, std::move(machine).value_or(nullptr), std::string(status.message())});
  return absl::OkStatus();
}

absl::Status SnapshotTaskRunner::Execute(const SetSpareMemoryTask& memory_task,
                                         std::vector<server::Input>* /*results*/) {
  store_->SetSpareMemory(memory_task.bytes);
  return absl::OkStatus();
}

void SnapshotTaskRunner::RefuseChunks(const raft::Snapshot& snapshot,
                                      std::vector<server::Input>* results) {
  refused_snapshot_ = snapshot;
  results->emplace_back(server::ChunkWritten{snapshot, 0, /*had_space=*/false});
}

absl::Status SnapshotTaskRunner::Execute(const RetainSnapshotsTask& retain_task,
                                         std::vector<server::Input>* /*results*/) {
  store_->RetainForTransfer(retain_task.snapshots);
  return absl::OkStatus();
}

absl::Status SnapshotTaskRunner::Execute(const AbandonTransferTask& /*abandoned*/,
                                         std::vector<server::Input>* /*results*/) {
  awaiting_load_decision_.reset();
  store_->AbandonReceived();
  return absl::OkStatus();
}

absl::Status SnapshotTaskRunner::Execute(const raft::SnapshotRead& read,
                                         std::vector<server::Input>* results) {
  raft::SnapshotChunk empty_chunk{read.snapshot, read.offset, ""};
  absl::StatusOr<raft::SnapshotChunk> chunk = store_->ReadChunk(read);
  const bool is_damaged = absl::IsDataLoss(chunk.status());
  if (!is_damaged && !chunk.ok() && !absl::IsNotFound(chunk.status())) return chunk.status();
  results->emplace_back(server::SnapshotChunkRead{
      chunk.ok() ? *std::move(chunk) : std::move(empty_chunk), is_damaged});
  return absl::OkStatus();
}

absl::Status SnapshotTaskRunner::Execute(const raft::LogRead& read,
                                         std::vector<server::Input>* results) {
  absl::StatusOr<raft::EntryBatch> entries = store_->ReadEntries(read.prev.index.Next());
  server::LogEntriesRead result{read, {}, std::string(entries.status().message())};
  if (entries.ok()) result.entries = *std::move(entries);
  results->emplace_back(std::move(result));
  return absl::OkStatus();
}

}  // namespace tidemark::storage
