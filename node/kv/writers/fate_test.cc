// Tests what Fate answers and what it cancels. Writer 2 belongs to a node, writer 3 to a client;
// their bits differ.
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "gtest/gtest.h"
#include "node/kv/state_machine.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::Cancelled;
using protocol::Cas;
using protocol::Command;
using protocol::CommandResult;
using protocol::Delete;
using protocol::Done;
using protocol::Fate;
using protocol::LogIndex;
using protocol::Operation;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::RegisterClient;
using protocol::RegisterWriter;
using protocol::Session;
using protocol::SessionRefused;
using protocol::TaggedWriteName;
using protocol::Txn;
using protocol::TxnOp;
using protocol::Verdict;
using protocol::Write;
using protocol::WriteFate;
using protocol::WriteId;
using protocol::WriteName;
using protocol::WriterClosed;

namespace {

using Kind = WriteFate::Kind;
using Refusal = WriteFate::Refusal;

constexpr uint64_t kNodeBits = 0xabcd;
constexpr uint64_t kClientBits = 0x1234;

TaggedWriteName Tagged(const WriteName& name) {
  const uint64_t bits = name.writer == 3 ? kClientBits : kNodeBits;
  return WriteId{name.writer, name.seq, 0, bits}.WithTag();
}
Fate AskFor(const WriteName& name) { return Fate{Tagged(name)}; }

class FateTest : public testing::Test {
 protected:
  static constexpr uint32_t kCluster = 9;

  explicit FateTest(const WriterLimits& limits = {}) : machine_(limits) {
    machine_.Configure(1, kCluster, Limits());
    machine_.BeginTerm(1, 1, 11);
    machine_.Apply(2, Command{{}, RegisterWriter{"n1", 7, 1, kNodeBits}});
    machine_.Apply(3, Command{{2, 0, 0, kNodeBits}, RegisterClient{kClientBits}});
  }

  Outcome Apply(Command command) { return machine_.Apply(++last_, command).outcome; }
  // A command of a client, under writer 3.
  Command Once(uint64_t seq, Operation operation) {
    Command command{{3, seq, 0, kClientBits}, std::move(operation)};
    command.has_client_write_id = true;
    return command;
  }
  // Asks for the fate of `of`, with a new seq each time.
  WriteFate FateOf(WriteName of) {
    const Outcome outcome = Apply(Command{{2, ++asked_, 0, kNodeBits}, AskFor(of)});
    EXPECT_EQ(outcome.index, last_);
    return std::get<WriteFate>(outcome.result);
  }

