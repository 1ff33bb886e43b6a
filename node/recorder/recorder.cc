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

// A file is full at max_bytes / kFiles, so removing one file keeps most of the recording.
constexpr uint64_t kFiles = 8;
constexpr uint64_t kPieceBytes = uint64_t{1} << 20;
// How many bytes of an existing file are read to get its first line.
constexpr uint64_t kBeginningBytes = uint64_t{32} << 10;
// The buffer is written to the file when it reaches this size.
constexpr size_t kSavedBytes = size_t{64} << 10;

// Returns log records whose replay yields `recovered`, apart from its snapshot.
std::vector<server::Record> RecordsOf(const server::Recovered& recovered) {
  std::vector<server::Record> records = {recovered.new_incarnation, recovered.hard_state,
                                         raft::LogBase{recovered.log_base, {}}};
  records.insert(records.end(), recovered.log.begin(), recovered.log.end());
  records.insert(records.end(), {recovered.writer_number, recovered.quarantine,
                                 server::CommitHint{recovered.committed}, recovered.rolled_back,
                                 recovered.removal});
  return records;
}

// Returns the error for a file of another process. Two nodes with the same recording path would
// delete each other's files.
absl::Status OfAnotherNode(const std::string& path) {
  return absl::FailedPreconditionError(
      Concat(path,
             " is the recording of another process. Each node needs files of its own: let --record "
             "name a folder (--record DIR/), to which each node adds its name"));
}

// Estimates how many bytes Started() writes for `recovered`.
uint64_t BytesOf(const server::Recovered& recovered) {
  uint64_t bytes = recovered.snapshot ? recovered.snapshot->bytes : 0;
  for (const raft::EntryRef& entry : recovered.log) bytes += entry->SizeBytes();
  return bytes;
}

}  // namespace

Recorder::Recorder(storage::FileSystem* files, const Options& options, NodeId node)
    : files_(files), options_(options), node_(std::move(node)) {
  TM_ASSERT(files_ != nullptr && !options_.path.empty());
  path_ = PathFor(*files_, options_.path, node_);
}

template <typename Append>
void Recorder::Add(const Append& append) {
  const uint64_t end = written_ + buffer_.size();
  const uint64_t place = storage::PlaceForFrame(end);
  buffer_.append(place - end + storage::kFrameBytes, '\0');
  const size_t frame = buffer_.size() - storage::kFrameBytes;
  append(&buffer_);
  if (buffer_.size() - frame > storage::kMaxPayloadBytes) {
    return Check(absl::ResourceExhaustedError("a step of the node is too large for a recording"));
  }
  storage::SealRecord(place, /*synced=*/0, frame, &buffer_);
}

void Recorder::Started(const Start& start, const server::Recovered& recovered,
                       storage::SnapshotStore* snapshots) {
  // Check the size up front. Otherwise a recording that is too large would evict the older ones,
  // and delay the node's start, before being discarded.
  const uint64_t bytes = BytesOf(recovered);
  if (bytes > options_.max_bytes || recovered.applied_early.bytes > 0) {
    return Check(TooLarge(bytes + recovered.applied_early.bytes));
  }
  BeginFile(bytes);
  if (!status_.ok()) return;
  Add([&](std::string* out) { AppendStart(start, out); });
  if (recovered.snapshot) AddSnapshot(*recovered.snapshot, snapshots);
  for (const server::Record& record : RecordsOf(recovered)) {
    Add([&](std::string* out) { AppendRecovered(record, out); });
    if (buffer_.size() >= kSavedBytes) Save();
  }
  Save();
  if (written_ <= options_.max_bytes) return;
  Check(TooLarge(written_));
  file_.reset();
  // The node keeps running without a recording, even if the file cannot be removed.
  files_->Remove(PathOf(number_)).IgnoreError();
}

absl::Status Recorder::TooLarge(uint64_t bytes) const {
  return absl::ResourceExhaustedError(Concat("the data that ", node_, " begins with has ", bytes,
                                             " bytes, and a recording may have ",
                                             options_.max_bytes, " (--record-bytes)"));
}

