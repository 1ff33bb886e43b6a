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

// Turns `why` into an error that names the file. A format of another release is reported as
// unusable, not as damaged.
absl::Status Refused(const std::string& path, uint64_t offset, const absl::Status& why) {
  const std::string problem(why.message());
  if (!absl::IsFailedPrecondition(why)) return Damaged(path, offset, problem);
  return absl::FailedPreconditionError(Concat(path, " cannot be used: ", problem));
}

// An allocator for file contents that uses huge pages if possible. With small pages, Linux needs up
// to 4 ms to provide the 4 MiB of a segment, which would dominate startup with a short log.
template <typename Char>
struct InHugePages {
  using value_type = Char;
  static constexpr size_t kBytes = size_t{2} << 20;

  Char* allocate(size_t size) {
    TM_ASSERT(size <= std::numeric_limits<ptrdiff_t>::max());
    void* const bytes = operator new (size, std::align_val_t{kBytes});
    if (size >= kBytes) (void)madvise(bytes, size, MADV_HUGEPAGE);
    return static_cast<Char*>(bytes);
  }
  void deallocate(Char* bytes, size_t /*size*/) {
    operator delete (bytes, std::align_val_t{kBytes});
  }
  bool operator==(const InHugePages&) const = default;
};

// Limits how much of a damaged file is read, because a damaged file system may report any length.
constexpr uint64_t kMaxDamagedBytes = uint64_t{1} << 30;

// A segment's file in memory. One object reads several files, to reuse its buffer.
class SegmentFile {
 public:
  absl::Status Read(FileSystem* file_system, const std::string& path) {
    path_ = path;
    absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(path, FileSystem::Mode::kRead);
    if (!file.ok()) return file.status();
    absl::StatusOr<uint64_t> size = (*file)->Size();
    if (!size.ok()) return size.status();
    if (absl::Status taken = TakeHeader(**file, *size); !taken.ok()) return taken;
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
    absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(path, FileSystem::Mode::kRead);
    // Give up if the file cannot be opened, or has another release's format.
    if (!file.ok() || absl::IsFailedPrecondition(damage)) return damage;
    const uint64_t size = std::min((*file)->Size().value_or(0), kMaxDamagedBytes);
    bytes_.assign(size + kBlockBytes, '\0');
    for (uint64_t at = 0; at < size; at += kBlockBytes) {
      (*file)->ReadAt(at, std::min(kBlockBytes, size - at), &bytes_[at]).IgnoreError();
    }
    header_ = ReadDamagedHeader(bytes_);
    header_.size = bytes_.size();
    return damage;
  }

  // Checks that the segment's header matches the `number` in its file name, and the id of this
  // node's data (`incarnation`).
  absl::Status Check(uint64_t number, Incarnation incarnation) const {
    if (header_.incarnation != incarnation) {
      return Damaged(path_, 0, "it was written for another start of a node");
    }
    if (header_.number == number) return absl::OkStatus();
    return DamageAt(path_, 0,
                    Concat("it was written as ", SegmentName(header_.number),
                           ", and somebody has renamed or copied it. Give it its name back, or "
                           "move it away if that file is there and is the right one"));
  }

  // Whether the segment's trailer records that another segment follows.
  absl::StatusOr<bool> Announces() const {
    if (FlippedIn(trailer())) return false;
    absl::StatusOr<bool> output = DecodeTrailer(header_, trailer());
    if (output.ok()) return output;
    return Damaged(path_, header_.TrailerAt(), std::string(output.status().message()));
  }
  std::string_view trailer() const {
    return std::string_view(bytes_).substr(header_.TrailerAt(), kSegmentTrailerBytes);
  }

  const std::string& path() const { return path_; }
  const SegmentHeader& header() const { return header_; }
  std::string_view bytes() const { return bytes_; }

 private:
  // Reads the header, and checks that the file is at least as long as the header says. Segments are
  // zero-filled and synced before they are named, so a shorter file is damaged. A longer one can
  // result from a full disk. The excess is not read, because a damaged file system may report any
  // length.
  absl::Status TakeHeader(const File& file, uint64_t size) {
    std::string bytes(std::min<uint64_t>(size, kSegmentHeaderBytes), '\0');
    if (absl::Status read = file.ReadAt(0, bytes.size(), bytes.data()); !read.ok()) return read;
    absl::StatusOr<SegmentHeader> header = DecodeSegmentHeader(bytes);
    if (!header.ok()) return Refused(path_, 0, header.status());
    header_ = *header;
    if (size >= header_.size) return absl::OkStatus();
    return Damaged(path_, size,
                   Concat("it ends here, and had ", header_.size, " bytes when it was made"));
  }

  std::string path_;
  std::basic_string<char, std::char_traits<char>, InHugePages<char>> bytes_;
  SegmentHeader header_;
};

