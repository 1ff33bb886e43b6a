#include "node/storage/snapshot/snapshot_task_runner.h"

#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "node/kv/state_machine.h"
#include "node/wire/disk/state_codec.h"

namespace tidemark::storage {

EncodedSlice Encode(const server::StateSlice& slice) {
  EncodedSlice encoded{slice.snapshot, slice.first, slice.last, slice.abandoned, ""};
  // Reserve the whole size first, because growing the string would copy large values again.
  constexpr size_t kAroundAKey = 40;
  size_t bytes = 0;
  for (const kv::StatePart& part : slice.parts) {
    const auto* const key = std::get_if<kv::KeyPart>(&part);
    if (key != nullptr) bytes += kAroundAKey + key->key.size() + key->value.size();
  }
  encoded.state.reserve(bytes);
  for (const kv::StatePart& part : slice.parts) wire::AppendStatePart(part, &encoded.state);
  return encoded;
}

absl::Status SnapshotWork::Do(const SnapshotTask& task, std::vector<server::Input>* news) {
  return std::visit([&](const auto& one) { return DoOne(one, news); }, task);
}

absl::Status SnapshotWork::DoOne(const EncodedSlice& slice, std::vector<server::Input>* news) {
  if (slice.abandoned) {
    store_->Abandon();
    return absl::OkStatus();
  }
  if (slice.first) no_space_ = false;
  if (!no_space_) {
    absl::Status written = Write(slice);
    no_space_ = absl::IsResourceExhausted(written);
    if (!written.ok() && !no_space_) return written;
  }
  if (slice.last) news->emplace_back(server::SnapshotTaken{std::exchange(taken_, std::nullopt)});
  return absl::OkStatus();
}

absl::Status SnapshotWork::Write(const EncodedSlice& slice) {
  if (slice.first) {
    if (absl::Status begun = store_->Begin(slice.snapshot); !begun.ok()) return begun;
  }
  if (absl::Status added = store_->Add(slice.state); !added.ok() || !slice.last) return added;
  absl::StatusOr<raft::Snapshot> taken = store_->Finish();
  if (!taken.ok()) return taken.status();
  taken_ = *std::move(taken);
  return absl::OkStatus();
}

absl::Status SnapshotWork::DoOne(const raft::SnapshotChunk& chunk,
                                 std::vector<server::Input>* news) {
  if (chunk.offset == 0) refused_ = stored_ = std::nullopt;
  if (refused_ == chunk.snapshot) {
    RefuseChunks(chunk.snapshot, news);
    return absl::OkStatus();
  }
  absl::Status received = store_->Receive(chunk);
  if (absl::IsResourceExhausted(received)) {
    RefuseChunks(chunk.snapshot, news);
    return absl::OkStatus();
  }
  if (!received.ok()) return received;
  news->emplace_back(server::ChunkWritten{chunk.snapshot, chunk.end()});
  if (chunk.end() < chunk.snapshot.bytes) return absl::OkStatus();
  return Install(chunk.snapshot, news);
}

absl::Status SnapshotWork::Install(const raft::Snapshot& snapshot,
                                   std::vector<server::Input>* news) {
  const absl::StatusOr<bool> fits = store_->Fits(snapshot);
  if (fits.ok() && !*fits) {
    stored_ = snapshot;
    news->emplace_back(server::SnapshotStored{snapshot});
    return absl::OkStatus();
  }
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> machine =
      fits.ok() ? store_->Install(snapshot) : fits.status();
  if (machine.ok()) {
    news->emplace_back(server::SnapshotReceived{snapshot, *std::move(machine), ""});
    return absl::OkStatus();
  }
  if (absl::IsResourceExhausted(machine.status())) {
    RefuseChunks(snapshot, news);
    return absl::OkStatus();
  }
  if (!absl::IsDataLoss(machine.status())) return machine.status();
  news->emplace_back(
      server::SnapshotReceived{snapshot, nullptr, std::string(machine.status().message())});
  return absl::OkStatus();
}

// Loads or deletes the received snapshot, as `decision` says. A result is reported even if the load
// fails on a full disk, because the node has already dropped its keys and is waiting.
absl::Status SnapshotWork::DoOne(const server::LoadDecision& decision,
                                 std::vector<server::Input>* news) {
  const bool is_stored = stored_ == decision.snapshot;
  if (is_stored) stored_.reset();
  if (!decision.load) {
    if (is_stored) store_->AbandonReceived();
    return absl::OkStatus();
  }
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> machine =
      is_stored ? store_->Install(decision.snapshot) : absl::DataLossError("its file is gone");
  absl::Status status = machine.status();
  if (!status.ok() && !absl::IsDataLoss(status) && !absl::IsResourceExhausted(status))
    return status;
  news->emplace_back(server::SnapshotReceived{
      decision.snapshot, std::move(machine).value_or(nullptr), std::string(status.message())});
  return absl::OkStatus();
}

absl::Status SnapshotWork::DoOne(const SpareMemory& spare, std::vector<server::Input>* /*news*/) {
  store_->SetSpareMemory(spare.bytes);
  return absl::OkStatus();
}

void SnapshotWork::RefuseChunks(const raft::Snapshot& snapshot, std::vector<server::Input>* news) {
  refused_ = snapshot;
  news->emplace_back(server::ChunkWritten{snapshot, 0, /*had_space=*/false});
}

absl::Status SnapshotWork::DoOne(const KeptSnapshots& kept, std::vector<server::Input>* /*news*/) {
  store_->Keep(kept.snapshots);
  return absl::OkStatus();
}

absl::Status SnapshotWork::DoOne(const AbandonedTransfer& /*abandoned*/,
                                 std::vector<server::Input>* /*news*/) {
  stored_.reset();
  store_->AbandonReceived();
  return absl::OkStatus();
}

absl::Status SnapshotWork::DoOne(const raft::SnapshotRead& read, std::vector<server::Input>* news) {
  raft::SnapshotChunk gone{read.snapshot, read.offset, ""};
  absl::StatusOr<raft::SnapshotChunk> chunk = store_->Read(read);
  const bool damaged = absl::IsDataLoss(chunk.status());
  if (!damaged && !chunk.ok() && !absl::IsNotFound(chunk.status())) return chunk.status();
  news->emplace_back(
      server::SnapshotBytes{chunk.ok() ? *std::move(chunk) : std::move(gone), damaged});
  return absl::OkStatus();
}

absl::Status SnapshotWork::DoOne(const raft::LogRead& read, std::vector<server::Input>* news) {
  absl::StatusOr<raft::SentEntries> entries = store_->ReadEntries(read.prev.index.Next());
  server::LogEntries found{read, {}, std::string(entries.status().message())};
  if (entries.ok()) found.entries = *std::move(entries);
  news->emplace_back(std::move(found));
  return absl::OkStatus();
}

}  // namespace tidemark::storage
