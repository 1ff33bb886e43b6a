#include "node/recorder/recorder.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/recorder/files.h"
#include "node/recorder/output_codec.h"
#include "node/storage/wal/frame.h"

namespace tidemark::recorder {
namespace {

// A file is full at max_bytes / kTargetFileCount, so removing one file keeps most of the recording.
constexpr uint64_t kTargetFileCount = 8;
constexpr uint64_t kSnapshotChunkBytes = uint64_t{1} << 20;
// How many bytes of an existing file are read to get its first line.
constexpr uint64_t kHeaderReadBytes = uint64_t{32} << 10;
// The buffer is written to the file when it reaches this size.
constexpr size_t kFlushThresholdBytes = size_t{64} << 10;

// Returns log records whose replay yields `recovered`, apart from its snapshot.
std::vector<server::Record> RecordsOf(const server::RecoveredState& recovered) {
  std::vector<server::Record> records = {recovered.new_incarnation, recovered.hard_state,
                                         raft::LogBase{recovered.log_base, {}}};
  records.append_range(recovered.log);
  records.insert(records.end(), {recovered.writer_registration, recovered.quarantine,
                                 server::CommitHint{recovered.commit_index}, recovered.rolled_back,
                                 recovered.removal});
  return records;
}

// Returns the error for a file of another process. Two nodes with the same recording path would
// delete each other's files.
absl::Status PathInUseError(const std::string& path) {
  return absl::FailedPreconditionError(
      Concat(path,
             " is the recording of another process. Each node needs files of its own: let --record "
             "name a folder (--record DIR/), to which each node adds its name"));
}

// Estimates how many bytes RecordStart() writes for `recovered`.
uint64_t EstimateStartBytes(const server::RecoveredState& recovered) {
  uint64_t bytes = recovered.snapshot ? recovered.snapshot->file_bytes : 0;
  for (const raft::EntryRef& entry : recovered.log) bytes += entry->SizeBytes();
  return bytes;
}

}  // namespace

Recorder::Recorder(storage::FileSystem* files, const Options& options, NodeId node)
    : files_(files), options_(options), node_(std::move(node)) {
  TM_ASSERT(files_ != nullptr && !options_.path.empty());
  path_prefix_ = RecordingPathFor(*files_, options_.path, node_);
}

template <typename Append>
void Recorder::AddPart(const Append& append) {
  const uint64_t end = written_bytes_ + buffer_.size();
  const uint64_t frame_offset = storage::NextFramePosition(end);
  buffer_.append(frame_offset - end + storage::kFrameBytes, '\0');
  const size_t frame_start = buffer_.size() - storage::kFrameBytes;
  append(&buffer_);
  if (buffer_.size() - frame_start > storage::kMaxPayloadBytes) {
    return UpdateStatus(
        absl::ResourceExhaustedError("a step of the node is too large for a recording"));
  }
  storage::SealRecord(frame_offset, /*synced_position=*/0, frame_start, &buffer_);
}

void Recorder::RecordStart(const ServerStart& start, const server::RecoveredState& recovered,
                           storage::SnapshotStore* snapshots) {
  // Check the size up front. Otherwise a recording that is too large would evict the older ones,
  // and delay the node's start, before being discarded.
  const uint64_t estimated_bytes = EstimateStartBytes(recovered);
  if (estimated_bytes > options_.max_bytes || recovered.applied_during_recovery.bytes > 0) {
    return UpdateStatus(TooLargeError(estimated_bytes + recovered.applied_during_recovery.bytes));
  }
  BeginFile(estimated_bytes);
  if (!status_.ok()) return;
  AddPart([&](std::string* out) { AppendStart(start, out); });
  if (recovered.snapshot) AddSnapshot(*recovered.snapshot, snapshots);
  for (const server::Record& record : RecordsOf(recovered)) {
    AddPart([&](std::string* out) { AppendRecovered(record, out); });
    if (buffer_.size() >= kFlushThresholdBytes) Flush();
  }
  Flush();
  if (written_bytes_ <= options_.max_bytes) return;
  UpdateStatus(TooLargeError(written_bytes_));
  file_.reset();
  // The node keeps running without a recording, even if the file cannot be removed.
  files_->Remove(PathOf(file_number_)).IgnoreError();
}

absl::Status Recorder::TooLargeError(uint64_t bytes) const {
  return absl::ResourceExhaustedError(Concat("the data that ", node_, " begins with has ", bytes,
                                             " bytes, and a recording may have ",
                                             options_.max_bytes, " (--record-bytes)"));
}

void Recorder::AddSnapshot(const raft::Snapshot& snapshot, storage::SnapshotStore* snapshots) {
  TM_ASSERT(snapshots != nullptr);
  for (uint64_t offset = 0; offset < snapshot.file_bytes && status_.ok();
       offset += kSnapshotChunkBytes) {
    const auto chunk = snapshots->ReadChunk({snapshot, offset, kSnapshotChunkBytes});
    if (!chunk.ok()) return UpdateStatus(chunk.status());
    AddPart([&](std::string* out) { AppendSnapshotChunk(*chunk, out); });
    Flush();
  }
}

void Recorder::RecordInputs(Time now, std::span<const server::Input> inputs) {
  if (!status_.ok()) return;
  if (written_bytes_ >= options_.max_bytes / kTargetFileCount) BeginFile();
  AddPart([&](std::string* out) { AppendInputs(now, inputs, out); });
}

void Recorder::RecordOutput(const server::Output& output) {
  if (!status_.ok()) return;
  AddPart([&](std::string* out) { AppendOutput(node_, output, out); });
  if (buffer_.size() >= kFlushThresholdBytes) Flush();
}

void Recorder::Flush() {
  if (!status_.ok() || buffer_.empty()) return;
  UpdateStatus(file_->WriteAt(written_bytes_, buffer_));
  written_bytes_ += buffer_.size();
  buffer_.clear();
  // Release the memory after an unusually large step.
  if (buffer_.capacity() > 4 * kSnapshotChunkBytes) buffer_.shrink_to_fit();
}

void Recorder::EndFile() {
  if (!status_.ok() || file_ == nullptr) return;
  AddPart([](std::string* out) { out->push_back(static_cast<char>(PartType::kEnd)); });
  Flush();
}

void Recorder::BeginFile(uint64_t needed_bytes) {
  EndFile();
  if (!status_.ok()) return;
  UpdateStatus(RemoveOldFilesToFit(std::max(needed_bytes, options_.max_bytes / kTargetFileCount)));
  if (!status_.ok()) return;
  auto opened = files_->Open(PathOf(++file_number_), storage::FileSystem::OpenMode::kCreateNew);
  if (absl::IsAlreadyExists(opened.status())) {
    return UpdateStatus(PathInUseError(PathOf(file_number_)));
  }
  if (!opened.ok()) return UpdateStatus(opened.status());
  file_ = *std::move(opened);
  written_bytes_ = 0;
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  buffer_ = FormatHeaderLine(
      node_, std::chrono::duration_cast<std::chrono::microseconds>(since_1970).count(),
      options_.stdio_context);
}

absl::Status Recorder::RemoveOldFilesToFit(uint64_t needed_bytes) {
  if (file_ != nullptr) {
    old_file_sizes_[file_number_] = written_bytes_;
  } else if (absl::Status scan_status = ScanExistingFiles(); !scan_status.ok()) {
    return scan_status;
  }
  for (const auto& [number, size] : old_file_sizes_) needed_bytes += size;
  while (needed_bytes > options_.max_bytes && !old_file_sizes_.empty()) {
    const auto oldest = old_file_sizes_.begin();
    // The operator may have moved or deleted the file.
    absl::Status remove_status = files_->Remove(PathOf(oldest->first));
    if (!remove_status.ok() && !absl::IsNotFound(remove_status)) return remove_status;
    needed_bytes -= oldest->second;
    old_file_sizes_.erase(oldest);
  }
  return absl::OkStatus();
}

absl::Status Recorder::ScanExistingFiles() {
  const std::string folder = path_prefix_.substr(0, path_prefix_.rfind('/') + 1);
  if (!folder.empty()) {
    if (absl::Status mkdir_status = files_->MakeDirectories(folder); !mkdir_status.ok()) {
      return mkdir_status;
    }
  }
  const auto paths_by_number = recorder::FindRecordingFiles(*files_, path_prefix_);
  if (!paths_by_number.ok()) return paths_by_number.status();
  for (const auto& [number, path] : *paths_by_number) {
    const auto file = files_->Open(path, storage::FileSystem::OpenMode::kRead);
    if (!file.ok()) return file.status();
    const absl::StatusOr<uint64_t> size = (*file)->Size();
    if (!size.ok()) return size.status();
    std::string first_bytes(std::min(*size, kHeaderReadBytes), '\0');
    absl::Status read_status = (*file)->ReadAt(0, first_bytes.size(), first_bytes.data());
    if (!read_status.ok()) return read_status;
    // Refuse a file that is not a recording, because RemoveOldFilesToFit() would later delete it.
    if (!CanBeRecording(first_bytes)) {
      return absl::FailedPreconditionError(
          Concat(path, " is no recording. Remove it, or choose another name with --record"));
    }
    const NodeId file_node = ParseNodeFromHeader(first_bytes.substr(0, first_bytes.find('\n')));
    if (!file_node.empty() && file_node != node_) return PathInUseError(path);
    old_file_sizes_[number] = *size;
    file_number_ = number;
  }
  return absl::OkStatus();
}

std::string Recorder::PathOf(uint64_t number) const { return Concat(path_prefix_, ".", number); }

void Recorder::UpdateStatus(const absl::Status& status) {
  if (!status.ok() && status_.ok()) status_ = status;
}

}  // namespace tidemark::recorder
