// A copy contains the state as it was at BeginSnapshot, whatever happens until it is complete.
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/snapshot/state_builder.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/state_machine.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::Command;
using protocol::CommandResult;
using protocol::Delete;
using protocol::Done;
using protocol::Operation;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::RegisterClient;
using protocol::RegisterWriter;
using protocol::Txn;
using protocol::TxnOp;
using protocol::Write;

namespace {

// n1 has the writers 1 (closed) and 2, and a client has the writer 3. Writer 2 keeps its outcomes
// from seq 11 on.
class CopyTest : public testing::Test {
 protected:
  static constexpr WriterLimits kSmall{
      .max_node_writers = 2, .max_client_writers = 2, .max_outcomes_per_writer = 4};

  CopyTest() {
    machine_.Apply(1, Command{{}, RegisterWriter{"n1", 7, 1}});
    machine_.Configure(1, 9, Limits());
    machine_.BeginTerm(1, 1, 11);
    machine_.Apply(2, Command{{}, RegisterWriter{"n1", 7, 2}});
    machine_.Apply(3, Command{{2, 10, 0}, RegisterClient{}});
    Do(Write{"a", "1"});
    Do(Write{"b", "[1]"}, 11);
  }

  CommandResult Do(Operation operation, uint64_t first_unanswered = 0) {
    const Command command{{2, ++seq_, first_unanswered}, std::move(operation)};
    return machine_.Apply(machine_.last_applied() + 1, command).outcome.result;
  }
  void Open(uint64_t number) {
    machine_.Apply(machine_.last_applied() + 1, Command{{}, RegisterWriter{"n2", 8, number}});
  }

  // Completes the copy, and builds a machine from it.
  std::shared_ptr<StateMachine> Finish(size_t bytes = 1) {
    StateBuilder builder(kSmall);
    std::vector<StatePart> parts;
    for (bool more = true; more;) {
      more = machine_.NextSnapshotParts(bytes, &parts);
      for (const StatePart& part : parts) {
        const absl::Status status = builder.Add(part);
        EXPECT_TRUE(status.ok()) << status;
      }
    }
    auto restored = builder.Finish();
    EXPECT_TRUE(restored.ok()) << restored.status();
    return restored.ok() ? *restored : nullptr;
  }

  // Copies the header, the writers and their outcomes: 1 + 3 + 2 parts. Only keys are left.
  void TakeAllButKeys() {
    std::vector<StatePart> parts;
    for (uint64_t left = 1 + 3 + 2; left > 0; left -= parts.size()) {
      machine_.NextSnapshotParts(1, &parts);
    }
  }

