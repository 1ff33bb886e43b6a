// Three real nodes take, send and install snapshots while messages are lost and repeated, disks are
// slow or full, and nodes crash. All nodes must apply the same entry at each index, and in the end
// have applied all entries.
#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/hash.h"
#include "common/base/overloaded.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/raft/raft.h"

namespace tidemark::raft {
namespace {

// Distinguishes an entry from all others of its term.
uint64_t NumberOf(const Entry& entry) {
  return std::visit(
      Overloaded{
          [](const NoOp& start) { return uint64_t{start.stamp.value()}; },
          [](const ConfigurationEntry& first) { return uint64_t{first.stamp.value()}; },
          [](const Payload& number) { return uint64_t{std::stoull(std::string(number.view()))}; }},
      entry.body);
}

// The state of a state machine: an index, and a hash of all entries up to it.
struct State {
  Index applied;
  uint64_t digest = 0;
};

using Record = decltype(Ready::records)::value_type;

struct DurableState {
  Incarnation incarnation;
  HardState hard_state;
  std::optional<Snapshot> snapshot;  // the digest is its checksum
  LogPosition base;
  std::vector<EntryRef> log;

  void Write(const Record& record) {
    if (const auto* hard = std::get_if<HardState>(&record)) {
      hard_state = *hard;
    } else if (const auto* entry = std::get_if<EntryRef>(&record)) {
      log.resize((*entry)->position.index.value() - base.index.value() - 1);
      log.push_back(*entry);
    } else if (const auto* new_incarnation = std::get_if<NewIncarnation>(&record)) {
      incarnation = new_incarnation->incarnation;
      hard_state = {};
    } else {
      base = std::get<LogBase>(record).position;
      log.clear();
    }
  }
  // What recovery reads. A log that does not reach the snapshot is ignored.
  RestoredState Recover() {
    if (snapshot && !Log(log, base).Matches(snapshot->last_included)) {
      base = snapshot->last_included;
      log.clear();
    }
    return {hard_state, snapshot, base, log};
  }
};

class Chaos {
 public:
  explicit Chaos(uint64_t seed) : random_(seed) {
    for (size_t n = 0; n < 3; ++n) {
      disks_[n].incarnation = Incarnation(n + 1);
      Start(n);
    }
  }

  void Run(int steps) {
    for (int i = 0; i < steps; ++i) Step();
  }
  // Without any faults, until all nodes have applied everything that is committed.
  bool Settle() {
    calm_ = true;
    for (Node& node : nodes_) node.raft->SetFreeSpace(~uint64_t{0}, uint64_t{1} << 60);
    for (int i = 0; i < 30'000; ++i) {
      Step();
      if (i % 100 == 0 && Agreed()) return true;
    }
    return false;
  }
  void Wipe(size_t n) {
    disks_[n] = DurableState{Incarnation(100 + n)};
    Start(n);
  }
  size_t installed() const { return installed_; }
  uint64_t applied() const { return digests_.empty() ? 0 : digests_.rbegin()->first.value(); }

 private:
  struct Unsynced {
    uint64_t sequence = 0;
    std::vector<Record> records;
    std::vector<Message> durable_messages;
  };
  struct Node {
    std::unique_ptr<Raft> raft;
    State state;
    uint64_t sequence = 0;
    std::deque<Unsynced> unsynced;
    std::deque<SnapshotChunk> chunks;
    std::deque<SnapshotRead> reads;
    std::optional<Snapshot> installing;
    std::optional<Snapshot> file;
    uint64_t file_end = 0;
    bool file_failed = false;
  };

  bool Chance(int64_t percent) { return random_.Between(0, 99) < percent; }
  size_t Pick(size_t n) {
    return static_cast<size_t>(random_.Between(0, static_cast<int64_t>(n) - 1));
  }

  void Start(size_t n) {
    Node& node = nodes_[n];
    node = Node();
    const RestoredState restored = disks_[n].Recover();
    if (restored.snapshot) {
      node.state = {restored.snapshot->last_included.index, restored.snapshot->checksum};
    }
    Options options;
    options.snapshot_chunk_bytes = 10;
    options.keep_log_bytes = 60;
    options.max_log_bytes = 200;
    options.max_entries_per_message = 8;
    const Identity identity{
        {Name(n), disks_[n].incarnation}, {"n1", "n2", "n3"}, BootId(random_.NextIdentity())};
    node.raft = std::make_unique<Raft>(identity, options, restored, &random_, now_);
    if (restored.log.empty() && !restored.base.index) node.raft->Bootstrap(now_);
    Take(n);
  }

