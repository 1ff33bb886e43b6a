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

// Drops the entries below `first`, which a snapshot stands for.
void DropBelow(Index first, Recovered* state) {
  while (!state->log.empty() && state->log.front()->at.index < first) {
    state->log_base = state->log.front()->at;
    state->log.erase(state->log.begin());
  }
}

// Adds a record to the state that the records before it have left.
struct Replay {
  Recovered* const state;

  void operator()(const raft::HardState& hard) const { state->hard_state = hard; }
  void operator()(const raft::EntryRef& entry) const {
    const uint64_t place = entry->at.index.value() - state->log_base.index.value() - 1;
    TM_ASSERT(place <= state->log.size());
    state->log.resize(place);
    state->log.push_back(entry);
  }
  void operator()(const WriterNumber& number) const { state->writer_number = number; }
  void operator()(const raft::LogBase& base) const {
    state->log_base = base.position;
    state->log.clear();
  }
  void operator()(const Quarantine& quarantine) const { state->quarantine = quarantine; }
  // MemoryDisk::incarnation() returns the incarnation itself.
  void operator()(const raft::NewIncarnation& /*begun*/) const { state->hard_state = {}; }
  void operator()(const CommitHint& hint) const { state->committed = hint.index; }
  void operator()(const RolledBack& rolled_back) const { state->rolled_back = rolled_back; }
  void operator()(const Removal& removal) const { state->removal = removal; }
};

// Zero: the log has nothing there.
Term TermAt(const Recovered& state, Index index) {
  if (index == state.log_base.index) return state.log_base.term;
  for (const raft::EntryRef& entry : state.log) {
    if (entry->at.index == index) return entry->at.term;
  }
  return {};
}

// The state that the bytes are; null: they are none.
std::shared_ptr<kv::StateMachine> StateFrom(const std::string& bytes,
                                            const kv::WriterLimits& writers) {
  kv::StateBuilder builder(writers);
  wire::StateReader reader([&](const kv::StatePart& part) { return builder.Add(part); });
  if (!reader.Feed(bytes).ok() || !reader.Finish().ok()) return nullptr;
  auto machine = builder.Finish();
  return machine.ok() ? *machine : nullptr;
}

}  // namespace

Incarnation MemoryDisk::incarnation() const {
  Incarnation last = incarnation_;
  for (const Record& record : records_) {
    if (const auto* new_incarnation = std::get_if<raft::NewIncarnation>(&record))
      last = new_incarnation->incarnation;
  }
  return last;
}

Recovered MemoryDisk::Sum() const {
  Recovered state;
  for (const Record& record : records_) std::visit(Replay{&state}, record);
  if (snapshot_) DropBelow(log_first_, &state);
  return state;
}

Recovered MemoryDisk::Recover() {
  Recovered state = Sum();
  if (hints) state.committed = committed_;
  if (!snapshot_) {
    state.machine = std::make_shared<kv::StateMachine>(writers);
    return state;
  }
  // The crash came between the snapshot and the log's new base.
  if (TermAt(state, snapshot_->last_included.index) != snapshot_->last_included.term) {
    records_.emplace_back(raft::LogBase{snapshot_->last_included});
    state = Sum();
    if (hints) state.committed = committed_;
  }
  state.snapshot = snapshot_;
  state.machine = StateFrom(snapshot_bytes_, writers);
  TM_ASSERT(state.machine != nullptr);
  return state;
}

void MemoryDisk::Compact() {
  incarnation_ = incarnation();
  Recovered state = Sum();
  records_.assign({state.hard_state, state.writer_number});
  if (state.quarantine.index) records_.emplace_back(state.quarantine);
  if (state.rolled_back.lost.index) records_.emplace_back(state.rolled_back);
  if (state.removal.index) records_.emplace_back(state.removal);
  if (state.log_base.index) records_.emplace_back(raft::LogBase{state.log_base});
  records_.insert(records_.end(), state.log.begin(), state.log.end());
  compact_at_ = 2 * records_.size() + kFewRecords;
}

void MemoryDisk::Forge(const std::string& value) {
  for (auto it = records_.rbegin(); it != records_.rend(); ++it) {
    const auto* entry = std::get_if<raft::EntryRef>(&*it);
    if (entry == nullptr) continue;
    const auto* body = std::get_if<raft::Payload>(&(*entry)->body);
    if (body == nullptr) continue;
    protocol::Command command = kv::CommandIn(*body);
    auto* write = std::get_if<protocol::Write>(&command.operation);
    if (write == nullptr) continue;
    write->value = value;
    *it = std::make_shared<const raft::Entry>(raft::Entry{(*entry)->at, kv::Encode(command)});
    return;
  }
  TM_ASSERT(false && "there is a write");
}

void MemoryDisk::NoteEnd(const std::vector<Record>& records) {
  for (const Record& record : records) {
    if (const auto* entry = std::get_if<raft::EntryRef>(&record)) last_ = (*entry)->at.index;
    if (const auto* base = std::get_if<raft::LogBase>(&record)) last_ = base->position.index;
  }
}

