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

RunResult RunOnce(const Settings& settings) { return Simulation(settings).Run(); }

// Runs the first `count` seeds whose plans are `wanted`, none of which may fail, and sums them up.
template <typename Wanted>
RunResult RunSome(Settings settings, int count, const Wanted& wanted) {
  RunResult sums;
  for (settings.seed = 1; count > 0 && settings.seed <= 2'000; ++settings.seed) {
    if (!wanted(DrawPlan(settings))) continue;
    --count;
    const RunResult result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << "seed " << settings.seed << ": " << result.violation->text;
    AddCounts(result, &sums);
  }
  EXPECT_EQ(count, 0) << "too few seeds have such a plan";
  return sums;
}

bool Reached(const RunResult& result, std::string_view coverage_point) {
  for (size_t i = 0; i < CoveragePoints().size(); ++i) {
    if (CoveragePoints()[i].name == coverage_point) return result.coverage.coverage_points[i];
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
    const RunResult once = RunOnce(settings);
    const RunResult twice = RunOnce(settings);
    EXPECT_EQ(once.trace_hash, twice.trace_hash) << "seed " << seed;
    EXPECT_EQ(once.event_count, twice.event_count);
    hashes.insert(once.trace_hash);
  }
  EXPECT_EQ(hashes.size(), 20u);
}

