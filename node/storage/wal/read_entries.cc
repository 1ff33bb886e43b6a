#include "node/storage/wal/read_entries.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "node/storage/wal/highest_entry.h"
#include "node/storage/wal/read_log.h"
#include "node/storage/wal/segment.h"
#include "node/storage/wal/segment_reader.h"
#include "node/wire/disk/binary.h"

namespace tidemark::storage {
namespace {

// For segments that are larger than usual.
constexpr uint64_t kMaxPortionBytes = uint64_t{8} << 20;

// Collects the entries from `first` on. A later record may replace an entry until a commit hint
// covers it, so only the entries before a hint count.
class Portion {
 public:
  explicit Portion(Index first) : first_(first) {}

  void Add(const server::Record& record) {
    if (const raft::EntryRef* entry = EntryIn(record)) return AddEntry(*entry);
    if (std::holds_alternative<raft::LogBase>(record)) entries_.resize(committed_);
    if (const auto* hint = std::get_if<server::CommitHint>(&record)) {
      committed_ = std::max(committed_, CountBefore(hint->index.Next()));
      if (entries_.empty() && hint->index >= first_) wanted_ = 0;  // they cannot come any more
    }
  }
  // The entries so far are enough, but their hint may still have to come.
  void Close() {
    if (!entries_.empty()) wanted_ = std::min(wanted_, entries_.size());
  }
  bool complete() const { return committed_ >= wanted_; }
  raft::SentEntries Take() {
    entries_.resize(std::min(committed_, wanted_));
    return std::move(entries_);
  }

 private:
  size_t CountBefore(Index index) const {
    return std::min<size_t>(std::max(index, first_).value() - first_.value(), entries_.size());
  }
  void AddEntry(const raft::EntryRef& entry) {
    entries_.resize(std::max(committed_, CountBefore(entry->at.index)));
    if (entry->at.index != first_.Plus(entries_.size()) || entries_.size() >= wanted_) return;
    entries_.push_back(entry);
    bytes_ += entry->SizeBytes();
    if (bytes_ >= kMaxPortionBytes) Close();
  }

  const Index first_;
  raft::SentEntries entries_;
  size_t committed_ = 0;  // how many of them
  size_t wanted_ = SIZE_MAX;
  uint64_t bytes_ = 0;
};

struct OpenSegment {
  std::unique_ptr<File> file;
  SegmentHeader header;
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

// `end` is where the records of the segment before have ended, and is set for the next one.
absl::Status AddSegment(const OpenSegment& segment, Portion* portion,
                        std::optional<uint64_t>* end) {
  const auto& [file, header] = segment;
  if (*end && **end != header.previous_end) {
    return DamageAt(file->path(), 0, "records are missing at the end of the segment before it");
  }
  const auto bytes = std::make_unique_for_overwrite<char[]>(header.size);
  if (absl::Status read = file->ReadAt(0, header.size, bytes.get()); !read.ok()) return read;
  SegmentReader reader({bytes.get(), header.size}, header, /*known_end=*/std::nullopt);
  while (!portion->complete()) {
    const absl::StatusOr<SegmentReader::Payload> payload = reader.Next();
    if (payload.ok() && !*payload) break;
    const absl::StatusOr<server::Record> record =
        payload.ok() ? wire::DecodeRecord(**payload) : payload.status();
    if (!record.ok()) {
      return DamageAt(file->path(), reader.offset(), std::string(record.status().message()));
    }
    portion->Add(*record);
  }
  *end = header.start + reader.end();
  portion->Close();
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<raft::SentEntries> ReadCommittedEntries(FileSystem* file_system,
                                                       const std::string& node_dir, Index first) {
  const absl::StatusOr<std::vector<uint64_t>> numbers = ListSegments(file_system, node_dir);
  if (!numbers.ok()) return numbers.status();
  // Any segment that began before `first` is a correct start, and the last one is the nearest. One
  // that cannot be opened is probably an old one that has just been dropped.
  size_t at = 0;
  for (size_t beyond = numbers->size(); at + 1 < beyond;) {
    const size_t middle = (at + beyond) / 2;
    const auto segment = OpenNumbered(file_system, node_dir, (*numbers)[middle]);
    (!segment.ok() || segment->header.before.index < first ? at : beyond) = middle;
  }
  Portion portion(first);
  absl::Status status;
  std::optional<uint64_t> end;
  for (; at < numbers->size() && status.ok() && !portion.complete(); ++at) {
    const auto segment = OpenNumbered(file_system, node_dir, (*numbers)[at]);
    status = segment.ok() ? AddSegment(*segment, &portion, &end) : segment.status();
  }
  // A record that is just being written looks damaged. The entries before it are good.
  raft::SentEntries entries = portion.Take();
  if (entries.empty() && !status.ok()) return status;
  return entries;
}

}  // namespace tidemark::storage
