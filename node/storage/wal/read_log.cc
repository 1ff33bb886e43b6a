#include "node/storage/wal/read_log.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstddef>
#include <limits>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/storage/wal/highest_entry.h"
#include "node/storage/wal/segment_reader.h"
#include "node/storage/wal/zeros.h"
#include "node/wire/disk/binary.h"

namespace tidemark::storage {
namespace {

// Turns `error` into an error that names the file. A format of another release is reported as
// unusable, not as damaged.
absl::Status FileError(const std::string& path, uint64_t offset, const absl::Status& error) {
  const std::string problem(error.message());
  if (!absl::IsFailedPrecondition(error)) return StartupDamageError(path, offset, problem);
  return absl::FailedPreconditionError(Concat(path, " cannot be used: ", problem));
}

// An allocator for file contents that uses huge pages if possible. With small pages, Linux needs up
// to 4 ms to provide the 4 MiB of a segment, which would dominate startup with a short log.
template <typename Char>
struct HugePageAllocator {
  using value_type = Char;
  static constexpr size_t kHugePageBytes = size_t{2} << 20;

  Char* allocate(size_t size) {
    TM_ASSERT(size <= std::numeric_limits<ptrdiff_t>::max());
    void* const bytes = operator new(size, std::align_val_t{kHugePageBytes});
    if (size >= kHugePageBytes) (void)madvise(bytes, size, MADV_HUGEPAGE);
    return static_cast<Char*>(bytes);
  }
  void deallocate(Char* bytes, size_t /*size*/) {
    operator delete(bytes, std::align_val_t{kHugePageBytes});
  }
  bool operator==(const HugePageAllocator&) const = default;
};

// Limits how much of a damaged file is read, because a damaged file system may report any length.
constexpr uint64_t kMaxDamagedBytes = uint64_t{1} << 30;

// A segment's file in memory. One object reads several files, to reuse its buffer.
class SegmentFile {
 public:
  absl::Status Read(FileSystem* file_system, const std::string& path) {
    path_ = path;
    absl::StatusOr<std::unique_ptr<File>> file =
        file_system->Open(path, FileSystem::OpenMode::kRead);
    if (!file.ok()) return file.status();
    absl::StatusOr<uint64_t> size = (*file)->Size();
    if (!size.ok()) return size.status();
    if (absl::Status status = ReadHeader(**file, *size); !status.ok()) return status;
    bytes_.resize(header_.size);
    return (*file)->ReadAt(0, header_.size, bytes_.data());
  }

  // Like Read, but tolerates damage: unreadable parts become zeros, and the header is used
  // unchecked. (If a field that matters is wrong, no record will verify.) Returns Read's error.
  // bytes() is empty if nothing can be salvaged.
  absl::Status ReadDamaged(FileSystem* file_system, const std::string& path) {
    absl::Status damage = Read(file_system, path);
    if (damage.ok()) return damage;
    bytes_.clear();
    absl::StatusOr<std::unique_ptr<File>> file =
        file_system->Open(path, FileSystem::OpenMode::kRead);
    // Give up if the file cannot be opened, or has another release's format.
    if (!file.ok() || absl::IsFailedPrecondition(damage)) return damage;
    const uint64_t size = std::min((*file)->Size().value_or(0), kMaxDamagedBytes);
    bytes_.assign(size + kBlockBytes, '\0');
    for (uint64_t offset = 0; offset < size; offset += kBlockBytes) {
      (*file)->ReadAt(offset, std::min(kBlockBytes, size - offset), &bytes_[offset]).IgnoreError();
    }
    header_ = DecodeHeaderUnchecked(bytes_);
    header_.size = bytes_.size();
    return damage;
  }

  // Checks that the segment's header matches the `number` in its file name, and the id of this
  // node's data (`incarnation`).
  absl::Status CheckOwnership(uint64_t number, Incarnation incarnation) const {
    if (header_.incarnation != incarnation) {
      return StartupDamageError(path_, 0, "it was written for another start of a node");
    }
    if (header_.number == number) return absl::OkStatus();
    return DamageError(path_, 0,
                       Concat("it was written as ", SegmentName(header_.number),
                              ", and somebody has renamed or copied it. Give it its name back, or "
                              "move it away if that file is there and is the right one"));
  }

