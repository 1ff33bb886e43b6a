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

constexpr uint64_t kMaxPortionBytes = uint64_t{4} << 20;
constexpr uint64_t kBytesPerRead = uint64_t{256} << 10;
constexpr size_t kMaxBookmarks = 32;

// Collects the log entries from index `first` on. Returns only those that a CommitHint record shows
// to be committed, because a later record may replace the others.
class Portion {
 public:
  explicit Portion(Index first) : first_(first) {}

  void Add(const server::Record& record, uint64_t segment, uint64_t end) {
    std::visit(Overloaded{
                   [&](const raft::EntryRef& entry) { AddEntry(entry, segment, end); },
                   [&](const raft::LogBase&) { entries_.resize(committed_); },
                   [&](const server::CommitHint& hint) { Commit(hint.index); },
                   [](const raft::HardState&) {},
                   [](const raft::NewIncarnation&) {},
                   [](const server::WriterNumber&) {},
                   [](const server::Quarantine&) {},
                   [](const server::RolledBack&) {},
                   [](const server::Removal&) {},
               },
               record);
  }
  // Stops collecting further entries, unless none has been collected yet. Later records are still
  // read, because a CommitHint among them may show that the collected entries are committed.
  void Close() {
    if (!entries_.empty()) wanted_ = std::min(wanted_, entries_.size());
  }
  bool complete() const { return committed_ >= wanted_; }
  const EntryReader::Bookmark& EndOf(size_t entry) const { return ends_[entry]; }
  raft::SentEntries Take() {
    entries_.resize(std::min(committed_, wanted_));
    return std::move(entries_);
  }

 private:
  size_t CountBefore(Index index) const {
    return std::min<size_t>(std::max(index, first_).value() - first_.value(), entries_.size());
  }
  void Commit(Index index) {
    committed_ = std::max(committed_, CountBefore(index.Next()));
    if (entries_.empty() && index >= first_) wanted_ = 0;  // `first` is committed but was not found
  }
  void AddEntry(const raft::EntryRef& entry, uint64_t segment, uint64_t end) {
    entries_.resize(std::max(committed_, CountBefore(entry->at.index)));
    if (entry->at.index != first_.Plus(entries_.size()) || entries_.size() >= wanted_) return;
    ends_.resize(entries_.size());
    ends_.push_back({entry->at.index, segment, end});
    entries_.push_back(entry);
    bytes_ += entry->SizeBytes();
    if (bytes_ >= kMaxPortionBytes) Close();
  }

  const Index first_;
  raft::SentEntries entries_;
  std::vector<EntryReader::Bookmark> ends_;
  size_t committed_ = 0;  // how many of entries_ are committed
  size_t wanted_ = SIZE_MAX;
  uint64_t bytes_ = 0;
};

struct OpenSegment {
  // Returns `bytes` bytes at offset `at`, valid until the next call. `at` must not decrease between
  // calls.
  absl::StatusOr<std::string_view> View(uint64_t at, uint64_t bytes) {
    if (at + bytes > header.size) return DamageAt(file->path(), at, "a record is too long");
    if (at + bytes > buffer_at + buffer.size()) {
      buffer_at = at;
      buffer.resize(std::min(std::max(bytes + kSectorBytes, kBytesPerRead), header.size - at));
      if (absl::Status read = file->ReadAt(at, buffer.size(), buffer.data()); !read.ok())
        return read;
    }
    return std::string_view(buffer).substr(at - buffer_at, bytes);
  }

  std::unique_ptr<File> file;
  SegmentHeader header;
  std::string buffer;
  uint64_t buffer_at = 0;
};

absl::StatusOr<OpenSegment> OpenNumbered(FileSystem* file_system, const std::string& node_dir,
                                         uint64_t number) {
  const std::string path = node_dir + "/" + SegmentName(number);
  absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(path, FileSystem::Mode::kRead);
  if (!file.ok()) return file.status();
  std::string bytes(kSegmentHeaderBytes, '\0');
  if (absl::Status read = (*file)->ReadAt(0, bytes.size(), bytes.data()); !read.ok()) return read;
  const absl::StatusOr<SegmentHeader> header = DecodeSegmentHeader(bytes);
  if (!header.ok()) return DamageAt(path, 0, std::string(header.status().message()));
  return OpenSegment{*std::move(file), *header};
}

