// Random commands are applied to a fork, then to its base: both must give the same results.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/state_machine.h"
#include "node/kv/testing/command_generator.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::ApplyResult;
using protocol::Change;
using protocol::KeyMeta;
using protocol::LogIndex;
using protocol::SessionRefused;

namespace {

// The visible state of a machine.
struct Seen {
  std::vector<std::string> values;
  std::vector<std::optional<KeyMeta>> metas;
  size_t expiring = 0;
  size_t size = 0;
  uint64_t hash = 0;
  size_t outcomes = 0;
  bool operator==(const Seen&) const = default;
};

Seen Look(const StateMachine& machine, const CommandGenerator& generator) {
  Seen seen;
  for (const std::string& key : generator.keys()) {
    const std::optional<std::string_view> value = machine.Get(key);
    seen.values.push_back(std::string(value.value_or("(missing)")));
    seen.metas.push_back(machine.MetaOf(key));
  }
  seen.expiring = machine.expiring_count();
  seen.size = machine.size();
  seen.hash = machine.Hash();
  seen.outcomes =
      machine.writers().nodes().outcome_count() + machine.writers().clients().outcome_count();
  return seen;
}

// How often a fork lost something that its base still had: those are the cases that can go wrong.
struct ForkCounts {
  int keys = 0;
  int expired = 0;
  int writers = 0;
  int outcomes = 0;
  int sessions_refused = 0;
};

void CountGone(const WriterSet& base, const WriterSet& fork, ForkCounts* counts) {
  base.ForEach([&](LogIndex index, const Writer& writer) {
    const Writer* ahead = fork.Find(index);
    if (ahead == nullptr) ++counts->writers;
    for (uint64_t seq = 0; ahead != nullptr && seq < 100; ++seq) {
      if (writer.outcomes.Find(seq) == nullptr) continue;
      if (ahead->outcomes.Find(seq) == nullptr) ++counts->outcomes;
    }
  });
}

void CountGone(const StateMachine& base, const StateMachine& fork,
               const CommandGenerator& generator, ForkCounts* counts) {
  for (const std::string& key : generator.keys()) {
    if (base.Get(key).has_value() && !fork.Get(key).has_value()) ++counts->keys;
  }
  CountGone(base.writers().nodes(), fork.writers().nodes(), counts);
  CountGone(base.writers().clients(), fork.writers().clients(), counts);
}

// Applies `steps`, the first of which is at index `first`, to a fork of `machine` and then to
// `machine` itself.
void RunAhead(const std::vector<Step>& steps, LogIndex first, const CommandGenerator& generator,
              StateMachine* machine, ForkCounts* counts) {
  const Seen before = Look(*machine, generator);
  StateMachine fork(machine);
  ASSERT_EQ(Look(fork, generator), before);
  std::vector<std::pair<ApplyResult, Seen>> ahead;
  for (size_t i = 0; i < steps.size(); ++i) {
    const ApplyResult applied = ApplyStep(first + i, steps[i], &fork);
    ahead.emplace_back(applied, Look(fork, generator));
    if (std::holds_alternative<SessionRefused>(applied.outcome.result)) ++counts->sessions_refused;
  }
  ASSERT_EQ(Look(*machine, generator), before) << "the base was changed";
  CountGone(*machine, fork, generator, counts);
  for (size_t i = 0; i < steps.size(); ++i) {
    ASSERT_EQ(ApplyStep(first + i, steps[i], machine), ahead[i].first) << "at " << first + i;
    ASSERT_EQ(Look(*machine, generator), ahead[i].second) << "at " << first + i;
    for (const ChangedKey& one : machine->changed_keys()) {
      counts->expired += one.kind == Change::Kind::kExpire ? 1 : 0;
    }
  }
}

TEST(ForkRandomTest, ForkMatchesTheMachineOnTheSameCommands) {
  ForkCounts counts;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    CommandGenerator generator(seed);
    StateMachine machine(generator.RandomWriterLimits());
    for (LogIndex next = 1; next < 300;) {
      std::vector<Step> steps;
      for (uint64_t n = generator.Uniform(40); n > 0; --n) {
        steps.push_back(generator.RandomStep(next + steps.size()));
      }
      RunAhead(steps, next, generator, &machine, &counts);
      if (HasFatalFailure()) return;
      next += steps.size();
    }
  }
  EXPECT_GT(counts.keys, 200);
  EXPECT_GT(counts.expired, 200);
  EXPECT_GT(counts.writers, 200);
  EXPECT_GT(counts.outcomes, 200);
  EXPECT_GT(counts.sessions_refused, 200);
}

}  // namespace
}  // namespace tidemark::kv
