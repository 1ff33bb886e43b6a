#include "node/kv/state_machine.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/testing/txn_ops.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::CasMismatch;
using protocol::Command;
using protocol::CommandResult;
using protocol::Delete;
using protocol::Done;
using protocol::Fate;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::NotAList;
using protocol::Operation;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::ReadsForgotten;
using protocol::Registered;
using protocol::RegisterWriter;
using protocol::RegistrationOutdated;
using protocol::Txn;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Write;
using protocol::WriteFate;
using protocol::WriteId;
using protocol::WriterClosed;

namespace {

TxnOp Saw(std::string key, std::string v) {
  return {TxnOp::Kind::kRead, std::move(key), std::move(v)};
}

// A machine with one writer. Each operation has an id of its own and stands at the next index.
class StateMachineTest : public testing::Test {
 protected:
  StateMachineTest() { machine_.Apply(1, Command{{}, RegisterWriter{"n1", 7, 1}}); }

  CommandResult Do(Operation operation) {
    ++last_;
    const Outcome outcome = Apply(last_, Command{{1, last_, last_}, std::move(operation)});
    EXPECT_EQ(outcome.index, last_);
    return outcome.result;
  }
  Outcome Apply(LogIndex index, const Command& command) {
    return machine_.Apply(index, command).outcome;
  }
  std::string Value(const char* key) const {
    const std::optional<std::string_view> value = machine_.Get(key);
    return std::string(value.value_or("(missing)"));
  }

