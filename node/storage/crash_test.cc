// Runs everything that a log does, and lets the machine crash, or the disk fail, at each moment.
// Whatever was acknowledged must be there afterwards.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/snapshot/state_part.h"
#include "node/storage/node_storage.h"
#include "node/storage/testing/storage_testing.h"

namespace tidemark::storage {
namespace {

using Records = std::vector<server::Record>;

uint64_t TermOf(const server::Record& record) {
  return std::get<raft::EntryRef>(record)->position.term.value();
}

// What a node should remember.
struct Model {
  uint64_t term = 0;
  uint64_t number = 0;
  raft::LogPosition base;          // snapshots replace everything up to here
  std::deque<server::Record> log;  // after base
  std::vector<kv::TermRun> terms;  // of the whole history

  uint64_t last() const { return base.index.value() + log.size(); }
  uint64_t last_term() const { return log.empty() ? base.term.value() : TermOf(log.back()); }

  // The entry at `index` is of `new_term`. It replaces what was there and after it.
  void BeginTerm(uint64_t index, uint64_t new_term) {
    std::erase_if(terms, [&](const kv::TermRun& run) { return run.first_index >= index; });
    if (terms.empty() || terms.back().term != new_term) {
      terms.push_back({index, new_term, kStamp});
    }
  }

  void Add(const server::Record& record) {
    if (const auto* state = std::get_if<raft::HardState>(&record)) term = state->term.value();
    if (const auto* writer = std::get_if<server::WriterRegistrationRecord>(&record)) {
      number = writer->number;
    }
    if (const auto* entry = std::get_if<raft::EntryRef>(&record)) {
      const uint64_t index = (*entry)->position.index.value();
      while (last() >= index) log.pop_back();
      BeginTerm(index, TermOf(record));
      log.push_back(record);
    }
    if (const auto* reset = std::get_if<raft::LogBase>(&record)) {
      BeginTerm(last() + 1, reset->position.term.value());
      base = reset->position;
      log.clear();
    }
  }
};

// Receives a snapshot like a node that has no memory for a second copy of its state.
absl::Status LoadInPlace(SnapshotStore* store, raft::LogPosition included,
                         const std::vector<kv::TermRun>& terms) {
  const NodeStorage sender = NewMemoryStorage(Incarnation(1));
  raft::Snapshot snapshot;
  EXPECT_TRUE(TakeSnapshot(sender.snapshots.get(), included, terms, {}, &snapshot).ok());
  store->SetSpareMemory(0);
  absl::Status received =
      store->ReceiveChunk(*sender.snapshots->ReadChunk({snapshot, 0, snapshot.file_bytes}));
  if (!received.ok()) return received;
  const absl::StatusOr<bool> fits = store->FitsInMemory(snapshot);
  if (!fits.ok()) return fits.status();
  EXPECT_FALSE(*fits);
  return store->InstallReceived(snapshot).status();
}

// Runs a node on a disk: it appends entries, votes, has conflicts, takes snapshots and receives
// others.
class NodeRun {
 public:
  NodeRun(SimulatedNode* node, uint64_t seed) : node_(node), random_(seed) {}

  absl::Status Start() {
    absl::StatusOr<NodeStorage> opened = node_->Open();
    if (!opened.ok()) return opened.status();
    storage_ = *std::move(opened);
    return absl::OkStatus();
  }

  // Executes one random operation. If it returns OK, everything in it has been acknowledged.
  absl::Status Step() {
    const int64_t what = random_.Between(0, 99);
    if (what < 8) return Compact();
    if (what < 10) return Replace();
    absl::Status status = Sync(what < 25 ? SomeVotes() : SomeEntries());
    if (status.ok() && random_.Between(0, 2) == 0) {
      status = storage_.log->PreallocateStep().status();
    }
    return status;
  }

  const Model& model() const { return model_; }
  // Includes what was attempted by a Step that has failed or has not returned yet.
  const Model& attempted() const { return attempted_; }
  LogStore* log() { return storage_.log.get(); }

 private:
  absl::Status Sync(const Records& records) {
    for (const server::Record& record : records) attempted_.Add(record);
    storage_.log->Append(records);
    absl::Status status = storage_.log->Sync();
    if (status.ok()) model_ = attempted_;
    return status;
  }

  Records SomeVotes() {
    const uint64_t term = model_.term + 1;
    if (random_.Between(0, 1) == 0) return {HardStateRecord(term, "n2")};
    return {HardStateRecord(term), MakeRegistrationRecord(model_.number + 1)};
  }

