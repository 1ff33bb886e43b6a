#include "node/storage/wal/read_entries.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/overloaded.h"
#include "node/server/records.h"
#include "node/storage/wal/frame.h"
#include "node/storage/wal/read_log.h"
#include "node/storage/wal/segment.h"
#include "node/storage/wal/zeros.h"
#include "node/wire/disk/binary.h"

namespace tidemark::storage {
namespace {

constexpr uint64_t kMaxBatchBytes = uint64_t{4} << 20;
constexpr uint64_t kBytesPerRead = uint64_t{256} << 10;
constexpr size_t kMaxBookmarks = 32;

// Collects the log entries from index `first_index` on. Returns only those that a CommitHint record
// shows to be committed, because a later record may replace the others.
class EntryCollector {
 public:
  explicit EntryCollector(Index first_index) : first_index_(first_index) {}

  void AddRecord(const server::Record& record, uint64_t segment, uint64_t end_offset) {
    std::visit(Overloaded{
                   [&](const raft::EntryRef& entry) { AddEntry(entry, segment, end_offset); },
                   [&](const raft::LogBase&) { entries_.resize(committed_count_); },
                   [&](const server::CommitHint& hint) { MarkCommitted(hint.index); },
                   [](const raft::HardState&) {},
                   [](const raft::NewIncarnation&) {},
                   [](const server::WriterRegistrationRecord&) {},
                   [](const server::QuarantineRecord&) {},
                   [](const server::RollbackRecord&) {},
                   [](const server::RemovalRecord&) {},
               },
               record);
  }
  // Stops collecting further entries, unless none has been collected yet. Later records are still
  // read, because a CommitHint among them may show that the collected entries are committed.
  void StopCollecting() {
    if (!entries_.empty()) max_count_ = std::min(max_count_, entries_.size());
  }
  bool is_complete() const { return committed_count_ >= max_count_; }
  const EntryReader::Bookmark& BookmarkAfter(size_t entry) const { return entry_ends_[entry]; }
  raft::EntryBatch TakeCommitted() {
    entries_.resize(std::min(committed_count_, max_count_));
    return std::move(entries_);
  }

 private:
  size_t CountBefore(Index index) const {
    return std::min<size_t>(std::max(index, first_index_).value() - first_index_.value(),
                            entries_.size());
  }
  void MarkCommitted(Index index) {
    committed_count_ = std::max(committed_count_, CountBefore(index.Next()));
    if (entries_.empty() && index >= first_index_) {
      max_count_ = 0;  // `first_index` is committed but was not found
    }
  }
  void AddEntry(const raft::EntryRef& entry, uint64_t segment, uint64_t end_offset) {
    entries_.resize(std::max(committed_count_, CountBefore(entry->position.index)));
    if (entry->position.index != first_index_.Plus(entries_.size()) ||
        entries_.size() >= max_count_) {
      return;
    }
    entry_ends_.resize(entries_.size());
    entry_ends_.push_back({entry->position.index, segment, end_offset});
    entries_.push_back(entry);
    bytes_ += entry->SizeBytes();
    if (bytes_ >= kMaxBatchBytes) StopCollecting();
  }

  const Index first_index_;
  raft::EntryBatch entries_;
  std::vector<EntryReader::Bookmark> entry_ends_;
  size_t committed_count_ = 0;  // how many of entries_ are committed
  size_t max_count_ = SIZE_MAX;
  uint64_t bytes_ = 0;
};

struct OpenSegment {
  // Returns `bytes` bytes at `offset`, valid until the next call. `offset` must not decrease
  // between calls.
  absl::StatusOr<std::string_view> ReadView(uint64_t offset, uint64_t bytes) {
    if (offset + bytes > header.size) {
      return DamageError(file->path(), offset, "a record is too long");
    }
    if (offset + bytes > buffer_offset + buffer.size()) {
      buffer_offset = offset;
      buffer.resize(std::min(std::max(bytes + kSectorBytes, kBytesPerRead), header.size - offset));
      if (absl::Status status = file->ReadAt(offset, buffer.size(), buffer.data()); !status.ok()) {
        return status;
      }
    }
    return std::string_view(buffer).substr(offset - buffer_offset, bytes);
  }