std::vector<Input> MemoryDisk::Perform(const Output& out) {
  // Or it would speak of what is not on disk. The log may end before the snapshot until the records
  // of this output are written.
  const Index covered = snapshot_ ? snapshot_->last_included.index : Index();
  TM_ASSERT(out.committed <= std::max(last_, covered));
  committed_ = std::max(committed_, out.committed);
  std::vector<Input> news = std::exchange(late_, {});
  if (!out.records.empty()) Write(out, &news);
  if (free_space && !hangs && (free_space != reported_space_ || !out.records.empty())) {
    reported_space_ = free_space;
    news.emplace_back(FreeSpace{out.sequence, *free_space, full && *free_space == 0, scarce});
  }
  log_first_ = std::max(log_first_, out.log_first);
  if (records_.size() > compact_at_) Compact();
  if (out.kept_snapshots) KeepSent(*out.kept_snapshots);
  if (out.slice) Take(*out.slice, &news);
  for (const LoadDecision& decision : out.load_decisions) {
    if (decision.load && !loads_hang) news.push_back(std::move(Load().front()));
  }
  for (const raft::SnapshotChunk& chunk : out.snapshot_chunks) Take(chunk, &news);
  for (const raft::SnapshotRead& read : out.snapshot_reads) Read(read, &news);
  for (const raft::LogRead& read : out.log_reads) news.emplace_back(Read(read));
  return news;
}

void MemoryDisk::Write(const Output& out, std::vector<Input>* news) {
  std::vector<Record>& to = hangs ? unwritten_ : records_;
  to.insert(to.end(), out.records.begin(), out.records.end());
  if (hangs) {
    unwritten_sequence_ = out.sequence;
  } else {
    NoteEnd(out.records);
    news->emplace_back(Persisted{out.sequence});
  }
}

std::vector<Input> MemoryDisk::Resume() {
  hangs = false;
  if (unwritten_.empty()) return {};
  records_.insert(records_.end(), unwritten_.begin(), unwritten_.end());
  NoteEnd(unwritten_);
  unwritten_.clear();
  return {Persisted{unwritten_sequence_}};
}

void MemoryDisk::Take(const StateSlice& slice, std::vector<Input>* news) {
  if (slice.first || slice.abandoned) taking_.clear();
  if (slice.abandoned) return;
  for (const kv::StatePart& part : slice.parts) wire::AppendStatePart(part, &taking_);
  if (!slice.last) return (slow ? late_ : *news).push_back(SliceAccepted{});
  if (!snapshots_fit) return news->push_back(SnapshotTaken{});
  Install(slice.snapshot, std::exchange(taking_, {}));
  news->push_back(SnapshotTaken{snapshot_});
}

void MemoryDisk::Take(const raft::SnapshotChunk& chunk, std::vector<Input>* news) {
  if (chunk.offset == 0) arriving_ = {chunk.snapshot, {}};
  TM_ASSERT(arriving_.snapshot == chunk.snapshot);
  TM_ASSERT(arriving_.bytes.size() == chunk.offset);
  arriving_.bytes += chunk.bytes;
  news->push_back(ChunkWritten{chunk.snapshot, chunk.end()});
  if (chunk.end() < chunk.snapshot.bytes) return;
  news->push_back(two_states_fit ? std::move(Load().front()) : SnapshotStored{chunk.snapshot});
}

std::vector<Input> MemoryDisk::Load() {
  std::shared_ptr<kv::StateMachine> machine = StateFrom(arriving_.bytes, writers);
  if (machine == nullptr) return {SnapshotReceived{arriving_.snapshot, nullptr, "it is damaged"}};
  Install(arriving_.snapshot, std::move(arriving_.bytes));
  return {SnapshotReceived{arriving_.snapshot, std::move(machine), {}}};
}

void MemoryDisk::Read(const raft::SnapshotRead& read, std::vector<Input>* news) const {
  raft::SnapshotChunk chunk{read.snapshot, read.offset, {}};
  for (const auto& [snapshot, bytes] : kept_) {
    if (snapshot == read.snapshot) chunk.bytes = bytes.substr(read.offset, read.bytes);
  }
  if (snapshot_ == read.snapshot) chunk.bytes = snapshot_bytes_.substr(read.offset, read.bytes);
  news->push_back(SnapshotBytes{std::move(chunk)});
}

LogEntries MemoryDisk::Read(const raft::LogRead& read) const {
  constexpr size_t kPortion = 7;
  LogEntries found{read, {}, log_readable ? "" : "it is damaged"};
  for (const raft::EntryRef& entry : Sum().log) {
    if (!log_readable || entry->at.index > committed_ || found.entries.size() == kPortion) break;
    if (entry->at.index == read.prev.index.Plus(found.entries.size() + 1)) {
      found.entries.push_back(entry);
    }
  }
  return found;
}

void MemoryDisk::KeepSent(const std::vector<raft::Snapshot>& snapshots) {
  const auto wanted = [&](const raft::Snapshot& snapshot) {
    return std::find(snapshots.begin(), snapshots.end(), snapshot) != snapshots.end();
  };
  std::erase_if(kept_, [&](const auto& kept) { return !wanted(kept.first); });
  const auto same = [&](const auto& kept) { return kept.first == *snapshot_; };
  if (!snapshot_ || !wanted(*snapshot_) || std::any_of(kept_.begin(), kept_.end(), same)) return;
  kept_.emplace_back(*snapshot_, snapshot_bytes_);
}

void MemoryDisk::Install(const raft::Snapshot& snapshot, std::string bytes) {
  if (snapshot_ && snapshot_->last_included > snapshot.last_included) return;
  snapshot_ = snapshot;
  snapshot_bytes_ = std::move(bytes);
  snapshot_->bytes = snapshot_bytes_.size();
  snapshot_->checksum = snapshot_->bytes * 31 + snapshot.last_included.index.value();
}

}  // namespace tidemark::server::testing