  Records SomeEntries() {
    Records records;
    uint64_t index = model_.last() + 1;
    // A conflict replaces entries that are not committed and not in a snapshot.
    const bool conflict = !model_.log.empty() && random_.Between(0, 5) == 0;
    if (conflict) index -= static_cast<uint64_t>(random_.Between(1, Min(model_.log.size(), 9)));
    const uint64_t term = std::max(model_.term, model_.last_term());
    const int64_t count = random_.Between(1, 4);
    for (int64_t i = 0; i < count; ++i) {
      const auto bytes = static_cast<size_t>(random_.Between(1, 900));
      records.push_back(EntryRecord(index++, std::max<uint64_t>(term, 1), std::string(bytes, '7')));
    }
    return records;
  }
  static int64_t Min(size_t a, size_t b) { return static_cast<int64_t>(std::min(a, b)); }

  // Takes a snapshot somewhere in the log, but keeps a few entries before it.
  absl::Status Compact() {
    if (model_.log.size() < 8) return absl::OkStatus();
    const size_t at = static_cast<size_t>(random_.Between(4, Min(model_.log.size(), 1000))) - 1;
    const raft::LogPosition included = std::get<raft::EntryRef>(model_.log[at])->position;
    absl::Status taken = TakeSnapshot(storage_.snapshots.get(), included, model_.terms);
    if (!taken.ok()) return taken;
    for (Model* model : {&model_, &attempted_}) {
      model->base = included;
      model->log.erase(model->log.begin(), model->log.begin() + static_cast<ptrdiff_t>(at) + 1);
    }
    return storage_.log->DropBelow(Index(included.index.value() - 2));
  }

  // Replaces the log by a snapshot from another node.
  absl::Status Replace() {
    const raft::LogPosition included = {Term(std::max<uint64_t>(1, model_.last_term())),
                                        Index(model_.last() + 7)};
    SnapshotStore* const store = storage_.snapshots.get();
    absl::Status taken = model_.last() % 2 == 0 ? TakeSnapshot(store, included, model_.terms)
                                                : LoadInPlace(store, included, model_.terms);
    if (!taken.ok()) return taken;
    const absl::Status synced = Sync({raft::LogBase{included}});
    return synced.ok() ? storage_.log->DropBelow(Index(included.index.value() + 1)) : synced;
  }