  // Whether the segment's trailer records that another segment follows.
  absl::StatusOr<bool> HasSuccessor() const {
    if (FindSingleBitFlip(trailer())) return false;
    absl::StatusOr<bool> has_successor = DecodeTrailer(header_, trailer());
    if (has_successor.ok()) return has_successor;
    return StartupDamageError(path_, header_.TrailerOffset(),
                              std::string(has_successor.status().message()));
  }
  std::string_view trailer() const {
    return std::string_view(bytes_).substr(header_.TrailerOffset(), kSegmentTrailerBytes);
  }

  const std::string& path() const { return path_; }
  const SegmentHeader& header() const { return header_; }
  std::string_view bytes() const { return bytes_; }

 private:
  // Reads the header, and checks that the file is at least as long as the header says. Segments are
  // zero-filled and synced before they are named, so a shorter file is damaged. A longer one can
  // result from a full disk. The excess is not read, because a damaged file system may report any
  // length.
  absl::Status ReadHeader(const File& file, uint64_t size) {
    std::string bytes(std::min<uint64_t>(size, kSegmentHeaderBytes), '\0');
    if (absl::Status status = file.ReadAt(0, bytes.size(), bytes.data()); !status.ok()) {
      return status;
    }
    absl::StatusOr<SegmentHeader> header = DecodeSegmentHeader(bytes);
    if (!header.ok()) return FileError(path_, 0, header.status());
    header_ = *header;
    if (size >= header_.size) return absl::OkStatus();
    return StartupDamageError(
        path_, size, Concat("it ends here, and had ", header_.size, " bytes when it was made"));
  }

  std::string path_;
  std::basic_string<char, std::char_traits<char>, HugePageAllocator<char>> bytes_;
  SegmentHeader header_;
};

absl::Status VisitRecords(const SegmentFile& file, const RecordVisitor& visit) {
  SegmentReader reader(file.bytes(), file.header(), /*known_end=*/std::nullopt);
  while (true) {
    absl::StatusOr<SegmentReader::Payload> payload = reader.NextPayload();
    if (!payload.ok()) return FileError(file.path(), reader.offset(), payload.status());
    if (!payload->has_value()) return absl::OkStatus();
    absl::StatusOr<server::Record> record = wire::DecodeRecord(**payload);
    if (!record.ok()) return FileError(file.path(), reader.offset(), record.status());
    visit(file.path(), reader.offset(), *record);
  }
}

class LogAccumulator {
 public:
  absl::Status AddSegment(const SegmentFile& file, std::optional<uint64_t> known_end) {
    const SegmentHeader& header = file.header();
    if (absl::Status begin_status = BeginSegment(header); !begin_status.ok()) {
      return StartupDamageError(file.path(), 0, std::string(begin_status.message()));
    }
    SegmentReader reader(file.bytes(), header, known_end);
    while (true) {
      absl::StatusOr<SegmentReader::Payload> payload = reader.NextPayload();
      absl::Status status = payload.status();
      if (status.ok() && payload->has_value()) status = AddRecord(**payload);
      if (!status.ok()) return FileError(file.path(), reader.offset(), status);
      if (!payload->has_value()) break;
    }
    log_.records_end = reader.records_end();
    log_.torn_tail_end = reader.torn_tail_end();
    std::vector<uint64_t>& bit_flip_offsets = log_.segments.back().bit_flip_offsets;
    bit_flip_offsets = reader.bit_flip_offsets();
    if (const auto offset = FindSingleBitFlip(file.trailer())) {
      bit_flip_offsets.push_back(header.TrailerOffset() + *offset);
    }
    return absl::OkStatus();
  }

  RecoveredLog& log() { return log_; }
  RecordReplay& replay() { return replay_; }

 private:
  absl::Status BeginSegment(const SegmentHeader& header) {
    if (!log_.segments.empty()) {
      const SegmentHeader& previous = log_.segments.back().header;
      if (header.start_position != previous.start_position + previous.size) {
        return absl::DataLossError("it does not begin where the segment before it ends");
      }
    }
    log_.segments.push_back({header, Index(), {}});
    return replay_.BeginSegment(header.previous_entry, header.cluster);
  }

  absl::Status AddRecord(std::string_view payload) {
    absl::StatusOr<server::Record> record = wire::DecodeRecord(payload);
    if (!record.ok()) return record.status();
    UpdateHighestIndex(*record, &log_.segments);
    return replay_.ReplayRecord(*record);
  }

