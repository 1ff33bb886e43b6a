// Tests that a run can be repeated exactly, that it does real work, and that it notices violations.
#include "verification/simulation/simulation.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>

#include "gtest/gtest.h"
#include "node/flags/serve_options.h"
#include "verification/simulation/campaign/coverage_points.h"
#include "verification/simulation/campaign/result_line.h"

namespace tidemark::simulation {
namespace {

Result RunOnce(const Settings& settings) { return Simulation(settings).Run(); }

// Runs the first `count` seeds whose plans are `wanted`, none of which may fail, and sums them up.
template <typename Wanted>
Result RunSome(Settings settings, int count, const Wanted& wanted) {
  Result sums;
  for (settings.seed = 1; count > 0 && settings.seed <= 2'000; ++settings.seed) {
    if (!wanted(DrawPlan(settings))) continue;
    --count;
    const Result result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << "seed " << settings.seed << ": " << result.violation->text;
    AddCounts(result, &sums);
  }
  EXPECT_EQ(count, 0) << "too few seeds have such a plan";
  return sums;
}

bool Reached(const Result& result, std::string_view coverage_point) {
  for (size_t i = 0; i < CoveragePoints().size(); ++i) {
    if (CoveragePoints()[i].name == coverage_point) return result.reached.coverage_points[i];
  }
  ADD_FAILURE() << "there is no such coverage point: " << coverage_point;
  return false;
}

TEST(Simulation, RepeatsToTheBit) {
  std::set<uint64_t> hashes;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Settings settings;
    settings.seed = seed;
    settings.sim_seconds = 5;
    const Result once = RunOnce(settings);
    const Result twice = RunOnce(settings);
    EXPECT_EQ(once.trace_hash, twice.trace_hash) << "seed " << seed;
    EXPECT_EQ(once.events, twice.events);
    hashes.insert(once.trace_hash);
  }
  EXPECT_EQ(hashes.size(), 20u);
}

TEST(Simulation, DoesRealWork) {
  Settings settings;
  settings.workload = Workload::kRegisters;
  settings.nodes = 5;
  settings.faults = kNoFaults;
  settings.sim_seconds = 20;
  const Result result = RunOnce(settings);
  EXPECT_FALSE(result.violation) << result.violation->text;
  EXPECT_EQ(result.elections, 1u);
  EXPECT_EQ(result.faults, 0u);
  EXPECT_GT(result.clients.invoked, 1'500u);
  EXPECT_GT(result.clients.ok, result.clients.invoked * 8 / 10);
  EXPECT_GT(result.clients.session_reads, 400u);
  EXPECT_GT(result.clients.follower_reads, 100u);
  EXPECT_GT(result.clients.linearizable_reads, 150u);
  EXPECT_GT(result.committed, 500u);
}

// Without faults, expiries and changes must also come in time.
TEST(Simulation, ClientsScanWatchAndLetKeysExpire) {
  const Result sums = RunSome(
      {.sim_seconds = 5, .faults = kNoFaults, .liveness = false, .workload = Workload::kStore}, 10,
      [](const Plan&) { return true; });
  EXPECT_GT(sums.clients.pages, 100u);
  EXPECT_GT(sums.clients.changes, 100u);
  EXPECT_GT(sums.clients.expiries, 50u);
  EXPECT_GT(sums.clients.bounded, 100u);
  EXPECT_GT(sums.clients.mismatches, 20u);
}

TEST(Simulation, ReplicasAnswerFromTheirCopiesAndInTime) {
  const Result sums = RunSome(
      {.sim_seconds = 3, .faults = kNoFaults, .liveness = false, .workload = Workload::kReplicas},
      10, [](const Plan&) { return true; });
  EXPECT_GT(sums.replicas.local, 200u);
  EXPECT_GT(sums.replicas.forwarded, 200u);
  EXPECT_EQ(sums.replicas.drops, 0u);
}

TEST(Simulation, ReplicasDropTheCopiesOfAHistoryThatWasReplaced) {
  const Result sums =
      RunSome({.sim_seconds = 5, .faults = kRestored | kForced, .workload = Workload::kReplicas},
              10, [](const Plan& plan) { return plan.injection_interval.us < 1'000'000; });
  EXPECT_GT(sums.replicas.drops, 5u);
  EXPECT_GT(sums.replicas.lost, 0u);
}

TEST(Simulation, TheLevelIsRaisedWhileClientsWork) {
  const Result sums = RunSome({.sim_seconds = 10, .faults = kCrash}, 5, [](const Plan& plan) {
    return plan.store && plan.store->upgrade_us;
  });
  EXPECT_TRUE(sums.reached.told[NumberOf(protocol::Reason::kLevelTooLow)]);
  EXPECT_GT(sums.clients.pages, 20u);
}

TEST(Simulation, AThirdOfTheSeedsRunWithProductionDefaults) {
  const server::Options serve = flags::DefaultServeOptions();
  const auto count = [&](Settings settings) {
    int seeds = 0;
    for (settings.seed = 1; settings.seed <= 900; ++settings.seed) {
      const server::Options options = DrawPlan(settings).options;
      seeds += options.keep_fresh == serve.keep_fresh && options.wait_from_reply &&
               options.raft.fast_reads && options.raft.heartbeat == serve.raft.heartbeat &&
               options.applied_bytes_per_step == serve.applied_bytes_per_step;
    }
    return seeds;
  };
  EXPECT_NEAR(count({}), 300, 40);
  EXPECT_EQ(count({.serve_options = true}), 900);
  EXPECT_EQ(count({.serve_options = false}), 0);
}

TEST(Simulation, ThePreferredNodeBecomesLeaderAutomatically) {
  const Settings settings{
      .sim_seconds = 15, .nodes = 3, .faults = kTransfer | kClock, .serve_options = true};
  const Result sums = RunSome(settings, 2, [](const Plan& plan) {
    return plan.options.raft.preferred_leaders == std::vector<NodeId>{"n3"} &&
           !plan.Has(InjectionKind::kTransfer);
  });
  EXPECT_TRUE(Reached(sums, "a preferred voter took the leadership over"));
}

TEST(Simulation, TheLimitOnCachedReadResultsSurvivesRestarts) {
  const Result sums = RunSome({.sim_seconds = 10, .serve_options = true}, 8, [](const Plan& plan) {
    return plan.limits_kept_reads && plan.once_percent >= 70 && plan.doubling_permille > 50 &&
           plan.Has(InjectionKind::kCrash) && plan.injection_interval.us < 1'000'000;
  });
  EXPECT_TRUE(
      Reached(sums, "a retried transaction had lost its values to the limit for kept reads"));
  EXPECT_TRUE(Reached(sums, "a node started with a limit for kept reads"));
}

TEST(Simulation, FaultsHappenAndElectionsFollow) {
  Settings settings;
  settings.nodes = 5;
  uint64_t elections = 0;
  uint64_t faults = 0;
  for (settings.seed = 1; settings.seed <= 10; ++settings.seed) {
    const Result result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << result.violation->text;
    elections += result.elections;
    faults += result.faults;
  }
  EXPECT_GT(elections, 30u);
  EXPECT_GT(faults, 100u);
}

TEST(Simulation, EverySizeOfCluster) {
  for (int nodes = 1; nodes <= kMaxNodes; ++nodes) {
    Settings settings;
    settings.nodes = nodes;
    settings.sim_seconds = 10;
    const Result result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << nodes << " nodes: " << result.violation->text;
    EXPECT_GT(result.committed, 10u) << nodes << " nodes";
  }
}

// At the end of each run the members are those that operators have asked for.
TEST(Simulation, OperatorsChangeTheMembers) {
  Settings settings;
  settings.faults = kMembers | kCrash | kWipe;
  settings.sim_seconds = 20;
  uint64_t changes = 0;
  for (settings.seed = 1; settings.seed <= 25; ++settings.seed) {
    const Result result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << "seed " << settings.seed << ": " << result.violation->text;
    EXPECT_EQ(result.lost, 0u) << "seed " << settings.seed;
    changes += result.played[Place(kMembers)];
  }
  EXPECT_GT(changes, 20u);
}

TEST(Simulation, ProgramsHaveSeveralCallsUnderWayAndAskForTheStatus) {
  Settings settings;
  settings.faults = kSharing | kCrash;
  settings.sim_seconds = 3;
  ProgramCounters sums;
  for (settings.seed = 1; settings.seed <= 20; ++settings.seed) {
    const Result result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << "seed " << settings.seed << ": " << result.violation->text;
    sums.served += result.programs.served;
    sums.together += result.programs.together;
    sums.statuses += result.programs.statuses;
  }
  EXPECT_GT(sums.served, 100u);
  EXPECT_GT(sums.together, 10u);
  EXPECT_GT(sums.statuses, 10u);
}

TEST(Simulation, SessionsAreServedOrRefusedWhereDisksGoBack) {
  const Result sums =
      RunSome({.sim_seconds = 10}, 10, [](const Plan& plan) { return plan.rewinds; });
  EXPECT_GT(sums.played[Place(kRewind)], 10u);
  EXPECT_GT(sums.programs.served, 1'000u);
  EXPECT_GT(sums.programs.refused, 10u);
}

TEST(Simulation, AMajorityGoesOnWithAChangeThatWasInterrupted) {
  const Result sums = RunSome({.sim_seconds = 10}, 10, [](const Plan& plan) {
    return std::count(plan.injections.begin(), plan.injections.end(),
                      InjectionKind::kInterruption) > 0;
  });
  EXPECT_GT(sums.played[Place(kMembers)], 10u);
  EXPECT_GT(sums.elections, 20u);
  EXPECT_EQ(sums.lost, 0u);
}

TEST(Simulation, ASlowClusterKeepsItsLeader) {
  const Result sums = RunSome({.sim_seconds = 1, .nodes = 3}, 4, [](const Plan& plan) {
    return plan.slow && plan.slow->healthy && plan.slow->hop_us() > 1'000'000;
  });
  EXPECT_EQ(sums.played[Place(kSlow)], 4u);
  EXPECT_GT(sums.clients.ok, 100u);
}

TEST(Simulation, OthersMakeProgressBesideGreedyReaders) {
  int runs = 0;
  for (Settings settings{.sim_seconds = 4}; runs < 5 && settings.seed < 2'000; ++settings.seed) {
    if (!DrawPlan(settings).greedy) continue;
    ++runs;
    const Result result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << "seed " << settings.seed << ": " << result.violation->text;
    EXPECT_GT(result.greedy_scans, 200u) << "seed " << settings.seed;
    EXPECT_GT(result.clients.ok, 50u) << "seed " << settings.seed;
  }
  EXPECT_EQ(runs, 5);
}

TEST(Simulation, AWaitForAMadeUpPositionIsExcusedAsOneForAMadeUpSession) {
  Call call{.function = check::Function::kChanges, .extras = std::make_unique<Extras>()};
  call.extras->bounds.if_behind = protocol::IfBehind::kWait;
  EXPECT_FALSE(MayWaitInVain(call, /*request_catch_up=*/false));
  call.extras->since_may_be_refused = true;
  EXPECT_TRUE(MayWaitInVain(call, /*request_catch_up=*/false));
  EXPECT_FALSE(MayWaitInVain(call, /*request_catch_up=*/true));
}

TEST(Simulation, NodesFindEachOtherWhereProcessesMove) {
  const Result sums =
      RunSome({.sim_seconds = 10}, 10, [](const Plan& plan) { return plan.spares > 0; });
  EXPECT_GT(sums.played[Place(kMoves)], 30u);
  EXPECT_GT(sums.committed, 500u);
}

TEST(Simulation, MessagesThatPassTheCodecMakeTheSameRun) {
  Settings settings;
  settings.seed = 250;  // every hundredth seed uses the codec
  settings.sim_seconds = 5;
  const Result result = RunOnce(settings);
  EXPECT_FALSE(result.violation) << result.violation->text;
  EXPECT_GT(result.messages, 100u);
}

TEST(Simulation, WhatIsLeftOutDoesNotHappen) {
  Settings settings;
  settings.nodes = 3;
  settings.sim_seconds = 10;
  settings.liveness = false;
  settings.faults &= ~kMembers;  // whose operators are clients, too
  settings.without_operations.assign(100'000, true);
  const Result quiet = RunOnce(settings);
  EXPECT_EQ(quiet.clients.invoked, 0u);
  EXPECT_EQ(quiet.committed, 0u);
  settings.without_operations.assign(501, true);
  const Result late = RunOnce(settings);
  EXPECT_GT(late.clients.invoked, 0u);
  EXPECT_GT(late.operations, 501u);
}

}  // namespace
}  // namespace tidemark::simulation