  StateMachine machine_;
  LogIndex last_ = 1;
};

TEST_F(StateMachineTest, AWriteIsRead) {
  EXPECT_EQ(Value("1"), "(missing)");
  EXPECT_EQ(Do(Write{"1", "2"}), CommandResult(Done{}));
  EXPECT_EQ(Value("1"), "2");
  EXPECT_EQ(Do(Write{"1", "3"}), CommandResult(Done{}));
  EXPECT_EQ(Value("1"), "3");
  EXPECT_EQ(machine_.size(), 1u);
}

// The bytes of all outcomes are limited, and the writer that was registered first pays for them.
TEST(CasOfALargeValue, EvictsNoOtherWriter) {
  StateMachine machine(WriterLimits{.max_outcome_bytes = 5'000});
  machine.Apply(1, Command{{}, RegisterWriter{"n1", 7, 1}});
  machine.Apply(2, Command{{}, RegisterWriter{"n2", 8, 1}});
  machine.Apply(3, Command{{2, 3}, Write{"1", std::string(1'000, '1')}});
  for (LogIndex index = 4; index < 14; ++index) {
    const CommandResult result =
        machine.Apply(index, Command{{2, index}, Cas{"1", "2", "3"}}).outcome.result;
    EXPECT_TRUE(std::holds_alternative<CasMismatch>(result));
  }
  EXPECT_EQ(machine.Apply(14, Command{{1, 1}, Write{"2", "3"}}).outcome.result,
            CommandResult(Done{}));
}

// Writer 1 has written once, and writer 2 executes transactions whose outcomes are all kept. There
// is room for what about two of them have read.
class ForgottenReads : public testing::Test {
 protected:
  static constexpr uint64_t kFirst = 5;  // the seq of the first transaction

  ForgottenReads() {
    machine_.Apply(1, Command{{}, RegisterWriter{"n1", 7, 1}});
    machine_.Apply(2, Command{{}, RegisterWriter{"n2", 8, 1}});
    machine_.Apply(3, Command{{1, 3}, Write{"1", kLong}});
    machine_.Apply(4, Command{{2, 4}, writing_});
    for (uint64_t seq = kFirst; seq < kFirst + 10; ++seq) {
      EXPECT_EQ(Do(seq), (Outcome{seq, TxnDone{{Saw("1", kLong)}}}));
    }
  }
  Outcome Do(uint64_t seq) {
    return machine_.Apply(machine_.last_applied() + 1, Command{{2, seq}, Txn{{ReadOp("1")}}})
        .outcome;
  }

  const std::string kLong = std::string(1'500, '1');
  const Txn writing_{{WriteOp("2", "3"), AppendOp("3", "4")}};
  StateMachine machine_{WriterLimits{.max_outcome_bytes = 5'500}};
};

TEST_F(ForgottenReads, EvictNoWriter) {
  EXPECT_EQ(machine_.Apply(20, Command{{1, 3}, Write{"1", kLong}}).outcome, (Outcome{3, Done{}}));
  EXPECT_EQ(machine_.Apply(21, Command{{1, 4}, Write{"2", "3"}}).outcome, (Outcome{21, Done{}}));
}

TEST_F(ForgottenReads, OldestTransactionsLoseTheirReadsFirst) {
  EXPECT_EQ(Do(kFirst), (Outcome{kFirst, ReadsForgotten{}}));
  EXPECT_EQ(Do(kFirst + 7), (Outcome{kFirst + 7, ReadsForgotten{}}));
  EXPECT_EQ(Do(kFirst + 8), (Outcome{kFirst + 8, TxnDone{{Saw("1", kLong)}}}));
  EXPECT_EQ(Do(kFirst + 9), (Outcome{kFirst + 9, TxnDone{{Saw("1", kLong)}}}));
}

TEST_F(ForgottenReads, LeaveTheFateOfTheTransaction) {
  const Fate fate{WriteId{2, kFirst}.WithTag()};
  EXPECT_EQ(machine_.Apply(20, Command{{1, 4}, fate}).outcome.result,
            CommandResult(WriteFate{WriteFate::Kind::kCommitted, kFirst}));
}

TEST_F(ForgottenReads, WriteOnlyTransactionKeepsItsResult) {
  EXPECT_EQ(machine_.Apply(20, Command{{2, 4}, writing_}).outcome,
            (Outcome{4, TxnDone{writing_.ops}}));
}

// An earlier entry may still tell what was read.
TEST_F(ForgottenReads, AreNotAnsweredFromTheState) {
  EXPECT_EQ(machine_.FindStoredResult(Command{{2, kFirst}, Txn{{ReadOp("1")}}}), std::nullopt);
  EXPECT_NE(machine_.FindStoredResult(Command{{2, kFirst + 9}, Txn{{ReadOp("1")}}}), std::nullopt);
}

// The process that waited for the answers has ended.
TEST_F(ForgottenReads, ClosingAWriterDropsAllItsReads) {
  EXPECT_GT(machine_.writers().nodes().bytes(), 3'000u);
  machine_.Apply(20, Command{{}, RegisterWriter{"n2", 8, 2}});
  EXPECT_LT(machine_.writers().nodes().bytes(), 3'000u);
  EXPECT_EQ(Do(kFirst + 9), (Outcome{kFirst + 9, ReadsForgotten{}}));
}

TEST_F(StateMachineTest, KeysAreTexts) {
  Do(Write{"1", "10"});
  Do(Write{"\"1\"", "20"});
  Do(Write{"1.0", "30"});
  EXPECT_EQ(Value("1"), "10");
  EXPECT_EQ(Value("\"1\""), "20");
  EXPECT_EQ(Value("1.0"), "30");
}

TEST_F(StateMachineTest, CasWritesWhereTheValueIsTheExpectedOne) {
  Do(Write{"1", "2"});
  EXPECT_EQ(Do(Cas{"1", "2", "3"}), CommandResult(Done{}));
  EXPECT_EQ(Value("1"), "3");
}

TEST_F(StateMachineTest, CasMismatchReturnsTheValueAndChangesNothing) {
  Do(Write{"1", "2"});
  EXPECT_EQ(Do(Cas{"1", "\"2\"", "3", true}), CommandResult(CasMismatch{"2"}));
  EXPECT_EQ(Value("1"), "2");
}

TEST_F(StateMachineTest, CasOfAMissingKeyCreatesItOnlyIfAsked) {
  EXPECT_EQ(Do(Cas{"1", "2", "3", false}), CommandResult(KeyMissing{}));
  EXPECT_EQ(Value("1"), "(missing)");
  EXPECT_EQ(Do(Cas{"1", "2", "3", true}), CommandResult(Done{}));
  EXPECT_EQ(Value("1"), "3");
}

TEST_F(StateMachineTest, DeleteTakesTheKeyAwayOnce) {
  Do(Write{"1", "2"});
  EXPECT_EQ(Do(Delete{"1"}), CommandResult(Done{}));
  EXPECT_EQ(Value("1"), "(missing)");
  EXPECT_EQ(Do(Delete{"1"}), CommandResult(KeyMissing{}));
  EXPECT_EQ(machine_.size(), 0u);
}

struct TxnCase {
  const char* what;
  std::vector<TxnOp> asked;
  CommandResult result;
  const char* x;  // the values afterwards; before, x is [1] and s is "text"
  const char* y;
  const char* s;
};

TEST_F(StateMachineTest, TransactionsAreAllOrNothing) {
  const std::string s = "\"text\"";
  const char* untouched = "\"text\"";
  const TxnCase cases[] = {
      {"nothing", {}, TxnDone{}, "[1]", "(missing)", untouched},
      {"a missing key reads null",
       {ReadOp("y")},
       TxnDone{{Saw("y", "null")}},
       "[1]",
       "(missing)",
       untouched},
      {"reads see own writes",
       {ReadOp("x"), WriteOp("x", "5"), ReadOp("x")},
       TxnDone{{Saw("x", "[1]"), WriteOp("x", "5"), Saw("x", "5")}},
       "5",
       "(missing)",
       untouched},
      {"reads see own appends",
       {AppendOp("x", "2"), ReadOp("x"), AppendOp("x", "[]"), ReadOp("x")},
       TxnDone{{AppendOp("x", "2"), Saw("x", "[1,2]"), AppendOp("x", "[]"), Saw("x", "[1,2,[]]")}},
       "[1,2,[]]",
       "(missing)",
       untouched},
      {"append makes a list",
       {AppendOp("y", "2"), AppendOp("y", "3")},
       TxnDone{{AppendOp("y", "2"), AppendOp("y", "3")}},
       "[1]",
       "[2,3]",
       untouched},
      {"append to an empty list",
       {WriteOp("y", "[]"), AppendOp("y", "3")},
       TxnDone{{WriteOp("y", "[]"), AppendOp("y", "3")}},
       "[1]",
       "[3]",
       untouched},
      {"append to an own list over a text",
       {WriteOp("s", "[]"), AppendOp("s", "3")},
       TxnDone{{WriteOp("s", "[]"), AppendOp("s", "3")}},
       "[1]",
       "(missing)",
       "[3]"},
      {"append to a text undoes all",
       {WriteOp("x", "5"), AppendOp("y", "2"), ReadOp("x"), AppendOp("s", "1")},
       NotAList{"s"},
       "[1]",
       "(missing)",
       untouched},
      {"append to an own text",
       {WriteOp("x", "5"), AppendOp("x", "2")},
       NotAList{"x"},
       "[1]",
       "(missing)",
       untouched},
      {"a null that was written is no list",
       {WriteOp("y", "null"), AppendOp("y", "2")},
       NotAList{"y"},
       "[1]",
       "(missing)",
       untouched},
      {"the first impossible append is named",
       {AppendOp("y", "1"), WriteOp("y", "{}"), AppendOp("s", "1"), AppendOp("y", "1")},
       NotAList{"s"},
       "[1]",
       "(missing)",
       untouched},
  };
  for (const TxnCase& c : cases) {
    Do(Delete{"y"});
    Do(Write{"x", "[1]"});
    Do(Write{"s", s});
    EXPECT_EQ(Do(Txn{c.asked}), c.result) << c.what;
    EXPECT_EQ(Value("x"), c.x) << c.what;
    EXPECT_EQ(Value("y"), c.y) << c.what;
    EXPECT_EQ(Value("s"), c.s) << c.what;
  }
}

TEST_F(StateMachineTest, AnAbortedTransactionLeavesTheDataHashAsItWas) {
  Do(Write{"s", "1"});
  StateMachine aborting(&machine_);
  StateMachine other(&machine_);
  const Command impossible{{1, 98, 0},
                           Txn{{WriteOp("x", "5"), AppendOp("y", "2"), AppendOp("s", "1")}}};
  EXPECT_EQ(aborting.Apply(98, impossible).outcome.result, CommandResult(NotAList{"s"}));
  // `last` makes both machines forget earlier outcomes: that of the aborted transaction, and none.
  const Command last{{1, 99, 99}, Delete{"nothing"}};
  EXPECT_EQ(aborting.Apply(99, last), other.Apply(99, last));
  EXPECT_EQ(aborting.Hash(), other.Hash());
  EXPECT_EQ(aborting.size(), other.size());
}

TEST_F(StateMachineTest, ARepeatedWriteHappensOnce) {
  const Command append{{1, 50, 0}, Txn{{AppendOp("x", "1"), ReadOp("x")}}};
  const Outcome first = Apply(2, append);
  const uint64_t hash = machine_.Hash();
  EXPECT_EQ(Apply(3, append), first);
  EXPECT_EQ(first, (Outcome{2, TxnDone{{AppendOp("x", "1"), Saw("x", "[1]")}}}));
  EXPECT_EQ(Value("x"), "[1]");
  EXPECT_EQ(machine_.Hash(), hash);
}

TEST_F(StateMachineTest, ARefusalIsRememberedToo) {
  const Command cas{{1, 50, 0}, Cas{"1", "2", "3"}};
  EXPECT_EQ(Apply(2, cas), (Outcome{2, KeyMissing{}}));
  Apply(3, Command{{1, 51, 0}, Write{"1", "2"}});
  EXPECT_EQ(Apply(4, cas), (Outcome{2, KeyMissing{}}));
  EXPECT_EQ(Value("1"), "2");
}

TEST_F(StateMachineTest, AClosedWriterAndAnUnknownOneExecuteNothing) {
  EXPECT_EQ(Apply(2, Command{{}, RegisterWriter{"n1", 7, 2}}), (Outcome{2, Registered{}}));
  EXPECT_EQ(Apply(3, Command{{1, 9, 9}, Write{"1", "2"}}), (Outcome{3, WriterClosed{}}));
  EXPECT_EQ(Apply(4, Command{{3, 9, 9}, Write{"1", "2"}}), (Outcome{4, OutcomeForgotten{}}));
  EXPECT_EQ(Apply(5, Command{{}, Write{"1", "2"}}), (Outcome{5, OutcomeForgotten{}}));
  EXPECT_EQ(machine_.size(), 0u);
}

TEST_F(StateMachineTest, DuplicateOpeningOpensOneWriter) {
  const Command opening{{}, RegisterWriter{"n1", 7, 2}};
  EXPECT_EQ(Apply(2, opening), (Outcome{2, Registered{}}));
  EXPECT_EQ(Apply(3, opening), (Outcome{3, RegistrationOutdated{}}));
  EXPECT_EQ(Apply(4, Command{{2, 0, 0}, Write{"1", "2"}}), (Outcome{4, Done{}}));
}

TEST_F(StateMachineTest, EveryChangeOfTheDataChangesTheHash) {
  std::vector<uint64_t> seen;
  const auto expect_new = [&] {
    EXPECT_EQ(std::ranges::count(seen, machine_.Hash()), 0);
    seen.push_back(machine_.Hash());
  };
  for (const Operation& operation :
       std::vector<Operation>{Write{"1", "2"}, Write{"2", "1"}, Write{"1", "[]"},
                              Txn{{AppendOp("1", "1")}}, Delete{"2"}, Cas{"1", "[1]", "0"}}) {
    Do(operation);
    expect_new();
  }
}

TEST_F(StateMachineTest, ALongListGrowsInPlace) {
  std::string expected = "[";
  for (int i = 0; i < 100'000; ++i) {
    Do(Txn{{AppendOp("x", "12345678")}});
    expected += i == 0 ? "12345678" : ",12345678";
  }
  EXPECT_EQ(Value("x"), expected + "]");
}

}  // namespace
}  // namespace tidemark::kv