  RecoveredLog log_;
  RecordReplay replay_;
};

// Returns the index in `segment_numbers` of the first segment after the last gap in the numbering.
// Segments before the gap were being removed when the machine stopped. If they are needed after
// all, RecordReplay reports that the log begins too late.
size_t FirstAfterLastGap(const std::vector<uint64_t>& segment_numbers) {
  size_t first_needed = segment_numbers.size() - 1;
  while (first_needed > 0 &&
         segment_numbers[first_needed - 1] + 1 == segment_numbers[first_needed]) {
    --first_needed;
  }
  return first_needed;
}

// Whether the records of `file` are intact, but do not end at the position recorded in the next
// segment's header.
bool EndDisagreesWith(const SegmentFile& file, const SegmentHeader& next_header) {
  SegmentReader reader(file.bytes(), file.header(), /*known_end=*/std::nullopt);
  absl::StatusOr<SegmentReader::Payload> payload = reader.NextPayload();
  while (payload.ok() && payload->has_value()) payload = reader.NextPayload();
  return payload.ok() &&
         file.header().start_position + reader.records_end() != next_header.previous_end;
}

// Whether `next_file` may be the successor of the segment `file`, even though `file` lacks the
// trailer that records a successor. A crash can leave that trailer unwritten only if `next_file` is
// the newest segment and holds nothing acknowledged. `read_status` is the status of reading
// `next_file`.
bool MayBeUnannouncedSuccessor(const SegmentFile& file, const absl::Status& read_status,
                               const SegmentFile& next_file, bool is_newest) {
  if (!is_newest || absl::IsDataLoss(read_status)) return false;
  return !read_status.ok() || !EndDisagreesWith(file, next_file.header());
}

// Returns the error for finding segment `number` after segment `last_number`, although
// `last_number` was the end of its log.
absl::Status UnexpectedSegmentError(const std::string& node_dir, uint64_t number,
                                    uint64_t last_number) {
  return absl::DataLossError(Concat(
      node_dir, "/", SegmentName(number), " does not continue ", SegmentName(last_number),
      ", behind which nothing was written: somebody has put files here, probably a copy of a "
      "directory over another one. The node does not start, and no file was changed. If you still "
      "have the copy, move this directory away and put the copy into an empty place. Otherwise "
      "move the files away that do not belong here"));
}

// Checks that a segment before a gap in the numbering is only left over from an interrupted
// removal. A leftover has a trailer that records a successor. A segment without one is the end of
// another log, and may hold the only copy of acknowledged entries.
absl::Status CheckRemovalLeftover(FileSystem* file_system, const std::string& node_dir,
                                  uint64_t number, uint64_t next_number) {
  SegmentFile file;
  absl::Status status = file.Read(file_system, node_dir + "/" + SegmentName(number));
  if (!status.ok()) return absl::IsDataLoss(status) ? absl::OkStatus() : status;
  const absl::StatusOr<bool> has_successor = file.HasSuccessor();
  if (!has_successor.ok() || *has_successor) return absl::OkStatus();
  return UnexpectedSegmentError(node_dir, next_number, number);
}

absl::Status MissingSegmentError(const std::string& node_dir, uint64_t number,
                                 const SegmentFile& last_file) {
  return StartupDamageError(
      node_dir + "/" + SegmentName(number), 0,
      Concat("it is missing, and ", last_file.path(), " says that it follows"));
}

absl::Status NoSegmentsError(const std::string& node_dir) {
  return StartupDamageError(node_dir + "/" + SegmentName(1), 0,
                            "there is no segment of the log, this one or a later one");
}

}  // namespace

absl::StatusOr<std::vector<uint64_t>> ListSegments(FileSystem* file_system,
                                                   const std::string& node_dir) {
  absl::StatusOr<std::vector<std::string>> names = file_system->List(node_dir);
  if (!names.ok()) return names.status();
  std::vector<uint64_t> segment_numbers;
  for (const std::string& name : *names) {
    if (const std::optional<uint64_t> number = ParseSegmentName(name)) {
      segment_numbers.push_back(*number);
    }
  }
  std::ranges::sort(segment_numbers);
  return segment_numbers;
}

absl::StatusOr<bool> HasRecords(FileSystem* file_system, const std::string& path) {
  SegmentFile file;
  absl::Status status = file.Read(file_system, path);
  if (absl::IsDataLoss(status)) return true;
  if (!status.ok()) return status;
  absl::StatusOr<SegmentReader::Payload> first_payload =
      SegmentReader(file.bytes(), file.header(), std::nullopt).NextPayload();
  return !first_payload.ok() || first_payload->has_value();
}

std::vector<std::string> DescribeBitFlips(const std::string& node_dir, const RecoveredLog& log) {
  std::vector<std::string> lines;
  for (const RecoveredSegment& segment : log.segments) {
    if (segment.bit_flip_offsets.empty()) continue;
    const size_t other_flip_count = segment.bit_flip_offsets.size() - 1;
    lines.push_back(Concat(
        node_dir, "/", SegmentName(segment.header.number), " had changed at byte ",
        segment.bit_flip_offsets.front(),
        other_flip_count > 0 ? Concat(" and at ", other_flip_count, " others") : std::string(),
        ", where nothing had been written yet: no data is lost, and a start of "
        "the node sets this right. But check the disk"));
  }
  return lines;
}

void SalvageLog(FileSystem* file_system, const std::string& node_dir, const RecordVisitor& visit,
                const std::function<void(const absl::Status&)>& report_error) {
  absl::StatusOr<std::vector<uint64_t>> segment_numbers = ListSegments(file_system, node_dir);
  if (!segment_numbers.ok()) return report_error(segment_numbers.status());
  SegmentFile file;
  for (const uint64_t number : *segment_numbers) {
    absl::Status damage = file.ReadDamaged(file_system, node_dir + "/" + SegmentName(number));
    if (!file.bytes().empty()) {
      const absl::Status visit_status = VisitRecords(file, visit);
      if (damage.ok()) damage = visit_status;
    }
    if (!damage.ok()) report_error(damage);
  }
}

absl::StatusOr<RecoveredLog> ReadLog(FileSystem* file_system, const std::string& node_dir,
                                     Incarnation incarnation,
                                     const std::optional<raft::Snapshot>& snapshot,
                                     const std::function<void(RecordReplay*)>& after_segment) {
  absl::StatusOr<std::vector<uint64_t>> segment_numbers = ListSegments(file_system, node_dir);
  if (!segment_numbers.ok()) return segment_numbers.status();
  if (segment_numbers->empty()) return NoSegmentsError(node_dir);
  const size_t first_needed = FirstAfterLastGap(*segment_numbers);
  LogAccumulator accumulator;
  for (size_t i = 0; i < first_needed; ++i) {
    absl::Status leftover_status = CheckRemovalLeftover(
        file_system, node_dir, (*segment_numbers)[i], (*segment_numbers)[i + 1]);
    if (!leftover_status.ok()) return leftover_status;
    accumulator.log().obsolete_files.push_back(SegmentName((*segment_numbers)[i]));
  }
  SegmentFile file;
  SegmentFile next_file;
  const auto read_segment = [&](size_t i) {
    const uint64_t number = (*segment_numbers)[i];
    const absl::Status read_status =
        next_file.Read(file_system, node_dir + "/" + SegmentName(number));
    return read_status.ok() ? next_file.CheckOwnership(number, incarnation) : read_status;
  };
  if (absl::Status read_status = read_segment(first_needed); !read_status.ok()) return read_status;
  for (size_t i = first_needed; i < segment_numbers->size(); ++i) {
    std::swap(file, next_file);
    const uint64_t number = (*segment_numbers)[i];
    const bool is_last = i + 1 == segment_numbers->size();
    const absl::StatusOr<bool> has_successor = file.HasSuccessor();
    if (!has_successor.ok()) return has_successor.status();
    std::optional<uint64_t> known_end;
    if (!is_last) {
      absl::Status read_status = read_segment(i + 1);
      const bool is_successor =
          *has_successor ||
          MayBeUnannouncedSuccessor(file, read_status, next_file, i + 2 == segment_numbers->size());
      if (!is_successor) return UnexpectedSegmentError(node_dir, number + 1, number);
      if (!read_status.ok()) return read_status;
      known_end = next_file.header().previous_end;
    }
    if (absl::Status status = accumulator.AddSegment(file, known_end); !status.ok()) return status;
    if (is_last && *has_successor) return MissingSegmentError(node_dir, number + 1, file);
    if (after_segment) after_segment(&accumulator.replay());
  }
  accumulator.log().verified_bytes = file.bytes().substr(0, accumulator.log().records_end);
  accumulator.log().last_entry = accumulator.replay().last_position();
  accumulator.log().recorded_commit_index = accumulator.replay().recorded_commit_index();
  absl::StatusOr<RecordReplay::ReplayedLog> replayed_log = accumulator.replay().Finish(snapshot);
  if (!replayed_log.ok()) {
    return StartupDamageError(node_dir + "/" + SegmentName((*segment_numbers)[first_needed]), 0,
                              std::string(replayed_log.status().message()));
  }
  accumulator.log().replay = *std::move(replayed_log);
  return std::move(accumulator.log());
}

}  // namespace tidemark::storage
