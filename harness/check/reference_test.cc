// Compares the checkers with one another, on correct histories in which one thing was changed.
#include <algorithm>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "gtest/gtest.h"
#include "harness/check/describe.h"
#include "harness/check/report.h"
#include "harness/check/search.h"
#include "harness/check/sessions.h"
#include "harness/check/testing/history_builder.h"
#include "harness/check/testing/permutations.h"
#include "harness/check/testing/random_history.h"
#include "harness/check/witness.h"

namespace tidemark::check {
namespace {

constexpr uint64_t kReferenceSteps = 1'000'000;
constexpr uint64_t kSeedsWithoutCounters = 20'000;
constexpr uint64_t kReferenceSeeds = 30'000;

enum class Verdict { kOk, kBroken, kUnknown };

Verdict Witness(const History& history) {
  const std::vector<Violation> violations = CheckWitness(history);
  if (violations.empty()) return Verdict::kOk;
  return violations[0].check == "unknown" ? Verdict::kUnknown : Verdict::kBroken;
}
bool SearchFindsOrder(const History& history) { return !SearchForOrder(history, kReferenceSteps); }

// Returns the earliest time at which the operation can have been invoked, as its session has one at
// a time.
int64_t Earliest(const std::vector<Operation>& operations, const Operation& op) {
  int64_t earliest = INT64_MIN;
  for (const Operation* before = operations.data(); before != &op; ++before) {
    if (before->session != op.session) continue;
    earliest = before->returned == kNever ? before->invoked : before->returned;
  }
  return earliest;
}

// Changes one operation. The result may still be a possible history.
void Spoil(Random* random, History* history) {
  std::vector<Operation>& operations = history->operations();
  const int64_t last = static_cast<int64_t>(operations.size()) - 1;
  Operation& op = operations[random->Between(0, last)];
  const Operation& other = operations[random->Between(0, last)];
  switch (random->Between(0, 5)) {
    case 0:  // a stale, lost or invented value
      if (op.function == Function::kRead || other.value != kMissing) op.value = other.value;
      return;
    case 1:
      if (op.index != 0) op.index = other.index;
      return;
    case 2:
      op.invoked = std::max(op.invoked - random->Between(0, 50), Earliest(operations, op));
      return;
    case 3:
      if (op.outcome != Outcome::kOk) return;
      op.returned = std::max(op.invoked, op.returned - random->Between(0, 20));
      return;
    case 4:  // loses an effect
      if (op.function != Function::kTxn) op.key = other.key;
      return;
    default:
      if (op.txn_id != 0 && other.value != kMissing) {
        history->txn(op.txn_id - 1)[0].value = other.value;
      }
  }
}

History Small(uint64_t seed) {
  RandomHistoryOptions options;
  options.seed = seed;
  options.session_count = 3;
  options.key_count = 2;
  options.operation_count = 5 + static_cast<int>(seed % 3);
  options.indeterminate_percent = 30;
  options.with_ryw_reads = false;
  options.with_txns = seed % 2 == 0;
  options.with_appends = seed % 4 == 0;
  options.with_counters = seed > kSeedsWithoutCounters;
  options.report_read_index = seed % 3 == 0;
  options.report_indeterminate_index = seed % 5 != 0;
  options.with_cas_from_nothing = seed % 7 == 0;
  options.clock_resolution = seed % 11 < 5 ? 25 : 1;
  History history = RandomHistory(options);
  for (Operation& op : history.operations()) op.found_nothing &= seed % 13 < 6;
  return history;
}

History SmallAndSpoilt(uint64_t seed) {
  History history = Small(seed);
  Random random(seed);
  Spoil(&random, &history);
  if (seed % 3 == 0) Spoil(&random, &history);
  std::vector<Operation>& operations = history.operations();
  std::ranges::stable_sort(operations, {}, &Operation::invoked);
  return history;
}

std::string Dump(uint64_t seed, const History& history) {
  std::string text = "seed " + std::to_string(seed);
  for (size_t i = 0; i < history.operations().size(); ++i) {
    text += "\n" + Describe(history, i).text;
  }
  return text;
}

TEST(Reference, SearchAndEveryPermutation) {
  int broken = 0;
  for (uint64_t seed = 1; seed <= kReferenceSeeds; ++seed) {
    const History history = SmallAndSpoilt(seed);
    const bool some = SomeOrderExplains(history, false);
    broken += some ? 0 : 1;
    ASSERT_EQ(SearchFindsOrder(history), some) << Dump(seed, history);
  }
  EXPECT_GT(broken, 500);
}

TEST(Reference, WitnessAndEveryPermutationInTheOrderOfTheLog) {
  int broken = 0;
  int unknown[2] = {};  // without counters, and with them
  for (uint64_t seed = 1; seed <= kReferenceSeeds; ++seed) {
    const History history = SmallAndSpoilt(seed);
    const Verdict verdict = Witness(history);
    if (verdict == Verdict::kUnknown) {
      ++unknown[seed > kSeedsWithoutCounters ? 1 : 0];
      continue;
    }
    broken += verdict == Verdict::kBroken ? 1 : 0;
    ASSERT_EQ(verdict == Verdict::kOk, SomeOrderExplains(history, true)) << Dump(seed, history);
  }
  EXPECT_GT(broken, 500);
  EXPECT_LT(unknown[0], 2000);
  EXPECT_LT(unknown[1], 5000) << "a batch read without an index has no place";
}

TEST(Reference, NoCheckObjectsToCountersAndBatchReads) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    const History history = RandomHistory({.seed = seed,
                                           .operation_count = 60,
                                           .with_txns = true,
                                           .with_appends = seed % 2 == 0,
                                           .with_counters = true,
                                           .report_read_index = seed % 3 != 0,
                                           .report_indeterminate_index = seed % 5 != 0});
    const std::vector<Violation> violations = CheckHistory(history, {.search_exhaustively = true});
    ASSERT_TRUE(violations.empty()) << violations[0].text << "\n" << Dump(seed, history);
  }
}

