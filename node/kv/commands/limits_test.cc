// Tests commands that exceed the cluster's limits.
#include <optional>
#include <string>
#include <string_view>

#include "gtest/gtest.h"
#include "node/kv/commands/limit_check.h"
#include "node/kv/state_machine.h"
#include "node/kv/testing/txn_ops.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::Command;
using protocol::CommandResult;
using protocol::Delete;
using protocol::Done;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::NotAList;
using protocol::Operation;
using protocol::RegisterWriter;
using protocol::TooLarge;
using protocol::Txn;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Write;

namespace {

class LimitsTest : public testing::Test {
 protected:
  static constexpr Limits kSmall{
      .line_bytes = 256, .key_bytes = 20, .value_bytes = 30, .answer_bytes = 200};

  LimitsTest() {
    machine_.Configure(1, 9, kSmall);
    machine_.Apply(2, Command{{}, RegisterWriter{"n1", 7, 1}});
  }

  CommandResult Do(Operation operation) {
    ++last_;
    return machine_.Apply(last_, Command{{2, last_, last_}, std::move(operation)}).outcome.result;
  }
  std::string Value(const char* key) const {
    const std::optional<std::string_view> value = machine_.Get(key);
    return std::string(value.value_or("(missing)"));
  }
  static CommandResult Beyond(Limit limit) { return TooLarge{limit, kSmall.BytesFor(limit)}; }
  static std::string Of(size_t bytes) { return std::string(bytes, '1'); }

