#include "node/storage/snapshot/snapshot_load.h"

#include <future>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "node/kv/snapshot/state_builder.h"
#include "node/storage/snapshot/background.h"
#include "node/storage/snapshot/snapshot_reader.h"
#include "node/storage/wal/segment.h"
#include "node/wire/disk/state_codec.h"

namespace tidemark::storage {
namespace {

// While a snapshot file is still growing, LoadAvailable leaves this many bytes at its end unread.
// That exceeds any block or realistic header, so it never reads an incomplete one.
constexpr uint64_t kUnreadTailBytes = 2 * kSnapshotBlockBytes;

}  // namespace

SnapshotLoader::SnapshotLoader(FileSystem* file_system, std::string path,
                               std::atomic<uint64_t>* memory_gauge)
    : file_system_(file_system),
      path_(std::move(path)),
      memory_gauge_(memory_gauge),
      part_reader_([this](const kv::StatePart& part) { return AddPart(part); }) {}

SnapshotLoader::~SnapshotLoader() {
  if (memory_gauge_ != nullptr) *memory_gauge_ = 0;
}

void SnapshotLoader::LoadAvailable(uint64_t file_bytes, uint64_t max_memory_bytes) {
  if (reader_) reader_->SetFileSize(file_bytes);
  while (!read_status_ && peak_memory_bytes_ < max_memory_bytes &&
         (reader_ ? reader_->unread_bytes() : file_bytes) > kUnreadTailBytes) {
    ReadBlock();
  }
}

// Loads the whole file, unless `max_memory_bytes` is reached first. Even the last few kilobytes
// must be loaded, because they may decompress to most of the state.
bool SnapshotLoader::LoadRestWithin(uint64_t max_memory_bytes) {
  while (!read_status_ && peak_memory_bytes_ < max_memory_bytes) ReadBlock();
  return read_status_.has_value();
}

void SnapshotLoader::ReadBlock() {
  if (!reader_) {
    absl::StatusOr<SnapshotReader> reader = SnapshotReader::Open(file_system_, path_);
    if (reader.ok()) {
      reader_.emplace(*std::move(reader));
    } else {
      read_status_ = reader.status();
    }
    return;
  }
  const absl::StatusOr<std::optional<std::string_view>> block_data = reader_->NextBlock();
  if (!block_data.ok() || !*block_data) {
    read_status_ = block_data.status();
    return;
  }
  Block& block = reading_batch_.blocks[reading_batch_.size++];
  block.offset = reader_->block_offset();
  reader_->SwapOutBlock(&block.state);
  if (reading_batch_.size < reading_batch_.blocks.size()) return;
  WaitForBuildTask();
  if (read_status_) return;
  peak_memory_bytes_ = builder_.PeakMemoryBytes();
  if (memory_gauge_ != nullptr) *memory_gauge_ = peak_memory_bytes_;
  std::swap(reading_batch_, building_batch_);
  reading_batch_.size = 0;
  build_task_ = RunInBackground([this] { build_status_ = BuildFromBatch(building_batch_); });
}

void SnapshotLoader::WaitForBuildTask() {
  if (build_task_.valid()) build_task_.get();
  if (!build_status_.ok()) read_status_ = build_status_;
}

absl::Status SnapshotLoader::BuildFromBatch(const Batch& batch) {
  for (size_t i = 0; i < batch.size; ++i) {
    absl::Status status = part_reader_.Feed(batch.blocks[i].state);
    if (status.ok() && i + 1 == batch.size) status = builder_.AddQueuedKeys(RunOnFreeCores);
    if (!status.ok()) {
      return DamageError(path_, batch.blocks[i].offset, std::string(status.message()));
    }
  }
  return absl::OkStatus();
}

absl::Status SnapshotLoader::AddPart(const kv::StatePart& part) {
  const auto* const key = std::get_if<kv::KeyPart>(&part);
  return key != nullptr && part_reader_.part_refers_to_input() ? builder_.QueueKey(*key)
                                                               : builder_.Add(part);
}

absl::StatusOr<LoadedSnapshot> SnapshotLoader::Finish(KeySorting sorting) {
  while (!read_status_) ReadBlock();
  WaitForBuildTask();
  if (build_status_.ok()) build_status_ = BuildFromBatch(reading_batch_);
  build_status_.Update(*read_status_);
  if (!build_status_.ok()) return build_status_;
  const absl::Status parse_status = part_reader_.Finish();
  if (!parse_status.ok()) return reader_->BlockDamageError(std::string(parse_status.message()));
  const raft::Snapshot& snapshot = reader_->snapshot();
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> machine =
      builder_.FinishUnsorted(RunOnFreeCores);
  if (!machine.ok()) {
    return DamageError(path_, snapshot.file_bytes, std::string(machine.status().message()));
  }
  const uint64_t last_included = snapshot.last_included.index.value();
  const protocol::LogIndex last_applied = (*machine)->last_applied();
  if (last_applied > last_included) {
    return DamageError(path_, 0,
                       Concat("it is said to go up to entry ", last_included,
                              ", and its state up to entry ", last_applied));
  }
  if (sorting == KeySorting::kNow) SortKeys(machine->get());
  return LoadedSnapshot{snapshot, *std::move(machine)};
}

absl::StatusOr<raft::Snapshot> ReadSnapshotParts(
    FileSystem* file_system, const std::string& path,
    absl::FunctionRef<absl::Status(const kv::StatePart&)> visit_part) {
  absl::StatusOr<SnapshotReader> reader = SnapshotReader::Open(file_system, path);
  if (!reader.ok()) return reader.status();
  wire::StateReader part_reader(visit_part);
  while (true) {
    const absl::StatusOr<std::optional<std::string_view>> block_data = reader->NextBlock();
    if (!block_data.ok()) return block_data.status();
    if (!*block_data) break;
    const absl::Status status = part_reader.Feed(**block_data);
    if (!status.ok()) return reader->BlockDamageError(std::string(status.message()));
  }
  const absl::Status parse_status = part_reader.Finish();
  if (!parse_status.ok()) return reader->BlockDamageError(std::string(parse_status.message()));
  return reader->snapshot();
}

absl::StatusOr<SnapshotTime> ReadSnapshotTime(FileSystem* file_system, const std::string& path) {
  const absl::StatusOr<SnapshotReader> reader = SnapshotReader::Open(file_system, path);
  if (!reader.ok()) return reader.status();
  return reader->time();
}

absl::StatusOr<kv::StateHeader> ReadStateHeader(FileSystem* file_system, const std::string& path) {
  absl::StatusOr<SnapshotReader> reader = SnapshotReader::Open(file_system, path);
  if (!reader.ok()) return reader.status();
  std::optional<kv::StateHeader> header;
  wire::StateReader part_reader([&](const kv::StatePart& part) {
    if (const auto* header_part = std::get_if<kv::StateHeader>(&part)) header = *header_part;
    return absl::OkStatus();
  });
  while (!header) {
    absl::StatusOr<std::optional<std::string_view>> block_data = reader->NextBlock();
    if (!block_data.ok()) return block_data.status();
    if (!*block_data) return reader->BlockDamageError("it has no head");
    if (absl::Status status = part_reader.Feed(**block_data); !status.ok()) {
      return reader->BlockDamageError(std::string(status.message()));
    }
  }
  return *std::move(header);
}

absl::StatusOr<LoadedSnapshot> LoadSnapshot(FileSystem* file_system, const std::string& path,
                                            KeySorting sorting) {
  return SnapshotLoader(file_system, path).Finish(sorting);
}

}  // namespace tidemark::storage
