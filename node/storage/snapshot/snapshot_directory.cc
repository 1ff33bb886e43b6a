#include "node/storage/snapshot/snapshot_directory.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/storage/snapshot/snapshot_load.h"
#include "node/storage/snapshot/snapshot_names.h"

namespace tidemark::storage {
namespace {

constexpr uint64_t kSmallFileBytes = uint64_t{64} << 10;

// Returns the error for a snapshot file that does not match its metadata.
absl::Status MismatchError(std::string_view message) {
  return absl::DataLossError(std::string(message));
}

absl::Status CheckSizeAndChecksum(const raft::Snapshot& announced, const SnapshotDraft& draft) {
  if (draft.bytes() != announced.file_bytes) {
    return MismatchError(
        Concat("it has ", draft.bytes(), " bytes in place of ", announced.file_bytes));
  }
  if (draft.checksum() != announced.checksum) return MismatchError("its checksum differs");
  return absl::OkStatus();
}

}  // namespace

std::string SnapshotDirectory::PathOf(std::string_view name) const {
  return Concat(directory_, "/", name);
}

bool SnapshotDirectory::IsInstalledAtLeastAsNew(const raft::Snapshot& snapshot) const {
  return installed_file_ &&
         installed_file_->snapshot.last_included.index >= snapshot.last_included.index;
}

absl::Status SnapshotDirectory::OpenAsInstalled(const raft::Snapshot& installed) {
  absl::StatusOr<std::unique_ptr<File>> file = file_system_->Open(
      PathOf(SnapshotName(installed.last_included)), FileSystem::OpenMode::kRead);
  if (!file.ok()) return file.status();
  ClosePrevious();
  *installed_bytes_ = installed.file_bytes;
  previous_file_ = std::exchange(installed_file_, OpenSnapshotFile{installed, *std::move(file)});
  // The previous snapshot keeps its disk space while it is open. Close it if it is much larger than
  // the new one and is not being sent, so that deleting many keys frees disk space promptly.
  const bool has_shrunk =
      previous_file_ && previous_file_->snapshot.file_bytes >
                            installed.file_bytes + installed.file_bytes / 4 + kSmallFileBytes;
  if (has_shrunk) ClosePrevious();
  FreeDiskSpaceFor(installed.file_bytes);
  return absl::OkStatus();
}

void SnapshotDirectory::ClosePrevious() {
  if (previous_file_ && IsBeingSent(previous_file_->snapshot)) {
    retained_files_.push_back(*std::move(previous_file_));
  }
  previous_file_.reset();
}

// Closes the previous snapshot to free its disk space, unless it is being sent or three times
// `bytes` is free. The margin allows for data growth and for the log.
void SnapshotDirectory::FreeDiskSpaceFor(uint64_t bytes) {
  if (previous_file_ && file_system_->FreeBytes(directory_) / 3 < bytes) ClosePrevious();
}

absl::Status SnapshotDirectory::FinalizeInstall(const raft::Snapshot& installed) {
  // First make the new name durable. Otherwise a crash could leave neither this snapshot nor those
  // that it replaces.
  if (absl::Status sync_status = file_system_->SyncDirectory(directory_); !sync_status.ok()) {
    return sync_status;
  }
  if (absl::Status open_status = OpenAsInstalled(installed); !open_status.ok()) {
    return open_status;
  }
  const absl::Status remove_status =
      RemoveSnapshotsExcept(installed.last_included, file_system_, directory_);
  // Ignore a full disk: some file systems need space to remove a file, and the next installation
  // retries.
  return absl::IsResourceExhausted(remove_status) ? absl::OkStatus() : remove_status;
}

absl::Status SnapshotDirectory::InstallDraft(const char* draft_name,
                                             const raft::Snapshot& snapshot) {
  const std::string path = PathOf(SnapshotName(snapshot.last_included));
  const absl::Status status = file_system_->Rename(PathOf(draft_name), path);
  return status.ok() ? FinalizeInstall(snapshot) : status;
}

absl::Status SnapshotDirectory::DiscardDraft(const char* draft_name, const absl::Status& error) {
  if (!absl::IsResourceExhausted(error) && !absl::IsDataLoss(error)) return error;
  if (absl::IsResourceExhausted(error)) {
    previous_file_.reset();
    retained_files_.clear();
  }
  if (!file_system_->Exists(PathOf(draft_name))) return error;
  const absl::Status remove_status = file_system_->Remove(PathOf(draft_name));
  return remove_status.ok() ? error : remove_status;
}

// --- Creating a snapshot ---

absl::Status SnapshotDirectory::BeginSnapshot(const raft::Snapshot& snapshot) {
  writer_.reset();
  const uint64_t expected_bytes = *installed_bytes_;
  FreeDiskSpaceFor(expected_bytes);
  // If disk space is short, free it now by closing the old snapshots that are kept open for
  // transfers. Waiting until this snapshot fails would let the log take the freed space before the
  // retry.
  if (!retained_files_.empty() &&
      file_system_->FreeBytes(directory_) < expected_bytes + expected_bytes / 8) {
    retained_files_.clear();
  }
  absl::StatusOr<SnapshotWriter> writer = SnapshotWriter::Create(
      file_system_, PathOf(kTakingFileName), snapshot, SnapshotTime::FromUnixMicros(wall_clock_()));
  if (!writer.ok()) return AbortWriting(writer.status());
  writer_.emplace(*std::move(writer));
  return absl::OkStatus();
}

absl::StatusOr<SnapshotWriter*> SnapshotDirectory::ActiveWriter() {
  if (writer_) return &*writer_;
  TM_ASSERT(!write_error_.ok());  // fails if BeginSnapshot was never called
  return write_error_;
}

absl::Status SnapshotDirectory::AbortWriting(const absl::Status& error) {
  writer_.reset();
  write_error_ = DiscardDraft(kTakingFileName, error);
  return write_error_;
}

absl::Status SnapshotDirectory::AppendState(std::string_view state) {
  absl::StatusOr<SnapshotWriter*> writer = ActiveWriter();
  if (!writer.ok()) return writer.status();
  const absl::Status status = (*writer)->AppendState(state);
  return status.ok() ? status : AbortWriting(status);
}

absl::StatusOr<raft::Snapshot> SnapshotDirectory::FinishSnapshot() {
  absl::StatusOr<SnapshotWriter*> writer = ActiveWriter();
  if (!writer.ok()) return writer.status();
  absl::StatusOr<raft::Snapshot> snapshot = FinishWriting();
  if (!snapshot.ok()) return AbortWriting(snapshot.status());
  writer_.reset();
  return snapshot;
}

absl::StatusOr<raft::Snapshot> SnapshotDirectory::FinishWriting() {
  absl::StatusOr<raft::Snapshot> snapshot = writer_->Finish();
  if (!snapshot.ok()) return snapshot;
  const bool replaces_damaged = installed_file_ && installed_file_->is_damaged &&
                                installed_file_->snapshot.last_included == snapshot->last_included;
  if (IsInstalledAtLeastAsNew(*snapshot) && !replaces_damaged) {
    absl::Status remove_status = file_system_->Remove(PathOf(kTakingFileName));
    if (!remove_status.ok()) return remove_status;
    return installed_file_->snapshot;
  }
  absl::Status status = InstallDraft(kTakingFileName, *snapshot);
  if (!status.ok()) return status;
  return snapshot;
}

void SnapshotDirectory::AbandonSnapshot() {
  if (!writer_) return;
  writer_.reset();
  // Ignore errors: the next snapshot overwrites the file, and startup removes it.
  file_system_->Remove(PathOf(kTakingFileName)).IgnoreError();
}

// --- Sending a snapshot ---

bool SnapshotDirectory::IsBeingSent(const raft::Snapshot& snapshot) const {
  return std::ranges::contains(snapshots_being_sent_, snapshot);
}

void SnapshotDirectory::RetainForTransfer(std::vector<raft::Snapshot> snapshots) {
  snapshots_being_sent_ = std::move(snapshots);
  std::erase_if(retained_files_, [this](const OpenSnapshotFile& retained) {
    return !IsBeingSent(retained.snapshot);
  });
}

SnapshotDirectory::OpenSnapshotFile* SnapshotDirectory::FindOpenFile(
    const raft::Snapshot& snapshot) {
  if (installed_file_ && installed_file_->snapshot == snapshot) return &*installed_file_;
  if (previous_file_ && previous_file_->snapshot == snapshot) return &*previous_file_;
  for (OpenSnapshotFile& retained : retained_files_) {
    if (retained.snapshot == snapshot) return &retained;
  }
  return nullptr;
}

absl::StatusOr<raft::SnapshotChunk> SnapshotDirectory::ReadChunk(const raft::SnapshotRead& read) {
  OpenSnapshotFile* const source = FindOpenFile(read.snapshot);
  if (source == nullptr) {
    return absl::NotFoundError(Concat("the snapshot up to entry ",
                                      read.snapshot.last_included.index.value(),
                                      " is no longer here"));
  }
  raft::SnapshotChunk chunk{read.snapshot, std::min(read.offset, read.snapshot.file_bytes), ""};
  chunk.bytes.resize(std::min(read.bytes, read.snapshot.file_bytes - chunk.offset));
  absl::Status read_status =
      source->is_damaged ? MismatchError("it is damaged") : ReadAndVerify(source, &chunk);
  source->is_damaged = absl::IsDataLoss(read_status);
  if (!read_status.ok()) return read_status;
  return chunk;
}

// Reads a chunk, and verifies the whole file's checksum at the last chunk. Chunks are mostly read
// in order, so this rarely reads anything twice.
absl::Status SnapshotDirectory::ReadAndVerify(OpenSnapshotFile* source,
                                              raft::SnapshotChunk* chunk) {
  absl::Status status =
      source->file->ReadAt(chunk->offset, chunk->bytes.size(), chunk->bytes.data());
  const bool is_last = chunk->end_offset() == source->snapshot.file_bytes;
  for (std::string skipped_data;
       status.ok() && is_last && source->verified_bytes < chunk->offset;) {
    skipped_data.resize(std::min(kSmallFileBytes, chunk->offset - source->verified_bytes));
    status = source->file->ReadAt(source->verified_bytes, skipped_data.size(), skipped_data.data());
    source->checksum.Add(skipped_data);
    source->verified_bytes += skipped_data.size();
  }
  if (!status.ok() || source->verified_bytes < chunk->offset ||
      source->verified_bytes > chunk->end_offset()) {
    return status;
  }
  source->checksum.Add(
      std::string_view(chunk->bytes).substr(source->verified_bytes - chunk->offset));
  source->verified_bytes = is_last ? 0 : chunk->end_offset();
  if (!is_last || std::exchange(source->checksum, {}).value() == source->snapshot.checksum) {
    return status;
  }
  return MismatchError("it is damaged");
}

// --- Receiving a snapshot ---

absl::Status SnapshotDirectory::ReceiveChunk(const raft::SnapshotChunk& chunk) {
  if (chunk.offset == 0) {
    if (absl::Status begin_status = BeginReceiving(chunk.snapshot); !begin_status.ok()) {
      return begin_status;
    }
  } else if (dropped_incoming_ && dropped_incoming_->snapshot == chunk.snapshot) {
    return dropped_incoming_->error;
  }
  TM_ASSERT(incoming_ && incoming_->snapshot == chunk.snapshot);
  TM_ASSERT(incoming_->draft.bytes() == chunk.offset);
  const absl::Status status = incoming_->draft.Append(chunk.bytes);
  if (status.ok()) incoming_->loader->LoadAvailable(chunk.end_offset(), spare_memory_bytes_);
  return status.ok() ? status : AbortReceiving(status);
}

absl::Status SnapshotDirectory::BeginReceiving(const raft::Snapshot& snapshot) {
  incoming_.reset();
  dropped_incoming_.reset();
  FreeDiskSpaceFor(snapshot.file_bytes);
  absl::StatusOr<SnapshotDraft> draft =
      SnapshotDraft::Create(file_system_, PathOf(kReceivingFileName));
  if (!draft.ok()) {
    dropped_incoming_ = DroppedSnapshot{snapshot, DiscardDraft(kReceivingFileName, draft.status())};
    return dropped_incoming_->error;
  }
  incoming_.emplace(IncomingSnapshot{
      snapshot, *std::move(draft),
      std::make_unique<SnapshotLoader>(file_system_, PathOf(kReceivingFileName), &loading_bytes_)});
  return absl::OkStatus();
}

absl::Status SnapshotDirectory::AbortReceiving(const absl::Status& error) {
  const raft::Snapshot snapshot = incoming_->snapshot;
  incoming_.reset();
  dropped_incoming_ = DroppedSnapshot{snapshot, DiscardDraft(kReceivingFileName, error)};
  return dropped_incoming_->error;
}

void SnapshotDirectory::AbandonReceived() {
  if (!incoming_) return;
  dropped_incoming_ =
      DroppedSnapshot{incoming_->snapshot, absl::ResourceExhaustedError("abandoned")};
  incoming_.reset();
  // Ignore errors: the next transfer overwrites the file, and startup removes it.
  file_system_->Remove(PathOf(kReceivingFileName)).IgnoreError();
}

// Returns whether the received snapshot fits in memory beside the current state. If not, the node
// may drop that state to make room. So verify and sync the file first, while the node still has its
// state.
absl::StatusOr<bool> SnapshotDirectory::FitsInMemory(const raft::Snapshot& snapshot) {
  TM_ASSERT(incoming_ && incoming_->snapshot == snapshot);
  if (incoming_->loader->LoadRestWithin(spare_memory_bytes_)) return true;
  absl::Status status = CheckSizeAndChecksum(snapshot, incoming_->draft);
  if (status.ok()) status = incoming_->draft.Sync();
  if (!status.ok()) return AbortReceiving(status);
  return false;
}

absl::StatusOr<std::shared_ptr<kv::StateMachine>> SnapshotDirectory::InstallReceived(
    const raft::Snapshot& snapshot) {
  TM_ASSERT(incoming_ && incoming_->snapshot == snapshot);
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> machine = LoadReceived();
  if (!machine.ok()) return AbortReceiving(machine.status());
  if (absl::Status persist_status = PersistReceived(); !persist_status.ok()) {
    return AbortReceiving(persist_status);
  }
  incoming_.reset();
  return machine;
}

absl::StatusOr<std::shared_ptr<kv::StateMachine>> SnapshotDirectory::LoadReceived() const {
  const raft::Snapshot& announced = incoming_->snapshot;
  absl::Status status = CheckSizeAndChecksum(announced, incoming_->draft);
  if (!status.ok()) return status;
  absl::StatusOr<LoadedSnapshot> loaded = incoming_->loader->Finish(KeySorting::kNow);
  if (absl::IsDataLoss(loaded.status()) || absl::IsFailedPrecondition(loaded.status())) {
    return MismatchError(std::string(loaded.status().message()));
  }
  if (!loaded.ok()) return loaded.status();
  if (*loaded->snapshot != announced) return MismatchError("it is of another place in the log");
  return loaded->machine;
}

// Installs the received snapshot, or deletes it if the installed one is at least as new.
absl::Status SnapshotDirectory::PersistReceived() {
  if (IsInstalledAtLeastAsNew(incoming_->snapshot)) {
    return file_system_->Remove(PathOf(kReceivingFileName));
  }
  if (absl::Status sync_status = incoming_->draft.Sync(); !sync_status.ok()) {
    return sync_status;
  }
  return InstallDraft(kReceivingFileName, incoming_->snapshot);
}

}  // namespace tidemark::storage
