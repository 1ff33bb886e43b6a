#include "node/storage/wal/segmented_log.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/storage/wal/frame.h"
#include "node/storage/wal/highest_entry.h"
#include "node/storage/wal/segment.h"
#include "node/storage/wal/zero_filled_file.h"
#include "node/wire/disk/binary.h"

namespace tidemark::storage {
namespace {

// A write buffer above this capacity is freed after use, because such large batches are rare. This
// is twice the default segment size, to allow for the buffer's doubling.
constexpr size_t kKeptBufferBytes = size_t{8} << 20;
// Limits how many bytes of segments one call of DropBelow removes. Writes wait meanwhile, and a
// snapshot may make hundreds of segments obsolete.
constexpr uint64_t kDroppedAtOnceBytes = uint64_t{8} << 20;
// If a segment fills up within this many syncs, the next one is prepared with fallocate instead of
// by writing zeros. Written zeros make each sync cheaper, which does not pay off for so few syncs.
constexpr uint64_t kFewSyncs = 16;
constexpr uint64_t kMinSegmentBytes = uint64_t{16} << 10;
constexpr uint64_t kMinReserveBytes = uint64_t{16} << 10;
constexpr uint64_t kMaxReserveBytes = uint64_t{256} << 10;
constexpr uint64_t kMaxMarginBytes = uint64_t{64} << 10;

uint64_t SegmentBytes(const LogLocation& place) {
  const uint64_t bytes = std::max(place.segment_bytes, kMinSegmentBytes);
  return (bytes + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
}

uint64_t ReserveBytes(const LogLocation& place) {
  const uint64_t blocks = SegmentBytes(place) / 16 / kBlockBytes * kBlockBytes;
  return std::clamp(blocks, kMinReserveBytes, kMaxReserveBytes);
}

// Returns the free log space that entries may not use, because it is reserved for terms and votes.
uint64_t MarginBytes(const LogLocation& place) {
  return std::min(SegmentBytes(place) / 16, kMaxMarginBytes);
}

std::string PathOf(const LogLocation& place, std::string_view name) {
  return Concat(place.node_dir, "/", name);
}

std::string SparePath(const LogLocation& place) { return PathOf(place, "spare"); }
std::string ReservePath(const LogLocation& place) { return PathOf(place, "reserve"); }

bool IsEntry(const server::Record& record) { return EntryIn(record) != nullptr; }
bool IsHint(const server::Record& record) {
  return std::holds_alternative<server::CommitHint>(record);
}

// Returns a lower bound on the record's encoded size, without encoding it.
uint64_t CommandBytes(const server::Record& record) {
  const raft::EntryRef* const entry = EntryIn(record);
  const auto* command = entry == nullptr ? nullptr : std::get_if<raft::Payload>(&(*entry)->body);
  return command == nullptr ? 0 : command->size();
}

// Returns an upper bound on the record's size in the log, including its header and padding.
uint64_t DiskBytes(const server::Record& record) {
  std::string bytes;
  wire::AppendRecord(record, &bytes);
  return 2 * kFrameBytes + bytes.size();
}

// The current values, such as term and vote, that each segment repeats at its beginning, so that
// earlier segments can be removed.
class SegmentPreamble {
 public:
  void Note(const server::Record& record) {
    if (!IsEntry(record) && !IsHint(record)) rare_bytes_.reset();
    std::visit([this](const auto& one) { NoteOne(one); }, record);
  }
  std::vector<server::Record> Restated() const {
    std::vector<server::Record> records;
    if (new_incarnation_ != raft::NewIncarnation()) records.emplace_back(new_incarnation_);
    if (hard_state_ != raft::HardState()) records.emplace_back(hard_state_);
    if (number_ != server::WriterNumber()) records.emplace_back(number_);
    if (quarantine_ != server::Quarantine()) records.emplace_back(quarantine_);
    if (hint_ != server::CommitHint()) records.emplace_back(hint_);
    if (rolled_back_ != server::RolledBack()) records.emplace_back(rolled_back_);
    if (removal_ != server::Removal()) records.emplace_back(removal_);
    return records;
  }
  // Returns an upper bound on the size of the records that Restated() returns.
  uint64_t RestatedBytes() const {
    if (!rare_bytes_) {
      rare_bytes_ = 0;
      for (const server::Record& record : Restated()) {
        if (!IsHint(record)) *rare_bytes_ += DiskBytes(record);
      }
    }
    return *rare_bytes_ + (hint_ == server::CommitHint() ? 0 : DiskBytes(hint_));
  }
  const raft::LogPosition& last() const { return last_; }
  // The cluster that the log belongs to; zero: none yet.
  ClusterId cluster() const { return cluster_; }
  const server::CommitHint& hint() const { return hint_; }

 private:
  void NoteOne(const raft::HardState& state) { hard_state_ = state; }
  void NoteOne(const raft::EntryRef& entry) {
    last_ = entry->at;
    const auto* body = ConfigurationIn(*entry);
    if (body == nullptr) return;
    cluster_ = body->configuration.cluster;
    if (!IsForcedHere(*body, new_incarnation_)) return;
    rare_bytes_.reset();
    quarantine_ = {};
    rolled_back_ = {};
    removal_ = {};
  }
  void NoteOne(const server::WriterNumber& number) { number_ = number; }
  void NoteOne(const server::Quarantine& quarantine) { quarantine_ = quarantine; }
  void NoteOne(const server::RolledBack& rolled_back) { rolled_back_ = rolled_back; }
  void NoteOne(const server::Removal& removal) { removal_ = removal; }
  void NoteOne(const raft::NewIncarnation& new_incarnation) {
    new_incarnation_ = new_incarnation;
    hard_state_ = {};
  }
  void NoteOne(const raft::LogBase& base) {
    last_ = base.position;
    if (base.cluster) cluster_ = base.cluster;
  }
  void NoteOne(const server::CommitHint& hint) { hint_ = hint; }

  raft::NewIncarnation new_incarnation_;
  raft::HardState hard_state_;
  server::WriterNumber number_;
  server::Quarantine quarantine_;
  server::RolledBack rolled_back_;
  server::Removal removal_;
  raft::LogPosition last_;
  ClusterId cluster_;
  server::CommitHint hint_;
  // Caches RestatedBytes() without the commit hint, the only record that changes often.
  mutable std::optional<uint64_t> rare_bytes_;
};

// Writes the trailer of the segment, which says that another one follows, and syncs it.
absl::Status Announce(File* file, const SegmentHeader& header) {
  absl::Status put = file->WriteAt(header.TrailerAt(), EncodeTrailer(header));
  return put.ok() ? file->SyncData() : put;
}

class SegmentedLog final : public LogStore {
 public:
  SegmentedLog(FileSystem* file_system, const LogLocation& place)
      : file_system_(file_system), place_(place) {}

  // Resumes appending to the log that startup has `found`. REQUIRES: all of it is on disk, and only
  // zeros follow it.
  absl::Status Continue(std::unique_ptr<File> active, const FoundLog& found) {
    for (const FoundSegment& segment : found.segments) {
      segments_.push_back({segment.header.number, segment.highest});
    }
    scarce_ = IsScarce();
    active_ = std::move(active);
    header_ = found.segments.back().header;
    named_ = true;
    written_ = found.end;
    synced_ = header_.start + written_;
    syncs_ = kFewSyncs + 1;  // the active segment's sync count is unknown, so assume many
    const server::Recovered& recovered = found.result.recovered;
    preamble_.Note(recovered.new_incarnation);
    preamble_.Note(recovered.hard_state);
    preamble_.Note(recovered.writer_number);
    preamble_.Note(recovered.quarantine);
    preamble_.Note(recovered.rolled_back);
    preamble_.Note(recovered.removal);
    preamble_.Note(raft::LogBase{found.last, found.result.cluster});
    preamble_.Note(server::CommitHint{found.noted_commit});
    if (!found.result.reset) return absl::OkStatus();
    // Only a forced entry explains an identity file that names the replaced cluster, and the next
    // record drops that entry.
    if (!found.result.predecessors.empty()) {
      if (absl::Status named = NameCluster(); !named.ok()) return named;
    }
    Append({raft::LogBase{recovered.log_base, found.result.cluster}});
    return Sync();
  }

  // Reopens the preallocated `reserve` and `spare` files that an earlier process has left.
  absl::Status FindPrepared() {
    if (absl::Status found = FindPrepared(ReservePath(place_), ReserveBytes(place_), &reserve_);
        !found.ok()) {
      return found;
    }
    absl::Status whole = reserve_ ? reserve_->PrepareAll() : absl::OkStatus();
    if (!whole.ok() && !absl::IsResourceExhausted(whole)) return whole;
    return FindPrepared(SparePath(place_), SegmentBytes(place_), &spare_);
  }

  void Append(const std::vector<server::Record>& records) override {
    pending_.insert(pending_.end(), records.begin(), records.end());
  }

  void NoteCommitted(Index index) override { committed_ = std::max(committed_, index); }

  absl::Status Sync() override {
    if (!status_.ok() || pending_.empty()) return status_;
    for (const server::Record& record : pending_) {
      status_ = Put(record);
      if (!status_.ok()) return status_;
    }
    // Write the commit index after the entries that it covers.
    PlaceHint();
    status_ = Flush();
    pending_.clear();
    if (out_.capacity() > kKeptBufferBytes) out_ = std::string();
    return status_;
  }

  absl::Status WriteHint() override {
    TM_ASSERT(pending_.empty());
    if (!status_.ok() || !PlaceHint()) return status_;
    status_ = Write();
    return status_;
  }

  // Returns the free space in the active segment or the preallocated next one, whichever is larger,
  // less a margin. Returns 0 until the reserve file for terms and votes is fully allocated, so that
  // entries cannot take its disk space.
  uint64_t free_space() const override {
    if (!status_.ok() || !reserve_ || !reserve_->complete()) return 0;
    const uint64_t active = header_.TrailerAt() - written_;
    const uint64_t spare = spare_ ? spare_->ready() : 0;
    const uint64_t free_space = std::max(active, spare - std::min(spare, HeadBytes()));
    return free_space - std::min(free_space, MarginBytes(place_));
  }

  bool full() const override { return full_; }
  bool scarce() const override { return scarce_; }

  absl::StatusOr<bool> MakeRoom() override {
    if (!DropBelow(needed_).ok()) return status_;
    const absl::Status made = Prepare();
    full_ = absl::IsResourceExhausted(made);
    if (std::exchange(judged_segments_, segments_.size()) != segments_.size() || full_ || scarce_) {
      scarce_ = IsScarce();
    }
    if (full_) return MayDrop();
    if (!made.ok()) {
      status_ = made;
      return status_;
    }
    return MayDrop() || !reserve_ || !reserve_->complete() || !spare_ || !spare_->complete();
  }

  // Whether zero-filling the next segment may pause. That segment must have its disk space
  // reserved, and at least twice as many bytes written as the active one. Returns false while old
  // segments await removal, and on a nearly full disk, where some file systems do not honour
  // reservations.
  bool may_pause() const override {
    const bool has_space = spare_ && spare_->preallocated() && !scarce_;
    return has_space && spare_->written() >= 2 * written_ && !MayDrop();
  }

  absl::Status DropBelow(Index first) override {
    if (!status_.ok()) return status_;
    needed_ = std::max(needed_, first);
    uint64_t dropped = 0;
    bool recycled = false;
    while (MayDrop() && dropped < kDroppedAtOnceBytes && status_.ok()) {
      const std::string path = PathOf(place_, SegmentName(segments_.front().number));
      const bool recycle = !spare_ && !recycled;
      status_ =
          recycle ? file_system_->Rename(path, SparePath(place_)) : file_system_->Remove(path);
      recycled = recycled || (recycle && status_.ok());
      if (absl::IsNotFound(status_)) status_ = absl::OkStatus();  // somebody else has removed it
      dropped += SegmentBytes(place_);
      segments_.pop_front();
    }
    if (!MayDrop()) needed_ = Index();
    if (dropped > 0 && status_.ok()) status_ = file_system_->SyncDirectory(place_.node_dir);
    // Reuse the old segment as the spare only after the directory sync, because its new name must
    // be durable before its contents are overwritten.
    if (recycled && status_.ok()) {
      status_ = FindPrepared(SparePath(place_), SegmentBytes(place_), &spare_);
    }
    return status_;
  }

 private:
  struct Segment {
    uint64_t number = 0;
    Index highest;  // the highest of its entries that may still be needed
  };

  bool IsScarce() const {
    const uint64_t free = file_system_->FreeBytes(place_.node_dir);
    const uint64_t snapshot = place_.snapshot_bytes ? place_.snapshot_bytes->load() : 0;
    return segments_.size() * SegmentBytes(place_) > (free - std::min(free, snapshot)) / 4;
  }

  bool MayDrop() const { return segments_.size() > 1 && segments_.front().highest < needed_; }

  absl::Status FindPrepared(const std::string& path, uint64_t size,
                            std::optional<PreparedFile>* file) {
    if (!file_system_->Exists(path)) return absl::OkStatus();
    return OpenPrepared(path, size, file);
  }

  absl::Status OpenPrepared(const std::string& path, uint64_t size,
                            std::optional<PreparedFile>* file) {
    absl::StatusOr<PreparedFile> opened = PreparedFile::Open(file_system_, path, size);
    if (!opened.ok()) return opened.status();
    file->emplace(*std::move(opened));
    return absl::OkStatus();
  }

  absl::Status Prepare() {
    if (!reserve_) {
      absl::Status made = OpenPrepared(ReservePath(place_), ReserveBytes(place_), &reserve_);
      if (!made.ok()) return made;
    }
    if (!reserve_->complete()) return reserve_->Prepare();
    // Write the cluster id to the identity file. If that fails on a full disk, still prepare the
    // next segment, whose space may already be reserved.
    absl::Status named = NameCluster();
    if (!named.ok() && !absl::IsResourceExhausted(named)) return named;
    if (absl::Status made = FindSpare(); !made.ok()) return made;
    return spare_->complete() ? named : spare_->Prepare(fill_);
  }

  // Writes the log's cluster id into the identity file, after the entry that names the cluster is
  // on disk. Until then the file names no cluster or the previous one, which startup accepts.
  absl::Status NameCluster() {
    Identity& identity = place_.identity;
    if (identity.cluster == preamble_.cluster()) return absl::OkStatus();
    Identity named = identity;
    named.cluster = preamble_.cluster();
    absl::Status written = WriteIdentity(file_system_, place_.node_dir, named);
    if (written.ok()) identity = std::move(named);
    return written;
  }

  absl::Status FindSpare() {
    if (spare_) return absl::OkStatus();
    return OpenPrepared(SparePath(place_), SegmentBytes(place_), &spare_);
  }

  // Places the record in the active segment or, if it does not fit, in the next one.
  absl::Status Put(const server::Record& record) {
    if (Place(record)) return absl::OkStatus();
    // A segment must be completely on disk before anything is written to the next one.
    if (absl::Status flushed = Flush(); !flushed.ok()) return flushed;
    if (absl::Status begun = BeginSegment(record); !begun.ok()) return begun;
    if (Place(record)) return absl::OkStatus();
    return absl::InvalidArgumentError(Concat("a record for ", active_->path(),
                                             " is larger than any may be (",
                                             header_.size - HeadBytes(), " bytes)"));
  }

  // Appends `record` to the write buffer. Returns false if it does not fit into the active segment.
  bool Place(const server::Record& record) {
    const size_t before = out_.size();
    if (written_ + before + CommandBytes(record) > header_.TrailerAt()) return false;
    const uint64_t end = header_.start + written_ + before;
    const uint64_t position = PlaceForFrame(end);
    out_.append(position - end, '\0');
    const size_t at = out_.size();
    out_.append(kFrameBytes, '\0');
    wire::AppendRecord(record, &out_);
    if (written_ + out_.size() + 1 > header_.TrailerAt()) {
      out_.resize(before);
      return false;
    }
    SealRecord(position, synced_, at, &out_);
    Note(record);
    return true;
  }

  // Appends the commit index to the write buffer. Returns false if the index is unchanged, or if it
  // does not fit: it does not justify a new segment.
  bool PlaceHint() {
    TM_ASSERT(committed_ <= preamble_.last().index);
    return committed_ > preamble_.hint().index && Place(server::CommitHint{committed_});
  }

  void Note(const server::Record& record) {
    preamble_.Note(record);
    NoteHighest(record, &segments_);
  }

  absl::Status Flush() {
    if (!named_) {
      header_.named_end = header_.start + out_.size();
      EncodeSegmentHeader(header_).copy(out_.data(), kSegmentHeaderBytes);
    }
    if (absl::Status put = Write(); !put.ok()) return put;
    const uint64_t end = header_.start + written_;
    if (end == synced_) return absl::OkStatus();
    if (absl::Status synced = active_->SyncData(); !synced.ok()) return synced;
    if (!named_) {
      if (absl::Status named = NameSegment(); !named.ok()) return named;
    }
    synced_ = end;
    if (++syncs_ > kFewSyncs) fill_ = PreparedFile::Fill::kWrite;
    return absl::OkStatus();
  }

  // Writes the buffered records to the file, without syncing.
  absl::Status Write() {
    if (out_.empty()) return absl::OkStatus();
    if (absl::Status put = active_->WriteAt(written_, out_); !put.ok()) return put;
    written_ += out_.size();
    out_.clear();
    return absl::OkStatus();
  }

  // Gives the active segment its final name. Once that is durable, writes the previous segment's
  // trailer, which records that this segment follows.
  absl::Status NameSegment() {
    const std::string name = PathOf(place_, SegmentName(header_.number));
    if (absl::Status named = file_system_->Rename(active_->path(), name); !named.ok()) return named;
    absl::Status synced = file_system_->SyncDirectory(place_.node_dir);
    if (!synced.ok()) return synced;
    active_->set_path(name);
    named_ = true;
    absl::Status announced = Announce(former_.get(), former_header_);
    // Drop the finished segment from the page cache, since it is rarely read. Reusing its pages for
    // the next segment is cheaper than getting new ones.
    if (former_ != nullptr) former_->Uncache();
    former_.reset();
    return announced;
  }

  // Switches to a new segment. The first Flush renames its file to the final name.
  absl::Status BeginSegment(const server::Record& record) {
    absl::StatusOr<PreparedFile> next = TakePrepared(record);
    if (!next.ok()) return next.status();
    if (std::exchange(syncs_, 0) <= kFewSyncs) fill_ = PreparedFile::Fill::kAllocateIfPossible;
    const uint64_t size = next->ready();
    former_ = std::move(active_);
    former_header_ = header_;
    header_ = {.number = header_.number + 1,
               .start = header_.start + header_.size,
               .size = size,
               .previous_end = synced_,
               .before = preamble_.last(),
               .incarnation = place_.identity.owner.incarnation,
               .cluster = preamble_.cluster()};
    active_ = std::move(*next).Take();
    segments_.push_back({header_.number, Index()});
    written_ = 0;
    named_ = false;
    out_.assign(kSegmentHeaderBytes, '\0');
    for (const server::Record& restated : preamble_.Restated()) TM_ASSERT(Place(restated));
    return absl::OkStatus();
  }

  // Returns the file for the next segment. That is normally the preallocated spare file, even if a
  // full disk left it short. If the spare cannot hold `record`, uses the emergency reserve file,
  // but never for a Raft entry.
  absl::StatusOr<PreparedFile> TakePrepared(const server::Record& record) {
    absl::Status prepared = FindSpare();
    if (prepared.ok()) prepared = spare_->PrepareAll(fill_);
    if (!prepared.ok() && !absl::IsResourceExhausted(prepared)) return prepared;
    if (spare_ && spare_->complete()) return *std::exchange(spare_, std::nullopt);
    std::string bytes;
    wire::AppendRecord(record, &bytes);
    const uint64_t needed = HeadBytes() + kSectorBytes + kRecordOverhead + bytes.size();
    if (spare_ && spare_->ready() >= needed) return *std::exchange(spare_, std::nullopt);
    if (!IsEntry(record) && reserve_ && reserve_->ready() >= needed) {
      return *std::exchange(reserve_, std::nullopt);
    }
    return prepared;
  }

  // Returns an upper bound on a segment's overhead: the header, the records repeated after it, and
  // the trailer.
  uint64_t HeadBytes() const {
    return kSegmentHeaderBytes + preamble_.RestatedBytes() + kSegmentTrailerBytes;
  }

  FileSystem* file_system_;
  LogLocation place_;
  std::deque<Segment> segments_;  // the last one is the active one
  std::unique_ptr<File> active_;
  SegmentHeader header_;
  std::unique_ptr<File> former_;  // the previous segment, until the active one has its final name
  SegmentHeader former_header_;
  bool named_ = false;        // the active segment has its final name
  uint64_t written_ = 0;      // bytes in the active segment; out_ goes after them
  uint64_t synced_ = 0;       // the byte position up to which the log is synced
  SegmentPreamble preamble_;  // the values that the next segment will repeat
  // The highest index passed to NoteCommitted.
  Index committed_;
  Index needed_;  // the argument of DropBelow, while segments await removal
  std::vector<server::Record> pending_;
  std::string out_;
  std::optional<PreparedFile> spare_;
  std::optional<PreparedFile> reserve_;
  uint64_t syncs_ = 0;  // how many times the active segment was synced
  PreparedFile::Fill fill_ = PreparedFile::Fill::kWrite;  // how to zero the next spare segment
  bool full_ = false;
  bool scarce_ = false;
  size_t judged_segments_ = 0;  // the segment count at the last check of scarce_
  absl::Status status_;         // the first error; it stops all further writes
};

absl::Status MakePrepared(FileSystem* file_system, const std::string& path, uint64_t size) {
  absl::StatusOr<PreparedFile> file = PreparedFile::Open(file_system, path, size);
  return file.ok() ? file->PrepareAll() : file.status();
}

absl::Status WriteZeros(File* file, uint64_t from, uint64_t to) {
  const std::string zeros(std::min<uint64_t>(to - from, uint64_t{256} << 10), '\0');
  for (; from < to; from += zeros.size()) {
    absl::Status put = file->WriteAt(from, std::string_view(zeros).substr(0, to - from));
    if (!put.ok()) return put;
  }
  return absl::OkStatus();
}

// Makes the newest segment durable by rewriting it from memory: its verified records, then zeros
// over the rest. A sync alone is not enough. After an earlier failed sync, Linux treats the
// unwritten pages as clean, and may even drop them.
absl::Status Rewrite(File* file, const FoundLog& found, std::vector<std::string>* notices) {
  if (found.remains_end > found.end) {
    notices->push_back(Concat("cut ", found.remains_end - found.end, " bytes from the records in ",
                              file->path(), ", at byte ", found.end,
                              ": they were half written when the node crashed, and nothing in them "
                              "had been acknowledged. You need not do anything"));
  }
  if (absl::Status put = file->WriteAt(0, found.verified); !put.ok()) return put;
  const uint64_t size = found.segments.back().header.size;
  if (absl::Status put = WriteZeros(file, found.end, size); !put.ok()) return put;
  return file->SyncAll();
}

// Zeroes the bytes in the segment's unused space that have a flipped bit.
absl::Status SetBack(FileSystem* file_system, const LogLocation& place,
                     const FoundSegment& segment) {
  if (segment.flipped.empty()) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(
      PathOf(place, SegmentName(segment.header.number)), FileSystem::Mode::kReadWrite);
  if (!file.ok()) return file.status();
  for (const uint64_t at : segment.flipped) {
    if (absl::Status put = (*file)->WriteAt(at, std::string(1, '\0')); !put.ok()) return put;
  }
  return (*file)->SyncData();
}

// Rewrites the trailer of the second-to-last segment, in case a crash or a failed sync has lost it.
absl::Status AnnounceLast(FileSystem* file_system, const LogLocation& place,
                          const FoundLog& found) {
  if (found.segments.size() < 2) return absl::OkStatus();
  const SegmentHeader& header = found.segments[found.segments.size() - 2].header;
  absl::StatusOr<std::unique_ptr<File>> file =
      file_system->Open(PathOf(place, SegmentName(header.number)), FileSystem::Mode::kReadWrite);
  return file.ok() ? Announce(file->get(), header) : file.status();
}

}  // namespace

absl::Status MakeLog(FileSystem* file_system, const LogLocation& place) {
  absl::Status reserve = MakePrepared(file_system, ReservePath(place), ReserveBytes(place));
  if (!reserve.ok()) return reserve;
  const uint64_t size = SegmentBytes(place);
  absl::StatusOr<PreparedFile> file = PreparedFile::Open(file_system, SparePath(place), size);
  if (!file.ok()) return file.status();
  if (absl::Status prepared = file->PrepareAll(); !prepared.ok()) return prepared;
  const std::unique_ptr<File> segment = std::move(*file).Take();
  const SegmentHeader header = {.number = 1,
                                .size = size,
                                .named_end = kSegmentHeaderBytes,
                                .incarnation = place.identity.owner.incarnation};
  absl::Status put = segment->WriteAt(0, EncodeSegmentHeader(header));
  if (!put.ok()) return put;
  if (absl::Status synced = segment->SyncAll(); !synced.ok()) return synced;
  const absl::Status named = file_system->Rename(segment->path(), PathOf(place, SegmentName(1)));
  return named.ok() ? file_system->SyncDirectory(place.node_dir) : named;
}

absl::StatusOr<std::unique_ptr<LogStore>> OpenLog(FileSystem* file_system, const LogLocation& place,
                                                  const FoundLog& found,
                                                  std::vector<std::string>* notices) {
  for (const FoundSegment& segment : found.segments) {
    if (absl::Status done = SetBack(file_system, place, segment); !done.ok()) return done;
  }
  for (const std::string& change : DescribeFlipped(place.node_dir, found)) {
    notices->push_back(change);
  }
  const std::string path = PathOf(place, SegmentName(found.segments.back().header.number));
  absl::StatusOr<std::unique_ptr<File>> active =
      file_system->Open(path, FileSystem::Mode::kReadWrite);
  if (!active.ok()) return active.status();
  if (absl::Status put = Rewrite(active->get(), found, notices); !put.ok()) return put;
  for (const std::string& name : found.obsolete) {
    if (absl::Status gone = file_system->Remove(PathOf(place, name)); !gone.ok()) return gone;
  }
  if (absl::Status named = file_system->SyncDirectory(place.node_dir); !named.ok()) return named;
  if (absl::Status output = AnnounceLast(file_system, place, found); !output.ok()) return output;
  auto log = std::make_unique<SegmentedLog>(file_system, place);
  if (absl::Status prepared = log->FindPrepared(); !prepared.ok()) return prepared;
  if (absl::Status went_on = log->Continue(*std::move(active), found); !went_on.ok()) {
    return went_on;
  }
  return log;
}

}  // namespace tidemark::storage
