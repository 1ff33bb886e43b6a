#include "verification/simulation/machines/simulated_disk.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/storage/force_new_cluster.h"

namespace tidemark::simulation {
namespace {

constexpr uint64_t kUnlimited = ~uint64_t{0};

std::string Text(raft::LogPosition at) {
  return absl::StrCat(at.index.value(), " of term ", at.term.value());
}

std::string Text(const Memory& memory) {
  return absl::StrCat("term ", memory.hard_state.term.value(), ", a vote for \"",
                      memory.hard_state.voted_for.id, "\", writer number ",
                      memory.writer_number.number, ", a log up to ", Text(memory.last()));
}

Memory MemoryOf(const server::Recovered& from) {
  Memory memory{from.hard_state, from.writer_number, from.log_base, {}, from.new_incarnation};
  for (const raft::EntryRef& entry : from.log) memory.terms.push_back(entry->at.term);
  return memory;
}

bool Same(const Memory& a, const Memory& b) {
  return a.hard_state == b.hard_state && a.writer_number == b.writer_number &&
         a.last() == b.last() && a.new_incarnation == b.new_incarnation;
}

}  // namespace

void Memory::Keep(const server::Record& record) {
  std::visit(Overloaded{[this](const raft::EntryRef& entry) { KeepEntry(*entry); },
                        [this](const raft::HardState& state) { hard_state = state; },
                        [this](const raft::LogBase& log_base) {
                          base = log_base.position;
                          terms.clear();
                        },
                        [this](const server::WriterNumber& number) { writer_number = number; },
                        [this](const raft::NewIncarnation& reborn) {
                          new_incarnation = reborn;
                          hard_state = {};
                        },
                        // These records keep no promise.
                        [](const server::Quarantine&) {}, [](const server::CommitHint&) {},
                        [](const server::RolledBack&) {}, [](const server::Removal&) {}},
             record);
}

void Memory::KeepEntry(const raft::Entry& entry) {
  TM_ASSERT(entry.at.index > base.index);
  const uint64_t place = entry.at.index.value() - base.index.value() - 1;
  TM_ASSERT(place <= terms.size());
  terms.resize(place);
  terms.push_back(entry.at.term);
}

void Memory::Rest(raft::LogPosition snapshot) {
  if (snapshot.index <= base.index || Holds(snapshot)) return;
  base = snapshot;
  terms.clear();
}

bool Memory::Holds(raft::LogPosition at) const {
  if (at.index <= base.index) return true;  // committed; otherwise the log would not begin after it
  const uint64_t place = at.index.value() - base.index.value() - 1;
  return place < terms.size() && terms[place] == at.term;
}

raft::LogPosition Memory::last() const {
  if (terms.empty()) return base;
  return {terms.back(), base.index.Plus(terms.size())};
}

SimulatedDisk::SimulatedDisk(uint64_t segment_bytes)
    : segment_bytes_(segment_bytes), files_(std::make_unique<storage::SimulatedFileSystem>()) {
  files_->set_deferred(true);
}

bool SimulatedDisk::Holds(raft::LogPosition at) const {
  return at.index <= snapshot_.index || durable_.Holds(at);
}

host::NodeStart SimulatedDisk::StartOf(const storage::Owner& owner, uint64_t seed,
                                       std::optional<ClusterId> replaced) const {
  host::StartOptions options;
  options.directory = "disk";
  options.storage.segment_bytes = segment_bytes_;
  options.storage.resident_log_bytes = resident_log_bytes_;
  options.force_new_cluster = replaced;
  options.seed = seed;
  options.finishes_force = false;  // verification/restore has the clusters that skip indexes
  return {files_.get(), std::move(options), owner, /*entropy=*/nullptr};
}

absl::Status SimulatedDisk::OpenStorage(host::NodeStart* start) {
  TM_ASSERT(!open());
  absl::StatusOr<storage::NodeStorage> opened = start->Open();
  files_->CompleteSyncs();
  if (!opened.ok()) return opened.status();
  storage_ = *std::move(opened);
  return absl::OkStatus();
}

Started SimulatedDisk::Open(const storage::Owner& owner, uint64_t seed, std::string* problem) {
  synced_ = 0;
  committed_ = hinted_ = Index();
  host::NodeStart start = StartOf(owner, seed, /*replaced=*/std::nullopt);
  absl::Status opened = OpenStorage(&start);
  if (filled_ && absl::IsResourceExhausted(opened)) {
    Free();
    opened = OpenStorage(&start);
  }
  if (!opened.ok()) {
    *problem = std::string(opened.message());
    return {};
  }
  snapshot_work_.emplace(storage_.snapshots.get());
  if (loads_in_place_) storage_.snapshots->SetSpareMemory(0);
  Started started{start.DrawParameters(storage_.incarnation), std::move(storage_.recovered)};
  *problem = Judge(started.recovered);
  Remember(started.recovered);
  return started;
}

void SimulatedDisk::Remember(const server::Recovered& recovered) {
  unsynced_.clear();
  incarnation_ = storage_.incarnation;
  durable_ = MemoryOf(recovered);
  if (recovered.snapshot) snapshot_ = recovered.snapshot->last_included;
}

SimulatedDisk SimulatedDisk::Copy(Random* random) const {
  SimulatedDisk copy(segment_bytes_);
  copy.incarnation_ = incarnation_;
  *copy.files_ = *files_;
  copy.files_->Crash(random);
  copy.Free();
  copy.durable_ = durable_;
  copy.snapshot_ = snapshot_;
  copy.unsynced_ = unsynced_;
  copy.log_first_ = log_first_;
  return copy;
}

std::optional<server::Recovered> SimulatedDisk::Force(const storage::Owner& owner, uint64_t seed,
                                                      std::string* problem) {
  const ClusterId replaced = storage::ClusterOf(Open(owner, seed, problem).recovered);
  Close();
  if (!problem->empty() || !replaced) return std::nullopt;
  host::NodeStart start = StartOf(owner, seed, replaced);
  const absl::Status forced = OpenStorage(&start);
  if (!forced.ok()) {
    *problem = std::string(forced.message());
    return std::nullopt;
  }
  server::Recovered recovered = std::move(storage_.recovered);
  Remember(recovered);
  Close();
  return recovered;
}

void SimulatedDisk::Close() {
  snapshot_work_.reset();
  storage_ = {};
}

// Everything that was synced must be there. Of the records that were never synced, only a prefix
// may be there.
std::string SimulatedDisk::Judge(const server::Recovered& recovered) const {
  const raft::LogPosition snapshot =
      recovered.snapshot ? recovered.snapshot->last_included : raft::LogPosition();
  if (snapshot < snapshot_) {
    return absl::StrCat("a snapshot up to ", Text(snapshot_),
                        " was on disk, but after the restart there is one up to ", Text(snapshot));
  }
  Memory found = MemoryOf(recovered);
  found.Rest(snapshot);
  Memory expected = durable_;
  const auto fits = [&] {
    Memory rested = expected;
    rested.Rest(snapshot);
    return Same(rested, found);
  };
  if (fits()) return "";
  for (const Unsynced& write : unsynced_) {
    for (const server::Record& record : write.records) {
      expected.Keep(record);
      if (fits()) return "";
    }
  }
  return absl::StrCat("the node had synced ", Text(durable_),
                      ", but found after the restart: ", Text(found));
}

void SimulatedDisk::Write(uint64_t sequence, std::vector<server::Record> records, Index log_first) {
  log_first_ = std::max(log_first_, log_first);
  for (const server::Record& record : records) {
    const auto* new_incarnation = std::get_if<raft::NewIncarnation>(&record);
    if (new_incarnation != nullptr) incarnation_ = new_incarnation->incarnation;
  }
  if (!records.empty()) unsynced_.push_back({sequence, std::move(records)});
}

bool SimulatedDisk::NoteCommitted(Index committed) {
  const bool first = committed_ == hinted_;
  committed_ = std::max(committed_, committed);
  return first && committed_ > hinted_;
}

void SimulatedDisk::WriteHint() {
  TM_ASSERT(idle() && storage_.log != nullptr);
  storage_.log->NoteCommitted(committed_);
  TM_ASSERT(storage_.log->WriteHint().ok());
  hinted_ = committed_;
}

void SimulatedDisk::BeginSync() {
  TM_ASSERT(!syncing());
  TM_ASSERT(!unsynced_.empty());
  syncing_ = unsynced_.size();
  for (const Unsynced& write : unsynced_) storage_.log->Append(write.records);
  storage_.log->NoteCommitted(committed_);
  const absl::Status synced = storage_.log->Sync();
  TM_ASSERT(synced.ok());
  MakeRoom();
  syncs_ = files_->syncs();
}

void SimulatedDisk::MakeRoom() {
  for (bool more = true; more;) {
    const absl::StatusOr<bool> made = storage_.log->MakeRoom();
    TM_ASSERT(made.ok());
    more = *made;
  }
}

std::vector<server::Input> SimulatedDisk::EndSync() {
  TM_ASSERT(syncing());
  files_->CompleteSyncs(syncs_);
  uint64_t sequence = 0;
  for (; syncing_ > 0; --syncing_) {
    sequence = unsynced_.front().sequence;
    for (const server::Record& record : unsynced_.front().records) durable_.Keep(record);
    unsynced_.pop_front();
  }
  TM_ASSERT(storage_.log->DropBelow(log_first_).ok());
  std::vector<server::Input> news;
  synced_ = sequence;
  news.emplace_back(server::Persisted{sequence});
  news.emplace_back(server::FreeSpace{sequence, storage_.log->free_space(), storage_.log->full()});
  return news;
}

bool SimulatedDisk::BeginWork(const server::Output& out) {
  Work work;
  if (out.kept_snapshots) Do(storage::KeptSnapshots{*out.kept_snapshots}, &work);
  if (out.slice) {
    Do(storage::Encode(*out.slice), &work);
    if (!out.slice->abandoned) work.news.emplace_back(server::SliceAccepted{});
  }
  for (const server::LoadDecision& decision : out.load_decisions) Do(decision, &work);
  for (const raft::SnapshotChunk& chunk : out.snapshot_chunks) Do(chunk, &work);
  for (const raft::SnapshotRead& read : out.snapshot_reads) Do(read, &work);
  for (const raft::LogRead& read : out.log_reads) Do(read, &work);
  if (work.news.empty()) return false;
  work.syncs = files_->syncs();
  work_.push_back(std::move(work));
  return true;
}

std::vector<server::Input> SimulatedDisk::EndWork() {
  Work work = std::move(work_.front());
  work_.pop_front();
  files_->CompleteSyncs(work.syncs);
  for (const server::Input& news : work.news) NoteInstalled(news);
  return std::move(work.news);
}

void SimulatedDisk::NoteInstalled(const server::Input& news) {
  const auto note = [this](const raft::Snapshot& snapshot) {
    snapshot_ = std::max(snapshot_, snapshot.last_included);
  };
  std::visit(Overloaded{[&](const server::SnapshotTaken& taken) {
                          if (taken.snapshot) note(*taken.snapshot);
                        },
                        [&](const server::SnapshotReceived& installed) {
                          // A null `machine` means that the load failed. This disk never corrupts
                          // data, so a load can fail only on a node that drops its keys before
                          // loading.
                          TM_ASSERT(installed.machine != nullptr || loads_in_place_);
                          if (installed.machine != nullptr) note(installed.snapshot);
                        },
                        // These install nothing.
                        [](const server::SliceAccepted&) {}, [](const server::SnapshotBytes&) {},
                        [](const server::LogEntries&) {}, [](const server::ChunkWritten&) {},
                        [](const server::Persisted&) {}, [](const server::FreeSpace&) {},
                        [](const server::DeadlinePassed&) {}, [](const protocol::ClientRequest&) {},
                        [](const server::PeerMessage&) {}, [](const server::PeerConnected&) {},
                        [](const server::PeerDisconnected&) {},
                        [](const server::TransferLeadership&) {}, [](const server::Stopping&) {},
                        [](const server::ClientLeft&) {}, [](const server::Draining&) {},
                        [](const server::HistorySize&) {}, [](const server::SnapshotStored&) {},
                        [](const server::Backpressure&) {}, [](const server::Fenced&) {}},
             news);
}

void SimulatedDisk::Do(const storage::SnapshotTask& task, Work* work) {
  TM_ASSERT(snapshot_work_->Do(task, &work->news).ok());
}

void SimulatedDisk::LoseStoredSnapshot() {
  Work ignored;
  Do(storage::AbandonedTransfer{}, &ignored);
}

void SimulatedDisk::Fill(uint64_t left) {
  filled_ = true;
  files_->set_capacity(files_->used_bytes() + left);
}

void SimulatedDisk::Free() {
  filled_ = false;
  files_->set_capacity(kUnlimited);
}

server::FreeSpace SimulatedDisk::CheckFreeSpace() {
  TM_ASSERT(storage_.log != nullptr && !syncing());
  MakeRoom();
  return {synced_, storage_.log->free_space(), storage_.log->full()};
}

void SimulatedDisk::Crash(Random* random) {
  storage_ = {};
  work_.clear();
  syncing_ = 0;
  files_->Crash(random);
}

}  // namespace tidemark::simulation