  StateMachine machine_;
  LogIndex last_ = 2;
};

TEST_F(LimitsTest, ValueSizeIsLimited) {
  EXPECT_EQ(Do(Write{"1", Of(30)}), CommandResult(Done{}));
  EXPECT_EQ(Do(Write{"1", Of(31)}), Beyond(Limit::kValue));
  EXPECT_EQ(Value("1"), Of(30));
  EXPECT_EQ(Do(Cas{"1", Of(30), Of(31), false}), Beyond(Limit::kValue));
  EXPECT_EQ(Do(Cas{"2", "", Of(31), true}), Beyond(Limit::kValue));
  EXPECT_EQ(Value("2"), "(missing)");
  EXPECT_EQ(Do(Txn{{WriteOp("2", "1"), WriteOp("1", Of(31))}}), Beyond(Limit::kValue));
  EXPECT_EQ(Value("2"), "(missing)") << "nothing of it is done";
}

TEST_F(LimitsTest, KeySizeIsLimited) {
  EXPECT_EQ(Do(Write{Of(20), "1"}), CommandResult(Done{}));
  EXPECT_EQ(Do(Write{Of(21), "1"}), Beyond(Limit::kKey));
  EXPECT_EQ(Do(Cas{Of(21), "1", "2", true}), Beyond(Limit::kKey));
  EXPECT_EQ(Do(Txn{{WriteOp(Of(21), "1")}}), Beyond(Limit::kKey));
  EXPECT_EQ(Do(Txn{{AppendOp(Of(21), "1")}}), Beyond(Limit::kKey));
  EXPECT_EQ(machine_.size(), 1u);
  EXPECT_EQ(Do(Delete{Of(21)}), CommandResult(KeyMissing{}));
  EXPECT_TRUE(std::holds_alternative<TxnDone>(Do(Txn{{ReadOp(Of(21))}})))
      << "there is none to be read";
}

TEST_F(LimitsTest, AListGrowsToTheLimitOfAValue) {
  for (int i = 0; i < 14; ++i) {
    EXPECT_TRUE(std::holds_alternative<TxnDone>(Do(Txn{{AppendOp("1", "1")}}))) << i;
  }
  EXPECT_EQ(Value("1").size(), 29u);
  EXPECT_EQ(Do(Txn{{AppendOp("1", "1")}}), Beyond(Limit::kValue));
  EXPECT_EQ(Value("1").size(), 29u);
}

TEST_F(LimitsTest, EarlierAppendsOfATransactionCount) {
  // [11,11,11,11,11,11,11,11,11] has 28 bytes; with one more element it would have 31.
  Txn txn;
  for (int i = 0; i < 9; ++i) txn.ops.push_back(AppendOp("1", "11"));
  EXPECT_TRUE(std::holds_alternative<TxnDone>(Do(txn)));
  EXPECT_EQ(Value("1").size(), 28u);
  for (TxnOp& op : txn.ops) op.key = "2";
  txn.ops.push_back(AppendOp("2", "11"));
  EXPECT_EQ(Do(txn), Beyond(Limit::kValue));
  EXPECT_EQ(Value("2"), "(missing)");
  // The write replaces the list, so only the append after it counts.
  txn.ops.insert(txn.ops.end() - 1, WriteOp("2", "[]"));
  EXPECT_EQ(Do(txn), Beyond(Limit::kAnswer));
  txn.ops.erase(txn.ops.begin(), txn.ops.begin() + 4);
  EXPECT_TRUE(std::holds_alternative<TxnDone>(Do(txn)));
  EXPECT_EQ(Value("2"), "[11]");
}

TEST_F(LimitsTest, AnswerSizeIsLimited) {
  Do(Write{"1", Of(24)});
  // Each operation adds its value, 1 byte for its key and 16 for the JSON around them: 41 for each
  // of the four reads, which leaves 36 for the write.
  const Txn txn{{ReadOp("1"), ReadOp("1"), ReadOp("1"), ReadOp("1"), WriteOp("2", Of(19))}};
  EXPECT_TRUE(std::holds_alternative<TxnDone>(Do(txn)));
  Txn longer = txn;
  longer.ops[4].value += "1";
  EXPECT_EQ(Do(longer), Beyond(Limit::kAnswer));
  EXPECT_EQ(Value("2"), Of(19));
}

// What a command shows by itself is refused before it gets into the log. Nothing may be refused
// there that the state machine would execute.
TEST_F(LimitsTest, RequestCheckHasTheSameLimitsAsApply) {
  const std::optional<TooLarge> fits;
  const std::optional<TooLarge> long_value = TooLarge{Limit::kValue, kSmall.value_bytes};
  // With its brackets, the element has 30 bytes.
  EXPECT_EQ(CheckOperationLimits(Txn{{AppendOp("1", Of(28))}}, kSmall), fits);
  EXPECT_EQ(CheckOperationLimits(Txn{{AppendOp("1", Of(29))}}, kSmall), long_value);
  Txn txn{{WriteOp("1", Of(23)), WriteOp("1", Of(23)), WriteOp("1", Of(23)), WriteOp("1", Of(23)),
           WriteOp("1", Of(23))}};
  EXPECT_EQ(CheckOperationLimits(txn, kSmall), fits);  // 5 * (1 + 23 + 16) = 200
  EXPECT_TRUE(std::holds_alternative<TxnDone>(Do(txn)));
  txn.ops[0].value += "1";
  EXPECT_EQ(CheckOperationLimits(txn, kSmall), (TooLarge{Limit::kAnswer, kSmall.answer_bytes}));
}

TEST_F(LimitsTest, EachReadCountsWithTheValuesCurrentSize) {
  Txn txn{{WriteOp("2", "1"), AppendOp("1", Of(10)), ReadOp("1")}};
  EXPECT_TRUE(std::holds_alternative<TxnDone>(Do(txn)));       // 18 + 27 + 29
  for (int i = 0; i < 6; ++i) txn.ops.push_back(ReadOp("1"));  // [1111111111,1111111111]: 40 each
  EXPECT_EQ(Do(txn), Beyond(Limit::kAnswer));
  EXPECT_EQ(Value("1"), "[1111111111]") << "its writes are undone";
}

TEST_F(LimitsTest, FirstFailingOperationDecidesTheError) {
  Do(Write{"1", "1"});
  const CommandResult no_list = NotAList{"1"};
  EXPECT_EQ(Do(Txn{{AppendOp("1", "1"), WriteOp("2", Of(31))}}), no_list);
  EXPECT_EQ(Do(Txn{{WriteOp("2", Of(31)), AppendOp("1", "1")}}), Beyond(Limit::kValue));
}

TEST_F(LimitsTest, NewLimitsTakeEffectAtApply) {
  EXPECT_EQ(Do(Write{"1", Of(31)}), Beyond(Limit::kValue));
  const uint64_t before = machine_.Hash();
  machine_.Configure(++last_, 9,
                     {.line_bytes = 256, .key_bytes = 20, .value_bytes = 31, .answer_bytes = 200});
  EXPECT_NE(machine_.Hash(), before) << "later results depend on them";
  EXPECT_EQ(Do(Write{"1", Of(31)}), CommandResult(Done{}));
}

TEST_F(LimitsTest, HashCoversEachLimit) {
  const auto hash = [](const Limits& limits) {
    StateMachine machine;
    machine.Configure(1, 9, limits);
    return machine.Hash();
  };
  const Limits all[] = {{256, 20, 30, 200}, {257, 20, 30, 200}, {256, 21, 30, 200},
                        {256, 20, 31, 200}, {256, 20, 30, 201}, {256, 30, 20, 200}};
  for (const Limits& a : all) {
    for (const Limits& b : all) EXPECT_EQ(hash(a) == hash(b), a == b);
  }
}

TEST_F(LimitsTest, AHugeAnswerCostsNothing) {
  StateMachine machine;
  machine.Apply(1, Command{{}, RegisterWriter{"n1", 7, 1}});
  machine.Apply(2, Command{{1, 1, 1}, Write{"1", Of(1'000'000)}});
  Txn txn;
  txn.ops.assign(100'000, ReadOp("1"));  // 100 GB
  EXPECT_EQ(machine.Apply(3, Command{{1, 2, 1}, txn}).outcome.result,
            CommandResult(TooLarge{Limit::kAnswer, Limits().answer_bytes}));
}

}  // namespace
}  // namespace tidemark::kv