absl::Status VisitRecords(const SegmentFile& file, const RecordVisit& visit) {
  SegmentReader reader(file.bytes(), file.header(), /*known_end=*/std::nullopt);
  while (true) {
    absl::StatusOr<SegmentReader::Payload> payload = reader.Next();
    if (!payload.ok()) return Refused(file.path(), reader.offset(), payload.status());
    if (!payload->has_value()) return absl::OkStatus();
    absl::StatusOr<server::Record> record = wire::DecodeRecord(**payload);
    if (!record.ok()) return Refused(file.path(), reader.offset(), record.status());
    visit(file.path(), reader.offset(), *record);
  }
}

class LogSum {
 public:
  absl::Status Take(const SegmentFile& file, std::optional<uint64_t> known_end) {
    const SegmentHeader& header = file.header();
    if (absl::Status begun = Begin(header); !begun.ok()) {
      return Damaged(file.path(), 0, std::string(begun.message()));
    }
    SegmentReader reader(file.bytes(), header, known_end);
    while (true) {
      absl::StatusOr<SegmentReader::Payload> payload = reader.Next();
      absl::Status status = payload.status();
      if (status.ok() && payload->has_value()) status = Add(**payload);
      if (!status.ok()) return Refused(file.path(), reader.offset(), status);
      if (!payload->has_value()) break;
    }
    found_.end = reader.end();
    found_.remains_end = reader.remains_end();
    std::vector<uint64_t>& flipped = found_.segments.back().flipped;
    flipped = reader.flipped();
    if (const auto at = FlippedIn(file.trailer())) flipped.push_back(header.TrailerAt() + *at);
    return absl::OkStatus();
  }

  FoundLog& found() { return found_; }
  RecordReplay& recovery() { return recovery_; }

 private:
  absl::Status Begin(const SegmentHeader& header) {
    if (!found_.segments.empty()) {
      const SegmentHeader& before = found_.segments.back().header;
      if (header.start != before.start + before.size) {
        return absl::DataLossError("it does not begin where the segment before it ends");
      }
    }
    found_.segments.push_back({header, Index(), {}});
    return recovery_.BeginSegment(header.before, header.cluster);
  }

  absl::Status Add(std::string_view payload) {
    absl::StatusOr<server::Record> record = wire::DecodeRecord(payload);
    if (!record.ok()) return record.status();
    NoteHighest(*record, &found_.segments);
    return recovery_.Add(*record);
  }

  FoundLog found_;
  RecordReplay recovery_;
};

// Returns the index in `numbers` of the first segment after the last gap in the numbering. Segments
// before the gap were being removed when the machine stopped. If they are needed after all,
// RecordReplay reports that the log begins too late.
size_t FirstOfRun(const std::vector<uint64_t>& numbers) {
  size_t first = numbers.size() - 1;
  while (first > 0 && numbers[first - 1] + 1 == numbers[first]) --first;
  return first;
}

// Whether the records of `file` are intact, but do not end at the position recorded in the next
// segment's header.
bool EndsElsewhere(const SegmentFile& file, const SegmentHeader& next) {
  SegmentReader reader(file.bytes(), file.header(), /*known_end=*/std::nullopt);
  absl::StatusOr<SegmentReader::Payload> payload = reader.Next();
  while (payload.ok() && payload->has_value()) payload = reader.Next();
  return payload.ok() && file.header().start + reader.end() != next.previous_end;
}

// Whether `next` may be the successor of the segment `file`, even though `file` lacks the trailer
// that announces a successor. A crash can leave that trailer unwritten only if `next` is the newest
// segment and holds nothing acknowledged. `read` is the status of reading `next`.
bool MayFollow(const SegmentFile& file, const absl::Status& read, const SegmentFile& next,
               bool is_newest) {
  if (!is_newest || absl::IsDataLoss(read)) return false;
  return !read.ok() || !EndsElsewhere(file, next.header());
}

// Returns the error for finding segment `number` after segment `last`, although `last` was the end
// of its log.
absl::Status DoesNotContinue(const std::string& node_dir, uint64_t number, uint64_t last) {
  return absl::DataLossError(Concat(
      node_dir, "/", SegmentName(number), " does not continue ", SegmentName(last),
      ", behind which nothing was written: somebody has put files here, probably a copy of a "
      "directory over another one. The node does not start, and no file was changed. If you still "
      "have the copy, move this directory away and put the copy into an empty place. Otherwise "
      "move the files away that do not belong here"));
}

// Checks that a segment before a gap in the numbering is only left over from an interrupted
// removal. A leftover has a trailer that announces a successor. A segment without one is the end of
// another log, and may hold the only copy of acknowledged entries.
absl::Status CheckDropped(FileSystem* file_system, const std::string& node_dir, uint64_t number,
                          uint64_t next) {
  SegmentFile file;
  absl::Status read = file.Read(file_system, node_dir + "/" + SegmentName(number));
  if (!read.ok()) return absl::IsDataLoss(read) ? absl::OkStatus() : read;
  const absl::StatusOr<bool> announces = file.Announces();
  if (!announces.ok() || *announces) return absl::OkStatus();
  return DoesNotContinue(node_dir, next, number);
}

absl::Status NewestMissing(const std::string& node_dir, uint64_t number, const SegmentFile& last) {
  return Damaged(node_dir + "/" + SegmentName(number), 0,
                 Concat("it is missing, and ", last.path(), " says that it follows"));
}