  static NodeId Name(size_t n) { return "n" + std::to_string(n + 1); }

  void Step() {
    const size_t n = Pick(3);
    Node& node = nodes_[n];
    switch (Pick(calm_ ? 7 : 11)) {
      case 0:
        now_ = now_ + Duration::Millis(random_.Between(0, calm_ ? 10 : 40));
        for (size_t i = 0; i < 3; ++i) {
          if (nodes_[i].raft->deadline() <= now_) nodes_[i].raft->ProcessTimeouts(now_);
          Take(i);
        }
        break;
      case 1:
        Sync(n);
        break;
      case 2:
        WriteChunk(n);
        break;
      case 3:
        Read(n);
        break;
      case 4:
        Install(n);
        break;
      case 7:
        if (node.raft->is_leader() && node.raft->HasSpaceFor(1'000)) {
          node.raft->Propose(Payload(std::to_string(++proposed_)));
        }
        break;
      case 8:
        if (Chance(40) && node.state.applied) TakeSnapshot(n);
        break;
      case 9:
        if (Chance(4)) Crash(n);
        break;
      case 10:
        if (Chance(5)) {
          node.raft->SetFreeSpace(node.raft->persisted_batch_number(), Chance(30) ? 500 : 1 << 20);
        }
        break;
      default:
        for (int i = 0; i < 4; ++i) Deliver();
    }
    Take(n);
  }

  void Deliver() {
    if (network_.empty()) return;
    // Mostly in order.
    const size_t at = calm_ || Chance(90) ? 0 : Pick(network_.size());
    Message message = network_[at];
    const bool again = !calm_ && Chance(3);
    if (!again) network_.erase(network_.begin() + static_cast<std::ptrdiff_t>(at));
    if (!calm_ && Chance(6)) return;
    for (size_t n = 0; n < 3; ++n) {
      if (message.header.to.id != Name(n)) continue;
      Raft& raft = *nodes_[n].raft;
      if (raft.AdmitMessage(now_, message.header, &message.body) == MessageAdmission::kAdmitted) {
        raft.HandleMessage(now_, message.header, std::move(message.body));
      }
      return Take(n);
    }
  }

  void Sync(size_t n) {
    Node& node = nodes_[n];
    if (node.unsynced.empty()) return;
    Unsynced step = std::move(node.unsynced.front());
    node.unsynced.pop_front();
    for (const auto& record : step.records) disks_[n].Write(record);
    Move(&step.durable_messages);
    node.raft->OnPersisted(now_, step.sequence);
  }

  void WriteChunk(size_t n) {
    Node& node = nodes_[n];
    if (node.chunks.empty()) return;
    const SnapshotChunk chunk = std::move(node.chunks.front());
    node.chunks.pop_front();
    const bool taken = calm_ || !Chance(2);
    // Like a file: chunks begin at zero and have no gaps between them.
    const bool continues = chunk.snapshot == node.file && chunk.offset == node.file_end;
    EXPECT_TRUE(chunk.offset == 0 || continues || node.file_failed) << chunk.offset;
    node.file_failed = !taken || (node.file_failed && chunk.offset > 0);
    node.file = chunk.snapshot;
    node.file_end = chunk.end_offset();
    node.raft->OnChunkWritten(chunk.snapshot, chunk.end_offset(), taken);
    if (taken && chunk.end_offset() == chunk.snapshot.file_bytes) node.installing = chunk.snapshot;
  }

  void Install(size_t n) {
    Node& node = nodes_[n];
    if (!node.installing) return;
    const Snapshot snapshot = *std::exchange(node.installing, std::nullopt);
    if (!calm_ && Chance(10)) return node.raft->OnSnapshotRefused(snapshot);
    Keep(n, snapshot);
    if (!node.raft->OnSnapshotInstalled(now_, snapshot)) return;
    ++installed_;
    node.state = {snapshot.last_included.index, snapshot.checksum};
  }

  void Read(size_t n) {
    Node& node = nodes_[n];
    if (node.reads.empty()) return;
    const SnapshotRead read = node.reads.front();
    node.reads.pop_front();
    const bool there = disks_[n].snapshot == read.snapshot || Chance(70);
    node.raft->OnSnapshotChunkRead(
        {read.snapshot, read.offset, there ? std::string(read.bytes, 'x') : std::string()});
  }

  void TakeSnapshot(size_t n) {
    Node& node = nodes_[n];
    const Log& log = node.raft->log();
    if (node.state.applied < log.base().index) return;
    const Index at = node.state.applied;
    Snapshot snapshot{{log.TermAt(at), at}, *log.ConfigurationAt(at), 95, node.state.digest};
    Keep(n, snapshot);
    node.raft->AdoptSnapshot(snapshot);
  }

  void Keep(size_t n, const Snapshot& snapshot) {
    std::optional<Snapshot>& kept = disks_[n].snapshot;
    if (!kept || kept->last_included < snapshot.last_included) kept = snapshot;
  }

  // A part of what was not synced survives.
  void Crash(size_t n) {
    for (size_t steps = Pick(nodes_[n].unsynced.size() + 1); steps > 0; --steps) {
      for (const auto& record : nodes_[n].unsynced.front().records) disks_[n].Write(record);
      nodes_[n].unsynced.pop_front();
    }
    Start(n);
  }

  void Take(size_t n) {
    Node& node = nodes_[n];
    Ready ready = std::exchange(*node.raft->CollectReady(node.sequence + 1), Ready());
    Move(&ready.immediate_messages);
    if (!ready.records.empty()) {
      node.unsynced.push_back({++node.sequence, std::move(ready.records), {}});
    }
    if (node.unsynced.empty()) {
      Move(&ready.durable_messages);
    } else {
      auto& durable_messages = node.unsynced.back().durable_messages;
      for (Message& message : ready.durable_messages) {
        durable_messages.push_back(std::move(message));
      }
    }
    for (SnapshotChunk& chunk : ready.snapshot_chunks) node.chunks.push_back(std::move(chunk));
    for (SnapshotRead& read : ready.snapshot_reads) node.reads.push_back(std::move(read));
    Apply(&node);
  }

  void Apply(Node* node) {
    State& state = node->state;
    while (state.applied < node->raft->commit_index()) {
      state.applied = state.applied.Next();
      const Entry& entry = *node->raft->log().At(state.applied);
      state.digest = HashStep(HashStep(state.digest, entry.position.term.value()), NumberOf(entry));
      const auto [known, is_new] = digests_.emplace(state.applied, state.digest);
      ASSERT_EQ(known->second, state.digest) << "at index " << state.applied.value();
    }
  }

  void Move(std::vector<Message>* messages) {
    for (Message& message : *messages) network_.push_back(std::move(message));
    messages->clear();
  }

  bool Agreed() const {
    const Index end = digests_.empty() ? Index() : digests_.rbegin()->first;
    return end && std::ranges::all_of(nodes_, [&](const Node& node) {
             return node.state.applied == end && node.raft->log().last_index() == end;
           });
  }

  Random random_;
  Time now_;
  bool calm_ = false;
  std::array<DurableState, 3> disks_;
  std::array<Node, 3> nodes_;
  std::deque<Message> network_;
  std::map<Index, uint64_t> digests_;
  uint64_t proposed_ = 0;
  size_t installed_ = 0;
};

TEST(SnapshotChaos, LosesNothingAndEndsInAgreement) {
  size_t installed = 0;
  uint64_t applied = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    Chaos chaos(seed);
    chaos.Run(8'000);
    if (seed % 2 == 0) chaos.Wipe(seed % 3);
    chaos.Run(8'000);
    ASSERT_TRUE(chaos.Settle()) << "seed " << seed;
    if (HasFatalFailure()) FAIL() << "seed " << seed;
    installed += chaos.installed();
    applied += chaos.applied();
  }
  EXPECT_GT(installed, 100u);
  EXPECT_GT(applied, 6'000u);
}

}  // namespace
}  // namespace tidemark::raft