  StateMachine machine_;
  LogIndex last_ = 3;
  uint64_t asked_ = 1000;
};

TEST_F(FateTest, ReportsTheIndexOfTheFirstExecution) {
  Apply(Once(5, Write{"1", "2"}));
  Apply(Once(5, Write{"1", "2"}));
  Apply(Once(6, Txn{}));
  EXPECT_EQ(FateOf({3, 5}), (WriteFate{Kind::kCommitted, 4}));
  EXPECT_EQ(FateOf({3, 6}), (WriteFate{Kind::kCommitted, 6}));
  EXPECT_EQ(FateOf({2, 0}), (WriteFate{Kind::kCommitted, 3})) << "that of an opening";
}

TEST_F(FateTest, ReportsTheReasonOfARefusal) {
  Apply(Once(1, Delete{"1"}));
  Apply(Once(2, Write{"1", "2"}));
  Apply(Once(3, Cas{"1", "3", "4"}));
  Apply(Once(4, Txn{{{TxnOp::Kind::kAppend, "1", "2"}}}));
  Apply(Once(8, Write{std::string(2 << 20, 'k'), "1"}));
  const Session sessions[] = {{kCluster + 1, 1, 1, 11}, {kCluster, 1, 1, 12}, {kCluster, 99, 1, 1}};
  for (uint64_t seq = 5; const Session& session : sessions) {
    Command command = Once(seq++, Write{"1", "5"});
    command.session = session;
    Apply(command);
  }
  const Refusal why[] = {Refusal::kKeyMissing,   Refusal::kCasMismatch, Refusal::kNotAList,
                         Refusal::kOtherCluster, Refusal::kLostHistory, Refusal::kFromFuture,
                         Refusal::kTooLarge};
  const uint64_t seqs[] = {1, 3, 4, 5, 6, 7, 8};
  for (int i = 0; i < 7; ++i) {
    EXPECT_EQ(FateOf({3, seqs[i]}), (WriteFate{Kind::kRefused, 0, why[i]})) << seqs[i];
  }
}

TEST_F(FateTest, CancelsAWriteThatHasNotArrived) {
  EXPECT_EQ(FateOf({3, 5}), WriteFate{Kind::kCancelled});
  const LogIndex cancelled_at = last_;
  EXPECT_EQ(Apply(Once(5, Write{"1", "2"})), (Outcome{cancelled_at, Cancelled{}}));
  EXPECT_EQ(Apply(Once(5, Write{"1", "3"})), (Outcome{cancelled_at, Cancelled{}}))
      << "whatever it would have been";
  EXPECT_EQ(machine_.size(), 0u);
  EXPECT_EQ(FateOf({3, 5}), WriteFate{Kind::kCancelled});
}

TEST_F(FateTest, ANodesWriteHasAFateToo) {
  EXPECT_EQ(FateOf({2, 5}), WriteFate{Kind::kCancelled});
  EXPECT_EQ(Apply(Command{{2, 5, 0, kNodeBits}, Write{"1", "2"}}), (Outcome{4, Cancelled{}}));
}

TEST_F(FateTest, IsUnknownForAForgottenWrite) {
  Command command = Once(5, Write{"1", "2"});
  Apply(command);
  command.id = {3, 9, 8, kClientBits};
  Apply(command);
  EXPECT_EQ(FateOf({3, 5}), WriteFate{Kind::kUnknown});
  EXPECT_EQ(FateOf({3, 7}), WriteFate{Kind::kUnknown}) << "it may have been executed";
  EXPECT_EQ(FateOf({3, 8}), WriteFate{Kind::kCancelled});
  EXPECT_EQ(FateOf({4, 5}), WriteFate{Kind::kUnknown}) << "nobody opened that writer";
  EXPECT_EQ(FateOf({0, 0}), WriteFate{Kind::kUnknown});
}

TEST_F(FateTest, AClosedWriterExecutesNothingMoreSoNothingNeedBeKept) {
  Apply(Command{{2, 4, 0, kNodeBits}, Write{"1", "2"}});
  Apply(Command{{}, RegisterWriter{"n1", 7, 2, kNodeBits}});
  const LogIndex writer = last_;
  const size_t kept = machine_.writers().nodes().outcome_count();
  const auto ask = [&](uint64_t seq) {
    return Apply(Command{{writer, ++asked_, asked_, kNodeBits}, AskFor({2, seq})}).result;
  };
  EXPECT_EQ(ask(4), CommandResult(WriteFate{Kind::kCommitted, 4}));
  EXPECT_EQ(ask(5), CommandResult(WriteFate{Kind::kCancelled}));
  EXPECT_EQ(machine_.writers().nodes().outcome_count(), kept + 1) << "the last answer, and no more";
  EXPECT_EQ(Apply(Command{{2, 5, 0, kNodeBits}, Write{"1", "3"}}).result,
            CommandResult(WriterClosed{}));
}

TEST_F(FateTest, RepeatedQueryGetsTheFirstResult) {
  const Command ask{{2, 50, 0, kNodeBits}, AskFor({3, 5})};
  const Outcome first = Apply(ask);
  EXPECT_EQ(first.result, CommandResult(WriteFate{Kind::kCancelled}));
  EXPECT_EQ(Apply(ask), first);
  EXPECT_EQ(FateOf({2, 50}), (WriteFate{Kind::kCommitted, 4})) << "the fate of a fate";
}

TEST_F(FateTest, QueryAboutItselfIsUnknownAndRemembered) {
  const Command ask{{2, 50, 0, kNodeBits}, AskFor({2, 50})};
  const Outcome first = Apply(ask);
  EXPECT_EQ(first, (Outcome{4, WriteFate{Kind::kUnknown}}));
  EXPECT_EQ(Apply(ask), first);
}

TEST_F(FateTest, QueryWithAnInvalidTokenCancelsNothing) {
  Command ask{{2, 50, 0, kNodeBits}, AskFor({3, 5})};
  ask.session = Session{kCluster, 1, 1, 12};
  EXPECT_EQ(Apply(ask).result, CommandResult(SessionRefused{Verdict::kLostHistory}));
  EXPECT_EQ(Apply(Once(5, Write{"1", "2"})).result, CommandResult(Done{}))
      << "nothing was cancelled";
}

TEST_F(FateTest, WrongTagCancelsNothing) {
  for (const WriteName& name : {WriteName{2, 8}, WriteName{3, 8}}) {
    // A client that knows the tag of write 7 guesses the one of write 8, and a client that knows
    // the tags of one writer tries them on the other.
    const uint64_t guesses[] = {Tagged({name.writer, 7}).tag, Tagged({5 - name.writer, 8}).tag, 0,
                                Tagged(name).tag ^ 1};
    for (const uint64_t tag : guesses) {
      const Fate guessed{{name.writer, name.seq, tag}};
      EXPECT_EQ(Apply(Command{{2, ++asked_, 0, kNodeBits}, guessed}).result,
                CommandResult(WriteFate{}));
    }
  }
  EXPECT_EQ(Apply(Command{{2, 8, 0, kNodeBits}, Write{"1", "2"}}).result, CommandResult(Done{}));
  EXPECT_EQ(Apply(Once(8, Write{"1", "3"})).result, CommandResult(Done{}));
}

TEST_F(FateTest, WrongTagRevealsNothing) {
  Apply(Once(5, Write{"1", "2"}));
  const Fate guessed{{3, 5, Tagged({3, 5}).tag + 1}};
  EXPECT_EQ(Apply(Command{{2, ++asked_, 0, kNodeBits}, guessed}).result,
            CommandResult(WriteFate{}));
  EXPECT_EQ(FateOf({3, 5}), (WriteFate{Kind::kCommitted, 4}));
}

class CrampedFateTest : public FateTest {
 protected:
  CrampedFateTest()
      : FateTest({.max_node_writers = 2, .max_outcomes_per_writer = 1, .max_outcome_bytes = 330}) {}
};

TEST_F(CrampedFateTest, WriteIsNotExecutedAfterItsCancellationIsEvicted) {
  Apply(Once(9, Write{"1", "2"}));
  EXPECT_EQ(FateOf({3, 5}), WriteFate{Kind::kCancelled});
  EXPECT_EQ(Apply(Once(5, Write{"1", "3"})).result, CommandResult(OutcomeForgotten{}));
  EXPECT_EQ(FateOf({3, 5}), WriteFate{Kind::kUnknown});
  EXPECT_EQ(Apply(Once(9, Write{"1", "2"})).result, CommandResult(Done{})) << "9 has stayed";
}

TEST_F(CrampedFateTest, CancellationMayEvictTheQuerysOutcome) {
  // The outcome of 70 takes the place of the outcome of 60. Then 50 is below the last dropped seq.
  Apply(Command{{2, 60, 0, kNodeBits}, Write{"1", "2"}});
  const Command ask{{2, 50, 0, kNodeBits}, AskFor({2, 70})};
  EXPECT_EQ(Apply(ask).result, CommandResult(WriteFate{Kind::kCancelled}));
  EXPECT_EQ(Apply(ask).result, CommandResult(OutcomeForgotten{}));
  EXPECT_EQ(Apply(Command{{2, 70, 0, kNodeBits}, Write{"1", "3"}}).result,
            CommandResult(Cancelled{}));
}

TEST_F(CrampedFateTest, CancellationMayEvictTheQuerysWriter) {
  Apply(Command{{}, RegisterWriter{"n2", 7, 1, kNodeBits}});
  const LogIndex other = last_;
  Apply(Once(9, Write{"1", std::string(100, '1')}));
  Apply(Command{{2, 60, 0, kNodeBits}, Cas{"1", "2", "3"}});  // 2 takes 160 + 67: 64 digits and "…"
  const Command ask{{2, 61, 0, kNodeBits}, AskFor({other, 5})};
  EXPECT_EQ(Apply(ask).result, CommandResult(WriteFate{Kind::kCancelled}));
  EXPECT_EQ(machine_.writers().nodes().Find(2), nullptr);
  EXPECT_EQ(Apply(ask).result, CommandResult(OutcomeForgotten{}));
  EXPECT_EQ(Apply(Command{{other, 5, 0, kNodeBits}, Write{"1", "3"}}).result,
            CommandResult(Cancelled{}));
}

}  // namespace
}  // namespace tidemark::kv