  std::unique_ptr<File> file;
  SegmentHeader header;
  std::string buffer;
  uint64_t buffer_offset = 0;
};

absl::StatusOr<OpenSegment> OpenSegmentByNumber(FileSystem* file_system,
                                                const std::string& node_dir, uint64_t number) {
  const std::string path = node_dir + "/" + SegmentName(number);
  absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(path, FileSystem::OpenMode::kRead);
  if (!file.ok()) return file.status();
  std::string bytes(kSegmentHeaderBytes, '\0');
  if (absl::Status status = (*file)->ReadAt(0, bytes.size(), bytes.data()); !status.ok()) {
    return status;
  }
  const absl::StatusOr<SegmentHeader> header = DecodeSegmentHeader(bytes);
  if (!header.ok()) return DamageError(path, 0, std::string(header.status().message()));
  return OpenSegment{*std::move(file), *header};
}

// Adds the segment's records from `*offset` on to `collector`, and advances `*offset` past them.
absl::Status AddRecords(OpenSegment* segment, uint64_t* offset, EntryCollector* collector) {
  const SegmentHeader& header = segment->header;
  while (!collector->is_complete()) {
    const uint64_t frame_offset = NextFramePosition(*offset);
    if (frame_offset + kFrameBytes > header.TrailerOffset()) break;
    absl::StatusOr<std::string_view> bytes = segment->ReadView(frame_offset, kFrameBytes);
    if (!bytes.ok()) return bytes.status();
    const std::optional<RecordFrame> frame =
        DecodeFrame(header.start_position + frame_offset, *bytes);
    if (!frame) break;
    bytes = segment->ReadView(frame_offset, frame->RecordBytes());
    if (!bytes.ok()) return bytes.status();
    const absl::StatusOr<server::Record> record =
        IsIntact(header.start_position + frame_offset, *frame, *bytes)
            ? wire::DecodeRecord(PayloadOf(*bytes))
            : absl::DataLossError("a record is damaged");
    if (!record.ok()) {
      return DamageError(segment->file->path(), frame_offset,
                         std::string(record.status().message()));
    }
    *offset = frame_offset + frame->RecordBytes();
    collector->AddRecord(*record, header.number, *offset);
  }
  collector->StopCollecting();
  return absl::OkStatus();
}

absl::Status CollectEntries(FileSystem* file_system, const std::string& node_dir,
                            const EntryReader::Bookmark& start, EntryCollector* collector) {
  absl::StatusOr<OpenSegment> segment =
      OpenSegmentByNumber(file_system, node_dir, start.segment_number);
  for (uint64_t offset = start.offset; segment.ok(); offset = kSegmentHeaderBytes) {
    absl::Status status = AddRecords(&*segment, &offset, collector);
    if (!status.ok() || collector->is_complete()) return status;
    auto next_segment = OpenSegmentByNumber(file_system, node_dir, segment->header.number + 1);
    if (absl::IsNotFound(next_segment.status())) {
      // A missing next segment is the normal end of the log if this segment's trailer is all zeros.
      const auto trailer = segment->ReadView(segment->header.TrailerOffset(), kSegmentTrailerBytes);
      if (trailer.ok() && IsAllZeros(*trailer)) return absl::OkStatus();
    }
    if (next_segment.ok() &&
        next_segment->header.previous_end != segment->header.start_position + offset) {
      return DamageError(segment->file->path(), offset, "a record is missing");
    }
    segment = std::move(next_segment);
  }
  return segment.status();
}

}  // namespace

absl::StatusOr<EntryReader::Bookmark> EntryReader::Seek(Index first_index) const {
  const absl::StatusOr<std::vector<uint64_t>> segment_numbers =
      ListSegments(file_system_, node_dir_);
  if (!segment_numbers.ok()) return segment_numbers.status();
  if (segment_numbers->empty()) return absl::NotFoundError(node_dir_ + " has no segments");
  // Binary search for the last segment that began before entry `first_index`. If a segment cannot
  // be opened, search after it, since it is probably an old one that was just removed.
  size_t low = 0;
  for (size_t high = segment_numbers->size(); low + 1 < high;) {
    const size_t middle = (low + high) / 2;
    const auto segment = OpenSegmentByNumber(file_system_, node_dir_, (*segment_numbers)[middle]);
    (!segment.ok() || segment->header.previous_entry.index < first_index ? low : high) = middle;
  }
  const auto bookmark = std::ranges::find(bookmarks_, first_index.Prev(), &Bookmark::entry_index);
  if (bookmark != bookmarks_.end() && bookmark->segment_number >= (*segment_numbers)[low]) {
    return *bookmark;
  }
  return Bookmark{.segment_number = (*segment_numbers)[low], .offset = kSegmentHeaderBytes};
}

absl::StatusOr<raft::EntryBatch> EntryReader::Read(Index first_index) {
  const absl::StatusOr<Bookmark> start = Seek(first_index);
  if (!start.ok()) return start.status();
  EntryCollector collector(first_index);
  absl::Status status = CollectEntries(file_system_, node_dir_, *start, &collector);
  // If some entries were read, return them and ignore any error. A record that another thread is
  // still writing looks damaged.
  raft::EntryBatch entries = collector.TakeCommitted();
  if (entries.empty() && !status.ok()) return status;
  if (!entries.empty()) bookmarks_.push_back(collector.BookmarkAfter(entries.size() - 1));
  if (bookmarks_.size() > kMaxBookmarks) bookmarks_.pop_front();
  return entries;
}

}  // namespace tidemark::storage