TEST(Simulation, DoesRealWork) {
  Settings settings;
  settings.workload = Workload::kRegisters;
  settings.node_count = 5;
  settings.fault_mask = kNoFaults;
  settings.sim_seconds = 20;
  const RunResult result = RunOnce(settings);
  EXPECT_FALSE(result.violation) << result.violation->text;
  EXPECT_EQ(result.election_count, 1u);
  EXPECT_EQ(result.injection_count, 0u);
  EXPECT_GT(result.clients.invoked_calls, 1'500u);
  EXPECT_GT(result.clients.ok_calls, result.clients.invoked_calls * 8 / 10);
  EXPECT_GT(result.clients.session_reads, 400u);
  EXPECT_GT(result.clients.follower_reads, 100u);
  EXPECT_GT(result.clients.linearizable_reads, 150u);
  EXPECT_GT(result.committed_entries, 500u);
}

// Without faults, expiries and changes must also come in time.
TEST(Simulation, ClientsScanWatchAndLetKeysExpire) {
  const RunResult sums = RunSome({.sim_seconds = 5,
                                  .fault_mask = kNoFaults,
                                  .checks_liveness = false,
                                  .workload = Workload::kStore},
                                 10, [](const Plan&) { return true; });
  EXPECT_GT(sums.clients.scan_pages, 100u);
  EXPECT_GT(sums.clients.received_changes, 100u);
  EXPECT_GT(sums.clients.expiries, 50u);
  EXPECT_GT(sums.clients.bounded_reads, 100u);
  EXPECT_GT(sums.clients.failed_conditions, 20u);
}

TEST(Simulation, KeysExpireInTimeThroughOutagesOfTheWholeCluster) {
  const Settings settings{
      .sim_seconds = 20, .fault_mask = kCrash | kPause | kClockSkew, .workload = Workload::kStore};
  for (const bool has_wrong_clock : {false, true}) {
    const RunResult sums = RunSome(settings, 8, [&](const Plan& plan) {
      return plan.cluster_outages &&
             plan.cluster_outages->machine_with_wrong_clock.has_value() == has_wrong_clock;
    });
    EXPECT_GT(sums.clients.expiries, 100u);
    EXPECT_GT(sums.fault_counts[BitIndexOf(kCrash)], 5u);
    EXPECT_GT(sums.fault_counts[BitIndexOf(kPause)], 2u);
    EXPECT_EQ(sums.fault_counts[BitIndexOf(kClockSkew)] > 0, has_wrong_clock);
  }
}

TEST(Simulation, ReplicasAnswerFromTheirCopiesAndInTime) {
  const RunResult sums = RunSome({.sim_seconds = 3,
                                  .fault_mask = kNoFaults,
                                  .checks_liveness = false,
                                  .workload = Workload::kReplicas},
                                 10, [](const Plan&) { return true; });
  EXPECT_GT(sums.replicas.local_replies, 200u);
  EXPECT_GT(sums.replicas.forwarded_requests, 200u);
  EXPECT_EQ(sums.replicas.copy_drops, 0u);
}

TEST(Simulation, ReplicasDropTheCopiesOfAHistoryThatWasReplaced) {
  const RunResult sums =
      RunSome({.sim_seconds = 5,
               .fault_mask = kRestoredDisks | kForcedCluster,
               .workload = Workload::kReplicas},
              10, [](const Plan& plan) { return plan.injection_interval.us < 1'000'000; });
  EXPECT_GT(sums.replicas.copy_drops, 5u);
  EXPECT_GT(sums.replicas.lost_history_replies, 0u);
}

TEST(Simulation, TheLevelIsRaisedWhileClientsWork) {
  const RunResult sums =
      RunSome({.sim_seconds = 10, .fault_mask = kCrash}, 5,
              [](const Plan& plan) { return plan.store && plan.store->upgrade_at_us; });
  EXPECT_TRUE(sums.coverage.replies[CoverageIndexOf(protocol::Reason::kLevelTooLow)]);
  EXPECT_GT(sums.clients.scan_pages, 20u);
}

TEST(Simulation, AThirdOfTheSeedsRunWithProductionDefaults) {
  const server::Options serve = flags::DefaultServeOptions();
  const auto count = [&](Settings settings) {
    int seeds = 0;
    for (settings.seed = 1; settings.seed <= 900; ++settings.seed) {
      const server::Options options = DrawPlan(settings).options;
      seeds += options.keep_fresh == serve.keep_fresh && options.wait_from_reply &&
               options.raft.fast_reads && options.raft.heartbeat == serve.raft.heartbeat &&
               options.mode == serve.mode &&
               options.applied_bytes_per_step == serve.applied_bytes_per_step;
    }
    return seeds;
  };
  EXPECT_NEAR(count({}), 300, 40);
  EXPECT_EQ(count({.serve_options = true}), 900);
  EXPECT_EQ(count({.serve_options = false}), 0);
}

TEST(Simulation, ThePreferredNodeBecomesLeaderAutomatically) {
  const Settings settings{.sim_seconds = 15,
                          .node_count = 3,
                          .fault_mask = kTransfer | kClockSkew,
                          .serve_options = true};
  const RunResult sums = RunSome(settings, 2, [](const Plan& plan) {
    return plan.options.raft.preferred_leaders == std::vector<NodeId>{"n3"} &&
           !plan.HasInjection(InjectionKind::kTransfer);
  });
  EXPECT_TRUE(Reached(sums, "a preferred voter took the leadership over"));
}

TEST(Simulation, TheLimitOnCachedReadResultsSurvivesRestarts) {
  const RunResult sums =
      RunSome({.sim_seconds = 10, .serve_options = true}, 8, [](const Plan& plan) {
        return plan.limits_kept_reads && plan.write_id_percent >= 70 &&
               plan.duplicate_request_permille > 50 && plan.HasInjection(InjectionKind::kCrash) &&
               plan.injection_interval.us < 1'000'000;
      });
  EXPECT_TRUE(
      Reached(sums, "a retried transaction had lost its values to the limit for kept reads"));
  EXPECT_TRUE(Reached(sums, "a node started with a limit for kept reads"));
}

TEST(Simulation, FaultsHappenAndElectionsFollow) {
  Settings settings;
  settings.node_count = 5;
  uint64_t elections = 0;
  uint64_t faults = 0;
  for (settings.seed = 1; settings.seed <= 10; ++settings.seed) {
    const RunResult result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << result.violation->text;
    elections += result.election_count;
    faults += result.injection_count;
  }
  EXPECT_GT(elections, 30u);
  EXPECT_GT(faults, 100u);
}

TEST(Simulation, EverySizeOfCluster) {
  for (int nodes = 1; nodes <= kMaxNodes; ++nodes) {
    Settings settings;
    settings.node_count = nodes;
    settings.sim_seconds = 10;
    const RunResult result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << nodes << " nodes: " << result.violation->text;
    EXPECT_GT(result.committed_entries, 10u) << nodes << " nodes";
  }
}

// At the end of each run the members are those that operators have asked for.
TEST(Simulation, OperatorsChangeTheMembers) {
  Settings settings;
  settings.fault_mask = kMemberChanges | kCrash | kWipe;
  settings.sim_seconds = 20;
  uint64_t changes = 0;
  for (settings.seed = 1; settings.seed <= 25; ++settings.seed) {
    const RunResult result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << "seed " << settings.seed << ": " << result.violation->text;
    EXPECT_EQ(result.runs_without_quorum, 0u) << "seed " << settings.seed;
    changes += result.fault_counts[BitIndexOf(kMemberChanges)];
  }
  EXPECT_GT(changes, 20u);
}

TEST(Simulation, ProgramsHaveSeveralCallsUnderWayAndAskForTheStatus) {
  Settings settings;
  settings.fault_mask = kSharedSessions | kCrash;
  settings.sim_seconds = 3;
  ProgramCounters sums;
  for (settings.seed = 1; settings.seed <= 20; ++settings.seed) {
    const RunResult result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << "seed " << settings.seed << ": " << result.violation->text;
    sums.served_calls += result.programs.served_calls;
    sums.concurrent_calls += result.programs.concurrent_calls;
    sums.status_replies += result.programs.status_replies;
  }
  EXPECT_GT(sums.served_calls, 100u);
  EXPECT_GT(sums.concurrent_calls, 10u);
  EXPECT_GT(sums.status_replies, 10u);
}

TEST(Simulation, SessionsAreServedOrRefusedWhereDisksGoBack) {
  const RunResult sums =
      RunSome({.sim_seconds = 10}, 10, [](const Plan& plan) { return plan.has_rewinds; });
  EXPECT_GT(sums.fault_counts[BitIndexOf(kRewind)], 10u);
  EXPECT_GT(sums.programs.served_calls, 1'000u);
  EXPECT_GT(sums.programs.refused_calls, 10u);
}

TEST(Simulation, AMajorityGoesOnWithAChangeThatWasInterrupted) {
  const RunResult sums = RunSome({.sim_seconds = 10}, 10, [](const Plan& plan) {
    return std::ranges::count(plan.injection_kinds, InjectionKind::kInterruption) > 0;
  });
  EXPECT_GT(sums.fault_counts[BitIndexOf(kMemberChanges)], 10u);
  EXPECT_GT(sums.election_count, 20u);
  EXPECT_EQ(sums.runs_without_quorum, 0u);
}

TEST(Simulation, ASlowClusterKeepsItsLeader) {
  const RunResult sums = RunSome({.sim_seconds = 1, .node_count = 3}, 4, [](const Plan& plan) {
    return plan.slowness && plan.slowness->has_no_other_faults &&
           plan.slowness->max_hop_us() > 1'000'000;
  });
  EXPECT_EQ(sums.fault_counts[BitIndexOf(kSlowCluster)], 4u);
  EXPECT_GT(sums.clients.ok_calls, 100u);
}

TEST(Simulation, OthersMakeProgressBesideGreedyReaders) {
  int runs = 0;
  for (Settings settings{.sim_seconds = 4}; runs < 5 && settings.seed < 2'000; ++settings.seed) {
    if (!DrawPlan(settings).greedy_reader) continue;
    ++runs;
    const RunResult result = RunOnce(settings);
    EXPECT_FALSE(result.violation) << "seed " << settings.seed << ": " << result.violation->text;
    EXPECT_GT(result.greedy_scans, 200u) << "seed " << settings.seed;
    EXPECT_GT(result.clients.ok_calls, 50u) << "seed " << settings.seed;
  }
  EXPECT_EQ(runs, 5);
}

TEST(Simulation, AWaitForAMadeUpPositionIsExcusedAsOneForAMadeUpSession) {
  Call call{.function = check::Function::kChanges,
            .store_options = std::make_unique<StoreOptions>()};
  call.store_options->bounds.if_behind = protocol::IfBehind::kWait;
  EXPECT_FALSE(MayWaitUntilTimeout(call, /*request_catch_up=*/false));
  call.store_options->since_may_be_refused = true;
  EXPECT_TRUE(MayWaitUntilTimeout(call, /*request_catch_up=*/false));
  EXPECT_FALSE(MayWaitUntilTimeout(call, /*request_catch_up=*/true));
}

TEST(Simulation, NodesFindEachOtherWhereProcessesMove) {
  const RunResult sums =
      RunSome({.sim_seconds = 10}, 10, [](const Plan& plan) { return plan.spare_count > 0; });
  EXPECT_GT(sums.fault_counts[BitIndexOf(kMoves)], 30u);
  EXPECT_GT(sums.committed_entries, 500u);
}

TEST(Simulation, MessagesThatPassTheCodecMakeTheSameRun) {
  Settings settings;
  settings.seed = 250;  // every hundredth seed uses the codec
  settings.sim_seconds = 5;
  const RunResult result = RunOnce(settings);
  EXPECT_FALSE(result.violation) << result.violation->text;
  EXPECT_GT(result.message_count, 100u);
}

TEST(Simulation, WhatIsLeftOutDoesNotHappen) {
  Settings settings;
  settings.node_count = 3;
  settings.sim_seconds = 10;
  settings.checks_liveness = false;
  settings.fault_mask &= ~kMemberChanges;  // whose operators are clients, too
  settings.omitted_operations.assign(100'000, true);
  const RunResult quiet = RunOnce(settings);
  EXPECT_EQ(quiet.clients.invoked_calls, 0u);
  EXPECT_EQ(quiet.committed_entries, 0u);
  settings.omitted_operations.assign(501, true);
  const RunResult late = RunOnce(settings);
  EXPECT_GT(late.clients.invoked_calls, 0u);
  EXPECT_GT(late.operation_count, 501u);
}

}  // namespace
}  // namespace tidemark::simulation
