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

// While a snapshot file is still growing, Advance leaves this many bytes at its end unread. That
// exceeds any block or realistic header, so it never reads an incomplete one.
constexpr uint64_t kAheadBytes = 2 * kSnapshotBlockBytes;

}  // namespace

SnapshotLoader::SnapshotLoader(FileSystem* file_system, std::string path,
                               std::atomic<uint64_t>* gauge)
    : file_system_(file_system),
      path_(std::move(path)),
      gauge_(gauge),
      parts_([this](const kv::StatePart& part) { return Take(part); }) {}

SnapshotLoader::~SnapshotLoader() {
  if (gauge_ != nullptr) *gauge_ = 0;
}

void SnapshotLoader::Advance(uint64_t size, uint64_t max_memory) {
  if (reader_) reader_->Grow(size);
  while (!end_ && memory_ < max_memory && (reader_ ? reader_->unread() : size) > kAheadBytes) {
    ReadBlock();
  }
}

// Loads the whole file, unless `max_memory` is reached first. Even the last few kilobytes must be
// loaded, because they may decompress to most of the state.
bool SnapshotLoader::FitsInto(uint64_t max_memory) {
  while (!end_ && memory_ < max_memory) ReadBlock();
  return end_.has_value();
}

void SnapshotLoader::ReadBlock() {
  if (!reader_) {
    absl::StatusOr<SnapshotReader> reader = SnapshotReader::Open(file_system_, path_);
    if (reader.ok()) {
      reader_.emplace(*std::move(reader));
    } else {
      end_ = reader.status();
    }
    return;
  }
  const absl::StatusOr<std::optional<std::string_view>> state = reader_->Next();
  if (!state.ok() || !*state) {
    end_ = state.status();
    return;
  }
  Block& block = read_.blocks[read_.size++];
  block.at = reader_->block_at();
  reader_->TakeState(&block.state);
  if (read_.size < read_.blocks.size()) return;
  AwaitBuilding();
  if (end_) return;
  memory_ = builder_.PeakMemory();
  if (gauge_ != nullptr) *gauge_ = memory_;
  std::swap(read_, built_);
  read_.size = 0;
  building_ = RunInBackground([this] { status_ = Build(built_); });
}

void SnapshotLoader::AwaitBuilding() {
  if (building_.valid()) building_.get();
  if (!status_.ok()) end_ = status_;
}

absl::Status SnapshotLoader::Build(const Batch& batch) {
  for (size_t i = 0; i < batch.size; ++i) {
    absl::Status taken = parts_.Feed(batch.blocks[i].state);
    if (taken.ok() && i + 1 == batch.size) taken = builder_.AddQueued(RunOnFreeCores);
    if (!taken.ok()) return DamageAt(path_, batch.blocks[i].at, std::string(taken.message()));
  }
  return absl::OkStatus();
}

absl::Status SnapshotLoader::Take(const kv::StatePart& part) {
  const auto* const key = std::get_if<kv::KeyPart>(&part);
  return key != nullptr && parts_.refers_to_input() ? builder_.Queue(*key) : builder_.Add(part);
}

absl::StatusOr<LoadedSnapshot> SnapshotLoader::Finish(Sorting sorting) {
  while (!end_) ReadBlock();
  AwaitBuilding();
  if (status_.ok()) status_ = Build(read_);
  status_.Update(*end_);
  if (!status_.ok()) return status_;
  const absl::Status whole = parts_.Finish();
  if (!whole.ok()) return reader_->Damaged(std::string(whole.message()));
  const raft::Snapshot& snapshot = reader_->snapshot();
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> machine =
      builder_.FinishUnsorted(RunOnFreeCores);
  if (!machine.ok())
    return DamageAt(path_, snapshot.bytes, std::string(machine.status().message()));
  const uint64_t last_included = snapshot.last_included.index.value();
  const protocol::LogIndex last_applied = (*machine)->last_applied();
  if (last_applied > last_included) {
    return DamageAt(path_, 0,
                    Concat("it is said to go up to entry ", last_included,
                           ", and its state up to entry ", last_applied));
  }
  if (sorting == Sorting::kNow) SortKeys(machine->get());
  return LoadedSnapshot{snapshot, *std::move(machine)};
}

absl::StatusOr<raft::Snapshot> ReadSnapshotParts(
    FileSystem* file_system, const std::string& path,
    absl::FunctionRef<absl::Status(const kv::StatePart&)> take) {
  absl::StatusOr<SnapshotReader> reader = SnapshotReader::Open(file_system, path);
  if (!reader.ok()) return reader.status();
  wire::StateReader parts(take);
  while (true) {
    const absl::StatusOr<std::optional<std::string_view>> state = reader->Next();
    if (!state.ok()) return state.status();
    if (!*state) break;
    const absl::Status taken = parts.Feed(**state);
    if (!taken.ok()) return reader->Damaged(std::string(taken.message()));
  }
  const absl::Status whole = parts.Finish();
  if (!whole.ok()) return reader->Damaged(std::string(whole.message()));
  return reader->snapshot();
}

absl::StatusOr<SnapshotTime> ReadSnapshotTime(FileSystem* file_system, const std::string& path) {
  const absl::StatusOr<SnapshotReader> reader = SnapshotReader::Open(file_system, path);
  if (!reader.ok()) return reader.status();
  return reader->time();
}

absl::StatusOr<kv::StateHead> ReadStateHead(FileSystem* file_system, const std::string& path) {
  absl::StatusOr<SnapshotReader> reader = SnapshotReader::Open(file_system, path);
  if (!reader.ok()) return reader.status();
  std::optional<kv::StateHead> head;
  wire::StateReader parts([&](const kv::StatePart& part) {
    if (const auto* found = std::get_if<kv::StateHead>(&part)) head = *found;
    return absl::OkStatus();
  });
  while (!head) {
    absl::StatusOr<std::optional<std::string_view>> state = reader->Next();
    if (!state.ok()) return state.status();
    if (!*state) return reader->Damaged("it has no head");
    if (absl::Status fed = parts.Feed(**state); !fed.ok()) {
      return reader->Damaged(std::string(fed.message()));
    }
  }
  return *std::move(head);
}

absl::StatusOr<LoadedSnapshot> LoadSnapshot(FileSystem* file_system, const std::string& path,
                                            Sorting sorting) {
  return SnapshotLoader(file_system, path).Finish(sorting);
}

}  // namespace tidemark::storage
