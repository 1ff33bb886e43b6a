// Measures how long it takes to write a snapshot and to start from it: a million 16-byte keys with
// 64-byte values, on the disk of the given directory (default: the current one).
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/assert.h"
#include "common/base/random.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/state_machine.h"
#include "node/storage/files/file_system.h"
#include "node/storage/snapshot/open_snapshots.h"
#include "node/wire/disk/state_codec.h"
#include "protocol/command.h"

namespace tidemark::bench {

using storage::FileSystem;
using storage::OpenedSnapshots;
using storage::OpenSnapshots;
using storage::PosixFileSystem;
using storage::SnapshotStore;

namespace {

constexpr uint64_t kKeys = 1'000'000;
constexpr size_t kSliceBytes = size_t{256} << 10;

double Seconds(std::chrono::steady_clock::time_point since) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - since).count();
}

// A JSON string of `bytes` bytes, quotes included. Half of its bytes are random.
std::string Text(uint64_t number, size_t bytes) {
  Random random(number);
  std::string text(bytes, 'v');
  text.front() = text.back() = '"';
  for (size_t i = 1; i < bytes / 2; ++i) text[i] = static_cast<char>(random.Between('a', 'z'));
  return text;
}

std::unique_ptr<kv::StateMachine> FilledMachine() {
  auto machine = std::make_unique<kv::StateMachine>();
  machine->BeginTerm(1, 1, 0xabc);
  machine->Configure(1, 0xc1, Limits());
  machine->RaiseLevel(kv::kKeyVersionsLevel);
  machine->Apply(2, {{0, 0, 0}, protocol::RegisterWriter{"n1", 11, 1}});
  for (uint64_t i = 0; i < kKeys; ++i) {
    std::string key = std::to_string(10'000'000'000'000 + i);
    machine->Apply(3 + i, {{2, i + 1, i + 1}, protocol::Write{'"' + key + '"', Text(i, 64)}});
  }
  return machine;
}

raft::Snapshot Take(kv::StateMachine* machine, SnapshotStore* store) {
  raft::Snapshot snapshot;
  snapshot.last_included = {Term(1), Index(kKeys + 2)};
  snapshot.configuration = {ClusterId(0xc1), {Member{"n1", Incarnation(11)}}};
  snapshot.configuration.level = raft::kNewestLevel;
  TM_ASSERT(store->BeginSnapshot(snapshot).ok());
  std::vector<kv::StatePart> parts;
  std::string bytes;
  machine->BeginSnapshot();
  for (bool more = true; more;) {
    parts.clear();
    bytes.clear();
    more = machine->NextSnapshotParts(kSliceBytes, &parts);
    for (const kv::StatePart& part : parts) wire::AppendStatePart(part, &bytes);
    TM_ASSERT(store->AppendState(bytes).ok());
  }
  absl::StatusOr<raft::Snapshot> taken = store->FinishSnapshot();
  TM_ASSERT(taken.ok());
  return *taken;
}

void Run(const std::string& directory) {
  FileSystem* file_system = PosixFileSystem();
  TM_ASSERT(file_system->MakeDirectories(directory).ok());
  const std::unique_ptr<kv::StateMachine> machine = FilledMachine();
  auto began = std::chrono::steady_clock::now();
  absl::StatusOr<OpenedSnapshots> opened = OpenSnapshots(file_system, directory);
  TM_ASSERT(opened.ok() && !opened->snapshot);
  const raft::Snapshot taken = Take(machine.get(), opened->store.get());
  std::printf("taken: %.2f s, %.1f MB on disk\n", Seconds(began),
              static_cast<double>(taken.file_bytes) / 1e6);
  began = std::chrono::steady_clock::now();
  opened = OpenSnapshots(file_system, directory);
  TM_ASSERT(opened.ok() && opened->machine->Hash() == machine->Hash());
  std::printf("loaded: %.2f s\n", Seconds(began));
}

}  // namespace
}  // namespace tidemark::bench

int main(int argc, char** argv) {
  std::string directory = std::string(argc > 1 ? argv[1] : ".") + "/snapshot_benchmark.XXXXXX";
  if (mkdtemp(directory.data()) == nullptr) {
    std::perror(directory.c_str());
    return 2;
  }
  tidemark::bench::Run(directory);
  std::filesystem::remove_all(directory);
  return 0;
}