  StateMachine machine_{kSmall};
  uint64_t seq_ = 10;
};

TEST_F(CopyTest, RestoresTheSameState) {
  const uint64_t hash = machine_.Hash();
  machine_.BeginSnapshot();
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  EXPECT_EQ(restored->Hash(), hash);
  EXPECT_EQ(restored->last_applied(), 5u);
  EXPECT_EQ(restored->Get("b"), "[1]");
  EXPECT_EQ(restored->history().TokenAt(5), machine_.history().TokenAt(5));
  EXPECT_FALSE(machine_.is_snapshotting());
}

TEST_F(CopyTest, IncludesTheLimits) {
  machine_.Configure(machine_.last_applied() + 1, 9,
                     {.key_bytes = 20, .value_bytes = 30, .answer_bytes = 70});
  machine_.BeginSnapshot();
  EXPECT_EQ(Finish()->limits(), machine_.limits());
}

TEST_F(CopyTest, KeepsOldValuesOfKeysChangedMeanwhile) {
  // Its item has room for further elements.
  for (int i = 0; i < 9; ++i) Do(Txn{{{TxnOp::Kind::kAppend, "list", "1"}}});
  const uint64_t hash = machine_.Hash();
  machine_.BeginSnapshot();
  Do(Write{"a", "2"});
  Do(Txn{{{TxnOp::Kind::kAppend, "b", "2"}}});
  Do(Txn{{{TxnOp::Kind::kAppend, "list", "2"}}});
  EXPECT_EQ(machine_.Get("a"), "2");
  EXPECT_EQ(machine_.Get("b"), "[1,2]");
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  EXPECT_EQ(restored->Get("list"), "[1,1,1,1,1,1,1,1,1]");
  EXPECT_EQ(restored->Hash(), hash);
  EXPECT_EQ(restored->Get("a"), "1");
  EXPECT_EQ(restored->Get("b"), "[1]");
}

TEST_F(CopyTest, IncludesKeysDeletedMeanwhile) {
  machine_.BeginSnapshot();
  Do(Delete{"a"});
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  EXPECT_EQ(restored->Get("a"), "1");
}

TEST_F(CopyTest, KeepsOldValuesOfKeysRecreatedMeanwhile) {
  machine_.BeginSnapshot();
  Do(Delete{"a"});
  Do(Write{"a", "2"});
  Do(Delete{"a"});
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  EXPECT_EQ(restored->Get("a"), "1");
}

TEST_F(CopyTest, OmitsKeysCreatedMeanwhile) {
  machine_.BeginSnapshot();
  for (int i = 0; i < 100; ++i) Do(Write{std::to_string(i), "1"});
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  EXPECT_EQ(restored->size(), 2u);
}

TEST_F(CopyTest, LaterCopyHasTheLaterState) {
  machine_.BeginSnapshot();
  Do(Write{"a", "2"});
  ASSERT_NE(Finish(), nullptr);
  Do(Write{"b", "3"});
  machine_.BeginSnapshot();
  Do(Write{"a", "4"});
  Do(Delete{"b"});
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  EXPECT_EQ(restored->Get("a"), "2");
  EXPECT_EQ(restored->Get("b"), "3");
}

TEST_F(CopyTest, IncludesOutcomesDroppedMeanwhile) {
  machine_.BeginSnapshot();
  for (int i = 0; i < 20; ++i) Do(Delete{"x"});
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  const Command again{{2, 11, 0}, Write{"a", "1"}};
  EXPECT_EQ(restored->Apply(6, again).outcome, (Outcome{4, Done{}}));
}

TEST_F(CopyTest, IncludesWritersEvictedMeanwhile) {
  machine_.BeginSnapshot();
  for (uint64_t number = 1; number < 4; ++number) Open(number);
  EXPECT_EQ(machine_.writers().nodes().Find(2), nullptr);
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  EXPECT_NE(restored->writers().nodes().Find(1), nullptr);
  const Command again{{2, 12, 11}, Write{"b", "[1]"}};
  EXPECT_EQ(restored->Apply(6, again).outcome, (Outcome{5, Done{}}));
}

TEST_F(CopyTest, WriterClosedMeanwhileIsCopiedAsOpen) {
  machine_.BeginSnapshot();
  machine_.Apply(6, Command{{}, RegisterWriter{"n1", 7, 3}});
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  EXPECT_TRUE(restored->writers().nodes().Find(1)->is_closed);
  EXPECT_FALSE(restored->writers().nodes().Find(2)->is_closed);
}

TEST_F(CopyTest, DroppedOutcomesStayDroppedAfterRestore) {
  machine_.BeginSnapshot();
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  const Command late{{2, 10, 0}, RegisterClient{}};
  EXPECT_EQ(restored->Apply(6, late).outcome, (Outcome{6, OutcomeForgotten{}}));
}

// Writes to each key just after it has been copied, while other keys of its table have not been.
TEST_F(CopyTest, EmitsNoPartTwice) {
  for (int i = 0; i < 3000; ++i) Do(Write{std::to_string(i), "1"});
  machine_.BeginSnapshot();
  std::map<std::string, std::string> given;
  std::vector<StatePart> parts;
  uint64_t promised = 0;
  for (bool more = true; more;) {
    more = machine_.NextSnapshotParts(1, &parts);
    ASSERT_EQ(parts.size(), 1u);
    if (const auto* head = std::get_if<StateHeader>(&parts[0])) promised = head->key_count;
    if (const auto* key = std::get_if<KeyPart>(&parts[0])) {
      EXPECT_TRUE(given.emplace(key->key, key->value).second) << key->key;
      Do(Write{std::string(key->key), "2"});
    }
  }
  EXPECT_EQ(promised, 3002u);
  EXPECT_EQ(given.size(), 3002u);
}

TEST_F(CopyTest, AbandonedCopyDoesNotAffectTheNext) {
  machine_.BeginSnapshot();
  TakeAllButKeys();
  Do(Write{"a", "2"});
  Do(Delete{"b"});
  machine_.AbandonSnapshot();
  EXPECT_FALSE(machine_.is_snapshotting());
  Do(Write{"c", "5"});
  const uint64_t hash = machine_.Hash();
  machine_.BeginSnapshot();
  const auto restored = Finish(SIZE_MAX);
  ASSERT_NE(restored, nullptr);
  EXPECT_EQ(restored->Hash(), hash);
  EXPECT_EQ(restored->Get("a"), "2");
}

// A fork must not see what is pinned by a snapshot.
TEST_F(CopyTest, AForkOfAMachineThatIsCopiedIsLikeAnyOther) {
  machine_.BeginSnapshot();
  Do(Delete{"a"});
  StateMachine fork(&machine_);
  EXPECT_EQ(fork.Get("a"), std::nullopt);
  EXPECT_EQ(fork.Hash(), machine_.Hash());
}

TEST_F(CopyTest, AnEmptyMachineIsCopiedToo) {
  StateMachine empty(kSmall);
  std::vector<StatePart> parts;
  empty.BeginSnapshot();
  EXPECT_FALSE(empty.NextSnapshotParts(1, &parts));
  StateBuilder builder(kSmall);
  ASSERT_EQ(parts.size(), 1u);
  ASSERT_TRUE(builder.Add(parts[0]).ok());
  EXPECT_TRUE(builder.Finish().ok());
}

TEST_F(CopyTest, IncludesTransactionReadsDroppedMeanwhile) {
  const uint64_t seq = seq_ + 1;
  const Txn txn{{{TxnOp::Kind::kRead, "a", ""}}};
  const CommandResult answer = Do(txn);
  const uint64_t hash = machine_.Hash();
  machine_.BeginSnapshot();
  Do(Write{"c", "1"}, seq + 1);
  const auto restored = Finish();
  ASSERT_NE(restored, nullptr);
  EXPECT_EQ(restored->Hash(), hash);
  const Command again{{2, seq, 0}, txn};
  EXPECT_EQ(restored->Apply(restored->last_applied() + 1, again).outcome.result, answer);
  EXPECT_EQ(machine_.Apply(machine_.last_applied() + 1, again).outcome.result,
            CommandResult(OutcomeForgotten{}));
}

using CopyDeathTest = CopyTest;

// The texts belong to the machine. Here they change as those in faulty memory do.
TEST_F(CopyDeathTest, AbortsOnMemoryCorruption) {
  const std::string value(1'000, '1');
  Do(Write{"c", value});
  const_cast<char&>(machine_.Get("c")->front()) = '2';
  machine_.BeginSnapshot();
  EXPECT_DEATH(Finish(), "data has changed in memory");
}

TEST_F(CopyDeathTest, AbortsOnCorruptionOfAValueOverwrittenMeanwhile) {
  const_cast<char&>(machine_.Get("a")->front()) = '2';
  machine_.BeginSnapshot();
  Do(Write{"a", "3"});
  EXPECT_DEATH(Finish(), "data has changed in memory");
}

TEST_F(CopyDeathTest, CopyingAForkOrCopyingTwiceAborts) {
  StateMachine fork(&machine_);
  EXPECT_DEATH(fork.BeginSnapshot(), "base_ == nullptr");
  machine_.BeginSnapshot();
  EXPECT_DEATH(machine_.BeginSnapshot(), "is_snapshotting_");
}

}  // namespace
}  // namespace tidemark::kv
