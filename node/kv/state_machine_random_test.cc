// Compares the state machine with the reference model, and machines in equal states with each
// other.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/state_machine.h"
#include "node/kv/testing/command_generator.h"
#include "node/kv/testing/reference_model.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::ApplyResult;
using protocol::Change;
using protocol::Command;
using protocol::CommandResult;
using protocol::Delete;
using protocol::LogIndex;
using protocol::RegisterWriter;
using protocol::SessionRefused;
using protocol::Write;
using protocol::WriteFate;

namespace {

// Counts each kind of result.
class ResultCounts {
 public:
  void Add(const ApplyResult& applied) {
    const CommandResult& result = applied.outcome.result;
    ++counts_["result " + std::to_string(result.index())];
    if (const auto* refused = std::get_if<SessionRefused>(&result)) {
      ++counts_["verdict " + std::to_string(static_cast<int>(refused->verdict))];
    }
    if (const auto* fated = std::get_if<WriteFate>(&result)) {
      ++counts_["fate " + std::to_string(static_cast<int>(fated->kind))];
      ++counts_["refusal " + std::to_string(static_cast<int>(fated->refusal))];
    }
    ++counts_[applied.session.has_value() ? "session" : "no session"];
  }

  void Add(Change::Kind kind) { ++counts_["change " + std::to_string(static_cast<int>(kind))]; }

  void ExpectAllOften() const {
    // 3 verdicts (without kValid), 4 kinds of fates, 13 reasons, with or without a session, 3
    // changes.
    const size_t all = std::variant_size_v<CommandResult> + 3 + 4 + 13 + 2 + 3;
    EXPECT_EQ(counts_.size(), all) << "everything that can come must have come";
    for (const auto& [name, count] : counts_) EXPECT_GT(count, 50) << name;
  }

 private:
  std::map<std::string, int> counts_;
};

void ExpectSameData(const StateMachine& machine, const ReferenceModel& model) {
  ASSERT_EQ(machine.size(), model.data().size());
  for (const auto& [key, value] : model.data()) {
    ASSERT_EQ(machine.Get(key), value) << key;
  }
}

void ExpectSameVersions(const StateMachine& machine, const ReferenceModel& model,
                        const CommandGenerator& generator) {
  for (const std::string& key : generator.keys()) {
    ASSERT_EQ(machine.MetaOf(key), model.MetaOf(key)) << key;
  }
  std::vector<std::pair<std::string, Change::Kind>> changed;
  for (const ChangedKey& one : machine.changed_keys()) changed.emplace_back(one.key, one.kind);
  ASSERT_EQ(changed, model.changed_keys());
}

void ExpectWithin(const WriterSet& set, size_t max_writers, const WriterLimits& limits) {
  ASSERT_LE(set.size(), max_writers);
  ASSERT_LE(set.outcome_count(), max_writers * limits.max_outcomes_per_writer);
  ASSERT_LE(set.bytes(), limits.max_outcome_bytes);
}

void RunAgainstModel(uint64_t seed, ResultCounts* counts) {
  CommandGenerator generator(seed);
  const WriterLimits limits = generator.RandomWriterLimits();
  StateMachine machine(limits);
  StateMachine second(limits);
  ReferenceModel model(limits);
  for (LogIndex index = 1; index <= 200; ++index) {
    const Step step = generator.RandomStep(index);
    const ApplyResult applied = ApplyStep(index, step, &machine);
    ASSERT_EQ(applied, ApplyStep(index, step, &model)) << "at " << index;
    ApplyStep(index, step, &second);
    ASSERT_EQ(machine.membership(), model.membership()) << "at " << index;
    ASSERT_EQ(machine.Hash(), second.Hash()) << "at " << index;
    ASSERT_NO_FATAL_FAILURE(ExpectSameVersions(machine, model, generator)) << "at " << index;
    for (const ChangedKey& one : machine.changed_keys()) counts->Add(one.kind);
    ExpectWithin(machine.writers().nodes(), limits.max_node_writers, limits);
    ExpectWithin(machine.writers().clients(), limits.max_client_writers, limits);
    if (std::holds_alternative<Command>(step)) counts->Add(applied);
  }
  ExpectSameData(machine, model);
}

TEST(StateMachineRandomTest, MatchesTheReferenceModel) {
  ResultCounts counts;
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RunAgainstModel(seed, &counts);
    if (testing::Test::HasFatalFailure()) return;
  }
  counts.ExpectAllOften();
}

// Apply updates the hash step by step. The result must equal the hash of the same state when it is
// written directly.
TEST(StateMachineRandomTest, HashDependsOnlyOnTheState) {
  const LogIndex end = 1'000'000;
  const Command opening{{}, RegisterWriter{"n1", 7, 1}};
  const Command last{{1, end, end}, Delete{"\"nothing\""}};
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CommandGenerator generator(seed);
    StateMachine winding;
    winding.Apply(1, opening);
    for (LogIndex i = 2; i < 200; ++i) {
      winding.Apply(i, Command{{1, i, i / 2}, generator.RandomDataOperation()});
    }
    StateMachine straight;
    straight.Apply(1, opening);
    LogIndex next = 2;
    for (const std::string& key : generator.keys()) {
      const std::optional<std::string_view> value = winding.Get(key);
      if (!value.has_value()) continue;
      straight.Apply(next, Command{{1, next, 0}, Write{key, std::string(*value)}});
      ++next;
    }
    winding.Apply(end, last);
    straight.Apply(end, last);
    ASSERT_EQ(winding.size(), straight.size());
    ASSERT_EQ(winding.Hash(), straight.Hash()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace tidemark::kv