absl::Status NoSegments(const std::string& node_dir) {
  return Damaged(node_dir + "/" + SegmentName(1), 0,
                 "there is no segment of the log, this one or a later one");
}

}  // namespace

absl::StatusOr<std::vector<uint64_t>> ListSegments(FileSystem* file_system,
                                                   const std::string& node_dir) {
  absl::StatusOr<std::vector<std::string>> names = file_system->List(node_dir);
  if (!names.ok()) return names.status();
  std::vector<uint64_t> numbers;
  for (const std::string& name : *names) {
    if (const std::optional<uint64_t> number = SegmentNumber(name)) numbers.push_back(*number);
  }
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

absl::StatusOr<bool> HasRecords(FileSystem* file_system, const std::string& path) {
  SegmentFile file;
  absl::Status read = file.Read(file_system, path);
  if (absl::IsDataLoss(read)) return true;
  if (!read.ok()) return read;
  absl::StatusOr<SegmentReader::Payload> first =
      SegmentReader(file.bytes(), file.header(), std::nullopt).Next();
  return !first.ok() || first->has_value();
}

std::vector<std::string> DescribeFlipped(const std::string& node_dir, const FoundLog& found) {
  std::vector<std::string> lines;
  for (const FoundSegment& segment : found.segments) {
    if (segment.flipped.empty()) continue;
    const size_t others = segment.flipped.size() - 1;
    lines.push_back(Concat(node_dir, "/", SegmentName(segment.header.number),
                           " had changed at byte ", segment.flipped.front(),
                           others > 0 ? Concat(" and at ", others, " others") : std::string(),
                           ", where nothing had been written yet: no data is lost, and a start of "
                           "the node sets this right. But check the disk"));
  }
  return lines;
}

void SalvageLog(FileSystem* file_system, const std::string& node_dir, const RecordVisit& visit,
                const std::function<void(const absl::Status&)>& problem) {
  absl::StatusOr<std::vector<uint64_t>> numbers = ListSegments(file_system, node_dir);
  if (!numbers.ok()) return problem(numbers.status());
  SegmentFile file;
  for (const uint64_t number : *numbers) {
    absl::Status damage = file.ReadDamaged(file_system, node_dir + "/" + SegmentName(number));
    if (!file.bytes().empty()) {
      const absl::Status visited = VisitRecords(file, visit);
      if (damage.ok()) damage = visited;
    }
    if (!damage.ok()) problem(damage);
  }
}

absl::StatusOr<FoundLog> ReadLog(FileSystem* file_system, const std::string& node_dir,
                                 Incarnation incarnation,
                                 const std::optional<raft::Snapshot>& snapshot,
                                 const std::function<void(RecordReplay*)>& after_segment) {
  absl::StatusOr<std::vector<uint64_t>> numbers = ListSegments(file_system, node_dir);
  if (!numbers.ok()) return numbers.status();
  if (numbers->empty()) return NoSegments(node_dir);
  const size_t first = FirstOfRun(*numbers);
  LogSum sum;
  for (size_t i = 0; i < first; ++i) {
    absl::Status dropped = CheckDropped(file_system, node_dir, (*numbers)[i], (*numbers)[i + 1]);
    if (!dropped.ok()) return dropped;
    sum.found().obsolete.push_back(SegmentName((*numbers)[i]));
  }
  SegmentFile file;
  SegmentFile next;
  const auto read = [&](size_t i) {
    const uint64_t number = (*numbers)[i];
    const absl::Status done = next.Read(file_system, node_dir + "/" + SegmentName(number));
    return done.ok() ? next.Check(number, incarnation) : done;
  };
  if (absl::Status done = read(first); !done.ok()) return done;
  for (size_t i = first; i < numbers->size(); ++i) {
    std::swap(file, next);
    const uint64_t number = (*numbers)[i];
    const bool last = i + 1 == numbers->size();
    const absl::StatusOr<bool> announces = file.Announces();
    if (!announces.ok()) return announces.status();
    std::optional<uint64_t> known_end;
    if (!last) {
      absl::Status done = read(i + 1);
      const bool follows = *announces || MayFollow(file, done, next, i + 2 == numbers->size());
      if (!follows) return DoesNotContinue(node_dir, number + 1, number);
      if (!done.ok()) return done;
      known_end = next.header().previous_end;
    }
    if (absl::Status taken = sum.Take(file, known_end); !taken.ok()) return taken;
    if (last && *announces) return NewestMissing(node_dir, number + 1, file);
    if (after_segment) after_segment(&sum.recovery());
  }
  sum.found().verified = file.bytes().substr(0, sum.found().end);
  sum.found().last = sum.recovery().last();
  sum.found().noted_commit = sum.recovery().noted_commit();
  absl::StatusOr<RecordReplay::Result> result = sum.recovery().Finish(snapshot);
  if (!result.ok()) {
    return Damaged(node_dir + "/" + SegmentName((*numbers)[first]), 0,
                   std::string(result.status().message()));
  }
  sum.found().result = *std::move(result);
  return std::move(sum.found());
}

}  // namespace tidemark::storage