void Recorder::AddSnapshot(const raft::Snapshot& snapshot, storage::SnapshotStore* snapshots) {
  TM_ASSERT(snapshots != nullptr);
  for (uint64_t offset = 0; offset < snapshot.bytes && status_.ok(); offset += kPieceBytes) {
    const auto chunk = snapshots->Read({snapshot, offset, kPieceBytes});
    if (!chunk.ok()) return Check(chunk.status());
    Add([&](std::string* out) { AppendSnapshotChunk(*chunk, out); });
    Save();
  }
}

void Recorder::StepBegins(Time now, absl::Span<const server::Input> inputs) {
  if (!status_.ok()) return;
  if (written_ >= options_.max_bytes / kFiles) BeginFile();
  Add([&](std::string* out) { AppendInputs(now, inputs, out); });
}

void Recorder::StepEnds(const server::Output& output) {
  if (!status_.ok()) return;
  Add([&](std::string* out) { AppendOutput(node_, output, out); });
  if (buffer_.size() >= kSavedBytes) Save();
}

void Recorder::Save() {
  if (!status_.ok() || buffer_.empty()) return;
  Check(file_->WriteAt(written_, buffer_));
  written_ += buffer_.size();
  buffer_.clear();
  // Release the memory after an unusually large step.
  if (buffer_.capacity() > 4 * kPieceBytes) buffer_.shrink_to_fit();
}

void Recorder::EndFile() {
  if (!status_.ok() || file_ == nullptr) return;
  Add([](std::string* out) { out->push_back(static_cast<char>(Part::kEnd)); });
  Save();
}

void Recorder::BeginFile(uint64_t bytes) {
  EndFile();
  if (!status_.ok()) return;
  Check(MakeRoom(std::max(bytes, options_.max_bytes / kFiles)));
  if (!status_.ok()) return;
  auto opened = files_->Open(PathOf(++number_), storage::FileSystem::Mode::kCreateNew);
  if (absl::IsAlreadyExists(opened.status())) return Check(OfAnotherNode(PathOf(number_)));
  if (!opened.ok()) return Check(opened.status());
  file_ = *std::move(opened);
  written_ = 0;
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  buffer_ =
      FirstLine(node_, std::chrono::duration_cast<std::chrono::microseconds>(since_1970).count(),
                options_.stdio_context);
}

absl::Status Recorder::MakeRoom(uint64_t bytes) {
  if (file_ != nullptr) {
    others_[number_] = written_;
  } else if (absl::Status found = FindFiles(); !found.ok()) {
    return found;
  }
  for (const auto& [number, size] : others_) bytes += size;
  while (bytes > options_.max_bytes && !others_.empty()) {
    const auto oldest = others_.begin();
    // The operator may have moved or deleted the file.
    absl::Status removed = files_->Remove(PathOf(oldest->first));
    if (!removed.ok() && !absl::IsNotFound(removed)) return removed;
    bytes -= oldest->second;
    others_.erase(oldest);
  }
  return absl::OkStatus();
}

absl::Status Recorder::FindFiles() {
  const std::string folder = path_.substr(0, path_.rfind('/') + 1);
  if (!folder.empty()) {
    if (absl::Status made = files_->MakeDirectories(folder); !made.ok()) return made;
  }
  const auto found = recorder::FindFiles(*files_, path_);
  if (!found.ok()) return found.status();
  for (const auto& [number, path] : *found) {
    const auto file = files_->Open(path, storage::FileSystem::Mode::kRead);
    if (!file.ok()) return file.status();
    const absl::StatusOr<uint64_t> size = (*file)->Size();
    if (!size.ok()) return size.status();
    std::string beginning(std::min(*size, kBeginningBytes), '\0');
    absl::Status read = (*file)->ReadAt(0, beginning.size(), beginning.data());
    if (!read.ok()) return read;
    // Refuse a file that is not a recording, because MakeRoom() would later delete it.
    if (!CanBeRecording(beginning)) {
      return absl::FailedPreconditionError(
          Concat(path, " is no recording. Remove it, or choose another name with --record"));
    }
    const NodeId other = NodeOf(beginning.substr(0, beginning.find('\n')));
    if (!other.empty() && other != node_) return OfAnotherNode(path);
    others_[number] = *size;
    number_ = number;
  }
  return absl::OkStatus();
}

std::string Recorder::PathOf(uint64_t number) const { return Concat(path_, ".", number); }

void Recorder::Check(const absl::Status& status) {
  if (!status.ok() && status_.ok()) status_ = status;
}

}  // namespace tidemark::recorder
