// Tests the parts of a simulation one by one.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "verification/simulation/event_queue.h"
#include "verification/simulation/faults/fault_script.h"
#include "verification/simulation/faults/message_holds.h"
#include "verification/simulation/machines/bandwidth.h"
#include "verification/simulation/machines/clock.h"
#include "verification/simulation/machines/network.h"
#include "verification/simulation/machines/simulated_disk.h"
#include "verification/simulation/message_group.h"

namespace tidemark::simulation {
namespace {

raft::EntryRef EntryAt(uint64_t term, uint64_t index) {
  return std::make_shared<const raft::Entry>(raft::Entry{{Term(term), Index(index)}, raft::NoOp{}});
}

storage::DirectoryOwner Me() { return {"n1", {"n1", "n2", "n3"}}; }

server::PeerMessage Said(raft::Body body) { return {{}, std::move(body)}; }

// A byte takes a microsecond in these.
constexpr int64_t kMegabyte = 1'000'000;

TEST(Bandwidth, LetsAMessageWaitBehindThoseOfItsConnection) {
  Bandwidth link;
  EXPECT_EQ(link.Transmit({Channel::kGeneral, 900'000}, 0, 500, kMegabyte), 900'500);
  EXPECT_EQ(link.Transmit({Channel::kGeneral, 100}, 10, 500, kMegabyte), 900'600);
  EXPECT_EQ(link.Transmit({Channel::kGeneral, 100}, 20, 0, kMegabyte), 900'600);
}

TEST(Bandwidth, IsSharedByTheConnectionsThatAreBusy) {
  Bandwidth link;
  link.Transmit({Channel::kGeneral, 900'000}, 0, 0, kMegabyte);
  EXPECT_EQ(link.Transmit({Channel::kUrgent, 100}, 10, 0, kMegabyte), 210);
  EXPECT_EQ(link.Transmit({Channel::kSnapshots, 1'000}, 1'000, 0, kMegabyte), 3'000);
  EXPECT_EQ(link.Transmit({Channel::kGeneral, 0}, 5'000, 0, kMegabyte), 901'100);
}

TEST(Holds, KeepWhatTheRuleNamesAndLetTheRestPass) {
  MessageHolds holds;
  holds.SetRule({.target = 0,
                 .is_peer_affected = {false, true},
                 .from_target = true,
                 .message_groups = kAppends});
  server::PeerMessage append = Said(raft::AppendEntries{});
  server::PeerMessage vote = Said(raft::Vote{});
  EXPECT_FALSE(holds.AdmitOrHold(0, 1, &append));
  EXPECT_TRUE(holds.AdmitOrHold(0, 2, &append));
  EXPECT_TRUE(holds.AdmitOrHold(1, 0, &append));
  EXPECT_TRUE(holds.AdmitOrHold(0, 1, &vote));
  holds.BlockLink(0, 2);
  EXPECT_FALSE(holds.AdmitOrHold(0, 2, &vote));
  holds.UnblockAll();
  EXPECT_TRUE(holds.AdmitOrHold(0, 2, &vote));
  EXPECT_TRUE(holds.Release(/*from_target=*/false).empty());
  EXPECT_EQ(holds.Release(/*from_target=*/true).size(), 1u);
  EXPECT_TRUE(holds.AdmitOrHold(0, 1, &append));
}

TEST(Holds, CopiesPassAndCandidaciesOfOthersDoNot) {
  MessageHolds holds;
  holds.SetRule({.target = 2,
                 .is_peer_affected = {true},
                 .from_target = false,
                 .message_groups = kAllMessages,
                 .also_delivers = true});
  holds.set_may_campaign({false, true, true});
  server::PeerMessage stands = Said(raft::RequestVote{});
  server::PeerMessage reply = Said(raft::AppendReply{});
  EXPECT_FALSE(holds.AdmitOrHold(0, 2, &stands));
  EXPECT_TRUE(holds.AdmitOrHold(1, 2, &stands));
  EXPECT_TRUE(holds.AdmitOrHold(0, 2, &reply));
  EXPECT_EQ(holds.Release(/*from_target=*/false).size(), 1u);
}

// The purpose of directed faults: a leader is deposed and leads again while its earlier messages
// are held.
TEST(FaultScript, HalfOfThemMakeOneNodeLeadTwice) {
  int twice = 0;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    const FaultScript script = DrawFaultScript(3, 1, &random);
    const auto elections =
        std::ranges::count(script.stages, Stage::Kind::kElectTarget, &Stage::kind);
    if (elections >= 2) ++twice;
    EXPECT_FALSE(script.is_slow_node[static_cast<size_t>(script.target)]);
  }
  EXPECT_GT(twice, 80);
}

TEST(SimulatedDisk, ThatIsFullHasRoomOnceItIsFreed) {
  SimulatedDisk disk(16 << 10);
  std::string problem;
  disk.Open(Me(), 1, &problem);
  ASSERT_EQ(problem, "");
  disk.Fill(0);
  const server::FreeSpaceReport full = disk.CheckFreeSpace();
  EXPECT_TRUE(full.is_full);
  disk.Unfill();
  const server::FreeSpaceReport freed = disk.CheckFreeSpace();
  EXPECT_FALSE(freed.is_full);
  EXPECT_GE(freed.bytes, full.bytes);
}

TEST(SimulatedDisk, KeepsWhatIsSyncedAndPerhapsTheRest) {
  std::set<size_t> survived;
  for (uint64_t seed = 0; seed < 100; ++seed) {
    Random random(seed);
    std::string problem;
    SimulatedDisk disk(64 << 10);
    disk.Open(Me(), 1, &problem);
    disk.Write(1, {EntryAt(1, 1)}, Index(1));
    disk.BeginSync();
    disk.Write(2, {EntryAt(1, 2), EntryAt(1, 3)}, Index(1));
    EXPECT_EQ(std::get<server::BatchPersisted>(disk.EndSync().front()).batch_number, 1u);
    disk.BeginSync();
    disk.Crash(&random);
    survived.insert(disk.Open(Me(), 1, &problem).recovered.log.size());
    EXPECT_EQ(problem, "");
    EXPECT_TRUE(disk.Contains({Term(1), Index(1)}));
    EXPECT_TRUE(disk.is_idle());
  }
  // Both records are in one sector, which is written as a whole or not at all.
  EXPECT_EQ(survived, (std::set<size_t>{1, 3}));
}

TEST(SimulatedDisk, ASyncCoversAllThatWasWrittenBeforeIt) {
  std::string problem;
  SimulatedDisk disk(64 << 10);
  disk.Open(Me(), 1, &problem);
  disk.Write(1, {EntryAt(1, 1)}, Index(1));
  disk.Write(2, {EntryAt(1, 2)}, Index(1));
  disk.BeginSync();
  EXPECT_EQ(std::get<server::BatchPersisted>(disk.EndSync().front()).batch_number, 2u);
  EXPECT_TRUE(disk.is_idle());
}

TEST(SimulatedDisk, TellsWhatDidNotComeBack) {
  std::string problem;
  Random random(1);
  SimulatedDisk disk(64 << 10);
  disk.Open(Me(), 1, &problem);
  disk.Write(1, {EntryAt(1, 1)}, Index(1));
  disk.BeginSync();
  disk.EndSync();
  disk.SwapInEmptyDisk();
  disk.Crash(&random);
  disk.Open(Me(), 1, &problem);
  EXPECT_NE(problem, "");
}

TEST(Memory, AnEntryReplacesWhatStoodAtItsIndexAndBehind) {
  DurableState memory;
  for (const raft::EntryRef& record :
       {EntryAt(1, 1), EntryAt(1, 2), EntryAt(1, 3), EntryAt(2, 2)}) {
    memory.Apply(record);
  }
  EXPECT_EQ(memory.last(), (raft::LogPosition{Term(2), Index(2)}));
  EXPECT_TRUE(memory.Contains({Term(2), Index(2)}));
  EXPECT_FALSE(memory.Contains({Term(1), Index(2)}));
}

TEST(Clock, RunsAtItsRateAndNeverBack) {
  Clock clock;
  EXPECT_EQ(clock.Read(1'000).us, 1'000);
  clock.SetRate(1'000, 900);
  EXPECT_EQ(clock.Read(2'000).us, 1'900);
  clock.Jump(2'000, Duration{500});
  EXPECT_EQ(clock.Read(2'000).us, 2'400);
  clock.SetRate(2'000, 1'100);
  Time before;
  for (int64_t now = 2'000; now < 4'000; ++now) {
    EXPECT_GE(clock.Read(now), before);
    before = clock.Read(now);
  }
}

TEST(Clock, KnowsWhenItShowsATime) {
  for (const int64_t rate : {900, 1'000, 1'037, 1'100}) {
    Clock clock;
    clock.SetRate(500, rate);
    for (int64_t time = 500; time < 3'000; time += 7) {
      const int64_t at = clock.TrueTimeOf(Time{time});
      EXPECT_GE(clock.Read(at).us, time);
      if (at > 500) {
        EXPECT_LT(clock.Read(at - 1).us, time);
      }
    }
  }
}

TEST(EventQueue, IsOrderedByTimeThenByPlanning) {
  EventQueue queue;
  queue.Push(5, EventKind::kWake, 0, 1);
  queue.Push(3, EventKind::kWake, 0, 2);
  queue.Push(5, EventKind::kWake, 0, 3);
  queue.Push(3, EventKind::kWake, 0, 4);
  std::vector<uint32_t> order;
  while (!queue.empty()) order.push_back(queue.Pop().argument);
  EXPECT_EQ(order, (std::vector<uint32_t>{2, 4, 1, 3}));
}

NetworkPlan Quiet() {
  NetworkPlan plan;
  plan.min_delay = plan.max_delay = Duration{1'000};
  return plan;
}

TEST(EventQueue, ForgetsWhatItIsToldAndKeepsTheOrderOfTheRest) {
  EventQueue events;
  for (const int64_t at : {5, 3, 9, 1, 7}) {
    events.Push(at, at % 3 == 0 ? EventKind::kMessage : EventKind::kWake, 0, 0);
  }
  events.RemoveIf([](const Event& event) { return event.kind == EventKind::kMessage; });
  for (const int64_t at : {1, 5, 7}) EXPECT_EQ(events.Pop().at_us, at);
  EXPECT_TRUE(events.empty());
}

TEST(SimulatedDisk, ACopyIsWhatACrashWouldHaveLeft) {
  SimulatedDisk disk(64 << 10);
  std::string problem;
  disk.Open(Me(), 1, &problem);
  disk.Write(1, {raft::HardState{Term(2), {}}}, {});
  disk.BeginSync();
  disk.EndSync();
  Random random(7);
  SimulatedDisk copy = disk.CrashedCopy(&random);
  disk.Write(2, {raft::HardState{Term(3), {}}}, {});
  disk.BeginSync();
  disk.EndSync();
  EXPECT_EQ(copy.Open(Me(), 1, &problem).recovered.hard_state.term, Term(2));
  EXPECT_EQ(problem, "");
  EXPECT_EQ(disk.durable().hard_state.term, Term(3));
}

TEST(Network, LosesDoublesAndDelaysAsOftenAsItIsTold) {
  NetworkPlan plan = Quiet();
  plan.loss_permille = 300;
  plan.duplication_permille = 500;
  plan.max_late_delay = Duration::Millis(100);
  Network network(plan, 3, 1);
  int lost = 0;
  int doubled = 0;
  for (int i = 0; i < 10'000; ++i) {
    const Network::Arrivals arrivals = network.Send(0, 1, 0);
    lost += arrivals.empty() ? 1 : 0;
    doubled += arrivals.size() == 2 ? 1 : 0;
  }
  EXPECT_NEAR(lost, 3'000, 200);
  EXPECT_NEAR(doubled, 3'500, 200);
}

TEST(Network, EveryPartitionCutsSomeLinkAndEndsWhole) {
  std::set<std::string> shapes;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    Network network(Quiet(), 5, 1);
    shapes.insert(network.Partition(/*leader=*/2, &random).substr(0, 5));
    network.Unpartition();
    for (int a = 0; a < 5; ++a) {
      for (int b = 0; b < 5; ++b) EXPECT_FALSE(network.IsCut(a, b));
    }
  }
  EXPECT_GE(shapes.size(), 8u);  // split, ring, leader; one-way and bridge for several nodes
}

TEST(Network, AClogHoldsBackOneLink) {
  Network network(Quiet(), 3, 1);
  network.Clog(0, 1, 5'000'000);
  EXPECT_EQ(network.Send(0, 1, 0).front(), 5'001'000);
  EXPECT_EQ(network.Send(1, 0, 0).front(), 1'000);
  network.Heal({true, true, true});
  EXPECT_EQ(network.Send(0, 1, 0).front(), 1'000);
}

}  // namespace
}  // namespace tidemark::simulation
