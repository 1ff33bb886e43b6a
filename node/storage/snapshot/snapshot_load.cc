#include "node/storage/snapshot/snapshot_load.h"

#include <array>
#include <future>
#include <optional>
#include <span>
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

// The blocks that are unpacked in one go: enough to pay for a thread.
class Batch {
 public:
  struct Block {
    uint64_t at = 0;
    std::string state;
  };

  void Read(SnapshotReader* reader) {
    for (size_ = 0; size_ < blocks_.size(); ++size_) {
      const absl::StatusOr<std::optional<std::string_view>> state = reader->Next();
      if (!state.ok() || !*state) {
        end_ = state.status();
        return;
      }
      blocks_[size_].at = reader->block_at();
      reader->TakeState(&blocks_[size_].state);
    }
  }

  std::span<const Block> blocks() const { return {blocks_.data(), size_}; }
  // Set if no block follows these: OK at the end of the file, or the error that came next.
  const std::optional<absl::Status>& end() const { return end_; }

 private:
  std::array<Block, 8> blocks_;
  size_t size_ = 0;
  std::optional<absl::Status> end_;
};

}  // namespace

absl::StatusOr<raft::Snapshot> ReadSnapshotParts(
    FileSystem* file_system, const std::string& path,
    absl::FunctionRef<absl::Status(const kv::StatePart&)> take) {
  absl::StatusOr<SnapshotReader> reader = SnapshotReader::Open(file_system, path);
  if (!reader.ok()) return reader.status();
  wire::StateReader parts(take);
  Batch batch;
  Batch next;
  for (batch.Read(&*reader);; std::swap(batch, next)) {
    std::future<void> reading;
    if (!batch.end()) reading = RunInBackground([&] { next.Read(&*reader); });
    for (const Batch::Block& block : batch.blocks()) {
      const absl::Status taken = parts.Feed(block.state);
      if (!taken.ok()) return DamageAt(path, block.at, std::string(taken.message()));
    }
    if (batch.end()) break;
    reading.get();
  }
  if (!batch.end()->ok()) return *batch.end();
  const absl::Status whole = parts.Finish();
  if (!whole.ok()) return reader->Damaged(std::string(whole.message()));
  return reader->snapshot();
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
  kv::StateBuilder builder;
  protocol::LogIndex last_applied = 0;
  absl::StatusOr<raft::Snapshot> snapshot =
      ReadSnapshotParts(file_system, path, [&](const kv::StatePart& part) {
        if (const auto* head = std::get_if<kv::StateHead>(&part)) last_applied = head->last_applied;
        return builder.Add(part);
      });
  if (!snapshot.ok()) return snapshot.status();
  absl::StatusOr<std::shared_ptr<kv::StateMachine>> machine = builder.FinishUnsorted();
  if (!machine.ok()) {
    return DamageAt(path, snapshot->bytes, std::string(machine.status().message()));
  }
  const uint64_t last_included = snapshot->last_included.index.value();
  if (last_applied > last_included) {
    return DamageAt(path, 0,
                    Concat("it is said to go up to entry ", last_included,
                           ", and its state up to entry ", last_applied));
  }
  if (sorting == Sorting::kNow) SortKeys(machine->get());
  return LoadedSnapshot{*std::move(snapshot), *std::move(machine)};
}

}  // namespace tidemark::storage
