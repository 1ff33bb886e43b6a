// Records, directories and comparisons for tests of storage.
#ifndef TIDEMARK_NODE_STORAGE_TESTING_STORAGE_TESTING_H_
#define TIDEMARK_NODE_STORAGE_TESTING_STORAGE_TESTING_H_

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/state_machine.h"
#include "node/raft/types.h"
#include "node/server/peer_messages.h"
#include "node/server/records.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/simulated_file_system.h"
#include "node/storage/wal/read_log.h"
#include "node/wire/disk/binary.h"
#include "node/wire/disk/state_codec.h"
#include "protocol/command.h"

namespace tidemark::storage {

// The stamp of each term in these logs and snapshots.
inline constexpr uint32_t kStamp = 0xabcd;

// A term, and the vote in it if there was one.
inline server::Record HardStateRecord(uint64_t term, const std::string& voted_for = "") {
  const Incarnation incarnation(voted_for.empty() ? 0 : 0x1122334455667788u);
  return raft::HardState{Term(term), Member{voted_for, incarnation}};
}

inline server::Record MakeRegistrationRecord(uint64_t number) {
  return server::WriterRegistrationRecord{number};
}

inline server::Record EntryRecord(uint64_t index, uint64_t term, protocol::Command command) {
  auto entry = std::make_shared<raft::Entry>();
  entry->position = {Term(term), Index(index)};
  entry->body = kv::EncodeCommand(command);
  return raft::EntryRef(std::move(entry));
}

inline server::Record EntryRecord(uint64_t index, uint64_t term, const std::string& value = "1") {
  return EntryRecord(index, term,
                     protocol::Command{{1, index, index}, protocol::Write{"\"k\"", value}});
}

// The no-op that begins a term.
inline server::Record TermStartRecord(uint64_t index, uint64_t term) {
  auto entry = std::make_shared<raft::Entry>();
  entry->position = {Term(term), Index(index)};
  entry->body = raft::NoOp{raft::TermStamp(kStamp)};
  return raft::EntryRef(std::move(entry));
}

inline std::string EncodeRecord(const server::Record& record) {
  std::string bytes;
  wire::AppendRecord(record, &bytes);
  return bytes;
}

// What a node remembers, in a form that can be compared and printed.
struct ComparableState {
  std::string hard_state;
  std::string writer_registration;
  std::vector<std::string> log;
  bool operator==(const ComparableState&) const = default;
};

inline ComparableState ToComparableState(const server::RecoveredState& recovered) {
  ComparableState state{
      EncodeRecord(recovered.hard_state), EncodeRecord(recovered.writer_registration), {}};
  for (const raft::EntryRef& entry : recovered.log) state.log.push_back(EncodeRecord(entry));
  return state;
}

// What a node should remember after these records, which must not contain a log base.
inline ComparableState StateAfterRecords(const std::vector<server::Record>& records) {
  ComparableState state = ToComparableState({});
  for (const server::Record& record : records) {
    if (std::holds_alternative<raft::HardState>(record)) state.hard_state = EncodeRecord(record);
    if (std::holds_alternative<server::WriterRegistrationRecord>(record)) {
      state.writer_registration = EncodeRecord(record);
    }
    if (const auto* entry = std::get_if<raft::EntryRef>(&record)) {
      state.log.resize((*entry)->position.index.value() - 1);
      state.log.push_back(EncodeRecord(record));
    }
  }
  return state;
}

// Creates an empty directory for the current test.
inline std::string FreshDirectory() {
  const testing::TestInfo& test = *testing::UnitTest::GetInstance()->current_test_info();
  std::string path =
      std::string(testing::TempDir()) + "/" + test.test_suite_name() + "." + test.name();
  std::filesystem::remove_all(path);
  std::filesystem::create_directories(path);
  return path;
}

inline std::string ReadFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return std::string(std::istreambuf_iterator<char>(file), {});
}

inline void WriteFile(const std::string& path, const std::string& bytes) {
  std::ofstream file(path, std::ios::binary | std::ios::trunc);
  file << bytes;
  ASSERT_TRUE(file.flush().good()) << path;
}

// Writes a snapshot of some state up to `position`. It is on disk when this returns. `terms`: those
// of the log, as far as they begin before that. By default there is only one. `other_members`: the
// members beside n1, whose names come after that.
inline absl::Status TakeSnapshot(SnapshotStore* store, const raft::LogPosition& position,
                                 std::vector<kv::TermRun> terms = {},
                                 const std::vector<raft::ConfiguredMember>& other_members = {},
                                 raft::Snapshot* snapshot_out = nullptr) {
  if (terms.empty()) terms = {{1, position.term.value(), kStamp}};
  kv::StateMachine machine;
  for (const kv::TermRun& run : terms) {
    if (run.first_index > position.index.value()) break;
    machine.BeginTerm(run.first_index, run.term, run.stamp);
    if (run.first_index == 1) machine.Configure(1, 0xc1, Limits());
  }
  if (machine.last_applied() < position.index.value()) {
    machine.Apply(position.index.value(), {{0, 0, 0}, protocol::RegisterWriter{"n1", 11, 1}});
  }
  raft::Snapshot snapshot;
  snapshot.last_included = position;
  snapshot.configuration = {ClusterId(0xc1), {Member{"n1", Incarnation(11)}}};
  std::vector<raft::ConfiguredMember>& members = snapshot.configuration.members;
  members.append_range(other_members);
  absl::Status status = store->BeginSnapshot(snapshot);
  std::vector<kv::StatePart> parts;
  machine.BeginSnapshot();
  for (bool has_more = true; has_more && status.ok();) {
    has_more = machine.NextSnapshotParts(1000, &parts);
    std::string bytes;
    for (const kv::StatePart& part : parts) wire::AppendStatePart(part, &bytes);
    status = store->AppendState(bytes);
  }
  const absl::StatusOr<raft::Snapshot> finished_snapshot =
      status.ok() ? store->FinishSnapshot() : status;
  if (finished_snapshot.ok() && snapshot_out != nullptr) *snapshot_out = *finished_snapshot;
  return finished_snapshot.status();
}

// A node's directory on a simulated disk.
struct SimulatedNode {
  static constexpr Incarnation kIncarnation{7};

  absl::StatusOr<NodeStorage> Open() {
    return OpenNodeStorage(&files, "data", {"n1", {"n1"}}, kIncarnation,
                           {.segment_bytes = segment_bytes});
  }
  static std::string PathOf(const std::string& name) { return "data/n1/" + name; }
  static std::string SegmentPath(uint64_t number) { return PathOf(SegmentName(number)); }
  std::vector<uint64_t> Segments() { return *ListSegments(&files, "data/n1"); }

  SimulatedFileSystem files;
  uint64_t segment_bytes = 0;  // the smallest possible size
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_TESTING_STORAGE_TESTING_H_