// Adds the segment's records from `*offset` on to `portion`, and advances `*offset` past them.
absl::Status AddRecords(OpenSegment* segment, uint64_t* offset, Portion* portion) {
  const SegmentHeader& header = segment->header;
  while (!portion->complete()) {
    const uint64_t at = PlaceForFrame(*offset);
    if (at + kFrameBytes > header.TrailerAt()) break;
    absl::StatusOr<std::string_view> bytes = segment->View(at, kFrameBytes);
    if (!bytes.ok()) return bytes.status();
    const std::optional<Frame> frame = DecodeFrame(header.start + at, *bytes);
    if (!frame) break;
    bytes = segment->View(at, frame->RecordBytes());
    if (!bytes.ok()) return bytes.status();
    const absl::StatusOr<server::Record> record = IsWhole(header.start + at, *frame, *bytes)
                                                      ? wire::DecodeRecord(PayloadOf(*bytes))
                                                      : absl::DataLossError("a record is damaged");
    if (!record.ok()) {
      return DamageAt(segment->file->path(), at, std::string(record.status().message()));
    }
    *offset = at + frame->RecordBytes();
    portion->Add(*record, header.number, *offset);
  }
  portion->Close();
  return absl::OkStatus();
}

absl::Status FillPortion(FileSystem* file_system, const std::string& node_dir,
                         const EntryReader::Bookmark& from, Portion* portion) {
  absl::StatusOr<OpenSegment> segment = OpenNumbered(file_system, node_dir, from.segment);
  for (uint64_t offset = from.offset; segment.ok(); offset = kSegmentHeaderBytes) {
    absl::Status added = AddRecords(&*segment, &offset, portion);
    if (!added.ok() || portion->complete()) return added;
    auto next = OpenNumbered(file_system, node_dir, segment->header.number + 1);
    if (absl::IsNotFound(next.status())) {
      // A missing next segment is the normal end of the log if this segment's trailer is all zeros.
      const auto trailer = segment->View(segment->header.TrailerAt(), kSegmentTrailerBytes);
      if (trailer.ok() && IsZero(*trailer)) return absl::OkStatus();
    }
    if (next.ok() && next->header.previous_end != segment->header.start + offset) {
      return DamageAt(segment->file->path(), offset, "a record is missing");
    }
    segment = std::move(next);
  }
  return segment.status();
}

}  // namespace

absl::StatusOr<EntryReader::Bookmark> EntryReader::Seek(Index first) const {
  const absl::StatusOr<std::vector<uint64_t>> numbers = ListSegments(file_system_, node_dir_);
  if (!numbers.ok()) return numbers.status();
  if (numbers->empty()) return absl::NotFoundError(node_dir_ + " has no segments");
  // Binary search for the last segment that began before entry `first`. If a segment cannot be
  // opened, search after it, since it is probably an old one that was just removed.
  size_t at = 0;
  for (size_t beyond = numbers->size(); at + 1 < beyond;) {
    const size_t middle = (at + beyond) / 2;
    const auto segment = OpenNumbered(file_system_, node_dir_, (*numbers)[middle]);
    (!segment.ok() || segment->header.before.index < first ? at : beyond) = middle;
  }
  const auto known = std::ranges::find(bookmarks_, first.Prev(), &Bookmark::entry);
  if (known != bookmarks_.end() && known->segment >= (*numbers)[at]) return *known;
  return Bookmark{.segment = (*numbers)[at], .offset = kSegmentHeaderBytes};
}

absl::StatusOr<raft::SentEntries> EntryReader::Read(Index first) {
  const absl::StatusOr<Bookmark> from = Seek(first);
  if (!from.ok()) return from.status();
  Portion portion(first);
  absl::Status status = FillPortion(file_system_, node_dir_, *from, &portion);
  // If some entries were read, return them and ignore any error. A record that another thread is
  // still writing looks damaged.
  raft::SentEntries entries = portion.Take();
  if (entries.empty() && !status.ok()) return status;
  if (!entries.empty()) bookmarks_.push_back(portion.EndOf(entries.size() - 1));
  if (bookmarks_.size() > kMaxBookmarks) bookmarks_.pop_front();
  return entries;
}

}  // namespace tidemark::storage