TEST(Reference, NoCheckAccusesAHistoryWithRepeatedValuesAndTimeouts) {
  for (uint64_t seed = 1; seed <= 10'000; ++seed) {
    History history = RandomHistory({.seed = seed,
                                     .key_count = 2,
                                     .operation_count = 30,
                                     .distinct_values = seed % 2 == 0 ? 3 : 12,
                                     .indeterminate_percent = 20,
                                     .with_txns = seed % 3 == 0,
                                     .with_counters = seed % 9 == 0,
                                     .clock_resolution = seed % 5 == 0 ? 25 : 1});
    // Leave out none, some or all of the indexes.
    Random random(seed);
    const auto percent = static_cast<int64_t>(seed % 7 * 20);
    for (Operation& op : history.operations()) {
      if (random.Between(1, 100) > percent) continue;
      op.index = 0;
      op.min_index = 0;
    }
    const std::vector<Violation> violations =
        CheckHistory(history, {.search_exhaustively = seed % 11 == 0});
    ASSERT_TRUE(violations.empty()) << violations[0].text << "\n" << Dump(seed, history);
  }
}

TEST(Reference, WhatHasAWitnessIsFoundBySearch) {
  int broken = 0;
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    RandomHistoryOptions options;
    options.seed = seed;
    options.with_txns = options.with_appends = seed % 2 == 0;
    History history = RandomHistory(options);
    Random random(seed);
    Spoil(&random, &history);
    std::ranges::stable_sort(history.operations(), {}, &Operation::invoked);
    const std::optional<Violation> violation = SearchForOrder(history, kReferenceSteps);
    if (!violation || violation->check == "unknown") continue;
    ++broken;
    ASSERT_NE(Witness(history), Verdict::kOk) << seed << ": " << violation->text;
  }
  EXPECT_GT(broken, 40);
}

}  // namespace
}  // namespace tidemark::check
