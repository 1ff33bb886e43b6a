#include "node/storage/wal/segmented_log.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/time/clock.h"
#include "absl/time/time.h"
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
constexpr size_t kMaxIdleBufferBytes = size_t{8} << 20;
// Limits how many bytes of segments one call of DropBelow removes. Writes wait meanwhile, and a
// snapshot may make hundreds of segments obsolete.
constexpr uint64_t kMaxDropBytesPerCall = uint64_t{8} << 20;
// If a segment fills up within this many syncs, the next one is prepared with fallocate instead of
// by writing zeros. Written zeros make each sync cheaper, which does not pay off for so few syncs.
constexpr uint64_t kMaxSyncsForFallocate = 16;
// rsync and similar tools skip a file whose size is unchanged, and whose time has the same second.
constexpr uint64_t kMinVisibleTimeStepUs = 1'000'000;
constexpr uint64_t kMinSegmentBytes = uint64_t{16} << 10;
constexpr uint64_t kMinReserveBytes = uint64_t{16} << 10;
constexpr uint64_t kMaxReserveBytes = uint64_t{256} << 10;
constexpr uint64_t kMaxVoteMarginBytes = uint64_t{64} << 10;

uint64_t SegmentBytes(const LogConfig& config) {
  const uint64_t bytes = std::max(config.segment_bytes, kMinSegmentBytes);
  return (bytes + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
}

uint64_t ReserveBytes(const LogConfig& config) {
  const uint64_t bytes = SegmentBytes(config) / 16 / kBlockBytes * kBlockBytes;
  return std::clamp(bytes, kMinReserveBytes, kMaxReserveBytes);
}

// Returns the free log space that entries may not use, because it is reserved for terms and votes.
uint64_t VoteMarginBytes(const LogConfig& config) {
  return std::min(SegmentBytes(config) / 16, kMaxVoteMarginBytes);
}

std::string PathOf(const LogConfig& config, std::string_view name) {
  return Concat(config.node_dir, "/", name);
}

std::string SparePath(const LogConfig& config) { return PathOf(config, "spare"); }
std::string ReservePath(const LogConfig& config) { return PathOf(config, "reserve"); }

bool IsEntry(const server::Record& record) { return AsEntry(record) != nullptr; }
bool IsCommitHint(const server::Record& record) {
  return std::holds_alternative<server::CommitHint>(record);
}

// Returns a lower bound on the record's encoded size, without encoding it.
uint64_t MinRecordBytes(const server::Record& record) {
  const raft::EntryRef* const entry = AsEntry(record);
  const auto* command = entry == nullptr ? nullptr : std::get_if<raft::Payload>(&(*entry)->body);
  return command == nullptr ? 0 : command->size();
}

// Whether the record adds a command to the log, or the commands of a snapshot.
bool AddsCommands(const server::Record& record) {
  if (std::holds_alternative<raft::LogBase>(record)) return true;
  const raft::EntryRef* const entry = AsEntry(record);
  return entry != nullptr && std::holds_alternative<raft::Payload>((*entry)->body);
}

// Returns an upper bound on the record's size in the log, including its header and padding.
uint64_t MaxRecordBytes(const server::Record& record) {
  std::string bytes;
  wire::AppendRecord(record, &bytes);
  return 2 * kFrameBytes + bytes.size();
}

// The current values, such as term and vote, that each segment repeats at its beginning, so that
// earlier segments can be removed.
class SegmentPreamble {
 public:
  void TrackRecord(const server::Record& record) {
    if (!IsEntry(record) && !IsCommitHint(record)) cached_bytes_without_hint_.reset();
    std::visit([this](const auto& alternative) { Update(alternative); }, record);
  }
  std::vector<server::Record> RepeatedRecords() const {
    std::vector<server::Record> records;
    if (new_incarnation_ != raft::NewIncarnation()) records.emplace_back(new_incarnation_);
    if (hard_state_ != raft::HardState()) records.emplace_back(hard_state_);
    if (writer_registration_ != server::WriterRegistrationRecord()) {
      records.emplace_back(writer_registration_);
    }
    if (quarantine_ != server::QuarantineRecord()) records.emplace_back(quarantine_);
    if (commit_hint_ != server::CommitHint()) records.emplace_back(commit_hint_);
    if (rolled_back_ != server::RollbackRecord()) records.emplace_back(rolled_back_);
    if (removal_ != server::RemovalRecord()) records.emplace_back(removal_);
    return records;
  }
  // Returns an upper bound on the size of the records that RepeatedRecords() returns.
  uint64_t MaxBytes() const {
    if (!cached_bytes_without_hint_) {
      cached_bytes_without_hint_ = 0;
      for (const server::Record& record : RepeatedRecords()) {
        if (!IsCommitHint(record)) *cached_bytes_without_hint_ += MaxRecordBytes(record);
      }
    }
    return *cached_bytes_without_hint_ +
           (commit_hint_ == server::CommitHint() ? 0 : MaxRecordBytes(commit_hint_));
  }
  const raft::LogPosition& last_position() const { return last_position_; }
  // The cluster that the log belongs to; zero: none yet.
  ClusterId cluster() const { return cluster_; }
  const server::CommitHint& commit_hint() const { return commit_hint_; }

 private:
  void Update(const raft::HardState& state) { hard_state_ = state; }
  void Update(const raft::EntryRef& entry) {
    last_position_ = entry->position;
    const auto* body = ConfigurationIn(*entry);
    if (body == nullptr) return;
    cluster_ = body->configuration.cluster;
    if (!WasForcedOnThisNode(*body, new_incarnation_)) return;
    cached_bytes_without_hint_.reset();
    quarantine_ = {};
    rolled_back_ = {};
    removal_ = {};
  }
  void Update(const server::WriterRegistrationRecord& registration) {
    writer_registration_ = registration;
  }
  void Update(const server::QuarantineRecord& quarantine) { quarantine_ = quarantine; }
  void Update(const server::RollbackRecord& rolled_back) { rolled_back_ = rolled_back; }
  void Update(const server::RemovalRecord& removal) { removal_ = removal; }
  void Update(const raft::NewIncarnation& new_incarnation) {
    new_incarnation_ = new_incarnation;
    hard_state_ = {};
  }
  void Update(const raft::LogBase& base) {
    last_position_ = base.position;
    if (base.cluster) cluster_ = base.cluster;
  }
  void Update(const server::CommitHint& hint) { commit_hint_ = hint; }

  raft::NewIncarnation new_incarnation_;
  raft::HardState hard_state_;
  server::WriterRegistrationRecord writer_registration_;
  server::QuarantineRecord quarantine_;
  server::RollbackRecord rolled_back_;
  server::RemovalRecord removal_;
  raft::LogPosition last_position_;
  ClusterId cluster_;
  server::CommitHint commit_hint_;
  // Caches MaxBytes() without the commit hint, the only record that changes often.
  mutable std::optional<uint64_t> cached_bytes_without_hint_;
};

// Writes the trailer of the segment, which says that another one follows, and syncs it.
absl::Status WriteTrailer(File* file, const SegmentHeader& header) {
  absl::Status status = file->WriteAt(header.TrailerOffset(), EncodeTrailer(header));
  return status.ok() ? file->SyncData() : status;
}

class SegmentedLog final : public LogStore {
 public:
  SegmentedLog(FileSystem* file_system, const LogConfig& config, uint64_t file_clock_lag_us)
      : file_system_(file_system), config_(config), file_clock_lag_us_(file_clock_lag_us) {}

  // Resumes appending to `recovered_log`. REQUIRES: all of it is on disk, and only zeros follow it.
  absl::Status Resume(std::unique_ptr<File> active_file, const RecoveredLog& recovered_log) {
    for (const RecoveredSegment& segment : recovered_log.segments) {
      segments_.push_back({segment.header.number, segment.highest_index});
    }
    is_low_on_space_ = ComputeLowOnSpace();
    active_file_ = std::move(active_file);
    active_header_ = recovered_log.segments.back().header;
    has_final_name_ = true;
    written_bytes_ = recovered_log.records_end;
    synced_position_ = active_header_.start_position + written_bytes_;
    // The active segment's sync count is unknown, so assume many.
    segment_sync_count_ = kMaxSyncsForFallocate + 1;
    const server::RecoveredState& recovered = recovered_log.replay.recovered;
    preamble_.TrackRecord(recovered.new_incarnation);
    preamble_.TrackRecord(recovered.hard_state);
    preamble_.TrackRecord(recovered.writer_registration);
    preamble_.TrackRecord(recovered.quarantine);
    preamble_.TrackRecord(recovered.rolled_back);
    preamble_.TrackRecord(recovered.removal);
    preamble_.TrackRecord(raft::LogBase{recovered_log.last_entry, recovered_log.replay.cluster});
    preamble_.TrackRecord(server::CommitHint{recovered_log.recorded_commit_index});
    if (!recovered_log.replay.was_reset) return absl::OkStatus();
    // Only a forced entry explains an identity file that names the replaced cluster, and the next
    // record drops that entry.
    if (!recovered_log.replay.predecessors.empty()) {
      if (absl::Status status = RecordClusterInIdentity(); !status.ok()) return status;
    }
    Append({raft::LogBase{recovered.log_base, recovered_log.replay.cluster}});
    return Sync();
  }

  // Reopens the preallocated `reserve` and `spare` files that an earlier process has left.
  absl::Status ReopenPreallocated() {
    if (absl::Status status =
            ReopenPreallocated(ReservePath(config_), ReserveBytes(config_), &reserve_file_);
        !status.ok()) {
      return status;
    }
    absl::Status fill_status = reserve_file_ ? reserve_file_->FillAll() : absl::OkStatus();
    if (!fill_status.ok() && !absl::IsResourceExhausted(fill_status)) return fill_status;
    return ReopenPreallocated(SparePath(config_), SegmentBytes(config_), &spare_file_);
  }

  void Append(const std::vector<server::Record>& records) override {
    pending_records_.append_range(records);
  }

  void RecordCommitIndex(Index index) override { commit_index_ = std::max(commit_index_, index); }

  absl::Status Sync() override {
    if (!status_.ok() || pending_records_.empty()) return status_;
    for (const server::Record& record : pending_records_) {
      status_ = AppendOrRollOver(record);
      if (!status_.ok()) return status_;
    }
    // Write the commit index after the entries that it covers.
    TryBufferCommitHint();
    // A new segment still has the time at which it was preallocated, which dates no command.
    const bool keeps_time = has_final_name_ && std::ranges::none_of(pending_records_, AddsCommands);
    status_ = WriteAndSync(keeps_time);
    pending_records_.clear();
    if (write_buffer_.capacity() > kMaxIdleBufferBytes) write_buffer_ = std::string();
    return status_;
  }

  absl::Status WriteCommitHint() override {
    TM_ASSERT(pending_records_.empty());
    if (!status_.ok() || !TryBufferCommitHint()) return status_;
    status_ = WriteBuffer();
    return status_;
  }

  // Returns the free space in the active segment or the preallocated next one, whichever is larger,
  // less a margin. Returns 0 until the reserve file for terms and votes is fully allocated, so that
  // entries cannot take its disk space.
  uint64_t free_space() const override {
    if (!status_.ok() || !reserve_file_ || !reserve_file_->is_complete()) return 0;
    const uint64_t active_free_bytes = active_header_.TrailerOffset() - written_bytes_;
    const uint64_t spare_bytes = spare_file_ ? spare_file_->synced_bytes() : 0;
    const uint64_t available_bytes =
        std::max(active_free_bytes, spare_bytes - std::min(spare_bytes, SegmentOverheadBytes()));
    return available_bytes - std::min(available_bytes, VoteMarginBytes(config_));
  }

  // A further second covers the coarse clock of a file system, and a peer that lags a little.
  uint64_t WrittenByUs() const override {
    const uint64_t modified_at_us = active_file_->ModifiedAtUs();
    if (modified_at_us == 0) return 0;
    return modified_at_us + file_clock_lag_us_ + kMaxModificationTimeLagUs + 1'000'000;
  }

  bool is_disk_full() const override { return is_disk_full_; }
  bool is_low_on_space() const override { return is_low_on_space_; }

  absl::StatusOr<bool> PreallocateStep() override {
    if (!DropBelow(drop_below_index_).ok()) return status_;
    const absl::Status status = PreallocateNextPart();
    is_disk_full_ = absl::IsResourceExhausted(status);
    if (std::exchange(segments_at_space_check_, segments_.size()) != segments_.size() ||
        is_disk_full_ || is_low_on_space_) {
      is_low_on_space_ = ComputeLowOnSpace();
    }
    if (is_disk_full_) return CanDropOldestSegment();
    if (!status.ok()) {
      status_ = status;
      return status_;
    }
    return CanDropOldestSegment() || !reserve_file_ || !reserve_file_->is_complete() ||
           !spare_file_ || !spare_file_->is_complete();
  }

  // Whether zero-filling the next segment may pause. That segment must have its disk space
  // reserved, and at least twice as many bytes written as the active one. Returns false while old
  // segments await removal, and on a nearly full disk, where some file systems do not honour
  // reservations.
  bool can_pause_preallocation() const override {
    const bool has_space = spare_file_ && spare_file_->is_preallocated() && !is_low_on_space_;
    return has_space && spare_file_->written_bytes() >= 2 * written_bytes_ &&
           !CanDropOldestSegment();
  }

  absl::Status DropBelow(Index first_index) override {
    if (!status_.ok()) return status_;
    drop_below_index_ = std::max(drop_below_index_, first_index);
    uint64_t dropped_bytes = 0;
    bool has_recycled = false;
    while (CanDropOldestSegment() && dropped_bytes < kMaxDropBytesPerCall && status_.ok()) {
      const std::string path = PathOf(config_, SegmentName(segments_.front().number));
      const bool should_recycle = !spare_file_ && !has_recycled;
      status_ = should_recycle ? file_system_->Rename(path, SparePath(config_))
                               : file_system_->Remove(path);
      has_recycled = has_recycled || (should_recycle && status_.ok());
      if (absl::IsNotFound(status_)) status_ = absl::OkStatus();  // somebody else has removed it
      dropped_bytes += SegmentBytes(config_);
      segments_.pop_front();
    }
    if (!CanDropOldestSegment()) drop_below_index_ = Index();
    if (dropped_bytes > 0 && status_.ok()) {
      status_ = file_system_->SyncDirectory(config_.node_dir);
    }
    // Reuse the old segment as the spare only after the directory sync, because its new name must
    // be durable before its contents are overwritten.
    if (has_recycled && status_.ok()) {
      status_ = ReopenPreallocated(SparePath(config_), SegmentBytes(config_), &spare_file_);
    }
    return status_;
  }

 private:
  struct Segment {
    uint64_t number = 0;
    Index highest_index;  // the highest of its entries that may still be needed
  };

  bool ComputeLowOnSpace() const {
    const uint64_t disk_free_bytes = file_system_->FreeBytes(config_.node_dir);
    const uint64_t snapshot_bytes = config_.snapshot_bytes ? config_.snapshot_bytes->load() : 0;
    return segments_.size() * SegmentBytes(config_) >
           (disk_free_bytes - std::min(disk_free_bytes, snapshot_bytes)) / 4;
  }

  bool CanDropOldestSegment() const {
    return segments_.size() > 1 && segments_.front().highest_index < drop_below_index_;
  }

  absl::Status ReopenPreallocated(const std::string& path, uint64_t size,
                                  std::optional<ZeroFilledFile>* file) {
    if (!file_system_->Exists(path)) return absl::OkStatus();
    return OpenZeroFilled(path, size, file);
  }

  absl::Status OpenZeroFilled(const std::string& path, uint64_t size,
                              std::optional<ZeroFilledFile>* file) {
    absl::StatusOr<ZeroFilledFile> zero_filled_file =
        ZeroFilledFile::Open(file_system_, path, size);
    if (!zero_filled_file.ok()) return zero_filled_file.status();
    file->emplace(*std::move(zero_filled_file));
    return absl::OkStatus();
  }

  absl::Status PreallocateNextPart() {
    if (!reserve_file_) {
      absl::Status status =
          OpenZeroFilled(ReservePath(config_), ReserveBytes(config_), &reserve_file_);
      if (!status.ok()) return status;
    }
    if (!reserve_file_->is_complete()) return reserve_file_->FillNextPart();
    // Write the cluster id to the identity file. If that fails on a full disk, still prepare the
    // next segment, whose space may already be reserved.
    absl::Status identity_status = RecordClusterInIdentity();
    if (!identity_status.ok() && !absl::IsResourceExhausted(identity_status)) {
      return identity_status;
    }
    if (absl::Status status = EnsureSpareOpen(); !status.ok()) return status;
    return spare_file_->is_complete() ? identity_status : spare_file_->FillNextPart(fill_method_);
  }

  // Writes the log's cluster id into the identity file, after the entry that names the cluster is
  // on disk. Until then the file names no cluster or the previous one, which startup accepts.
  absl::Status RecordClusterInIdentity() {
    Identity& identity = config_.identity;
    if (identity.cluster == preamble_.cluster()) return absl::OkStatus();
    Identity new_identity = identity;
    new_identity.cluster = preamble_.cluster();
    absl::Status status = WriteIdentity(file_system_, config_.node_dir, new_identity);
    if (status.ok()) identity = std::move(new_identity);
    return status;
  }

  absl::Status EnsureSpareOpen() {
    if (spare_file_) return absl::OkStatus();
    return OpenZeroFilled(SparePath(config_), SegmentBytes(config_), &spare_file_);
  }

  // Places the record in the active segment or, if it does not fit, in the next one.
  absl::Status AppendOrRollOver(const server::Record& record) {
    if (TryBufferRecord(record)) return absl::OkStatus();
    // A segment must be completely on disk before anything is written to the next one.
    if (absl::Status flush_status = WriteAndSync(/*keeps_time=*/false); !flush_status.ok()) {
      return flush_status;
    }
    if (absl::Status begin_status = BeginSegment(record); !begin_status.ok()) return begin_status;
    if (TryBufferRecord(record)) return absl::OkStatus();
    return absl::InvalidArgumentError(
        Concat("a record for ", active_file_->path(), " is larger than any may be (",
               active_header_.size - SegmentOverheadBytes(), " bytes)"));
  }

  // Appends `record` to the write buffer. Returns false if it does not fit into the active segment.
  bool TryBufferRecord(const server::Record& record) {
    const size_t old_size = write_buffer_.size();
    if (written_bytes_ + old_size + MinRecordBytes(record) > active_header_.TrailerOffset()) {
      return false;
    }
    const uint64_t end = active_header_.start_position + written_bytes_ + old_size;
    const uint64_t position = NextFramePosition(end);
    write_buffer_.append(position - end, '\0');
    const size_t frame_offset = write_buffer_.size();
    write_buffer_.append(kFrameBytes, '\0');
    wire::AppendRecord(record, &write_buffer_);
    if (written_bytes_ + write_buffer_.size() + 1 > active_header_.TrailerOffset()) {
      write_buffer_.resize(old_size);
      return false;
    }
    SealRecord(position, synced_position_, frame_offset, &write_buffer_);
    OnRecordBuffered(record);
    return true;
  }

  // Appends the commit index to the write buffer. Returns false if the index is unchanged, or if it
  // does not fit: it does not justify a new segment.
  bool TryBufferCommitHint() {
    TM_ASSERT(commit_index_ <= preamble_.last_position().index);
    return commit_index_ > preamble_.commit_hint().index &&
           TryBufferRecord(server::CommitHint{commit_index_});
  }

  void OnRecordBuffered(const server::Record& record) {
    preamble_.TrackRecord(record);
    UpdateHighestIndex(record, &segments_);
  }

  // fdatasync does not store the modification time, and with `lazytime` nothing else does for
  // hours. So this uses fsync whenever the time on disk would lag too far.
  absl::Status SyncActiveSegment() {
    if (!has_final_name_) synced_modified_at_us_ = 0;
    // Ask the file only if its time can have moved that far. Once the time was read, Linux updates
    // the inode at the next write, and doing so for each write makes a sync a fifth slower.
    const auto now_us = static_cast<uint64_t>(absl::ToUnixMicros(absl::Now()));
    if (IsNearSyncedTime(now_us)) return active_file_->SyncData();
    const uint64_t modified_at_us = active_file_->ModifiedAtUs();
    if (IsNearSyncedTime(modified_at_us)) return active_file_->SyncData();
    synced_modified_at_us_ = modified_at_us;
    return active_file_->SyncAll();
  }

  bool IsNearSyncedTime(uint64_t time_us) const {
    const auto [earlier_us, later_us] = std::minmax(time_us, synced_modified_at_us_);
    return later_us - earlier_us < kMaxModificationTimeLagUs;
  }

  // The newest segment's modification time dates the last command. So other records, such as the
  // votes during an outage, are written with `keeps_time`, which moves the time only a little.
  absl::Status WriteAndSync(bool keeps_time) {
    if (!has_final_name_) {
      active_header_.synced_at_rename = active_header_.start_position + write_buffer_.size();
      EncodeSegmentHeader(active_header_).copy(write_buffer_.data(), kSegmentHeaderBytes);
    }
    const uint64_t modified_at_us = keeps_time ? active_file_->ModifiedAtUs() : 0;
    if (absl::Status status = WriteBuffer(); !status.ok()) return status;
    if (modified_at_us != 0) {
      active_file_->RestoreModifiedAtUs(
          std::min(modified_at_us + kMinVisibleTimeStepUs, active_file_->ModifiedAtUs()));
    }
    const uint64_t end = active_header_.start_position + written_bytes_;
    if (end == synced_position_) return absl::OkStatus();
    if (absl::Status sync_status = SyncActiveSegment(); !sync_status.ok()) return sync_status;
    if (!has_final_name_) {
      if (absl::Status rename_status = RenameActiveSegment(); !rename_status.ok()) {
        return rename_status;
      }
    }
    synced_position_ = end;
    if (++segment_sync_count_ > kMaxSyncsForFallocate) {
      fill_method_ = ZeroFilledFile::FillMethod::kWriteZeros;
    }
    return absl::OkStatus();
  }

  // Writes the buffered records to the file, without syncing.
  absl::Status WriteBuffer() {
    if (write_buffer_.empty()) return absl::OkStatus();
    if (absl::Status status = active_file_->WriteAt(written_bytes_, write_buffer_); !status.ok()) {
      return status;
    }
    written_bytes_ += write_buffer_.size();
    write_buffer_.clear();
    return absl::OkStatus();
  }

  // Gives the active segment its final name. Once that is durable, writes the previous segment's
  // trailer, which records that this segment follows.
  absl::Status RenameActiveSegment() {
    const std::string final_path = PathOf(config_, SegmentName(active_header_.number));
    if (absl::Status rename_status = file_system_->Rename(active_file_->path(), final_path);
        !rename_status.ok()) {
      return rename_status;
    }
    absl::Status sync_status = file_system_->SyncDirectory(config_.node_dir);
    if (!sync_status.ok()) return sync_status;
    active_file_->set_path(final_path);
    has_final_name_ = true;
    absl::Status trailer_status = WriteTrailer(previous_file_.get(), previous_header_);
    // Drop the finished segment from the page cache, since it is rarely read. Reusing its pages for
    // the next segment is cheaper than getting new ones.
    if (previous_file_ != nullptr) previous_file_->DropFromPageCache();
    previous_file_.reset();
    return trailer_status;
  }

  // Switches to a new segment. The first WriteAndSync renames its file to the final name.
  absl::Status BeginSegment(const server::Record& record) {
    absl::StatusOr<ZeroFilledFile> next_file = TakeNextSegmentFile(record);
    if (!next_file.ok()) return next_file.status();
    if (std::exchange(segment_sync_count_, 0) <= kMaxSyncsForFallocate) {
      fill_method_ = ZeroFilledFile::FillMethod::kAllocateIfPossible;
    }
    const uint64_t size = next_file->synced_bytes();
    previous_file_ = std::move(active_file_);
    previous_header_ = active_header_;
    active_header_ = {.number = active_header_.number + 1,
                      .start_position = active_header_.start_position + active_header_.size,
                      .size = size,
                      .previous_end = synced_position_,
                      .previous_entry = preamble_.last_position(),
                      .incarnation = config_.identity.owner.incarnation,
                      .cluster = preamble_.cluster()};
    active_file_ = std::move(*next_file).ReleaseFile();
    segments_.push_back({active_header_.number, Index()});
    written_bytes_ = 0;
    has_final_name_ = false;
    write_buffer_.assign(kSegmentHeaderBytes, '\0');
    for (const server::Record& repeated_record : preamble_.RepeatedRecords()) {
      TM_ASSERT(TryBufferRecord(repeated_record));
    }
    return absl::OkStatus();
  }

  // Returns the file for the next segment. That is normally the preallocated spare file, even if a
  // full disk left it short. If the spare cannot hold `record`, uses the emergency reserve file,
  // but never for a Raft entry.
  absl::StatusOr<ZeroFilledFile> TakeNextSegmentFile(const server::Record& record) {
    absl::Status spare_status = EnsureSpareOpen();
    if (spare_status.ok()) spare_status = spare_file_->FillAll(fill_method_);
    if (!spare_status.ok() && !absl::IsResourceExhausted(spare_status)) return spare_status;
    if (spare_file_ && spare_file_->is_complete()) return *std::exchange(spare_file_, std::nullopt);
    std::string bytes;
    wire::AppendRecord(record, &bytes);
    const uint64_t needed_bytes =
        SegmentOverheadBytes() + kSectorBytes + kRecordOverheadBytes + bytes.size();
    if (spare_file_ && spare_file_->synced_bytes() >= needed_bytes) {
      return *std::exchange(spare_file_, std::nullopt);
    }
    if (!IsEntry(record) && reserve_file_ && reserve_file_->synced_bytes() >= needed_bytes) {
      return *std::exchange(reserve_file_, std::nullopt);
    }
    return spare_status;
  }

  // Returns an upper bound on a segment's overhead: the header, the records repeated after it, and
  // the trailer.
  uint64_t SegmentOverheadBytes() const {
    return kSegmentHeaderBytes + preamble_.MaxBytes() + kSegmentTrailerBytes;
  }

  FileSystem* file_system_;
  LogConfig config_;
  const uint64_t file_clock_lag_us_;  // see FileClockLagUs
  std::deque<Segment> segments_;      // the last one is the active one
  std::unique_ptr<File> active_file_;
  SegmentHeader active_header_;
  // The previous segment, until the active one has its final name.
  std::unique_ptr<File> previous_file_;
  SegmentHeader previous_header_;
  bool has_final_name_ = false;
  uint64_t synced_modified_at_us_ = 0;  // the active segment's modification time at its last fsync
  uint64_t written_bytes_ = 0;    // bytes in the active segment; write_buffer_ goes after them
  uint64_t synced_position_ = 0;  // the byte position up to which the log is synced
  SegmentPreamble preamble_;      // the values that the next segment will repeat
  // The highest index passed to RecordCommitIndex.
  Index commit_index_;
  Index drop_below_index_;  // the argument of DropBelow, while segments await removal
  std::vector<server::Record> pending_records_;
  std::string write_buffer_;
  std::optional<ZeroFilledFile> spare_file_;
  std::optional<ZeroFilledFile> reserve_file_;
  uint64_t segment_sync_count_ = 0;  // how many times the active segment was synced
  // How to zero the next spare segment.
  ZeroFilledFile::FillMethod fill_method_ = ZeroFilledFile::FillMethod::kWriteZeros;
  bool is_disk_full_ = false;
  bool is_low_on_space_ = false;
  size_t segments_at_space_check_ = 0;  // the segment count at the last check of is_low_on_space_
  absl::Status status_;                 // the first error; it stops all further writes
};

absl::Status CreateZeroFilled(FileSystem* file_system, const std::string& path, uint64_t size) {
  absl::StatusOr<ZeroFilledFile> file = ZeroFilledFile::Open(file_system, path, size);
  return file.ok() ? file->FillAll() : file.status();
}

absl::Status WriteZeros(File* file, uint64_t from, uint64_t to) {
  const std::string zeros(std::min<uint64_t>(to - from, uint64_t{256} << 10), '\0');
  for (; from < to; from += zeros.size()) {
    absl::Status status = file->WriteAt(from, std::string_view(zeros).substr(0, to - from));
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

// Returns how far the clock that dates the files, which may be a file server's, is behind this
// machine's. A clock that is ahead is not corrected, because it may have jumped since the last
// write. REQUIRES: `file` was just written.
uint64_t FileClockLagUs(const File& file, const LogConfig& config) {
  const uint64_t file_now_us = file.ModifiedAtUs();
  return std::max(config.wall_clock(), file_now_us) - file_now_us;
}

// Makes the newest segment durable by rewriting it from memory: its verified records, then zeros
// over the rest. A sync alone is not enough. After an earlier failed sync, Linux treats the
// unwritten pages as clean, and may even drop them.
absl::Status RewriteNewestSegment(File* file, const LogConfig& config,
                                  const RecoveredLog& recovered_log,
                                  std::vector<std::string>* notices, uint64_t* file_clock_lag_us) {
  if (recovered_log.torn_tail_end > recovered_log.records_end) {
    notices->push_back(Concat("cut ", recovered_log.torn_tail_end - recovered_log.records_end,
                              " bytes from the records in ", file->path(), ", at byte ",
                              recovered_log.records_end,
                              ": they were half written when the node crashed, and nothing in them "
                              "had been acknowledged. You need not do anything"));
  }
  const uint64_t modified_at_us = file->ModifiedAtUs();
  if (absl::Status status = file->WriteAt(0, recovered_log.verified_bytes); !status.ok()) {
    return status;
  }
  const uint64_t size = recovered_log.segments.back().header.size;
  if (absl::Status status = WriteZeros(file, recovered_log.records_end, size); !status.ok()) {
    return status;
  }
  *file_clock_lag_us = FileClockLagUs(*file, config);
  file->RestoreModifiedAtUs(modified_at_us);  // a start adds no command
  return file->SyncAll();
}

// Zeroes the bytes in the segment's unused space that have a flipped bit.
absl::Status ClearBitFlips(FileSystem* file_system, const LogConfig& config,
                           const RecoveredSegment& segment) {
  if (segment.bit_flip_offsets.empty()) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(
      PathOf(config, SegmentName(segment.header.number)), FileSystem::OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  for (const uint64_t offset : segment.bit_flip_offsets) {
    if (absl::Status status = (*file)->WriteAt(offset, std::string(1, '\0')); !status.ok()) {
      return status;
    }
  }
  return (*file)->SyncData();
}

// Rewrites the trailer of the second-to-last segment, in case a crash or a failed sync has lost it.
absl::Status RewritePreviousTrailer(FileSystem* file_system, const LogConfig& config,
                                    const RecoveredLog& recovered_log) {
  if (recovered_log.segments.size() < 2) return absl::OkStatus();
  const SegmentHeader& header = recovered_log.segments[recovered_log.segments.size() - 2].header;
  absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(
      PathOf(config, SegmentName(header.number)), FileSystem::OpenMode::kReadWrite);
  return file.ok() ? WriteTrailer(file->get(), header) : file.status();
}

}  // namespace

absl::Status CreateLog(FileSystem* file_system, const LogConfig& config) {
  absl::Status reserve_status =
      CreateZeroFilled(file_system, ReservePath(config), ReserveBytes(config));
  if (!reserve_status.ok()) return reserve_status;
  const uint64_t size = SegmentBytes(config);
  absl::StatusOr<ZeroFilledFile> file = ZeroFilledFile::Open(file_system, SparePath(config), size);
  if (!file.ok()) return file.status();
  if (absl::Status spare_status = file->FillAll(); !spare_status.ok()) return spare_status;
  const std::unique_ptr<File> segment = std::move(*file).ReleaseFile();
  const SegmentHeader header = {.number = 1,
                                .size = size,
                                .synced_at_rename = kSegmentHeaderBytes,
                                .incarnation = config.identity.owner.incarnation};
  absl::Status status = segment->WriteAt(0, EncodeSegmentHeader(header));
  if (!status.ok()) return status;
  if (absl::Status sync_status = segment->SyncAll(); !sync_status.ok()) return sync_status;
  const absl::Status rename_status =
      file_system->Rename(segment->path(), PathOf(config, SegmentName(1)));
  return rename_status.ok() ? file_system->SyncDirectory(config.node_dir) : rename_status;
}

absl::StatusOr<std::unique_ptr<LogStore>> OpenLog(FileSystem* file_system, const LogConfig& config,
                                                  const RecoveredLog& recovered_log,
                                                  std::vector<std::string>* notices) {
  for (const RecoveredSegment& segment : recovered_log.segments) {
    if (absl::Status clear_status = ClearBitFlips(file_system, config, segment);
        !clear_status.ok()) {
      return clear_status;
    }
  }
  for (const std::string& warning : DescribeBitFlips(config.node_dir, recovered_log)) {
    notices->push_back(warning);
  }
  const std::string path = PathOf(config, SegmentName(recovered_log.segments.back().header.number));
  absl::StatusOr<std::unique_ptr<File>> active_file =
      file_system->Open(path, FileSystem::OpenMode::kReadWrite);
  if (!active_file.ok()) return active_file.status();
  uint64_t file_clock_lag_us = 0;
  if (absl::Status rewrite_status = RewriteNewestSegment(active_file->get(), config, recovered_log,
                                                         notices, &file_clock_lag_us);
      !rewrite_status.ok()) {
    return rewrite_status;
  }
  for (const std::string& name : recovered_log.obsolete_files) {
    if (absl::Status remove_status = file_system->Remove(PathOf(config, name));
        !remove_status.ok()) {
      return remove_status;
    }
  }
  if (absl::Status sync_status = file_system->SyncDirectory(config.node_dir); !sync_status.ok()) {
    return sync_status;
  }
  if (absl::Status trailer_status = RewritePreviousTrailer(file_system, config, recovered_log);
      !trailer_status.ok()) {
    return trailer_status;
  }
  auto log = std::make_unique<SegmentedLog>(file_system, config, file_clock_lag_us);
  if (absl::Status spare_status = log->ReopenPreallocated(); !spare_status.ok()) {
    return spare_status;
  }
  if (absl::Status resume_status = log->Resume(*std::move(active_file), recovered_log);
      !resume_status.ok()) {
    return resume_status;
  }
  return log;
}

}  // namespace tidemark::storage
