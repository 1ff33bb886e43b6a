#include "node/storage/snapshot/snapshot_directory.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/storage/snapshot/snapshot_load.h"
#include "node/storage/snapshot/snapshot_names.h"

namespace tidemark::storage {
namespace {

constexpr uint64_t kSmallBytes = uint64_t{64} << 10;

// Returns the error for a snapshot file that does not match its metadata.
absl::Status Unlike(std::string_view what) { return absl::DataLossError(std::string(what)); }

absl::Status CheckIsWhat(const raft::Snapshot& announced, const SnapshotDraft& draft) {
  if (draft.bytes() != announced.bytes) {
    return Unlike(Concat("it has ", draft.bytes(), " bytes in place of ", announced.bytes));
  }
  if (draft.checksum() != announced.checksum) return Unlike("its checksum differs");
  return absl::OkStatus();
}

}  // namespace

std::string SnapshotDirectory::PathOf(std::string_view name) const {
  return Concat(directory_, "/", name);
}

bool SnapshotDirectory::HasOneAsLate(const raft::Snapshot& snapshot) const {
  return installed_ && installed_->snapshot.last_included.index >= snapshot.last_included.index;
}

absl::Status SnapshotDirectory::Adopt(const raft::Snapshot& installed) {
  absl::StatusOr<std::unique_ptr<File>> file =
      file_system_->Open(PathOf(SnapshotName(installed.last_included)), FileSystem::Mode::kRead);
  if (!file.ok()) return file.status();
  CloseFormer();
  *installed_bytes_ = installed.bytes;
  former_ = std::exchange(installed_, Installed{installed, *std::move(file)});
  // The previous snapshot keeps its disk space while it is open. Close it if it is much larger than
  // the new one and is not being sent, so that deleting many keys frees disk space promptly.
  const bool shrunk =
      former_ && former_->snapshot.bytes > installed.bytes + installed.bytes / 4 + kSmallBytes;
  if (shrunk) CloseFormer();
  MakeRoomFor(installed.bytes);
  return absl::OkStatus();
}

void SnapshotDirectory::CloseFormer() {
  if (former_ && Wants(former_->snapshot)) kept_.push_back(*std::move(former_));
  former_.reset();
}

// Closes the previous snapshot to free its disk space, unless it is being sent or three times
// `bytes` is free. The margin allows for data growth and for the log.
void SnapshotDirectory::MakeRoomFor(uint64_t bytes) {
  if (former_ && file_system_->FreeBytes(directory_) / 3 < bytes) CloseFormer();
}

absl::Status SnapshotDirectory::SettleOn(const raft::Snapshot& installed) {
  // First make the new name durable. Otherwise a crash could leave neither this snapshot nor those
  // that it replaces.
  if (absl::Status synced = file_system_->SyncDirectory(directory_); !synced.ok()) return synced;
  if (absl::Status adopted = Adopt(installed); !adopted.ok()) return adopted;
  const absl::Status removed =
      RemoveSnapshotsBut(installed.last_included, file_system_, directory_);
  // Ignore a full disk: some file systems need space to remove a file, and the next installation
  // retries.
  return absl::IsResourceExhausted(removed) ? absl::OkStatus() : removed;
}

absl::Status SnapshotDirectory::PutInPlace(const char* draft, const raft::Snapshot& snapshot) {
  const std::string path = PathOf(SnapshotName(snapshot.last_included));
  const absl::Status renamed = file_system_->Rename(PathOf(draft), path);
  return renamed.ok() ? SettleOn(snapshot) : renamed;
}

absl::Status SnapshotDirectory::Drop(const char* draft, const absl::Status& why) {
  if (!absl::IsResourceExhausted(why) && !absl::IsDataLoss(why)) return why;
  if (absl::IsResourceExhausted(why)) {
    former_.reset();
    kept_.clear();
  }
  if (!file_system_->Exists(PathOf(draft))) return why;
  const absl::Status removed = file_system_->Remove(PathOf(draft));
  return removed.ok() ? why : removed;
}

// --- Creating a snapshot ---

absl::Status SnapshotDirectory::Begin(const raft::Snapshot& snapshot) {
  taking_.reset();
  const uint64_t bytes = *installed_bytes_;
  MakeRoomFor(bytes);
  // If disk space is short, free it now by closing the old snapshots that are kept open for
  // transfers. Waiting until this snapshot fails would let the log take the freed space before the
  // retry.
  if (!kept_.empty() && file_system_->FreeBytes(directory_) < bytes + bytes / 8) kept_.clear();
  absl::StatusOr<SnapshotWriter> writer = SnapshotWriter::Create(
      file_system_, PathOf(kTakingName), snapshot, SnapshotTime::At(wall_clock_()));
  if (!writer.ok()) return DropTaking(writer.status());
  taking_.emplace(*std::move(writer));
  return absl::OkStatus();
}

absl::StatusOr<SnapshotWriter*> SnapshotDirectory::Taking() {
  if (taking_) return &*taking_;
  TM_ASSERT(!taking_dropped_.ok());  // fails if Begin was never called
  return taking_dropped_;
}

absl::Status SnapshotDirectory::DropTaking(const absl::Status& why) {
  taking_.reset();
  taking_dropped_ = Drop(kTakingName, why);
  return taking_dropped_;
}

absl::Status SnapshotDirectory::Add(std::string_view state) {
  absl::StatusOr<SnapshotWriter*> writer = Taking();
  if (!writer.ok()) return writer.status();
  const absl::Status added = (*writer)->Add(state);
  return added.ok() ? added : DropTaking(added);
}

absl::StatusOr<raft::Snapshot> SnapshotDirectory::Finish() {
  absl::StatusOr<SnapshotWriter*> writer = Taking();
  if (!writer.ok()) return writer.status();
  absl::StatusOr<raft::Snapshot> snapshot = FinishTaking();
  if (!snapshot.ok()) return DropTaking(snapshot.status());
  taking_.reset();
  return snapshot;
}

absl::StatusOr<raft::Snapshot> SnapshotDirectory::FinishTaking() {
  absl::StatusOr<raft::Snapshot> snapshot = taking_->Finish();
  if (!snapshot.ok()) return snapshot;
  const bool repairs = installed_ && installed_->damaged &&
                       installed_->snapshot.last_included == snapshot->last_included;
  if (HasOneAsLate(*snapshot) && !repairs) {
    absl::Status removed = file_system_->Remove(PathOf(kTakingName));
    if (!removed.ok()) return removed;
    return installed_->snapshot;
  }
  absl::Status put = PutInPlace(kTakingName, *snapshot);
  if (!put.ok()) return put;
  return snapshot;
}

void SnapshotDirectory::Abandon() {
  if (!taking_) return;
  taking_.reset();
  // Ignore errors: the next snapshot overwrites the file, and startup removes it.
  file_system_->Remove(PathOf(kTakingName)).IgnoreError();
}

// --- Sending a snapshot ---

bool SnapshotDirectory::Wants(const raft::Snapshot& snapshot) const {
  return std::find(wanted_.begin(), wanted_.end(), snapshot) != wanted_.end();
}

void SnapshotDirectory::Keep(std::vector<raft::Snapshot> snapshots) {
  wanted_ = std::move(snapshots);
  std::erase_if(kept_, [this](const Installed& kept) { return !Wants(kept.snapshot); });
}

SnapshotDirectory::Installed* SnapshotDirectory::Find(const raft::Snapshot& snapshot) {
  if (installed_ && installed_->snapshot == snapshot) return &*installed_;
  if (former_ && former_->snapshot == snapshot) return &*former_;
  for (Installed& kept : kept_) {
    if (kept.snapshot == snapshot) return &kept;
  }
  return nullptr;
}

absl::StatusOr<raft::SnapshotChunk> SnapshotDirectory::Read(const raft::SnapshotRead& read) {
  Installed* const from = Find(read.snapshot);
  if (from == nullptr) {
    return absl::NotFoundError(Concat("the snapshot up to entry ",
                                      read.snapshot.last_included.index.value(),
                                      " is no longer here"));
  }
  raft::SnapshotChunk chunk{read.snapshot, std::min(read.offset, read.snapshot.bytes), ""};
  chunk.bytes.resize(std::min(read.bytes, read.snapshot.bytes - chunk.offset));
  absl::Status done = from->damaged ? Unlike("it is damaged") : ReadChecked(from, &chunk);
  from->damaged = absl::IsDataLoss(done);
  if (!done.ok()) return done;
  return chunk;
}

// Reads a chunk, and verifies the whole file's checksum at the last chunk. Chunks are mostly read
// in order, so this rarely reads anything twice.
absl::Status SnapshotDirectory::ReadChecked(Installed* from, raft::SnapshotChunk* chunk) {
  absl::Status read = from->file->ReadAt(chunk->offset, chunk->bytes.size(), chunk->bytes.data());
  const bool is_last = chunk->end() == from->snapshot.bytes;
  for (std::string skipped; read.ok() && is_last && from->checked < chunk->offset;) {
    skipped.resize(std::min(kSmallBytes, chunk->offset - from->checked));
    read = from->file->ReadAt(from->checked, skipped.size(), skipped.data());
    from->checksum.Add(skipped);
    from->checked += skipped.size();
  }
  if (!read.ok() || from->checked < chunk->offset || from->checked > chunk->end()) return read;
  from->checksum.Add(std::string_view(chunk->bytes).substr(from->checked - chunk->offset));
  from->checked = is_last ? 0 : chunk->end();
  if (!is_last || std::exchange(from->checksum, {}).value() == from->snapshot.checksum) return read;
  return Unlike("it is damaged");
}

// --- Receiving a snapshot ---

absl::Status SnapshotDirectory::Receive(const raft::SnapshotChunk& chunk) {
  if (chunk.offset == 0) {
    if (absl::Status begun = BeginReceiving(chunk.snapshot); !begun.ok()) return begun;
  } else if (receiving_dropped_ && receiving_dropped_->snapshot == chunk.snapshot) {
    return receiving_dropped_->why;
  }
  TM_ASSERT(receiving_ && receiving_->snapshot == chunk.snapshot);
  TM_ASSERT(receiving_->draft.bytes() == chunk.offset);
  const absl::Status put = receiving_->draft.Append(chunk.bytes);
  if (put.ok()) receiving_->loader->Advance(chunk.end(), spare_memory_);
  return put.ok() ? put : DropReceiving(put);
}

absl::Status SnapshotDirectory::BeginReceiving(const raft::Snapshot& snapshot) {
  receiving_.reset();
  receiving_dropped_.reset();
  MakeRoomFor(snapshot.bytes);
  absl::StatusOr<SnapshotDraft> draft = SnapshotDraft::Create(file_system_, PathOf(kReceivingName));
  if (!draft.ok()) {
    receiving_dropped_ = Dropped{snapshot, Drop(kReceivingName, draft.status())};
    return receiving_dropped_->why;
  }
  receiving_.emplace(Receiving{
      snapshot, *std::move(draft),
      std::make_unique<SnapshotLoader>(file_system_, PathOf(kReceivingName), &loading_bytes_)});
  return absl::OkStatus();
}

absl::Status SnapshotDirectory::DropReceiving(const absl::Status& why) {
  const raft::Snapshot snapshot = receiving_->snapshot;
  receiving_.reset();
  receiving_dropped_ = Dropped{snapshot, Drop(kReceivingName, why)};
  return receiving_dropped_->why;
}

void SnapshotDirectory::AbandonReceived() {
  if (!receiving_) return;
  receiving_dropped_ = Dropped{receiving_->snapshot, absl::ResourceExhaustedError("abandoned")};
  receiving_.reset();
  // Ignore errors: the next transfer overwrites the file, and startup removes it.
  file_system_->Remove(PathOf(kReceivingName)).IgnoreError();
}

// Returns whether the received snapshot fits in memory beside the current state. If not, the node
// may drop that state to make room. So verify and sync the file first, while the node still has its
// state.
absl::StatusOr<bool> SnapshotDirectory::Fits(const raft::Snapshot& snapshot) {
  TM_ASSERT(receiving_ && receiving_->snapshot == snapshot);
  if (receiving_->loader->FitsInto(spare_memory_)) return true;
  absl::Status usable = CheckIsWhat(snapshot, receiving_->draft);
  if (usable.ok()) usable = receiving_->draft.Sync();
  if (!usable.ok()) return DropReceiving(usable);
  return false;
}

absl::StatusOr<std::shared_ptr<kv::StateMachine>> SnapshotDirectory::Install(
    const raft::Snapshot& snapshot) {
  TM_ASSERT(receiving_ && receiving_->snapshot == snapshot);
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> machine = LoadReceived();
  if (!machine.ok()) return DropReceiving(machine.status());
  if (absl::Status kept = KeepReceived(); !kept.ok()) return DropReceiving(kept);
  receiving_.reset();
  return machine;
}

absl::StatusOr<std::shared_ptr<kv::StateMachine>> SnapshotDirectory::LoadReceived() const {
  const raft::Snapshot& announced = receiving_->snapshot;
  absl::Status same = CheckIsWhat(announced, receiving_->draft);
  if (!same.ok()) return same;
  absl::StatusOr<LoadedSnapshot> loaded = receiving_->loader->Finish(Sorting::kNow);
  if (absl::IsDataLoss(loaded.status()) || absl::IsFailedPrecondition(loaded.status())) {
    return Unlike(std::string(loaded.status().message()));
  }
  if (!loaded.ok()) return loaded.status();
  if (*loaded->snapshot != announced) return Unlike("it is of another place in the log");
  return loaded->machine;
}

// Installs the received snapshot, or deletes it if the installed one is at least as new.
absl::Status SnapshotDirectory::KeepReceived() {
  if (HasOneAsLate(receiving_->snapshot)) return file_system_->Remove(PathOf(kReceivingName));
  if (absl::Status synced = receiving_->draft.Sync(); !synced.ok()) return synced;
  return PutInPlace(kReceivingName, receiving_->snapshot);
}

}  // namespace tidemark::storage