  SimulatedNode* node_;
  Random random_;
  NodeStorage storage_;
  Model model_;
  Model attempted_;
};

// Checks that `found` is between what was acknowledged and what was attempted.
void ExpectRecovered(const server::RecoveredState& found, const Model& min, const Model& max,
                     const std::string& where) {
  ASSERT_GE(found.hard_state.term.value(), min.term) << where;
  ASSERT_LE(found.hard_state.term.value(), max.term) << where;
  ASSERT_GE(found.writer_registration.number, min.number) << where;
  ASSERT_LE(found.writer_registration.number, max.number) << where;
  const raft::LogPosition included =
      found.snapshot ? found.snapshot->last_included : raft::LogPosition();
  ASSERT_LE(found.log_base.index, included.index) << where;
  uint64_t index = found.log_base.index.value();
  for (const raft::EntryRef& entry : found.log) ASSERT_EQ(entry->position.index.value(), ++index);
  for (const server::Record& record : min.log) {
    const raft::EntryRef& wanted = std::get<raft::EntryRef>(record);
    const Index at = wanted->position.index;
    if (at <= included.index) continue;
    // An entry may be missing if a later operation was replacing it.
    const bool replaced =
        at.value() > max.last() || max.base.index > min.base.index ||
        EncodeRecord(max.log[at.value() - max.base.index.value() - 1]) != EncodeRecord(record);
    if (replaced) continue;
    ASSERT_LE(at.value(), index) << where << ": entry " << at.value() << " is missing";
    ASSERT_EQ(EncodeRecord(found.log[at.value() - found.log_base.index.value() - 1]),
              EncodeRecord(wanted))
        << where;
  }
}

// Checks that the node starts, has everything that it must have, and can continue.
void ExpectLives(SimulatedFileSystem* files, const Model& min, const Model& max,
                 const std::string& where) {
  SimulatedNode node;
  node.files = *files;
  Model now;
  {
    absl::StatusOr<NodeStorage> opened = node.Open();
    ASSERT_TRUE(opened.ok()) << where << ": " << opened.status();
    ExpectRecovered(opened->recovered, min, max, where);
    const server::RecoveredState& found = opened->recovered;
    now.term = found.hard_state.term.value() + 1;
    now.number = found.writer_registration.number;
    now.base = found.log_base;
    for (const raft::EntryRef& entry : found.log) now.log.push_back(entry);
    now.log.push_back(EntryRecord(now.last() + 1, std::max<uint64_t>(1, now.last_term())));
    opened->log->Append({HardStateRecord(now.term), now.log.back()});
    ASSERT_EQ(opened->log->Sync(), absl::OkStatus()) << where;
  }
  absl::StatusOr<NodeStorage> again = node.Open();
  ASSERT_TRUE(again.ok()) << where << ", gone on: " << again.status();
  ASSERT_TRUE(again->notices.empty()) << where << ": " << again->notices[0];
  ExpectRecovered(again->recovered, now, now, where + ", gone on");
}

TEST(CrashTest, WhatWasAcknowledgedIsThereWheneverTheMachineStops) {
  SimulatedNode node;
  NodeRun run(&node, 1);
  ASSERT_EQ(node.files.MakeDirectories("data"), absl::OkStatus());
  node.files.StartTrace();
  struct Moment {
    size_t trace;
    Model min;
    Model max;
  };
  std::vector<Moment> moments = {{0, {}, {}}};
  ASSERT_EQ(run.Start(), absl::OkStatus());
  for (int step = 0; step < 500; ++step) {
    const Model before = run.model();
    ASSERT_EQ(run.Step(), absl::OkStatus());
    moments.push_back({node.files.trace_size(), before, run.model()});
  }
  EXPECT_GT(node.Segments().back(), 8u) << "or too little happened";
  EXPECT_LT(node.Segments().size(), 12u);

  Random random(2);
  size_t next = 0;
  size_t crashes = 0;
  node.files.EnumerateCrashes(&random, [&](size_t point, SimulatedFileSystem* after) {
    if (testing::Test::HasFatalFailure()) return;
    while (next < moments.size() && moments[next].trace < point) ++next;
    const Moment& moment = moments[std::min(next, moments.size() - 1)];
    ++crashes;
    ExpectLives(after, moment.min, moment.max, "point " + std::to_string(point));
  });
  RecordProperty("crashes", static_cast<int>(crashes));
}

TEST(CrashTest, AfterAFailureOfTheDiskNothingIsAcknowledgedAndNothingIsLost) {
  uint64_t operations = 0;
  for (uint64_t n = 1; operations == 0 || n <= operations; ++n) {
    SimulatedNode node;
    NodeRun run(&node, 3);
    ASSERT_EQ(run.Start(), absl::OkStatus());
    const uint64_t before = node.files.operation_count();
    node.files.FailAt(n);
    absl::Status status;
    int steps = 0;
    for (; steps < 120 && status.ok(); ++steps) status = run.Step();
    if (status.ok()) {
      operations = node.files.operation_count() - before;
      ASSERT_GT(operations, 200u);
      break;
    }
    // If the log failed (and not the snapshots), it must not write anything more.
    const bool of_log = !run.log()->PreallocateStep().ok();
    if (of_log) {
      const uint64_t at = node.files.operation_count();
      run.log()->Append({HardStateRecord(run.model().term + 9)});
      ASSERT_FALSE(run.log()->Sync().ok());
      ASSERT_FALSE(run.log()->DropBelow(Index(1'000'000)).ok());
      ASSERT_EQ(run.log()->free_space(), 0u);
      ASSERT_EQ(node.files.operation_count(), at) << "it went on after a failure";
    }
    Random random(n);
    node.files.Crash(&random);
    ExpectLives(&node.files, run.model(), run.attempted(), "failure " + std::to_string(n));
    if (testing::Test::HasFatalFailure()) return;
  }
}

// Lets the n-th operation of a node's life fail. Returns false if there are fewer than n.
bool RunIntoFailure(SimulatedNode* node, uint64_t n, Random* random, Model* min, Model* max) {
  NodeRun run(node, 3);
  node->files.FailAt(n, random->Next());
  absl::Status status = run.Start();
  for (int steps = 0; steps < 120 && status.ok(); ++steps) status = run.Step();
  *min = run.model();
  *max = run.attempted();
  return !status.ok();
}

// The node starts, and acknowledges `entries` more. What it has found and what it has acknowledged
// must be on the disk.
void ExpectStartOnSolidGround(SimulatedNode* node, const Model& min, const Model& max, int entries,
                              Random* random) {
  server::RecoveredState believed;
  {
    absl::StatusOr<NodeStorage> opened = node->Open();
    ASSERT_EQ(opened.status(), absl::OkStatus());
    believed = opened->recovered;
    ASSERT_NO_FATAL_FAILURE(ExpectRecovered(believed, min, max, "after the failure"));
    for (int i = 0; i < entries; ++i) {
      const server::Record entry = EntryRecord(LastLogPosition(believed).index.value() + 1,
                                               max.term + 1, std::string(900, '8'));
      opened->log->Append({entry});
      ASSERT_EQ(opened->log->Sync(), absl::OkStatus());
      believed.log.push_back(std::get<raft::EntryRef>(entry));
    }
  }
  node->files.Crash(random);
  const absl::StatusOr<NodeStorage> again = node->Open();
  ASSERT_EQ(again.status(), absl::OkStatus());
  ASSERT_FALSE(again->is_new);
  ASSERT_TRUE(again->recovered.snapshot == believed.snapshot);
  ASSERT_TRUE(ToComparableState(again->recovered) == ToComparableState(believed));
  for (const std::string& notice : again->notices) ASSERT_FALSE(notice.starts_with("cut "));
}

// The machine stays up, so the next process reads what the failed sync has left in memory.
TEST(CrashTest, AStartAfterAFailureOfTheDiskTrustsNothingThatIsOnlyInMemory) {
  uint64_t n = 1;
  for (;; ++n) {
    SimulatedNode failed;
    Random random(n);
    Model min;
    Model max;
    if (!RunIntoFailure(&failed, n, &random, &min, &max)) break;
    // Forty entries fill two segments.
    for (const int entries : {0, 1, 40}) {
      SCOPED_TRACE(Concat("operation ", n, ", then ", entries, " entries"));
      SimulatedNode node = failed;
      if (random.Between(0, 3) == 0) node.files.EvictCleanPages();
      ASSERT_NO_FATAL_FAILURE(ExpectStartOnSolidGround(&node, min, max, entries, &random));
    }
  }
  EXPECT_GT(n, 200u);
}

// The zeros with which a start has covered a torn tail may be in memory only, too.
TEST(CrashTest, AStartAfterAFailedStartTrustsNothingThatIsOnlyInMemory) {
  SimulatedNode torn;
  ASSERT_EQ(torn.Open().status(), absl::OkStatus());
  std::string bytes = torn.files.ReadContents(SimulatedNode::SegmentPath(1));
  bytes.replace(8192, 100, 100, 'x');
  torn.files.SetContents(SimulatedNode::SegmentPath(1), bytes);
  uint64_t n = 1;
  for (;; ++n) {
    SCOPED_TRACE(Concat("operation ", n));
    SimulatedNode node = torn;
    node.files.FailAt(n);
    if (node.Open().ok()) break;
    Random random(n);
    ASSERT_NO_FATAL_FAILURE(ExpectStartOnSolidGround(&node, {}, {}, 1, &random));
  }
  EXPECT_GT(n, 4u);
}

// A crash may come when only some of several deferred syncs have been completed.
TEST(CrashTest, CrashesWhileSyncsAreUnderWay) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    SimulatedNode node;
    Random random(seed);
    NodeRun run(&node, seed);
    ASSERT_EQ(run.Start(), absl::OkStatus());
    for (int64_t i = random.Between(0, 60); i > 0; --i) ASSERT_EQ(run.Step(), absl::OkStatus());
    node.files.set_defer_syncs(true);
    const Model durable = run.model();
    // The result must be the state after some prefix of the steps. Comparing terms is enough to see
    // that.
    for (int64_t i = random.Between(1, 3); i > 0; --i) ASSERT_EQ(run.Step(), absl::OkStatus());
    node.files.Crash(&random);
    absl::StatusOr<NodeStorage> opened = node.Open();
    ASSERT_TRUE(opened.ok()) << "seed " << seed << ": " << opened.status();
    EXPECT_GE(opened->recovered.hard_state.term.value(), durable.term);
    EXPECT_LE(opened->recovered.hard_state.term.value(), run.model().term);
  }
}

}  // namespace
}  // namespace tidemark::storage
