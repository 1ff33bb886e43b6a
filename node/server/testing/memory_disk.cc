#include "node/server/testing/memory_disk.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "node/kv/commands/command_bytes.h"
#include "node/kv/snapshot/state_builder.h"
#include "node/wire/disk/state_codec.h"

namespace tidemark::server::testing {
namespace {

// Drops the entries below `first_kept_index`, which a snapshot stands for.
void DropEntriesBelow(Index first_kept_index, RecoveredState* state) {
  while (!state->log.empty() && state->log.front()->position.index < first_kept_index) {
    state->log_base = state->log.front()->position;
    state->log.erase(state->log.begin());
  }
}

// Adds a record to the state that the records before it have left.
struct RecordReplayer {
  RecoveredState* const state;

  void operator()(const raft::HardState& hard_state) const { state->hard_state = hard_state; }
  void operator()(const raft::EntryRef& entry) const {
    const uint64_t offset = entry->position.index.value() - state->log_base.index.value() - 1;
    TM_ASSERT(offset <= state->log.size());
    state->log.resize(offset);
    state->log.push_back(entry);
  }
  void operator()(const WriterRegistrationRecord& registration) const {
    state->writer_registration = registration;
  }
  void operator()(const raft::LogBase& base) const {
    state->log_base = base.position;
    state->log.clear();
  }
  void operator()(const QuarantineRecord& quarantine) const { state->quarantine = quarantine; }
  // MemoryDisk::incarnation() returns the incarnation itself.
  void operator()(const raft::NewIncarnation& /*new_incarnation*/) const { state->hard_state = {}; }
  void operator()(const CommitHint& hint) const { state->commit_index = hint.index; }
  void operator()(const RollbackRecord& rolled_back) const { state->rolled_back = rolled_back; }
  void operator()(const RemovalRecord& removal) const { state->removal = removal; }
};

// Zero: the log has nothing there.
Term TermAt(const RecoveredState& state, Index index) {
  if (index == state.log_base.index) return state.log_base.term;
  for (const raft::EntryRef& entry : state.log) {
    if (entry->position.index == index) return entry->position.term;
  }
  return {};
}

// The state that the bytes are; null: they are none.
std::shared_ptr<kv::StateMachine> DecodeState(const std::string& bytes,
                                              const kv::WriterLimits& writer_limits) {
  kv::StateBuilder builder(writer_limits);
  wire::StateReader reader([&](const kv::StatePart& part) { return builder.Add(part); });
  if (!reader.Feed(bytes).ok() || !reader.Finish().ok()) return nullptr;
  auto machine = builder.Finish();
  return machine.ok() ? *machine : nullptr;
}

}  // namespace

Incarnation MemoryDisk::incarnation() const {
  Incarnation last = incarnation_;
  for (const Record& record : records_) {
    if (const auto* new_incarnation = std::get_if<raft::NewIncarnation>(&record)) {
      last = new_incarnation->incarnation;
    }
  }
  return last;
}

RecoveredState MemoryDisk::ReplayRecords() const {
  RecoveredState state;
  for (const Record& record : records_) std::visit(RecordReplayer{&state}, record);
  if (snapshot_) DropEntriesBelow(first_needed_index_, &state);
  return state;
}

RecoveredState MemoryDisk::Recover() {
  RecoveredState state = ReplayRecords();
  if (stores_commit_hints) state.commit_index = commit_index_;
  if (!snapshot_) {
    state.machine = std::make_shared<kv::StateMachine>(writer_limits);
    return state;
  }
  // The crash came between the snapshot and the log's new base.
  if (TermAt(state, snapshot_->last_included.index) != snapshot_->last_included.term) {
    records_.emplace_back(raft::LogBase{snapshot_->last_included});
    state = ReplayRecords();
    if (stores_commit_hints) state.commit_index = commit_index_;
  }
  state.snapshot = snapshot_;
  state.machine = DecodeState(snapshot_bytes_, writer_limits);
  TM_ASSERT(state.machine != nullptr);
  return state;
}

void MemoryDisk::Compact() {
  incarnation_ = incarnation();
  RecoveredState state = ReplayRecords();
  records_.assign({state.hard_state, state.writer_registration});
  if (state.quarantine.index) records_.emplace_back(state.quarantine);
  if (state.rolled_back.lost_entry.index) records_.emplace_back(state.rolled_back);
  if (state.removal.index) records_.emplace_back(state.removal);
  if (state.log_base.index) records_.emplace_back(raft::LogBase{state.log_base});
  records_.append_range(state.log);
  compaction_threshold_ = 2 * records_.size() + kMinRecordsToCompact;
}

void MemoryDisk::ForgeLastWrite(const std::string& value) {
  for (auto it = records_.rbegin(); it != records_.rend(); ++it) {
    const auto* entry = std::get_if<raft::EntryRef>(&*it);
    if (entry == nullptr) continue;
    const auto* body = std::get_if<raft::Payload>(&(*entry)->body);
    if (body == nullptr) continue;
    protocol::Command command = kv::DecodeTrusted(*body);
    auto* write = std::get_if<protocol::Write>(&command.operation);
    if (write == nullptr) continue;
    write->value = value;
    *it = std::make_shared<const raft::Entry>(
        raft::Entry{(*entry)->position, kv::EncodeCommand(command)});
    return;
  }
  TM_ASSERT(false && "there is a write");
}

void MemoryDisk::UpdateLastIndex(const std::vector<Record>& records) {
  for (const Record& record : records) {
    if (const auto* entry = std::get_if<raft::EntryRef>(&record)) {
      last_index_ = (*entry)->position.index;
    }
    if (const auto* base = std::get_if<raft::LogBase>(&record)) last_index_ = base->position.index;
  }
}

std::vector<Input> MemoryDisk::Perform(const Output& out) {
  // Or it would speak of what is not on disk. The log may end before the snapshot until the records
  // of this output are written.
  const Index snapshot_index = snapshot_ ? snapshot_->last_included.index : Index();
  TM_ASSERT(out.durable_commit_index <= std::max(last_index_, snapshot_index));
  commit_index_ = std::max(commit_index_, out.durable_commit_index);
  std::vector<Input> results = std::exchange(delayed_results_, {});
  if (!out.records.empty()) Write(out, &results);
  if (free_bytes && !is_hung && (free_bytes != reported_free_bytes_ || !out.records.empty())) {
    reported_free_bytes_ = free_bytes;
    results.emplace_back(FreeSpaceReport{out.batch_number, *free_bytes,
                                         reports_full && *free_bytes == 0, is_low_on_space});
  }
  first_needed_index_ = std::max(first_needed_index_, out.first_needed_index);
  if (records_.size() > compaction_threshold_) Compact();
  if (out.retained_snapshots) RetainSnapshots(*out.retained_snapshots);
  if (out.snapshot_slice) WriteSnapshotPart(*out.snapshot_slice, &results);
  for (const LoadDecision& decision : out.load_decisions) {
    if (decision.should_load && !snapshot_loads_hang) {
      results.push_back(std::move(LoadReceivedSnapshot().front()));
    }
  }
  for (const raft::SnapshotChunk& chunk : out.snapshot_chunks) WriteSnapshotPart(chunk, &results);
  for (const raft::SnapshotRead& read : out.snapshot_reads) Read(read, &results);
  for (const raft::LogRead& read : out.log_reads) results.emplace_back(Read(read));
  return results;
}

void MemoryDisk::Write(const Output& out, std::vector<Input>* results) {
  std::vector<Record>& destination = is_hung ? unwritten_records_ : records_;
  destination.append_range(out.records);
  if (is_hung) {
    unwritten_batch_number_ = out.batch_number;
  } else {
    UpdateLastIndex(out.records);
    results->emplace_back(BatchPersisted{out.batch_number});
  }
}

std::vector<Input> MemoryDisk::Resume() {
  is_hung = false;
  if (unwritten_records_.empty()) return {};
  records_.append_range(unwritten_records_);
  UpdateLastIndex(unwritten_records_);
  unwritten_records_.clear();
  return {BatchPersisted{unwritten_batch_number_}};
}

void MemoryDisk::WriteSnapshotPart(const SnapshotSlice& slice, std::vector<Input>* results) {
  if (slice.is_first || slice.is_abandoned) partial_snapshot_.clear();
  if (slice.is_abandoned) return;
  for (const kv::StatePart& part : slice.parts) wire::AppendStatePart(part, &partial_snapshot_);
  if (!slice.is_last) {
    return (delays_slice_acks ? delayed_results_ : *results).push_back(SliceAccepted{});
  }
  if (!snapshots_fit) return results->push_back(SnapshotTaken{});
  Install(slice.snapshot, std::exchange(partial_snapshot_, {}));
  results->push_back(SnapshotTaken{snapshot_});
}

void MemoryDisk::WriteSnapshotPart(const raft::SnapshotChunk& chunk, std::vector<Input>* results) {
  if (chunk.offset == 0) incoming_snapshot_ = {chunk.snapshot, {}};
  TM_ASSERT(incoming_snapshot_.snapshot == chunk.snapshot);
  TM_ASSERT(incoming_snapshot_.bytes.size() == chunk.offset);
  incoming_snapshot_.bytes += chunk.bytes;
  results->push_back(ChunkWritten{chunk.snapshot, chunk.end_offset()});
  if (chunk.end_offset() < chunk.snapshot.file_bytes) return;
  results->push_back(two_states_fit ? std::move(LoadReceivedSnapshot().front())
                                    : SnapshotStored{chunk.snapshot});
}

std::vector<Input> MemoryDisk::LoadReceivedSnapshot() {
  std::shared_ptr<kv::StateMachine> machine = DecodeState(incoming_snapshot_.bytes, writer_limits);
  if (machine == nullptr) {
    return {SnapshotReceived{incoming_snapshot_.snapshot, nullptr, "it is damaged"}};
  }
  Install(incoming_snapshot_.snapshot, std::move(incoming_snapshot_.bytes));
  return {SnapshotReceived{incoming_snapshot_.snapshot, std::move(machine), {}}};
}

void MemoryDisk::Read(const raft::SnapshotRead& read, std::vector<Input>* results) const {
  raft::SnapshotChunk chunk{read.snapshot, read.offset, {}};
  for (const auto& [snapshot, bytes] : retained_snapshots_) {
    if (snapshot == read.snapshot) chunk.bytes = bytes.substr(read.offset, read.bytes);
  }
  if (snapshot_ == read.snapshot) chunk.bytes = snapshot_bytes_.substr(read.offset, read.bytes);
  results->push_back(SnapshotChunkRead{std::move(chunk)});
}

LogEntriesRead MemoryDisk::Read(const raft::LogRead& read) const {
  constexpr size_t kMaxEntriesPerRead = 7;
  LogEntriesRead entries_read{read, {}, is_log_readable ? "" : "it is damaged"};
  for (const raft::EntryRef& entry : ReplayRecords().log) {
    if (!is_log_readable || entry->position.index > commit_index_ ||
        entries_read.entries.size() == kMaxEntriesPerRead) {
      break;
    }
    if (entry->position.index == read.prev.index.Plus(entries_read.entries.size() + 1)) {
      entries_read.entries.push_back(entry);
    }
  }
  return entries_read;
}

void MemoryDisk::RetainSnapshots(const std::vector<raft::Snapshot>& snapshots) {
  const auto is_requested = [&](const raft::Snapshot& snapshot) {
    return std::ranges::contains(snapshots, snapshot);
  };
  std::erase_if(retained_snapshots_,
                [&](const auto& retained) { return !is_requested(retained.first); });
  const auto is_current = [&](const auto& retained) { return retained.first == *snapshot_; };
  if (!snapshot_ || !is_requested(*snapshot_) ||
      std::ranges::any_of(retained_snapshots_, is_current)) {
    return;
  }
  retained_snapshots_.emplace_back(*snapshot_, snapshot_bytes_);
}

void MemoryDisk::Install(const raft::Snapshot& snapshot, std::string bytes) {
  if (snapshot_ && snapshot_->last_included > snapshot.last_included) return;
  snapshot_ = snapshot;
  snapshot_bytes_ = std::move(bytes);
  snapshot_->file_bytes = snapshot_bytes_.size();
  snapshot_->checksum = snapshot_->file_bytes * 31 + snapshot.last_included.index.value();
}

}  // namespace tidemark::server::testing
